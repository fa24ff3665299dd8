/**
 * Checks each state machine against a reference one, the "fold", which applies the decided log
 * once. The data must match (invariant 7), as must the session and idempotency-key tables (9) and
 * the responses to clients (11). The tables hold the stored replies that make retries safe, and the
 * numbers are those of invariant-violation.ts.
 *
 * Replies are compared at every entry. Digests are compared periodically and at the end.
 */

import type { Command, CommandReply } from '../../../core/store/kv/operations/command.ts';
import { isClientCommand } from '../../../core/store/kv/operations/command.ts';
import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import { nonceKey } from '../../../core/store/kv/model/nonce.ts';
import { areEntriesEqual } from '../../../core/log/omnipaxos/model/entry-equality.ts';
import { decodeCommand, encodeCommand } from '../../../core/store/kv/operations/command-codec.ts';
import { AccessCheck } from './access.ts';
import { newStore, REPLAYING, type NewStateMachine } from '../base/workload.ts';
import { CoordinationCheck, type CoordinationOptions, type Execution } from './coordination.ts';
import { areBytesEqual } from './entry-bytes.ts';
import { InvariantViolation } from './invariant-violation.ts';
import type { ObservedNode } from './observed-node.ts';
import { checkFailure, OutcomeLog } from './outcome-log.ts';
import { RedisCheck } from './redis.ts';

const REDIS_BATCH = { kind: 'redis', batch: new Uint8Array() } as const;

/** The number of entries between two digest comparisons. */
const DIGEST_INTERVAL = 256;
/** Only one command in this many is compared in full. The rest are compared by request identity. */
const COMPARE_INTERVAL = 8;

interface Outcome {
  readonly idx: number;
  readonly reply: CommandReply;
}

interface Progress {
  life: number;
  nextIdx: number;
}

export class Application {
  readonly #decided: readonly Uint8Array[];
  readonly #newStateMachine: NewStateMachine;
  readonly #machine: KvStateMachine;
  readonly #outcomeLog: OutcomeLog;
  readonly #commands: Command[] = [];
  readonly #replies: CommandReply[] = [];
  /** The digests of the reference state, by applied index. */
  readonly #digests = new Map<number, string>();
  /** The index and reply of each request's first execution. */
  readonly #outcomes = new Map<string, Outcome>();
  readonly #progress = new Map<number, Progress>();
  #acknowledgedIdx = 0;

  /** When each request first reached a node. */
  readonly #arrivalsUs = new Map<string, number>();
  readonly #nowUs: () => number;
  readonly coordination: CoordinationCheck;
  readonly redis: RedisCheck;
  readonly #access: AccessCheck;

