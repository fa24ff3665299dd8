/** The past of a cluster as its nodes have kept it around recent flushes. Reading it appends nothing to the log (Y11). */

import { advice, again, type Advice } from '../../../../core/base/advice/index.ts';
import { errorIdOf, OmnikvError, reasonOf } from '../../../../core/base/errors.ts';
import { SNAPSHOT_DOWNLOAD_IDLE_MS } from '../../../../core/base/limits.ts';
import { unsupportedFormat } from '../../../../core/log/storage/format/storage-errors.ts';
import { KvStateMachine } from '../../../../core/store/kv/kv-state-machine.ts';
import { decodeCommand } from '../../../../core/store/kv/operations/command-codec.ts';
import { readLogPages } from '../../../backup/archive/archive-calls.ts';
import {
  importBackup,
  nearbyOf,
  type ArchiveSource,
  type DatabaseChange,
  type Flush,
  type Moment,
  type RecentFlushes,
} from '../../../backup/archive/index.ts';
import {
  downloadSnapshot,
  memorySource,
  nextTurn,
  readOpenSnapshot,
} from '../../../backup/snapshots/index.ts';
import { ALL_DATABASES } from '../../../redis/key-readers/index.ts';
import { askNodes, type NodeAccess } from './ask-nodes.ts';
import { NodeRecords } from './node-records.ts';
import {
  LIVE_HISTORY,
  type Entry,
  type FlushSearch,
  type OnEntry,
  type PastStates,
  type ScopedEntry,
} from './past.ts';

type Snapshot = ReturnType<NodeRecords['snapshotsBefore']>[number];

const START_NODES = advice`If a node is down, start it. Then: ${again()}`;

export class NodesPast implements PastStates {
  readonly location = undefined;
  readonly histories = [LIVE_HISTORY];
  /** Gets a state elsewhere if no node can send it, or throws the error. */
  fallBack: (index: number, error: OmnikvError) => Promise<ArchiveSource> = (_, error) =>
    Promise.reject(error);
  readonly #access: NodeAccess;
  readonly #clusterId: string;
  #records = new NodeRecords(new Map(), 0);

  /** Knows nothing until `catchUp` has resolved. */
  constructor(access: NodeAccess, clusterId: string) {
    this.#access = access;
    this.#clusterId = clusterId;
  }

  get records(): NodeRecords {
    return this.#records;
  }

