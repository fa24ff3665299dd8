/**
 * Decides when two servers are in the same state.
 *
 * The search trusts this file: a field that is wrongly left out can hide behaviours. It cannot invent
 * a finding, because findings are replayed without it.
 */

import type { Fifo } from '../../../src/core/base/fifo.ts';
import type { Scenario } from '../model/scenario.ts';
import type { Server } from '../model/server.ts';

/** Any other field, including a new one, is part of the state. */
const NOT_STATE = new Set(
  [
    // Constants, and what is derived from other fields.
    '_storage _options _stopSigns _events _undecided _incoming _lastChunk _minAfter _mayBeEmptied',
    // Only the library's wrapper reads this.
    '_isFounder',
    // Only `isSynchronised` reads this.
    '_reportedIdx',
    // Timers, and what decides only when a request is repeated.
    'asked _ticks _tick _resendTicks _askedAtTick _askedAtIdx _answeredAtTick _behindSince _hasGap',
    '_reportedIdx _lost _knownLeader _sources _silent _waitsSinceTick _unansweredCount',
    '_delay _stage _isRepeated',
    // Flow control.
    'transferPace inflight inflightBytes windowBytes _fetchedBytes _fetchedPosition',
    // What only the real election and M6 read.
    'roundTrips _roundTrips backlogs _flushTime _acceptTimes _hurriedTicks _isRoundRestarted _sampledAtTick',
    '_decidedIdxs _unreadyRounds _connected _awaited _isHappy _answeredRounds',
  ].flatMap((names) => names.split(' ')),
);

/** These count from the durable position, so that the number of earlier writes does not matter. */
const POSITIONS = new Set([
  '_lastPosition',
  '_durablePosition',
  '_ownBallotPosition',
  'position',
  'after',
]);

/** Clears what no later input reads, or what only makes the server repeat a message. */
export function normalize(server: Server, { lost }: Scenario): void {
  const { _configurations: configurations, _outbox: outbox, _log: log } = server.node;
  configurations._learners.clear();
  configurations._context.election.noteBallot(log.promise);
  if (outbox._held.length > 0) {
    const carried = outbox._held.filter(({ message }) => !lost.includes(message.body.kind));
    // Of equal messages, the one that leaves first is enough.
    const unique = new Map(carried.reverse().map((held) => [JSON.stringify(held.message), held]));
    outbox._held = [...unique.keys()].sort().map((key) => unique.get(key)!);
  }
  if (server.participant === undefined) return;
  const { _follower: follower, _leadership: leadership } = server.participant;
  follower._shortSince = undefined;
  if (log.isSynced) follower._prepare = undefined;
  if (leadership?.phase === 'accept') leadership._promises.clear();
}

/** The state of the instance and its disk as a string. It is not hashed, so it cannot collide. */
export function fingerprintOf({ node, disk }: Server): string {
  const writer = new Writer(disk.durablePosition);
  writer.add(node);
  // Only a crash reveals the stored state, and a server with a fast disk does not crash.
  writer.add(disk.isSlow ? disk.versions : disk.durable.entries);
  return String.fromCharCode(...writer.codes);
}

/** Each primitive value is written as one character. A small number is its own code. */
const END = 100;
const CODES = new Map<unknown, number>();

function codeOf(value: unknown): number {
  if (typeof value === 'number' && value >>> 0 === value && value < END) return value;
  let code = CODES.get(value);
  if (code === undefined) CODES.set(value, (code = END + 1 + CODES.size));
  if (code > 0xffff) throw new Error('the states have too many different values');
  return code;
}

class Writer {
  readonly codes: number[] = [];
  /** The roles share their context and the log, which are written only once. */
  readonly #seen: object[] = [];
  readonly #durablePosition: number;

  constructor(durablePosition: number) {
    this.#durablePosition = durablePosition;
  }

  add(value: unknown): void {
    if (typeof value !== 'object' || value === null) {
      this.codes.push(codeOf(value));
      return;
    }
    const type = value.constructor;
    if (type === Object) this.#addPlain(value as Record<string, unknown>);
    else if (type === Array) for (const item of value as unknown[]) this.add(item);
    else if (type === Map || type === Set) this.#addByPid(value as Map<number, unknown>);
    // The search loads its own copy of the protocol, and so of this class.
    else if (type.name === 'Fifo') this.#addQueue(value as Fifo<unknown>);
    else this.#addShared(value, type);
    this.codes.push(END);
  }

  #addPlain(value: Record<string, unknown>): void {
    // The context is the only plain object that is shared and changes.
    if (value.election !== undefined) this.#addShared(value, Object);
    else if (value.priority !== undefined) this.#addBallot(value);
    else for (const key in value) this.#addField(roleOf(key, value[key]), value[key]);
  }

  /** Ballots are the most frequent objects. */
  #addBallot({ configurationId, n, priority, pid }: Record<string, unknown>): void {
    this.codes.push(codeOf(configurationId), codeOf(n), codeOf(priority), codeOf(pid));
  }

  #addQueue(queue: Fifo<unknown>): void {
    for (let at = 0; at < queue.length; at++) this.add(queue.at(at));
  }

  #addByPid(collection: Map<number, unknown>): void {
    if (collection.size === 0) return;
    for (const entry of [...collection.entries()].sort((a, b) => a[0] - b[0])) this.add(entry);
  }

  #addShared(value: object, type: object): void {
    if (this.#seen.includes(value)) return;
    this.#seen.push(value);
    const fields = Object.values(value);
    let roles = ROLES_BY_CLASS.get(type);
    if (roles?.length !== fields.length) {
      roles = Object.keys(value).map((key, at) => roleOf(key, fields[at]));
      ROLES_BY_CLASS.set(type, roles);
    }
    for (let at = 0; at < fields.length; at++) this.#addField(roles[at]!, fields[at]);
  }

  #addField(role: Role, field: unknown): void {
    if (role === 'state') this.add(field);
    else if (role === 'position') this.add(Math.max(0, Number(field) - this.#durablePosition));
  }
}

type Role = 'state' | 'position' | 'ignored';

/** All instances of a class have the same fields in the same order. */
const ROLES_BY_CLASS = new WeakMap<object, readonly Role[]>();

function roleOf(key: string, field: unknown): Role {
  if (NOT_STATE.has(key) || typeof field === 'function') return 'ignored';
  return POSITIONS.has(key) ? 'position' : 'state';
}
