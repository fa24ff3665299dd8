/** The part that the backup has in `start`. */

import { setTimeout as sleep } from 'node:timers/promises';

import type {
  CompanionStart,
  StartContext,
  StartSteps,
} from '../../../cli/extension/command-feature.ts';
import { usageError } from '../../../cli/base/to-omnikv-error.ts';
import { reasonOf } from '../../../core/base/errors.ts';
import type { Cluster } from '../../../core/cluster/index.ts';
import { findArchiver } from '../cluster/archiver-record.ts';
import { requireBackupNames } from '../cluster/backup-files.ts';
import { ignoreSuccessor } from '../cluster/ignore-successor.ts';
import { ensureArchiver, stopChosenArchiver, type ArchiverStart } from './archiver.ts';
import { backupOfFlags, type BackupFlags } from './backup-flags.ts';

/** How long a stop in the foreground waits for an archiver that is still being started. */
const ARCHIVER_START_MS = 2_000;

export function startSteps(
  flags: BackupFlags & { readonly 'ignore-successor': string | undefined },
  context: StartContext,
): StartSteps {
  return {
    ...(flags.backup !== undefined && { turnsOn: true, requireNames: requireBackupNames }),
    plan: async (choice) =>
      planStart(context, {
        flags: await backupOfFlags(flags),
        isNamed: choice === 'named',
        hasLeader: context.waits,
        timeoutMs: context.timeoutMs,
      }),
    beforeNodes: (cluster, pids) => ignoreSuccessor(cluster, pids, flags['ignore-successor']),
  };
}

function planStart({ output, findCluster }: StartContext, start: ArchiverStart): CompanionStart {
  const isWanted = start.isNamed === true || start.flags !== undefined;
  // This never rejects, because the nodes decide how the command ends.
  const tryStart = async (cluster: Cluster, more?: Pick<ArchiverStart, 'isForeground'>) => {
    await ensureArchiver(output, cluster, {
      ...start,
      ...more,
      hasLeader: false,
      onlyWarns: true,
    }).then(
      ({ render }) => render(),
      (error: unknown) => output.warn(`the backup has a problem: ${reasonOf(error)}`),
    );
  };
  return {
    foregroundError: isWanted
      ? usageError('backup', 'for the foreground, use --follow')
      : undefined,
    withoutNodes: async () =>
      isWanted ? (await ensureArchiver(output, findCluster(), start)).render() : {},
    afterNodes: (cluster, hasLeader) =>
      ensureArchiver(output, cluster, { ...start, hasLeader }).catch((error: unknown) => {
        output.note('the nodes are running, but that backup is not');
        throw error;
      }),
    // Nodes may be running, and may serve as soon as other hosts have started.
    afterFailure: (cluster) => tryStart(cluster),
    async inForeground(cluster) {
      const ownsArchiver = (await findArchiver(cluster)) === undefined;
      let starting: Promise<void> | undefined;
      return {
        render: () => ({}),
        onReady() {
          starting = tryStart(cluster, { isForeground: ownsArchiver });
        },
        async stop() {
          // A trial on a dead mount must not delay the nodes (Y64). A late archiver exits with this process.
          await Promise.race([starting, sleep(ARCHIVER_START_MS, undefined, { ref: false })]);
          return ownsArchiver ? await stopChosenArchiver(output, cluster, 'implied') : undefined;
        },
      };
    },
  };
}
