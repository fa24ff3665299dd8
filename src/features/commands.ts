/** What the features add to the core's commands. The order is that of their flags, steps and output. */

import type { CommandFeature } from '../cli/extension/command-feature.ts';
import { backupCommandFeature } from './backup/cli/feature.ts';
import { hostsCommandFeature } from './hosts/cli/feature.ts';
import { redisCommandFeature } from './redis/cli/feature.ts';

export const COMMAND_FEATURES: readonly CommandFeature[] = [
  redisCommandFeature,
  backupCommandFeature,
  hostsCommandFeature,
];
