/**
 * The blocked commands of one gateway. The leader holds no waiters, so the gateway tries a command
 * again when one of its keys has changed.
 *
 * Waiters are queued in lines, in order of arrival. All waiters of a line want the same thing from the same
 * key, so an attempt that finds nothing speaks for the whole line. A change wakes the first two; while
 * all attempts succeed, the next wave is twice as large.
 *
 * A write of this gateway need not be answered first. The first two waiters of each key that it names
 * are tried at the end of its batch, as riders, so a push and its pop share one log entry (G84).
 *
 * Invariant: a line rests only if an attempt has seen its key's latest known change (G17).
 *
 * Redis serves its blocked clients before it executes the next command, and repeats that for the
 * elements which they move. A command therefore waits for the lines that can still change its keys (G68).
 */

import type { ByteString } from '../../../base/codec/byte-string.js';
import type { Unit } from '../../../logic/redis-commands/batch/batch.js';
import { findCommand } from '../../../logic/redis-commands/commands/table.js';
import type { Arguments } from '../../../logic/redis-commands/model/command.js';
import { REDIS_DATABASES } from '../../../logic/kv/model/format-constants.js';
import type { Scheduler } from '../../../io/platform/ports/index.js';
import { copyOf } from '../model/units.js';
import type { Batcher, Run } from '../requests/batcher.js';
import type { Cluster } from '../requests/cluster.js';
import { KeyChanges, type KeyChange, type KeyListener } from './key-changes.js';
import { Waiter, type BlockedCommand, type WaiterHost } from './waiter.js';

/** One attempt takes a new element, and the other finds that there are no more. */
const FIRST_WAVE = 2;
/** A command looks at no more lines than this, however many blocked moves lead to its keys. */
const MAX_EXAMINED_LINES = 256;

/** A command or transaction that is about to be sent. */
export interface Newcomer {
  readonly unit: Unit;
  readonly isRead: boolean;
  readonly mayBlock: boolean;
}

/** The lines that must be served before a run of commands. */
export class LinesAhead {
  count = 0;
  onServed: (() => void) | undefined;

  /** The run follows only the moves of waiters up to `lastTicket`, or a ring could hold it forever. */
  constructor(readonly lastTicket: number) {}
}

class Line {
  waiters = new Set<Waiter>();
  /** The number of waiters with an open attempt, which may be for another of their keys. */
  openCount = 0;
  /** The index of the key's latest known change. */
  changedIdx = -1;
  /** An attempt has found nothing, and has seen every entry before this index. */
  checkedIdx = -1;
  wave = FIRST_WAVE;
  /** The runs that wait until an attempt has found nothing after the change at some index. */
  readonly held = new Map<LinesAhead, number>();
  #lastTicket = 0;
  #isSorted = true;

  constructor(
    readonly db: number,
    readonly key: ByteString,
    readonly want: string,
  ) {}

  get isDue(): boolean {
    return this.changedIdx >= this.checkedIdx;
  }

  add(waiter: Waiter): void {
    this.waiters.add(waiter);
    if (waiter.ticket < this.#lastTicket) this.#isSorted = false;
    else this.#lastTicket = waiter.ticket;
  }

  hold(ahead: LinesAhead): void {
    if (!this.held.has(ahead)) ahead.count++;
    this.held.set(ahead, this.changedIdx);
  }

  /** Lets the runs go that wait for a change before this index. */
  release(checkedIdx: number): void {
    for (const [ahead, changedIdx] of this.held) {
      if (changedIdx >= checkedIdx) continue;
      this.held.delete(ahead);
      if (--ahead.count === 0) ahead.onServed?.();
    }
  }

  firstExcept(others: ReadonlySet<Waiter>): Waiter | undefined {
    for (const waiter of this.inOrder()) if (!others.has(waiter)) return waiter;
    return undefined;
  }

  inOrder(): Iterable<Waiter> {
    if (!this.#isSorted)
      this.waiters = new Set([...this.waiters].sort((a, b) => a.ticket - b.ticket));
    this.#isSorted = true;
    return this.waiters;
  }
}

export class Waiters implements WaiterHost, KeyListener {
  readonly scheduler: Scheduler;
  readonly #changes: KeyChanges;
  /** The lines by database, key and want. */
  readonly #lines = Array.from(
    { length: REDIS_DATABASES },
    () => new Map<ByteString, Map<string, Line>>(),
  );
  readonly #linesOf = new Map<Waiter, readonly Line[]>();
  /** For each database and key, the lines with blocked moves to that key, and the number of such moves. */
  readonly #sources = Array.from(
    { length: REDIS_DATABASES },
    () => new Map<ByteString, Map<Line, number>>(),
  );
  #ticketCount = 0;

