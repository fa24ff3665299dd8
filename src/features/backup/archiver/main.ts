/** The background process of `--backup`, or a short trial of its settings. `../cluster/` starts both. */

import { once } from 'node:events';

import { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import type { SupervisedStart } from '../cluster/archiver-supervisor.ts';
import type { Trial } from '../cluster/archiver-trial.ts';
import {
  runCompanion,
  type CompanionContext,
} from '../../../core/cluster/companions/companion-main.ts';
import { findCluster } from '../../../core/cluster/directory/find-cluster.ts';
import { checkBackup, tryBackup } from '../archive/index.ts';
import { serveDirectory } from './directory-archiver.ts';
import { hostsClusterFeature } from '../../hosts/cluster/feature.ts';
import { backupClusterFeature } from '../cluster/feature.ts';
import { redisClusterFeature } from '../../redis/cluster/feature.ts';

const features = [hostsClusterFeature, redisClusterFeature, backupClusterFeature];

async function serveTrial(
  { directory, signal, onProgress, onReady }: CompanionContext,
  { config, usesStore }: Trial,
): Promise<void> {
  if (usesStore) await tryBackup(findCluster({ directory, features }), config, onProgress);
  else await checkBackup(new ClusterLayout({ directory, fileSystem }), config);
  onReady(machine.processes.current());
  // An exit could overtake the report, so the command stops this process.
  if (!signal.aborted) await once(signal, 'abort');
}

runCompanion<SupervisedStart & { readonly trial?: Trial }>(async (context) => {
  const { directory, links, settings } = context;
  if (settings.trial !== undefined) await serveTrial(context, settings.trial);
  else await serveDirectory(findCluster({ directory, links, features }), context);
});
