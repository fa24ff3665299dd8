/** What `replicate` returns: the user's calls on a running node, with their checks, deadlines and errors. */

import { resolve } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';

import { READ_INDEX } from '../../../core/client/coordination/read-index.ts';
import { repeatHandOver } from '../../../core/client/hand-over.ts';
import { checkArgument, checkOptions, nameOf } from '../../../core/client/kv/call-check.ts';
import { wrongCall } from '../../../core/client/kv/program-error.ts';
import type { CallOptions } from '../../../core/client/options.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { EFFECTS_LEVEL } from '../../../core/store/kv/model/format-constants.ts';
import { SNAPSHOT_PIECE_BYTES } from '../../../core/base/limits.ts';
import { decodeData } from '../state/data-codec.ts';
import type { ErrorClass } from '../state/machine.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import type { MemorySnapshot } from '../../../core/node/replica/snapshot/memory-snapshot.ts';
import { commandFailure, encodeCommand, forCaller, runQuery } from './calls.ts';
import { changeMembers } from './change-members.ts';
import { askProgress, nodeStatusOf, STATUS_DEADLINE_MS } from './cluster-status.ts';
import type { EmbeddedNode } from './embedded-node.ts';
import { feedOf } from './feed.ts';
import { QueryClock } from './query-clock.ts';
import type {
  AppliedCommand,
  AppliedOptions,
  BackupReport,
  NodeStatus,
  QueryContext,
  ReplicatedNode,
  Truthy,
} from './replicated-node.ts';
import type { BackupTools } from './restore.ts';
import { isNodeId } from './settings.ts';
import { withDeadline } from './waiting.ts';

const RECONFIGURE_DEADLINE_MS = 60_000;
/** `waitFor` calls a query that reads the time this often. */
const TIME_QUERY_PERIOD_MS = 100;

type Query<State, Value> = (state: State, context: QueryContext) => Value;

export class NodeHandle<State, Command, Result> implements ReplicatedNode<State, Command, Result> {
  readonly id: number;
  readonly stopped: Promise<OmnikvError | undefined>;
  readonly #node: EmbeddedNode;
  readonly #errorClasses: readonly ErrorClass[] | undefined;
  readonly #writeFile: BackupTools['writeFile'];

  constructor(
    node: EmbeddedNode,
    errorClasses: readonly ErrorClass[] | undefined,
    writeFile: BackupTools['writeFile'],
  ) {
    this.id = node.id;
    this.stopped = node.stopped;
    this.#node = node;
    this.#errorClasses = errorClasses;
    this.#writeFile = writeFile;
  }

  get members(): readonly number[] {
    return this.#node.members;
  }

  get isLeader(): boolean {
    return this.#node.isLeader;
  }

