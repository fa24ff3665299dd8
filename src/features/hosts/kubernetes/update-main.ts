/**
 * The program of the chart's update Job.
 *
 * node update-pods.js NAMESPACE STATEFULSET TEMPLATE TIMEOUT_SECONDS
 */

import { EXIT } from '../../../core/base/errors.ts';
import { nowMs, sleep } from '../../../core/base/platform/node/real-time.ts';
import { inClusterApi } from './in-cluster-api.ts';
import { updatePods } from './update-pods.ts';

/** The Job's failure policy names this status, and starts the program again after any other. */
const GAVE_UP = 3;
const TERMINATED = 143;

const log = (line: string): void => void process.stdout.write(`${line}\n`);

// Process 1 of a container ignores a signal that has no listener.
process.on('SIGTERM', () => process.exit(TERMINATED));

const [namespace, name, template, seconds] = process.argv.slice(2);
const timeoutMs = 1_000 * Number(seconds);
if (namespace === undefined || name === undefined || template === undefined || !(timeoutMs > 0)) {
  log('usage: update-pods.js NAMESPACE STATEFULSET TEMPLATE TIMEOUT_SECONDS');
  process.exitCode = EXIT.usage;
} else {
  const api = inClusterApi(namespace);
  const result = await updatePods({ namespace, name, template, timeoutMs, api, nowMs, sleep, log });
  log(result.message);
  if (result.kind === 'failed') process.exitCode = GAVE_UP;
}
