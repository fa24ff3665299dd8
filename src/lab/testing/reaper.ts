/**
 * Cleans up after a test process that exited without closing its cluster: kills the nodes,
 * including paused ones, and removes the directory. spawn-reaper.ts arranges for this script to
 * run. With a cluster's id as the second argument, it kills only that cluster, and keeps the files.
 */

import { holdsCluster } from '../../core/cluster/directory/find-cluster.ts';
import { discardCluster } from '../../core/cluster/discard-cluster.ts';
import { isTestDirectory } from './test-directory.ts';
import { CLUSTER_FEATURES } from '../../features/cluster.ts';

const [, , directory = '', keptId = ''] = process.argv;
if (keptId === '' && isTestDirectory(directory)) await discardCluster(directory, CLUSTER_FEATURES);
else if (holdsCluster(directory, keptId)) await discardCluster(directory, CLUSTER_FEATURES, 'keep');
