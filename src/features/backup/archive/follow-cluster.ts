/** Runs the archiver in real time, on a directory or a bucket. */

import { randomBytes } from 'node:crypto';
import { hostname, uptime } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

import { AssertionCounter } from '../../../core/base/assert.ts';
import { errorIdOf, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import type { ArchiveEnd } from '../cluster/archiver-record.ts';
import type { ClusterLocation } from '../../../core/cluster/directory/cluster-handle.ts';
import { openStore, withKey, type EncryptionKey } from '../object-store/index.ts';
import { anchorNewMembers } from './anchor-members.ts';
import { archiveIdOf } from './archive-id.ts';
import { directoryLock } from './directory-lock.ts';
import { DEFAULT_KEEP_MS, keepOf, maintainKeepRecord } from './keep-record.ts';
import type { ArchivedCluster, Host } from './model/ports.ts';
import type { MountGuard } from './mount-guard.ts';
import { Catalog } from './read/catalog.ts';
import { RealCluster, type RealClusterOptions } from './real-cluster.ts';
import { archiveKeysOf, archiveStoreOf, awaited, runTask } from './real-store.ts';
import { Archiver } from './write/archiver.ts';
import { BucketLease } from './write/bucket-lease.ts';
import { PACE, type ArchiverSettings } from './write/context.ts';

export interface FollowOptions extends Omit<ArchiverSettings, 'intervalMs' | 'keepMs'> {
  readonly location: string;
  /** Default: the retention that the archive has had so far. */
  readonly keepMs?: number | undefined;
  /** The retention of a new archive that continues another one. */
  readonly inheritedKeepMs?: number | undefined;
  readonly key?: EncryptionKey | undefined;
  readonly intervalMs?: number | undefined;
  readonly signal: AbortSignal;
  readonly pace?: typeof PACE;
  readonly onClusterError?: RealClusterOptions['onError'];
  readonly outdatedPlaces?: RealClusterOptions['outdatedPlaces'];
  /** Called once the archiver is the archive's writer. */
  readonly onOpen?: (keepMs: number) => void;
  /**
   * Called at a stop, if the store can be listed. `isComplete` says whether every write that was
   * acknowledged before the stop can be restored (Y65).
   */
  readonly onEnd?: (end: ArchiveEnd | null, isComplete: boolean) => void;
  readonly mountGuard?: MountGuard | undefined;
  /** Called after the empty write that follows a change of members. */
  readonly onAnchor?: (sinceIdx: number) => void;
  readonly clocks?: Pick<Host, 'wallMs' | 'uptimeMs'>;
}

/** Each request to a bucket costs money. */
const DEFAULT_INTERVAL_MS = { directory: 1_000, bucket: 5_000 };
const DEFAULT_PACE = { directory: { ...PACE, freeNameCount: 3_000 }, bucket: PACE };
/** The archiver repeats failed calls itself, and must report an outage meanwhile. */
const STORE_RETRY_MS = 5_000;
/** How long a stop waits for the leader's last entries, and for the store to accept them. */
const STOP_MS = { cluster: 2_000, store: 15_000 };

/** `timeoutMs` is how long the leader may take to create a snapshot. */
export async function followCluster(
  location: ClusterLocation,
  options: FollowOptions & { readonly timeoutMs: number },
): Promise<void> {
  let cluster: RealCluster | undefined;
  const connect = (signal: AbortSignal, path: string): RealCluster => {
    const archive = {
      id: archiveIdOf(path),
      location: { path, host: hostname(), isEncrypted: options.key !== undefined },
    };
    const { timeoutMs: snapshotTimeoutMs, onClusterError: onError, outdatedPlaces } = options;
    const settings = { archive, snapshotTimeoutMs, signal, onError, outdatedPlaces };
    return (cluster = new RealCluster(location, settings));
  };
  const ended = new AbortController();
  const signal = AbortSignal.any([options.signal, ended.signal]);
  let anchoring: Promise<void> | undefined;
  const onEvent: FollowOptions['onEvent'] = (event) => {
    // Only the archive's writer anchors, and only once the archive can store that write.
    if (event.kind === 'current') {
      anchoring ??= anchorNewMembers(location, signal, options.onAnchor).catch((error: unknown) => {
        const message = `the archiver no longer watches the members: ${reasonOf(error)}`;
        options.onEvent({ kind: 'problem', message });
      });
    }
    options.onEvent(event);
  };
  try {
    const directory = location.layout === undefined ? '' : `:${location.layout.directory}`;
    await runArchiver(connect, { ...options, onEvent, writer: hostname() + directory });
  } finally {
    ended.abort();
    cluster?.close();
    await anchoring;
  }
}

/** Runs until the signal aborts, and waits out every outage of the cluster or the store. */
export async function runArchiver(
  connect: (signal: AbortSignal, storeLocation: string) => ArchivedCluster,
  options: FollowOptions,
): Promise<void> {
  const store = await openArchiveStore(options);
  const failed = new AbortController();
  const stopping = AbortSignal.any([options.signal, failed.signal]);
  const [clusterCalls, storeCalls] = [
    abortAfter(stopping, STOP_MS.cluster),
    abortAfter(stopping, STOP_MS.store),
  ];
  const context = {
    ...options,
    keepMs: options.keepMs ?? DEFAULT_KEEP_MS,
    intervalMs: options.intervalMs ?? DEFAULT_INTERVAL_MS[store.kind],
    pace: options.pace ?? DEFAULT_PACE[store.kind],
    cluster: connect(clusterCalls.signal, store.location),
    catalog: new Catalog(archiveStoreOf(withKey(store, options.key), storeCalls.signal)),
    keys: options.key && archiveKeysOf(store, options.key, storeCalls.signal),
    host: { ...realHost(stopping), ...options.clocks },
  };
  const lease =
    store.kind === 'bucket'
      ? new BucketLease(context)
      : directoryLock(store.location, options.mountGuard);
  const archiver = new Archiver(context, lease);
  const assertions = new AssertionCounter();
  let lastReport: Promise<void> | undefined;
  const fail = (error: unknown): void => {
    failed.abort(error);
    // The report cannot wait for the other loops, because the calls to the cluster end soon.
    if (assertions.last !== undefined)
      lastReport ??= runTask(archiver.reportAssertion(assertions.last));
    else if (errorIdOf(error) === 'OMNIKV_ARCHIVE_DIFFERS')
      lastReport ??= runTask(archiver.reportDivergence(error));
  };
  await runTask(archiver.open()).catch(fail);
  // Nothing is deleted before the other loops begin.
  context.keepMs =
    options.keepMs ?? keepOf(context.catalog) ?? options.inheritedKeepMs ?? context.keepMs;
  if (!stopping.aborted) options.onOpen?.(context.keepMs);
  const loops = [...archiver.otherLoops(), maintainKeepRecord(context, () => archiver.isChecked)];
  const others = loops.map((loop) => runTask(loop).catch(fail));
  await runTask(archiver.followLog()).catch(fail);
  const stoppedAtMs = context.host.nowMs();
  if (!failed.signal.aborted) await runTask(archiver.finish()).catch(fail);
  if (!failed.signal.aborted && options.onEnd && (await runTask(archiver.relist()).catch(fail))) {
    const last = context.catalog.contents.ranges.at(-1);
    const end = last === undefined ? null : { idx: last.toIdx, timeMs: last.toMs };
    options.onEnd(end, archiver.isCompleteAt(stoppedAtMs));
  }
  const isLate = storeCalls.signal.aborted;
  // A lease that cannot be released only makes the next writer wait.
  await runTask(lease.release()).catch(() => undefined);
  await lastReport;
  for (const calls of [clusterCalls, storeCalls]) calls.abort();
  await Promise.all(others);
  if (assertions.last !== undefined) throw assertions.last;
  if (isLate && options.signal.aborted && failed.signal.aborted)
    throw storedTooLate(store.location);
  failed.signal.throwIfAborted();
}

function storedTooLate(location: string): OmnikvError {
  return new OmnikvError('OMNIKV_IO', `${location} did not accept the last entries in time`, {
    suggestions: ['Run the same command again, which fetches them from the nodes.'],
  });
}

/** Throws OMNIKV_DATA_IN_USE if an archiver holds the lease on the place. It waits out that of a killed one. */
export async function requireNoWriter(
  location: string,
  { key, signal, mountGuard, onEvent, pace = PACE }: FollowOptions,
): Promise<void> {
  const store = await openStore(location, { retryMs: STORE_RETRY_MS });
  const catalog = new Catalog(archiveStoreOf(withKey(store, key), signal));
  const quietly = { onEvent, onLeaseWait: () => undefined, isAppendOnly: true };
  if (store.kind === 'bucket') await runTask(catalog.refresh());
  const lease =
    store.kind === 'bucket'
      ? new BucketLease({ ...quietly, catalog, pace, host: realHost(signal) })
      : directoryLock(store.location, mountGuard);
  await runTask(lease.hold());
  await runTask(lease.release());
}

async function openArchiveStore({ location, onEvent, mountGuard }: FollowOptions) {
  let isSaid = false;
  const onVersionKept = (): void => {
    const message = `the bucket of ${location} keeps deleted objects as versions, so --keep and --max-size free no space unless a lifecycle rule expires noncurrent versions`;
    if (!isSaid) onEvent({ kind: 'problem', message });
    isSaid = true;
  };
  const store = await openStore(location, { retryMs: STORE_RETRY_MS, onVersionKept });
  return mountGuard?.protect(store) ?? store;
}

function abortAfter(signal: AbortSignal, delayMs: number): AbortController {
  const later = new AbortController();
  signal.addEventListener('abort', () => setTimeout(() => later.abort(), delayMs).unref());
  return later;
}

function realHost(signal: AbortSignal): Host {
  return {
    nowMs: () => performance.now(),
    wallMs: () => Date.now(),
    uptimeMs: () => uptime() * 1_000,
    randomId: () => randomBytes(4).toString('hex'),
    isStopping: () => signal.aborted,
    sleep: (durationMs) => awaited(sleep(durationMs, undefined, { signal }).catch(() => undefined)),
  };
}