  async submit(command: Command, options?: CallOptions): Promise<Result> {
    checkOptions('submit', options);
    const operation = {
      kind: 'apply',
      command: encodeCommand(command, this.#node.stateMachine.level),
    } as const;
    try {
      this.#node.requireRunning();
      const limits = this.#node.replica.isMember ? options : await this.#becomeMember(options);
      const reply = await this.#node.client.send(operation, limits);
      if (reply.kind !== 'applied') throw commandFailure(reply, this.#errorClasses);
      return decodeData(reply.result) as Result;
    } catch (error) {
      throw forCaller(error, this.#node.failure);
    }
  }

  async read<Value>(query: Query<State, Value>, options?: CallOptions): Promise<Value> {
    checkQuery('read', query, options);
    return this.#run(query, (await this.#serveRead(options)).confirmed);
  }

  async waitFor<Value>(query: Query<State, Value>, options?: CallOptions): Promise<Truthy<Value>> {
    checkQuery('waitFor', query, options);
    const { deadlineMs = Infinity, signal } = options ?? {};
    const remaining = this.#countDown({ deadlineMs, signal });
    const { replica } = this.#node;
    // Even a wait without a deadline must tell a node that it is not a member.
    if (!replica.isMember) await this.#serveRead(options);
    let clock = await this.#serveRead(remaining());
    const limits = { ...remaining(), signal, closing: this.#node.closing };
    return await withDeadline(limits, async (ending) => {
      for (let isConfirmed = true; ;) {
        // The query runs between the replica's turns, so an error in it cannot stop the node.
        const seenIdx = this.#node.stateMachine.appliedIdx;
        const value: Value = this.#run(query, isConfirmed ? clock.confirmed : clock.estimated);
        if (value && (isConfirmed || !clock.wasRead)) return value as Truthy<Value>;
        // A value that rests on an estimated time counts only if the leader's time gives one too.
        isConfirmed = Boolean(value);
        if (isConfirmed) clock = await this.#serveRead(remaining());
        else {
          const hasChanged = () =>
            this.#node.stateMachine.appliedIdx > seenIdx || !replica.isMember;
          const periodMs = clock.wasRead ? TIME_QUERY_PERIOD_MS : undefined;
          await this.#node.conditions.until(hasChanged, ending, periodMs);
          this.#requireServing(ending);
        }
      }
    });
  }

  async *applied(options: AppliedOptions): AsyncGenerator<AppliedCommand<Command, Result>, void> {
    checkFeedOptions(options);
    const { after, signal } = options;
    const { replica } = this.#node;
    const ending = AbortSignal.any([this.#node.closing, ...(signal ? [signal] : [])]);
    const hasEnded = (): boolean => ending.aborted && this.#node.failure === undefined;
    try {
      if (!replica.isMember) await this.#serveRead({ signal });
      await this.#serveRead({ deadlineMs: Infinity, signal });
    } catch (error) {
      if (hasEnded()) return;
      throw error;
    }
    const until = async (isMet: () => boolean): Promise<boolean> => {
      await this.#node.conditions.until(() => isMet() || !replica.isMember, ending);
      if (hasEnded()) return false;
      this.#requireServing(ending);
      return true;
    };
    const { application } = this.#node.parts;
    const appliedIdx = (): number => this.#node.stateMachine.appliedIdx;
    yield* feedOf({ log: replica.decidedLog, application, appliedIdx, until }, after);
  }

  async backup(file: string, options?: CallOptions): Promise<BackupReport> {
    if (typeof file !== 'string' || file === '')
      throw wrongCall(`backup takes the path of a new file, not ${nameOf(file)}`);
    checkOptions('backup', options);
    const path = resolve(file);
    let snapshot;
    // A node that loads a peer's snapshot has no state to save.
    while (snapshot === undefined) {
      await this.#serveRead(options);
      snapshot = this.#node.replica.snapshots?.fromMemory();
    }
    const { appliedIdx } = this.#node.stateMachine;
    const pieces = piecesOf(snapshot);
    const limits = { deadlineMs: Infinity, signal: options?.signal, closing: this.#node.closing };
    await withDeadline(limits, async (ending) => {
      await this.#writeFile(path, Readable.from(pieces), ending).catch((error: unknown) => {
        throw forCaller(ending.aborted ? ending.reason : error, undefined);
      });
    });
    return { appliedIdx, sizeBytes: pieces.reduce((sum, piece) => sum + piece.length, 0) };
  }

  async status(options?: CallOptions): Promise<NodeStatus> {
    checkOptions('status', options);
    const { deadlineMs = STATUS_DEADLINE_MS, signal } = options ?? {};
    const { members, id: pid } = this;
    const others = members.filter((member) => member !== pid);
    return await withDeadline(
      { deadlineMs, signal, closing: this.#node.closing },
      async (ending) => {
        const answers = await Promise.all(
          others.map((peer) => askProgress(this.#node.sockets, peer, ending)),
        );
        if (this.#node.closing.aborted || signal?.aborted === true)
          throw forCaller(this.#node.closing.reason ?? ending.reason, this.#node.failure);
        return nodeStatusOf({ pid, ...this.#node.progress() }, members, answers);
      },
    );
  }

  async handOver(to: number, options?: CallOptions): Promise<void> {
    if (!isNodeId(to)) throw wrongCall(`handOver takes the id of a member, not ${nameOf(to)}`);
    checkOptions('handOver', options);
    const remaining = this.#countDown(options);
    try {
      const attempt = (): Promise<unknown> => {
        this.#node.requireRunning();
        return this.#node.client.send({ kind: 'handOver', to }, remaining());
      };
      await repeatHandOver(attempt, () => remaining().deadlineMs, sleep);
      // The old leader answers as soon as it has promised, and only a leader that serves answers a read.
      await this.#node.client.send(READ_INDEX, remaining());
    } catch (error) {
      throw forCaller(error, this.#node.failure);
    }
  }

  async reconfigure(members: readonly number[], options?: CallOptions): Promise<void> {
    const given: unknown = members;
    if (
      !Array.isArray(given) ||
      given.length === 0 ||
      !given.every(isNodeId) ||
      new Set(given).size < given.length
    ) {
      throw wrongCall('reconfigure takes the ids of all next members, such as [1, 2, 4]');
    }
    checkOptions('reconfigure', options);
    const { deadlineMs = RECONFIGURE_DEADLINE_MS, signal } = options ?? {};
    const change = {
      members: members.toSorted((a, b) => a - b),
      connector: this.#node.sockets,
      findNodes: () => [...new Set([...this.#node.knownNodes(), ...members])],
    };
    await withDeadline({ deadlineMs, signal, closing: this.#node.closing }, async (ending) => {
      await changeMembers({ ...change, signal: ending });
      // The change is complete. Waiting only makes `members` show it, which a removed node may never do.
      const isShown = (): boolean => this.members.join() === change.members.join();
      if (members.includes(this.id)) await this.#node.conditions.until(isShown, ending);
    });
  }

  async finishUpgrade(options?: CallOptions): Promise<void> {
    checkOptions('finishUpgrade', options);
    try {
      this.#node.requireRunning();
      await this.#node.client.send({ kind: 'finishUpgrade', level: EFFECTS_LEVEL }, options);
    } catch (error) {
      throw forCaller(error, this.#node.failure);
    }
  }

  async *leadership(options?: {
    readonly signal?: AbortSignal | undefined;
  }): AsyncGenerator<{ readonly isLeader: boolean }, void> {
    const ending = AbortSignal.any([
      this.#node.closing,
      ...(options?.signal ? [options.signal] : []),
    ]);
    let isLeader = false;
    while (!ending.aborted) {
      const told = (isLeader = this.isLeader);
      yield { isLeader };
      await this.#node.conditions.until(() => this.isLeader !== told, ending);
    }
    // A caller that works only while it leads must learn that it has to stop.
    if (isLeader && this.#node.closing.aborted) yield { isLeader: false };
  }

  close(): Promise<void> {
    return this.#node.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #run<Value>(query: Query<State, Value>, context: QueryContext): Value {
    return runQuery(
      (state) => query(state, context),
      this.#node.parts.application.current as State,
    );
  }

  /** Throws the caller's error if a wait has ended, or this node can no longer serve. */
  #requireServing(ending: AbortSignal): void {
    try {
      ending.throwIfAborted();
      this.#node.requireRunning();
    } catch (error) {
      throw forCaller(error, this.#node.failure);
    }
  }

  /** Returns a function that gives the options with the part of their deadline that is left. */
  #countDown(
    options: CallOptions | undefined,
  ): () => CallOptions & { readonly deadlineMs: number } {
    const untilMs =
      nodeClock.nowMs() + (options?.deadlineMs ?? this.#node.parts.settings.deadlineMs);
    return () => ({
      deadlineMs: Math.max(untilMs - nodeClock.nowMs(), 1),
      signal: options?.signal,
    });
  }

  /**
   * Waits until this node has a vote, because a node that served without one would make its cluster
   * look safer than it is (F14). Returns the options for the rest of the call.
   */
  async #becomeMember(options: CallOptions | undefined): Promise<CallOptions> {
    const { replica } = this.#node;
    const remaining = this.#countDown(options);
    const { deadlineMs = this.#node.parts.settings.deadlineMs, signal } = options ?? {};
    await withDeadline({ deadlineMs, signal, closing: this.#node.closing }, async (ending) => {
      await this.#node.conditions.until(
        () => this.id <= (replica.configuration?.lastPid ?? 0),
        ending,
      );
      this.#node.requireRunning();
      if (replica.isMember) return;
      if (signal?.aborted === true) throw ending.reason as OmnikvError;
      const next = new Set([...this.members, ...this.#node.parts.settings.endpoints.keys()]);
      const message = `node ${this.id} is not among the members ${this.members.join(', ')}. To add it, name all next members, as in reconfigure([${[...next].join(', ')}])`;
      throw new OmnikvError('OMNIKV_NOT_A_MEMBER', message);
    });
    return remaining();
  }

  async #serveRead(options: CallOptions | undefined): Promise<QueryClock> {
    try {
      this.#node.requireRunning();
      const limits = this.#node.replica.isMember ? options : await this.#becomeMember(options);
      return new QueryClock(this.#node.parts.application, await this.#node.catchUp(limits ?? {}));
    } catch (error) {
      throw forCaller(error, this.#node.failure);
    }
  }
}

/** Reads the whole snapshot at once, because the node may replace its state while a file is written. */
function piecesOf(snapshot: MemorySnapshot): readonly Uint8Array[] {
  const pieces: Uint8Array[] = [];
  while (snapshot.hasMore)
    pieces.push(snapshot.read(pieces.length * SNAPSHOT_PIECE_BYTES, SNAPSHOT_PIECE_BYTES)!);
  snapshot.close();
  return pieces;
}

function checkQuery(call: string, query: unknown, options: CallOptions | undefined): void {
  if (typeof query !== 'function')
    throw wrongCall(`${call} takes a function of the state, not ${nameOf(query)}`);
  checkOptions(call, options);
}

function checkFeedOptions(options: AppliedOptions): void {
  const { after, signal, ...others } = { ...options };
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw wrongCall(`applied has no option ${nameOf(unknown)}: it takes after, signal`);
  if (!Number.isSafeInteger(after) || after < 0)
    throw wrongCall(`applied needs the option after, a log index or 0, not ${nameOf(after)}`);
  if (signal !== undefined) checkArgument('signal', signal);
}
