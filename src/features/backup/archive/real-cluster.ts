/** Presents a real cluster to the archiver, through an admin's clients. */

import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { SNAPSHOT_PIECE_BYTES } from '../../../core/base/limits.ts';
import { withIo } from '../../../core/log/storage/format/storage-errors.ts';
import type { ArchiveName, ArchiveReport } from '../../../core/store/wire/client-messages.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';
import { unpackEntries } from '../../../core/store/wire/packed-entries.ts';
import type { AnswerTo } from '../../../core/store/wire/requests.ts';
import { addressBookOf } from '../../../core/cluster/directory/cluster-addresses.ts';
import { connectToCluster } from '../../../core/cluster/directory/connect-to-cluster.ts';
import type { ClusterLocation } from '../../../core/cluster/directory/cluster-handle.ts';
import { LOG_READ_OPTIONS, readLogPages, reportArchive } from './archive-calls.ts';
import type { Client } from '../../../core/client/index.ts';
import { nextTurn } from '../snapshots/ended.ts';
import { openNewSnapshot } from '../snapshots/new-snapshot.ts';
import { readOpenSnapshot } from '../snapshots/read-snapshot.ts';
import type { ArchivedCluster, LogPage, Task } from './model/ports.ts';
import { awaited } from './real-store.ts';
import { isOnNodesDisk } from './shared-disk.ts';

/** The rest of the log up to the end that the leader has confirmed, with several pages in flight. */
interface Backlog {
  readonly leader: AnswerTo<'decidedLog'>;
  readonly pages: AsyncGenerator<Uint8Array[], void>;
  nextIdx: number;
  usedAtMs: number;
}

/** Pages that have waited longer may be from before an interruption that no request has noticed. */
const MAX_BACKLOG_PAUSE_MS = 1_000;

export interface RealClusterOptions {
  readonly archive: Omit<ArchiveName, 'histories'>;
  readonly snapshotTimeoutMs: number;
  readonly signal: AbortSignal;
  /** Called after a failed request. Throws the error that the archiver is to see. */
  readonly onError?: ((error: unknown) => never) | undefined;
  /** For a restored cluster, the archives of earlier clusters that end before `--keep` begins. */
  readonly outdatedPlaces?: (() => readonly string[]) | undefined;
}

function rethrow(error: unknown): never {
  throw error;
}

export class RealCluster implements ArchivedCluster {
  readonly clusterId: string;
  readonly #location: ClusterLocation;
  readonly #archive: RealClusterOptions['archive'];
  readonly #snapshotTimeoutMs: number;
  readonly #signal: AbortSignal;
  readonly #onError: (error: unknown) => never;
  readonly #outdatedPlaces: RealClusterOptions['outdatedPlaces'];
  #client: Promise<Client> | undefined;
  /** Reports go to every node, whose connections say nothing about the log. */
  #reporter: Promise<Client> | undefined;
  #connectionCount = 0;
  #backlog: Backlog | undefined;

  constructor(
    location: ClusterLocation,
    { archive, snapshotTimeoutMs, signal, onError = rethrow, outdatedPlaces }: RealClusterOptions,
  ) {
    this.#archive = archive;
    this.clusterId = location.clusterId;
    this.#location = location;
    this.#snapshotTimeoutMs = snapshotTimeoutMs;
    this.#signal = signal;
    this.#onError = onError;
    this.#outdatedPlaces = outdatedPlaces;
    // Only the leader serves the log, and no node relays the request.
    addressBookOf(location).allowForwarders('anyNode');
  }