  constructor(
    cluster: Cluster,
    readonly batcher: Batcher,
  ) {
    this.scheduler = cluster.ports.scheduler;
    this.#changes = new KeyChanges(cluster, this);
  }

  get count(): number {
    return this.#linesOf.size;
  }

  get hasWaiters(): boolean {
    return this.#linesOf.size > 0;
  }

  nextTicket(): number {
    return ++this.#ticketCount;
  }

  add(command: BlockedCommand): Waiter {
    const waiter = new Waiter(this, command);
    const [{ db, commands }] = waiter.units;
    const want = wantOf(commands[0]!);
    const lines = [...new Set(command.result.wait.keys)].map((key) => this.#lineFor(db, key, want));
    for (const line of lines) line.add(waiter);
    this.#linesOf.set(waiter, lines);
    this.#countMove(waiter, lines[0]!, 1);
    this.onStillBlocked(waiter, command.sinceIdx);
    return waiter;
  }

  /**
   * Wakes the waiters of the keys that a unit of this gateway may have filled, without waiting for the
   * feed. Their attempts then precede the writer's next command, as they do in Redis.
   */
  noteWrite({ db, commands }: Unit, sinceIdx: number): void {
    for (const args of commands) {
      const command = findCommand(args[0]!);
      if (command?.access !== 'write') continue;
      const isMove = command.isBlockingMove === true;
      if (command.mayBlock === true && !isMove) continue;
      const addedCount = command.isPush === true ? args.length - 2 : 1;
      for (const line of this.#linesNamedBy(db, isMove ? args.slice(1, 3) : args)) {
        line.changedIdx = Math.max(line.changedIdx, sinceIdx);
        if (line.isDue) this.#wake(line, addedCount + (line.openCount === 0 ? 1 : 0));
      }
    }
  }

  /** See `StartRiders`. */
  startRiders(writes: readonly Run[], freeBytes: number): readonly Waiter[] {
    if (!this.hasWaiters) return [];
    const { user } = writes[0]!.units[0]!;
    const riders = new Set<Waiter>();
    let leftBytes = freeBytes;
    for (const line of this.#linesWrittenBy(writes)) {
      if (line.openCount > 0) continue;
      for (let count = 0; count < FIRST_WAVE; count++) {
        const waiter = line.firstExcept(riders);
        if (waiter === undefined || waiter.sizeBytes > leftBytes) break;
        if (!this.#mayRide(waiter, user, riders) || !this.#beginAttempt(waiter, true)) break;
        riders.add(waiter);
        leftBytes -= waiter.sizeBytes;
      }
    }
    return [...riders];
  }

  /** Whether the unit names a key that has waiters. */
  isAwaited({ db, commands }: Unit): boolean {
    return commands.some((args) => this.#linesNamedBy(db, args).length > 0);
  }

  /** Whether the unit names a key that serving the waiters may change. */
  isAffected(unit: Unit): boolean {
    const sources = this.#sources[unit.db]!;
    if (this.isAwaited(unit)) return true;
    return sources.size > 0 && unit.commands.some((args) => args.some((word) => sources.has(word)));
  }

  /** Returns the lines that are being served and that these commands would overtake, if there are any. */
  findAhead(run: readonly (ByteString | Newcomer)[]): LinesAhead | undefined {
    let ahead: LinesAhead | undefined;
    for (const newcomer of run) {
      if (typeof newcomer === 'string') continue;
      const { db, commands } = newcomer.unit;
      // A write follows the attempts that are open, because writes keep their order.
      const isWrite = !newcomer.isRead && !newcomer.mayBlock;
      if (isWrite && this.#sources[db]!.size === 0) continue;
      for (const args of commands) {
        for (const line of this.#linesBefore(db, args, isWrite)) {
          if (line.isDue) line.hold((ahead ??= new LinesAhead(this.#ticketCount)));
        }
      }
    }
    return ahead;
  }

  close(): void {
    this.#changes.stop();
  }

  onChange({ db, key, index }: KeyChange): void {
    const keys = this.#lines[db]!;
    for (const lines of key === undefined ? keys.values() : [keys.get(key)]) {
      for (const line of lines?.values() ?? []) {
        line.changedIdx = Math.max(line.changedIdx, index);
        this.#advance(line);
      }
    }
  }

  onGap(): void {
    for (const line of new Set([...this.#linesOf.values()].flat())) {
      line.checkedIdx = -1;
      this.#advance(line);
    }
  }

  onStillBlocked(waiter: Waiter, sinceIdx?: number): void {
    const lines = this.#closeAttempt(waiter);
    if (sinceIdx !== undefined) {
      this.#changes.follow(sinceIdx);
      for (const line of lines) {
        line.checkedIdx = Math.max(line.checkedIdx, sinceIdx);
        line.changedIdx = Math.max(line.changedIdx, this.#changes.latestIdx(line.db, line.key));
      }
    }
    for (const line of lines) {
      line.wave = FIRST_WAVE;
      this.#advance(line);
      // After a failed attempt, the runs get their own answer from the cluster.
      line.release(sinceIdx === undefined ? Infinity : line.checkedIdx);
    }
  }

  onLeft(waiter: Waiter, servedIdx?: number): void {
    const lines = this.#closeAttempt(waiter);
    this.#linesOf.delete(waiter);
    for (const line of lines) line.waiters.delete(waiter);
    this.#countMove(waiter, lines[0]!, -1);
    if (servedIdx !== undefined) {
      // A script may have added more elements, and the feed would report that only after the
      // rider's next pop has overtaken the other waiters.
      if (waiter.isRider)
        for (const line of lines) line.changedIdx = Math.max(line.changedIdx, servedIdx);
      this.noteWrite(waiter.units[0], servedIdx);
      this.#followMove(waiter, lines[0]!);
    }
    for (const line of lines) {
      if (line.waiters.size > 0) this.#advance(line);
      else {
        const keys = this.#lines[line.db]!;
        const siblings = keys.get(line.key)!;
        siblings.delete(line.want);
        if (siblings.size === 0) keys.delete(line.key);
        line.release(Infinity);
      }
    }
  }

  /** A blocked move has one line, which is that of its source. */
  #countMove(waiter: Waiter, line: Line, change: 1 | -1): void {
    const { destination } = waiter;
    if (destination === undefined) return;
    const sources = this.#sources[line.db]!;
    let counts = sources.get(destination);
    if (counts === undefined) sources.set(copyOf(destination), (counts = new Map<Line, number>()));
    const count = (counts.get(line) ?? 0) + change;
    if (count > 0) counts.set(line, count);
    else if (counts.delete(line) && counts.size === 0) sources.delete(destination);
  }

  /** The runs that wait for a served move also wait for the lines that its element has woken. */
  #followMove({ destination, ticket }: Waiter, source: Line): void {
    if (destination === undefined) return;
    for (const line of this.#lines[source.db]!.get(destination)?.values() ?? []) {
      if (!line.isDue) continue;
      for (const ahead of source.held.keys()) if (ticket <= ahead.lastTicket) line.hold(ahead);
    }
  }

  /**
   * The lines of the named keys, and those from which blocked moves can bring an element there. A
   * write needs only the lines that can wake a further waiter on that way.
   */
  #linesBefore(db: number, args: Arguments, isWrite: boolean): Iterable<Line> {
    const [lines, sources] = [this.#lines[db]!, this.#sources[db]!];
    if (sources.size === 0) return this.#linesNamedBy(db, args);
    const found = new Set(isWrite ? [] : this.#linesNamedBy(db, args));
    const keys = new Set(args.filter((word, at) => at > 0 && sources.has(word)));
    let leftCount = MAX_EXAMINED_LINES;
    for (const key of keys) {
      for (const line of sources.get(key)?.keys() ?? []) {
        if (leftCount-- === 0) return found;
        if (!isWrite || lines.has(key)) found.add(line);
        keys.add(line.key);
      }
    }
    return found;
  }

  #lineFor(db: number, key: ByteString, want: string): Line {
    const keys = this.#lines[db]!;
    let line = keys.get(key)?.get(want);
    if (line === undefined) {
      line = new Line(db, copyOf(key), want);
      keys.set(line.key, (keys.get(key) ?? new Map<string, Line>()).set(want, line));
    }
    return line;
  }

  /** Any argument may be a key. A value that equals one costs only an attempt. */
  #linesNamedBy(db: number, args: Arguments): Line[] {
    const keys = this.#lines[db]!;
    const named: Line[] = [];
    for (let at = 1; at < args.length && keys.size > 0; at++) {
      const lines = keys.get(args[at]!);
      if (lines !== undefined) for (const line of lines.values()) named.push(line);
    }
    return named;
  }

  /** The lines of the keys that are named by scripts, or by writes that do not block. */
  #linesWrittenBy(writes: readonly Run[]): ReadonlySet<Line> {
    const written = new Set<Line>();
    for (const { units } of writes) {
      for (const { db, commands } of units) {
        for (const args of commands) {
          const lines = this.#linesNamedBy(db, args);
          const command = lines.length === 0 ? undefined : findCommand(args[0]!);
          if (command === undefined || command.access === 'read' || command.mayBlock) continue;
          for (const line of lines) written.add(line);
        }
      }
    }
    return written;
  }

  /**
   * A batch holds the writes of one user (G30). A rider takes from whichever of its keys has an
   * element, so it must be the next waiter of them all.
   */
  #mayRide(waiter: Waiter, user: number, riders: ReadonlySet<Waiter>): boolean {
    if (waiter.isRead || waiter.units[0].user !== user) return false;
    return this.#linesOf.get(waiter)!.every((line) => line.firstExcept(riders) === waiter);
  }

  /** Starts the next wave. It waits for open attempts, whose waiters came first. */
  #advance(line: Line): void {
    if (!line.isDue || line.openCount > 0) return;
    this.#wake(line, line.wave);
    line.wave *= 2;
  }

  #wake(line: Line, count: number): void {
    let left = count;
    for (const waiter of line.inOrder()) {
      if (line.openCount === line.waiters.size) return;
      if (waiter.isAttemptOpen) continue;
      // A read takes nothing away, so what serves one reader serves them all.
      if (!waiter.isRead && left-- <= 0) return;
      if (this.#beginAttempt(waiter, false)) this.batcher.submit(waiter);
    }
  }

  #beginAttempt(waiter: Waiter, isRider: boolean): boolean {
    if (!waiter.beginAttempt(isRider)) return false;
    for (const line of this.#linesOf.get(waiter)!) line.openCount++;
    return true;
  }

  #closeAttempt(waiter: Waiter): readonly Line[] {
    const lines = this.#linesOf.get(waiter)!;
    if (waiter.isAttemptOpen) for (const line of lines) line.openCount--;
    waiter.isAttemptOpen = false;
    return lines;
  }
}

/** Commands with the same want are either all blocked on a key, or none is. */
function wantOf(args: Arguments): string {
  const waitsFor = findCommand(args[0]!)?.waitsFor;
  if (waitsFor !== undefined) return waitsFor;
  const isGroup = args[0]!.toLowerCase() === 'xreadgroup' && args[1]!.toLowerCase() === 'group';
  return isGroup ? `group ${args[2]!}` : JSON.stringify(args);
}
