/**
 * Cleans up after a test process that exited without closing its cluster: kills the nodes,
 * including paused ones, and removes the directory. spawn-reaper.ts arranges for this script to
 * run.
 */

import { discardCluster } from '../../management/cluster/discard-cluster.js';
import { isTestDirectory } from './test-directory.js';

const [, , directory = ''] = process.argv;
if (isTestDirectory(directory)) await discardCluster(directory);
