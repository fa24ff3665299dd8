/** Starts and stops the archiver of a cluster directory as a background process. */

import { omnikv } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { isBucketVariable } from './bucket-variables.ts';
import { flagsFor } from '../../../core/base/platform/memory/start-flags.ts';
import { nowMs, sleep } from '../../../core/base/platform/node/real-time.ts';
import {
  awaitReplacement,
  startCompanion,
  stopCompanion,
  type CompanionKind,
  type StartCompanionOptions,
  type Started,
  type StopOutcome,
} from '../../../core/cluster/companions/companion-process.ts';
import type { Cluster, Place } from '../../../core/cluster/directory/cluster-handle.ts';
import { archiverNames } from './backup-files.ts';
import { findArchiver, isPending, type ArchiverRecord } from './archiver-record.ts';

const POLL_MS = 50;

export const ARCHIVER: CompanionKind<ArchiverRecord> = {
  title: 'the archiver',
  word: 'backup',
  event: 'archiver',
  script: 'dist/cjs/archiver.cjs',
  logFile: (layout) => layout.backupLogFile,
  names: archiverNames,
  find: findArchiver,
  inherits: (name) => isBucketVariable(name) || name === 'NODE_EXTRA_CA_CERTS',
  nodeFlags: ({ version }) => flagsFor('archiver', process.env.OMNIKV_NODE_OPTIONS, { version }),
};

export type StartedArchiver = Started<ArchiverRecord>;

/** Resolves once the process runs. It reads its settings itself, and reports a mistake in its record. */
export function startArchiver(
  cluster: Cluster,
  options: StartCompanionOptions,
): Promise<StartedArchiver> {
  return startCompanion(cluster, ARCHIVER, options);
}

/** Starts one if none runs. */
export async function restartArchiver(
  cluster: Cluster,
  options: StartCompanionOptions & { readonly timeoutMs: number },
): Promise<StartedArchiver> {
  const running = await findArchiver(cluster);
  await stopArchiver(cluster);
  if (running?.isSupervised !== true) return await startArchiver(cluster, options);
  return await awaitReplacement(cluster, ARCHIVER, options.timeoutMs);
}

/**
 * Waits until the archiver has caught up, stands by or has a problem, or until the time is over. One that
 * has yet to open its archive gets `openMs`, if that is longer. Without a leader it cannot do that, so the
 * check of its settings takes its place.
 */
export async function awaitArchiver(
  cluster: Place,
  timeoutMs: number,
  openMs = 0,
  hasLeader = true,
): Promise<ArchiverRecord> {
  for (const sinceMs = nowMs(); ;) {
    const record = await findArchiver(cluster);
    if (record === undefined)
      throw new OmnikvError('OMNIKV_IO', 'the archiver has exited', {
        suggestions: [omnikv`logs backup`],
      });
    const isChecked = record.isChecked === true || record.state !== 'waiting';
    const limitMs = (hasLeader ? record.isOpen === true : isChecked)
      ? timeoutMs
      : Math.max(timeoutMs, openMs);
    if (!isPending(record) || nowMs() - sinceMs >= limitMs) return record;
    await sleep(POLL_MS);
  }
}

export async function stopArchiver(cluster: Place, timeoutMs?: number): Promise<StopOutcome> {
  const record = await findArchiver(cluster);
  return record === undefined ? 'alreadyDown' : await stopCompanion(record, timeoutMs);
}