  constructor(
    decided: readonly Uint8Array[],
    options: CoordinationOptions,
    newStateMachine = newStore,
  ) {
    this.#newStateMachine = newStateMachine;
    this.#machine = newStateMachine(REPLAYING);
    this.#decided = decided;
    this.#outcomeLog = new OutcomeLog(decided);
    this.#nowUs = options.nowUs;
    this.redis = new RedisCheck(this.#machine, options);
    this.coordination = new CoordinationCheck(this.#machine, options, this.redis);
    this.#access = new AccessCheck(this.#machine, options.mark);
  }

  onRequested(command: Command): void {
    const key = requestKey(command);
    if (key !== undefined && !this.#arrivalsUs.has(key)) this.#arrivalsUs.set(key, this.#nowUs());
  }

  /** The index after the last entry that was acknowledged to a client. */
  get acknowledgedIdx(): number {
    return this.#acknowledgedIdx;
  }

  /** The session limit that entry 0 of the log has set, or Infinity until that entry is applied. */
  get sessionLimit(): number {
    const first = this.#commands[0];
    return first?.kind === 'configure' ? first.sessionLimit : Infinity;
  }

  /** Records that a node has loaded a snapshot, so that it must apply entry `snapshotIdx` next. */
  onLoaded(node: ObservedNode, snapshotIdx: number): void {
    const progress = this.#progressOf(node);
    if (snapshotIdx < progress.nextIdx) {
      const what = `went back to snapshot ${snapshotIdx}, entry ${progress.nextIdx} was next`;
      throw new InvariantViolation(7, `node ${node.pid} ${what}`);
    }
    progress.nextIdx = snapshotIdx;
  }

  onApplied(node: ObservedNode, index: number, applied: Command, reply: CommandReply): void {
    const { pid } = node;
    this.#mustBeNext(node, index);
    if (index >= this.#decided.length) {
      const what = `applied entry ${index}, ${this.#decided.length} are decided`;
      throw new InvariantViolation(7, `node ${pid} ${what}`);
    }
    this.#foldTo(index + 1);
    if (!this.#isDecided(index, applied)) {
      const what = `applied at ${index} what was not decided there`;
      throw new InvariantViolation(7, `node ${pid} ${what}: ${text(applied)}`);
    }
    const expected = this.#replies[index]!;
    checkFailure(pid, index, reply, expected);
    if (!areEntriesEqual(reply, expected)) {
      throw new InvariantViolation(
        7,
        `node ${pid} answers entry ${index} with ${text(reply)}, the fold with ${text(expected)}`,
      );
    }
    this.#checkTables(node, index);
    const digest = this.#digests.get(index + 1);
    if (digest !== undefined && node.stateMachine.appliedIdx === index + 1) {
      this.#checkDigest(node, digest, this.#machine);
    }
  }

  /**
   * Checks a response that reports a write as executed. With `isPassedOn`, the request may have
   * been relayed to the leader, so this node need not have applied it yet (X7).
   */
  onAcknowledged(
    node: ObservedNode,
    command: Command,
    reply: CommandReply,
    isPassedOn: boolean,
  ): void {
    if (reply.kind !== 'executed' && reply.kind !== 'registered') return;
    const key = requestKey(command);
    if (key === undefined) return;
    const outcome = this.#outcomeOf(key, reply);
    if (outcome === undefined || (!isPassedOn && outcome.idx >= node.stateMachine.appliedIdx)) {
      const what = `acknowledged a ${command.kind} that it has not applied: ${text(reply)}`;
      throw new InvariantViolation(11, `node ${node.pid} ${what}`);
    }
    if (!areEntriesEqual(outcome.reply, reply)) {
      const what = `acknowledged entry ${outcome.idx} with ${text(reply)}`;
      throw new InvariantViolation(
        11,
        `node ${node.pid} ${what}, the fold says ${text(outcome.reply)}`,
      );
    }
    this.#acknowledgedIdx = Math.max(this.#acknowledgedIdx, outcome.idx + 1);
  }

  /** Replays the log from the start, and compares the state of every live node with the result. */
  atEnd(nodes: Iterable<ObservedNode>): void {
    const alive = [...nodes].filter((node) => node.isAlive && node.stateMachine.isReadable);
    alive.sort((a, b) => a.stateMachine.appliedIdx - b.stateMachine.appliedIdx);
    const machine = this.#newStateMachine(REPLAYING);
    let digest: string | undefined;
    for (const node of alive) {
      const { appliedIdx } = node.stateMachine;
      if (appliedIdx > this.#decided.length) {
        const what = `applied ${appliedIdx} of ${this.#decided.length} decided entries`;
        throw new InvariantViolation(7, `node ${node.pid} ${what}`);
      }
      if (digest === undefined || machine.appliedIdx < appliedIdx) {
        this.#foldTo(appliedIdx);
        while (machine.appliedIdx < appliedIdx) {
          this.#outcomeLog.apply(machine, this.#commands[machine.appliedIdx]!);
        }
        digest = machine.digest();
      }
      this.#checkDigest(node, digest, machine);
    }
  }

  /** An evicted session may register again with the same nonce, so its id identifies the entry. */
  #outcomeOf(key: string, reply: CommandReply): Outcome | undefined {
    if (reply.kind !== 'registered') return this.#outcomes.get(key);
    const idx = reply.sessionId;
    const command = this.#commands[idx];
    const registered = this.#replies[idx];
    if (command === undefined || registered === undefined || requestKey(command) !== key) {
      return undefined;
    }
    return { idx, reply: registered };
  }

  #progressOf({ pid, life }: ObservedNode): Progress {
    let progress = this.#progress.get(pid);
    if (progress?.life !== life) {
      progress = { life, nextIdx: 0 };
      this.#progress.set(pid, progress);
    }
    return progress;
  }

  #mustBeNext(node: ObservedNode, index: number): void {
    const progress = this.#progressOf(node);
    if (index !== progress.nextIdx) {
      const what = `applied entry ${index}, entry ${progress.nextIdx} was next`;
      throw new InvariantViolation(7, `node ${node.pid} ${what}`);
    }
    progress.nextIdx = index + 1;
  }