  *readLog(fromIdx: number): Task<LogPage> {
    const page = yield* this.#withClient((client) => this.#read(client, fromIdx));
    return { ...page, connectionCount: this.#connectionCount };
  }

  *recall() {
    const { json } = yield* this.#withClient((client) => client.send({ kind: 'status' }));
    const { archive } = JSON.parse(json) as NodeStatus;
    return archive?.archives?.find(({ id }) => id === this.#archive.id);
  }

  *#withClient<Result>(use: (client: Client) => Promise<Result>): Task<Result> {
    const onConnected = (): void => void (this.#connectionCount += 1);
    try {
      this.#client ??= connectToCluster(this.#location, { signal: this.#signal, onConnected });
      return yield* awaited(use(yield* awaited(this.#client)));
    } catch (error) {
      // A new client finds the nodes that were added to the directory meanwhile.
      this.close();
      return this.#onError(error);
    }
  }

  *openSnapshot() {
    const options = { deadlineMs: this.#snapshotTimeoutMs, signal: this.#signal };
    const { file, name } = yield* awaited(
      openNewSnapshot(this.#location, options).catch(this.#onError),
    );
    let position = 0;
    try {
      const [head] = readOpenSnapshot(file, name);
      return {
        snapshotIdx: head!.snapshotIdx,
        *next() {
          yield* awaited(nextTurn());
          const bytes = withIo(name, 'reading', () => file.read(position, SNAPSHOT_PIECE_BYTES));
          position += bytes.length;
          return bytes.length === 0 ? undefined : bytes;
        },
        close: () => file.close(),
      };
    } catch (error) {
      file.close();
      throw error;
    }
  }

  *report(
    report: ArchiveReport,
    hasFailedAssertion = false,
    histories: readonly string[] = [],
  ): Task {
    const name = { ...this.#archive, histories };
    const sharesDisk = isOnNodesDisk(this.#location, name.location.path);
    const extras = { hasFailedAssertion, sharesDisk, outdatedPlaces: this.#outdatedPlaces?.() };
    this.#reporter ??= connectToCluster(this.#location, { signal: this.#signal });
    yield* awaited(
      this.#reporter.then(
        (client) => reportArchive(client, report, name, extras),
        () => undefined,
      ),
    );
  }

  close(): void {
    for (const client of [this.#client, this.#reporter])
      client?.then((opened) => opened.close()).catch(() => undefined);
    this.#client = this.#reporter = this.#backlog = undefined;
  }

  async #read(client: Client, fromIdx: number): Promise<Omit<LogPage, 'connectionCount'>> {
    if (
      this.#backlog?.nextIdx === fromIdx &&
      performance.now() - this.#backlog.usedAtMs < MAX_BACKLOG_PAUSE_MS
    ) {
      const { leader } = this.#backlog;
      const entries = await this.#continue(this.#backlog);
      if (entries.length > 0) return { ...leader, entries, isContinued: true };
    }
    const leader = await client.send({ kind: 'decidedLog', fromIdx }, LOG_READ_OPTIONS);
    const unpacked = unpackEntries(leader.entries);
    if (!unpacked.ok) throw new OmnikvError('OMNIKV_PROTOCOL', unpacked.error.reason);
    const nextIdx = fromIdx + unpacked.value.length;
    const backlogOf = (node: number | undefined): Backlog => {
      const range = { fromIdx: nextIdx, toIdx: leader.decidedIdx };
      const pages = readLogPages(
        (request) => client.send(request, { ...LOG_READ_OPTIONS, node }),
        range,
      );
      return (this.#backlog = { leader, pages, nextIdx, usedAtMs: performance.now() });
    };
    backlogOf(undefined);
    if (nextIdx > fromIdx || fromIdx >= leader.decidedIdx)
      return { ...leader, entries: unpacked.value };
    // Another node may have kept what the leader lacks.
    for (const { pid } of (await client.send({ kind: 'members' })).members) {
      const entries = await this.#continue(backlogOf(pid));
      if (entries.length > 0) return { ...leader, entries };
    }
    return { ...leader, entries: [] };
  }

  /** Returns no entries if the node lacks the next one, is down, or is too old for the request. */
  async #continue(backlog: Backlog): Promise<Uint8Array[]> {
    try {
      const next = await backlog.pages.next();
      const entries = next.done === true ? [] : next.value;
      backlog.nextIdx += entries.length;
      backlog.usedAtMs = performance.now();
      return entries;
    } catch (error) {
      if (this.#signal.aborted || errorIdOf(error) === undefined) throw error;
      return [];
    }
  }
}
