#!/usr/bin/env node
/**
 * The node's program, which the cluster commands spawn and `omnikv run` loads into its own process.
 * It can also be run by hand: `node dist/core/server/main.bundle.cjs --dir CLUSTER --node PID`.
 */

import { runNode } from './core/node/server/main.ts';
import { NODE_FEATURES } from './features/node.ts';

export {
  allowReplacement,
  allowRestart,
  attachArchiver,
  attachGateway,
} from './core/node/server/main.ts';

runNode(NODE_FEATURES);