  #foldTo(toIdx: number): void {
    const machine = this.#machine;
    while (machine.appliedIdx < toIdx) {
      const idx = machine.appliedIdx;
      const decoded = decodeCommand(this.#decided[idx]!);
      if (!decoded.ok) {
        throw new InvariantViolation(7, `the decided entry ${idx}: ${decoded.error.reason}`);
      }
      const command = decoded.value;
      const reply = this.#outcomeLog.apply(machine, command);
      this.#commands.push(command);
      this.#replies.push(reply);
      const execution = this.#rememberOutcome(command, { idx, reply });
      this.coordination.onFolded(idx, command, execution);
      this.redis.onFolded(idx, command, execution);
      this.#access.onFolded(idx, command, execution?.reply);
      if (machine.appliedIdx % DIGEST_INTERVAL === 0) {
        this.#digests.set(machine.appliedIdx, machine.digest());
      }
    }
  }

  /** Returns undefined unless this entry is the one that executed its request. */
  #rememberOutcome(command: Command, outcome: Outcome): Execution | undefined {
    if (outcome.reply.kind !== 'executed') return undefined;
    const key = requestKey(command);
    if (key === undefined || this.#outcomes.has(key)) return undefined;
    this.#outcomes.set(key, outcome);
    // The log holds the effects of a Redis batch instead of the batch.
    const operation = 'operation' in command ? command.operation : REDIS_BATCH;
    const arrivedUs = this.#arrivalsUs.get(key) ?? 0;
    return { operation, reply: outcome.reply.reply, arrivedUs };
  }

  #isDecided(index: number, applied: Command): boolean {
    const expected = this.#commands[index]!;
    if (!isSameRequest(applied, expected)) return false;
    // The bytes of every storage read were already compared, so this only tests the decoder.
    if (index % COMPARE_INTERVAL !== 0 || areEntriesEqual(applied, expected)) return true;
    return areBytesEqual(encodeCommand(applied), this.#decided[index]);
  }

  /** Checks the stored reply of the request that was just executed. */
  #checkTables({ pid, stateMachine }: ObservedNode, index: number): void {
    // If the node has applied later entries, its table may have changed since.
    if (stateMachine.appliedIdx !== index + 1) return;
    const command = this.#commands[index]!;
    const expected = this.#replies[index]!;
    if (expected.kind !== 'executed') return;
    const stored = stateMachine.findReply(command);
    if (areEntriesEqual(stored, expected)) return;
    throw new InvariantViolation(
      9,
      `node ${pid} keeps ${text(stored)} for the request of entry ${index}, not ${text(expected)}`,
    );
  }

  #checkDigest(node: ObservedNode, digest: string, fold: KvStateMachine): void {
    const { stateMachine, pid } = node;
    // A machine's state comes with its second entry. Until then, each release has its own initial one.
    if (stateMachine.machineName !== undefined && stateMachine.appliedIdx < 2) return;
    const found = stateMachine.digest();
    if (found === digest) return;
    // If the keys and values are equal, the difference is in the tables.
    const invariant = hasEqualItems(stateMachine, fold) ? 9 : 7;
    const what = invariant === 9 ? 'tables of sessions and one-shots' : 'data';
    throw new InvariantViolation(
      invariant,
      `node ${pid} has other ${what} at ${stateMachine.appliedIdx}: digest ${found}, not ${digest}`,
    );
  }
}

/** Whether two state machines hold the same keys, values and versions. */
function hasEqualItems({ store: a }: KvStateMachine, { store: b }: KvStateMachine): boolean {
  if (a.keyCount !== b.keyCount) return false;
  const { items } = a.scan({
    prefix: '',
    from: undefined,
    to: undefined,
    limit: a.keyCount,
    isReverse: false,
    isKeysOnly: false,
  });
  return items.every(({ key, value, version }) => areEntriesEqual({ value, version }, b.get(key)));
}

function isSameRequest(a: Command, b: Command): boolean {
  if (a.kind === 'request') {
    return b.kind === 'request' && a.sequence === b.sequence && a.sessionId === b.sessionId;
  }
  if (!isClientCommand(a)) return b.kind === a.kind;
  return a.kind === b.kind && areBytesEqual(a.nonce, b.nonce);
}

/**
 * Returns a key that identifies a request across retries and relays, or undefined for a command
 * that no client sent.
 */
function requestKey(command: Command): string | undefined {
  switch (command.kind) {
    case 'configure':
    case 'stopSign':
    case 'clock':
    case 'stamp':
    case 'level':
    case 'part':
    case 'outcomes':
      return undefined;
    case 'register':
      return `register ${nonceKey(command.nonce)}`;
    case 'effects':
    case 'request':
      return `request ${command.sessionId} ${command.sequence}`;
    case 'oneShot':
      return `one-shot ${nonceKey(command.nonce)}`;
  }
}

function text(value: unknown): string {
  if (value === undefined) return 'nothing';
  return JSON.stringify(value, (_key, part: unknown) =>
    typeof part === 'bigint' ? `${part}n` : part,
  );
}
