/**
 * Runs the archiver of `config/backup.toml` again and again. A turn ends when `backup --follow` would exit, and
 * the next one reads the settings and secrets again. So a mistake is corrected without a restart.
 *
 * An archiver has a turn only while it reaches a quorum (Y66). Otherwise a host that is cut off would
 * keep the lease from the archivers that stand by, and a rescue could take its reports for a sign of life.
 */

import { readFile } from 'node:fs/promises';

import { adviceOf, OmnikvError } from '../../../core/base/errors.ts';
import { readBackupConfig, retentionOf, type BackupConfig } from '../cluster/backup-config.ts';
import { failureFileOf } from '../../../core/config/run-file.ts';
import { nowMs, sleep } from '../../../core/base/platform/node/real-time.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';
import type { ArchiverProgress } from '../cluster/archiver-record.ts';
import { connectToCluster } from '../../../core/cluster/directory/connect-to-cluster.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';
import { ignorePath } from '../../../core/cluster/directory/ignore-files.ts';
import { reachesQuorum } from '../../hosts/cluster/with-credential.ts';
import type { Client } from '../../../core/client/index.ts';
import { archiveIdOf } from '../archive/archive-id.ts';
import { checkBackup, continueArchive, setVariables, type ArchiveEvent } from '../archive/index.ts';
import { placeBelow } from '../archive/successor-places.ts';
import { isBucketUrl, resolveLocation } from '../object-store/index.ts';
import { DEFAULT_SNAPSHOT_TIMEOUT_MS } from '../../../core/base/limits.ts';

const CHECK_MS = 2_000;
/** The pause after a failure doubles up to this. */
const MAX_PAUSE_MS = 30_000;
/** An archiver gives up its turn after this long without a quorum. */
const CUT_OFF_MS = 20_000;
/** A writer reports every few seconds, so one that has been silent this long may be gone. */
const SILENCE_MS = 10_000;
/** A stop waits this long for an archiver that has not caught up yet, which needs a snapshot first. */
const CATCH_UP_MS = 3_000;
const POLL_MS = 50;
/**
 * A standby opens the bucket again after a pause that doubles between these bounds. The archive may
 * have been empty when it last did, which fits any key, and its credentials may have been revoked since.
 */
const RECHECK_MS = { first: 60_000, max: 3_600_000 };

export interface KeeperOptions {
  readonly cluster: Cluster;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  readonly onProgress: (progress: ArchiverProgress) => void;
}

/** Resolves to false if the signal aborts. */
export async function pause(durationMs: number, signal: AbortSignal): Promise<boolean> {
  if (!signal.aborted) await sleep(durationMs, signal).catch(() => undefined);
  return !signal.aborted;
}

export class ArchiveKeeper {
  readonly #options: KeeperOptions;
  #progress: ArchiverProgress = { state: 'waiting' };
  #pauseMs = CHECK_MS;
  #recheckMs = RECHECK_MS.first;
  #atStop: Pick<ArchiverProgress, 'isComplete' | 'end'> = { isComplete: false };
  #client: Client | undefined;

  constructor(options: KeeperOptions) {
    this.#options = options;
  }

