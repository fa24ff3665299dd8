/** `run/backup.state`, through which commands find the archiver of a cluster directory. */

import * as z from 'zod/mini';

import { ARCHIVER_STATES, type ArchiverState } from '../../../core/base/companion.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { FAILURE_FILE, PROCESS, type FailureFile } from '../../../core/config/run-file.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import { epochMs } from '../../../core/base/platform/node/real-time.ts';
import type { ProcessIdentity } from '../../../core/base/platform/ports/processes.ts';
import type { LocalArchiver } from '../../../core/admin/nodes/managed-cluster.ts';
import { readRecord, writeRecord } from '../../../core/cluster/directory/companion-record.ts';
import type { Place, ClusterFiles } from '../../../core/cluster/directory/cluster-handle.ts';
import { wasSupervised } from '../../../core/cluster/directory/node-ports.ts';

/** `omnikv run` usually takes an archiver over within this time after its start. */
const TAKE_OVER_MS = 30_000;

/** The latest state that an archive can restore, which has the entries below `idx`. */
export interface ArchiveEnd {
  readonly idx: number;
  readonly timeMs: number;
}

export interface ArchiverProgress {
  readonly state: ArchiverState;
  /** Why the state is `failing`, or why it is still `starting`. */
  readonly failure?: FailureFile | undefined;
  /** Set in the state `waiting` once the archiver has read its settings, its key and its credentials. */
  readonly isChecked?: boolean | undefined;
  /** Set in the state `starting` once the archiver has become the archive's writer. */
  readonly isOpen?: boolean | undefined;
  /** Set at an orderly stop, unless this archiver has left acknowledged writes behind. */
  readonly isComplete?: boolean | undefined;
  /** What a listing showed at that stop, or null if nothing can be restored. Release 0.8.0 omits it. */
  readonly end?: ArchiveEnd | null | undefined;
}

export interface ArchiverRecord extends ProcessIdentity, ArchiverProgress {
  /** True if `omnikv run` restarts the archiver whenever it exits. */
  readonly isSupervised: boolean;
  /** Whether the environment has given it a bucket's secret, which another terminal may lack. */
  readonly hasInheritedSecret: boolean;
  /** A Unix time. Releases up to 0.9.0 omit it. */
  readonly startedAtMs?: number | undefined;
}

const FILE = z.extend(PROCESS, {
  state: z.catch(z.enum(ARCHIVER_STATES), 'starting'),
  failure: z.catch(z.optional(FAILURE_FILE), undefined),
  isChecked: z.optional(z.boolean()),
  isOpen: z.optional(z.boolean()),
  isComplete: z.optional(z.boolean()),
  end: z.optional(z.nullable(z.object({ idx: z.int(), timeMs: z.int() }))),
  isSupervised: z.boolean(),
  hasInheritedSecret: z.boolean(),
  startedAtMs: z.optional(z.number()),
});

/** Whether the archiver has yet to catch up, stand by or meet a problem. */
export function isPending({ state, failure }: ArchiverProgress): boolean {
  return (state === 'waiting' || state === 'starting') && failure === undefined;
}

export function writeArchiverRecord(cluster: Place, record: ArchiverRecord): void {
  writeRecord(cluster, cluster.layout.backupRunFile, record);
}

/** The record outlives its process, and then says how that has ended. */
export function readArchiverRecord(cluster: Place): ArchiverRecord | undefined {
  return readRecord(cluster, cluster.layout.backupRunFile, FILE);
}

/** Returns the record of the archiver if its process is alive. */
export async function findArchiver(cluster: Place): Promise<ArchiverRecord | undefined> {
  const record = readArchiverRecord(cluster);
  return record && (await machine.processes.inspect(record)) && record;
}

export function isBackupConfigured({ layout, fileSystem }: ClusterFiles): boolean {
  return fileSystem.status(layout.backupConfigFile) !== undefined;
}

/** Resolves to undefined if `config/backup.toml` is missing or invalid. */
export async function configuredLocation(cluster: ClusterFiles): Promise<string | undefined> {
  if (!isBackupConfigured(cluster)) return undefined;
  const { readBackupConfig } = await import('./backup-config.ts');
  try {
    return readBackupConfig(cluster)?.location;
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    return undefined;
  }
}

export async function describeArchiver(cluster: Place): Promise<LocalArchiver | undefined> {
  if (!isBackupConfigured(cluster)) return undefined;
  const running = await findArchiver(cluster);
  const failure = running?.failure;
  return {
    location: (await configuredLocation(cluster)) ?? null,
    state: running?.state ?? 'down',
    osPid: running?.osPid ?? null,
    problem: failure?.message ?? null,
    ...(failure && { remedies: failure.advice ?? failure.suggestions }),
    ...(running && isLeftAlone(running) && hasSupervisedNode(cluster) && { lacksSupervisor: true }),
  };
}

/** Whether a command has started this archiver, and `omnikv run` has had the time to take it over. */
export function isLeftAlone(running: ArchiverRecord): boolean {
  const ageMs = epochMs() - (running.startedAtMs ?? 0);
  return !running.isSupervised && !isPending(running) && ageMs > TAKE_OVER_MS;
}

function hasSupervisedNode(cluster: Place): boolean {
  return cluster.layout.pids().some((pid) => wasSupervised(cluster, pid));
}