  async catchUp(): Promise<void> {
    this.#records = await askNodes(this.#access, (records) => {
      const last = records.flushes.at(-1);
      if (last === undefined) return 2 * records.records.size > records.answers.size;
      return records.lossOf(last.index) === undefined && records.isKnownAfter(last.index);
    });
  }

  recentFlushes({ db }: FlushSearch): Promise<RecentFlushes> {
    const { changes, flushes: all } = this.#records;
    const flushes = all.filter(({ databases }) => db === undefined || databases.includes(db));
    return Promise.resolve({ flushes, nearby: nearbyOf(flushes), changes, hasGap: false });
  }

  flushAt(index: number): Promise<Flush> {
    const flush = this.#records.flushes.find((each) => each.index === index);
    return flush === undefined
      ? Promise.reject(this.#lacks(` at index ${index}`))
      : Promise.resolve(flush);
  }

  changesAfter({ index }: Entry): Promise<DatabaseChange[]> {
    return Promise.resolve(this.#records.changes.filter((each) => each.index > index));
  }

  doubtAbout({ index }: Entry): string | undefined {
    if (this.#records.isKnownAfter(index)) return undefined;
    return [
      'the nodes have missed a part of the log after it',
      ...this.#records.describeSilence(),
    ].join(', and ');
  }

  omitsFlushAfter({ index }: Entry, db: number | undefined): boolean {
    const databases = db === undefined ? ALL_DATABASES : [db];
    // `doubtAbout` reports a part of the log that the nodes have missed.
    return this.#records.isKnownAfter(index) && !this.#records.isCompleteAfter(index, databases);
  }

  lossOf({ index }: Entry): string | undefined {
    return this.#records.lossOf(index);
  }

  gapAfter({ index, databases = ALL_DATABASES }: ScopedEntry): string | undefined {
    return this.#records.gapAfter(index, databases);
  }

  /** A file can be damaged or vanish at any time, so this tries every snapshot of every node (Y59). */
  async stateAt(moment: Moment): Promise<ArchiveSource> {
    if (moment.kind !== 'before')
      throw withoutArchive('the nodes keep only the keys before a flush');
    const problems = new Map<string, string>();
    for (const isRetry of [false, true]) {
      // A node may have replaced its snapshot, or may have been too slow to answer.
      if (isRetry) this.#records = await askNodes(this.#access, () => false);
      for (const snapshot of this.#records.snapshotsBefore(moment.idx)) {
        const id = `${snapshot.node} ${snapshot.snapshotIdx} ${this.#records.records.size}`;
        if (problems.has(id)) continue;
        try {
          return await this.#replay(snapshot, moment.idx);
        } catch (error) {
          this.#throwUnlessNodeFailed(error);
          problems.set(id, reasonOf(error));
        }
      }
    }
    const reasons = [...new Set(problems.values()), ...this.#records.describeSilence()];
    const message = `no node could send the earlier keys (${reasons.join('; ') || 'their files are gone'})`;
    const suggestions = [START_NODES, advice`To go back to a backup file: ${importBackup('FILE')}`];
    const error = new OmnikvError('OMNIKV_DATA_MISSING', message, { suggestions });
    return { ...(await this.fallBack(moment.idx, error)), history: LIVE_HISTORY };
  }

  /** Decided entries are the same on all nodes, so any node can continue where another one ends. */
  async readEntries(from: Entry, toIdx: number, onEntry: OnEntry): Promise<void> {
    const nodes = [...this.#records.records.keys()];
    let idx = from.index;
    for (let turn = 0, lackingCount = 0; idx < toIdx && lackingCount < nodes.length; turn++) {
      const fromIdx = idx;
      for await (const entries of this.#pagesOf(nodes[turn % nodes.length]!, { fromIdx, toIdx }))
        for (const entry of entries) onEntry(entry, idx++);
      lackingCount = idx > fromIdx ? 1 : lackingCount + 1;
    }
  }

  noFlush(db: number | undefined): OmnikvError {
    return this.#lacks(db === undefined ? '' : ` of database ${db}`);
  }

  #lacks(which: string): OmnikvError {
    return withoutArchive(
      `the nodes have no flush${which} (${this.#records.describeBounds().join('; ')})`,
      this.#records.describeSilence().length > 0 ? [START_NODES] : [],
    );
  }

  async *#pagesOf(
    node: number,
    range: { fromIdx: number; toIdx: number },
  ): AsyncGenerator<Uint8Array[], void> {
    const { nodeClient, signal } = this.#access;
    const options = { node, signal, deadlineMs: SNAPSHOT_DOWNLOAD_IDLE_MS, isTransfer: true };
    try {
      yield* readLogPages((request) => nodeClient.send(request, options), range);
    } catch (error) {
      this.#throwUnlessNodeFailed(error);
    }
  }

  async #replay(snapshot: Snapshot, toIdx: number): Promise<ArchiveSource> {
    const history = LIVE_HISTORY;
    const stateMachine = new KvStateMachine();
    let loggedBytes = snapshot.snapshotIdx === 0 ? 0 : await this.#load(snapshot, stateMachine);
    await this.readEntries({ history, index: snapshot.snapshotIdx }, toIdx, (entry, index) => {
      const command = decodeCommand(entry);
      if (!command.ok)
        throw unsupportedFormat('the log', `entry ${index}: ${command.error.reason}`);
      stateMachine.apply(index, command.value);
      loggedBytes += entry.length;
    });
    if (stateMachine.appliedIdx !== toIdx)
      throw new OmnikvError('OMNIKV_DATA_MISSING', `entry ${stateMachine.appliedIdx} is missing`);
    // A log without stamps does not date its entries, but the record dates the one that follows.
    const next = this.#records.changes.find(({ index }) => index === toIdx);
    const timeMs = next?.timeMs ?? stateMachine.lastClockEntry.wallMs;
    const source = memorySource(stateMachine, { clusterId: this.#clusterId, loggedBytes });
    return { ...source, stateMachine, history, timeMs, isTimeConfirmed: undefined, warnings: [] };
  }

  /** Returns the size of the log that the snapshot replaces. */
  async #load(snapshot: Snapshot, stateMachine: KvStateMachine): Promise<number> {
    const name = `the snapshot of node ${snapshot.node}`;
    const file = await downloadSnapshot(this.#access.nodeClient, snapshot, this.#access.signal);
    if (file === undefined) throw new OmnikvError('OMNIKV_DATA_MISSING', `${name} is gone`);
    let loggedBytes = 0;
    try {
      for (const { part, snapshotIdx } of readOpenSnapshot(file, name)) {
        if (snapshotIdx !== snapshot.snapshotIdx)
          throw new OmnikvError(
            'OMNIKV_CORRUPT_DATA',
            `${name} has another state than its name says`,
          );
        if (part.kind === 'head') ({ loggedBytes } = part);
        if (part.kind === 'end') stateMachine.endLoading(snapshotIdx);
        else stateMachine.load(part);
        await nextTurn();
        this.#access.signal.throwIfAborted();
      }
    } finally {
      file.close();
    }
    return loggedBytes;
  }

  #throwUnlessNodeFailed(error: unknown): void {
    const code = errorIdOf(error);
    if (this.#access.signal.aborted || code === undefined || code === 'OMNIKV_UNSUPPORTED_FORMAT')
      throw error;
  }
}

export function withoutArchive(problem: string, first: readonly Advice[] = []): OmnikvError {
  return new OmnikvError(
    'OMNIKV_USAGE',
    `the cluster has no archive of a continuous backup, and ${problem}; nothing was replaced`,
    {
      suggestions: [
        ...first,
        advice`To go back to a backup file: ${importBackup('FILE')}`,
        'For the next time, turn the continuous backup on: see --backup in omnikv start --help.',
      ],
    },
  );
}