  /** Rejects only for a bug, after which this process must not write again. */
  async run(): Promise<void> {
    const { cluster, signal } = this.#options;
    do {
      try {
        const config = readBackupConfig(cluster);
        if (config === undefined) break;
        await this.#takeTurn(config);
      } catch (error) {
        if (!(error instanceof OmnikvError) || error.code === 'OMNIKV_INTERNAL') throw error;
        this.#report({ state: 'failing', failure: failureFileOf(error, adviceOf(error)) });
        this.#pauseMs = Math.min(2 * this.#pauseMs, MAX_PAUSE_MS);
      }
    } while (await pause(this.#pauseMs, signal));
    this.#client?.close();
    this.#report({ ...this.#progress, ...this.#atStop });
  }

  async #takeTurn(config: BackupConfig): Promise<void> {
    const { cluster, signal } = this.#options;
    const credentials = await credentialsTextOf(config);
    const { key, variables } = await checkBackup(cluster.layout, config);
    while (!(await this.#hasQuorum())) {
      this.#report({ state: 'waiting', isChecked: true });
      if (!(await pause(10 * POLL_MS, signal))) return;
    }
    if (this.#progress.state === 'waiting') this.#report({ state: 'starting' });
    const location = resolveLocation(config.location);
    const turn = new AbortController();
    let isLastTurn = false;
    const watching = this.#watch(config, credentials, turn.signal).finally(() => {
      isLastTurn = signal.aborted;
      turn.abort();
    });
    const resetVariables = setVariables(variables);
    try {
      await continueArchive(cluster, {
        ...retentionOf(config),
        location,
        key,
        isSupervised: true,
        timeoutMs: DEFAULT_SNAPSHOT_TIMEOUT_MS,
        signal: turn.signal,
        onEvent: (event) => this.#onEvent(event),
        onLeaseWait: () => this.#report({ state: 'standby' }),
        onOpen: () => {
          for (const path of isBucketUrl(location)
            ? []
            : ignorePath(location, this.#options.cluster.features))
            this.#options.logger.warn('ignore-file-not-written', { path });
          this.#report({ state: 'starting', isOpen: true });
        },
        onAnchor: (sinceIdx) => this.#options.logger.info('members-anchored', { sinceIdx }),
        onEnd: (end, isComplete) => {
          if (isLastTurn) this.#atStop = { isComplete, end };
        },
      });
    } catch (error) {
      if (!(error instanceof OmnikvError) || error.code !== 'OMNIKV_DATA_IN_USE') throw error;
      this.#report({ state: 'standby' });
      await this.#standBy(location, turn.signal);
    } finally {
      turn.abort();
      resetVariables();
      await watching;
    }
  }

  async #standBy(location: string, turn: AbortSignal): Promise<void> {
    const untilMs = nowMs() + this.#recheckMs;
    while ((await this.#hasWriter(location)) && (await pause(CHECK_MS, turn))) {
      if (nowMs() < untilMs) continue;
      this.#recheckMs = Math.min(2 * this.#recheckMs, RECHECK_MS.max);
      return;
    }
  }

  /** Resolves when the turn is to end. */
  async #watch(
    config: BackupConfig,
    credentials: string | undefined,
    turn: AbortSignal,
  ): Promise<void> {
    const signal = AbortSignal.any([this.#options.signal, turn]);
    for (let heardAtMs = nowMs(); await pause(CHECK_MS, signal);) {
      if (await this.#hasQuorum()) heardAtMs = nowMs();
      if (nowMs() - heardAtMs > CUT_OFF_MS) return;
      if (this.#options.cluster.layout.survivingPath(config.location) !== config.location) return;
      if (((await credentialsTextOf(config)) ?? credentials) !== credentials) return;
    }
    const untilMs = nowMs() + CATCH_UP_MS;
    const isCatchingUp = (): boolean =>
      this.#progress.state === 'starting' && !this.#progress.failure;
    while (isCatchingUp() && nowMs() < untilMs && (await pause(POLL_MS, turn)));
  }

  #onEvent(event: ArchiveEvent): void {
    const { kind, ...fields } = event;
    this.#options.logger[kind === 'problem' || kind === 'gap' ? 'warn' : 'info'](kind, fields);
    if (kind === 'current') this.#report({ state: 'running' });
    // The nodes show an archiver's problems only once it has read their log.
    if (event.kind !== 'problem' || this.#progress.state === 'running') return;
    const failure = failureFileOf({ code: 'OMNIKV_IO', message: event.message }, []);
    this.#report({ state: 'starting', failure });
  }

  #report(progress: ArchiverProgress): void {
    if (progress.state === 'running' || progress.state === 'standby') this.#pauseMs = CHECK_MS;
    this.#progress = progress;
    this.#options.onProgress(progress);
  }

  async #hasQuorum(): Promise<boolean> {
    const { cluster, signal } = this.#options;
    this.#client ??= await connectToCluster(cluster, { signal }).catch(() => undefined);
    if (this.#client !== undefined && (await reachesQuorum(this.#client))) return true;
    // A new client finds the nodes that were added to the directory meanwhile.
    this.#client?.close();
    this.#client = undefined;
    return false;
  }

  async #status(): Promise<NodeStatus | undefined> {
    const answer = await this.#client
      ?.send({ kind: 'status' }, { deadlineMs: CHECK_MS })
      .catch(() => undefined);
    return answer && (JSON.parse(answer.json) as NodeStatus);
  }

  /** Asks the nodes, because each attempt at the lease lists the bucket, which costs money. */
  async #hasWriter(location: string): Promise<boolean> {
    if (!isBucketUrl(location)) return false;
    const reports = (await this.#status())?.archive?.archives;
    const ids = [location, placeBelow(location, this.#options.cluster.clusterId)].map(archiveIdOf);
    return (reports ?? []).some(({ id, error, reportAgeMs, ageMs }) => {
      const silenceMs = error === null ? reportAgeMs : (ageMs ?? Infinity);
      return ids.includes(id) && silenceMs < SILENCE_MS;
    });
  }
}

async function credentialsTextOf({
  credentialsFile: path,
}: BackupConfig): Promise<string | undefined> {
  return path && (await readFile(path, 'utf8').catch(() => undefined));
}
