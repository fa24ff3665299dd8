/**
 * The blocked commands of one gateway. The leader holds no waiters, so the gateway tries a command
 * again when one of its keys has changed.
 *
 * Waiters are queued in lines, in order of arrival. All waiters of a line want the same thing from the same
 * key, so an attempt that finds nothing speaks for the whole line. A change wakes the first two; while
 * all attempts succeed, the next wave is twice as large.
 *
 * An attempt takes from whichever of the waiter's keys has an element, also from one whose change has
 * not been reported yet. The earlier waiters of its other lines are therefore tried just before it (G17).
 *
 * A write of this gateway need not be answered first. The first two waiters of each key that it names
 * are tried at the end of its batch, as riders, so a push and its pop share one log entry (G84).
 *
 * Invariant: a line rests only if an attempt has seen its key's latest known change (G17).
 *
 * Redis serves its blocked clients before it executes the next command, and repeats that for the
 * elements which they move. A command therefore waits for the lines that can still change its keys (G68).
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Unit } from '../../engine/batch/batch.ts';
import { findCommand } from '../../engine/commands/table.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { REDIS_DATABASES } from '../../../../core/store/kv/model/format-constants.ts';
import type { Scheduler } from '../../../../core/base/platform/ports/index.ts';
import { copyOf } from '../model/units.ts';
import type { Batcher, Run } from '../requests/batcher.ts';
import type { Cluster } from '../requests/cluster.ts';
import { KeyChanges, type KeyChange, type KeyListener } from './key-changes.ts';
import { byArrival, FIRST_WAVE, Line, LineCursor, LinesAhead } from './line.ts';
import { Waiter, type BlockedCommand, type WaiterHost } from './waiter.ts';

/** A command examines no more lines than this, however many blocked moves lead to its keys. */
const MAX_EXAMINED_LINES = 256;
/**
 * A wave includes at most this many earlier waiters of lines without a known change. Otherwise a push to
 * one worker's own key would try all workers with which it shares another key.
 */
const MAX_RESTING_PREDECESSORS = 32;

/** A command or transaction that is about to be sent. */
export interface Newcomer {
  readonly unit: Unit;
  readonly isRead: boolean;
  readonly mayBlock: boolean;
}

export class Waiters implements WaiterHost, KeyListener {
  readonly batcher: Batcher;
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

  constructor(cluster: Cluster, batcher: Batcher) {
    this.batcher = batcher;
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

  /**
   * Starts the next wave. It waits for the line's open attempts, whose waiters came first, and for the
   * other attempts of the batch that is being answered, whose waiters it may have to try again (G85).
   */
  #advance(line: Line): void {
    if (!line.isDue || line.openCount > 0) return;
    this.batcher.afterAttempts(() => {
      if (!line.isDue || line.openCount > 0) return;
      this.#wake(line, line.wave);
      line.wave *= 2;
    });
  }

  #wake(line: Line, count: number): void {
    for (const waiter of this.#withPredecessors(line.nextIdle(count), line)) {
      if (this.#beginAttempt(waiter, false)) this.batcher.submit(waiter);
    }
  }

  /** Adds to a wave of `woken` the idle waiters that it could overtake, and sorts it by arrival. */
  #withPredecessors(wave: readonly Waiter[], woken: Line): readonly Waiter[] {
    if (wave.every((waiter) => waiter.isRead || this.#linesOf.get(waiter)!.length === 1))
      return wave;
    const all = new Set(wave);
    const cursors = new Map<Line, LineCursor>();
    let restingCount = 0;
    // The loop also visits the waiters that it adds, because they may have further keys.
    for (const waiter of all) {
      for (const line of this.#linesOf.get(waiter)!) {
        if (line === woken) continue;
        const cursor = cursors.getOrInsertComputed(line, () => new LineCursor(line));
        while (line.isDue || restingCount < MAX_RESTING_PREDECESSORS) {
          const earlier = cursor.nextBefore(waiter);
          if (earlier === undefined) break;
          if (earlier.isAttemptOpen || all.has(earlier)) continue;
          all.add(earlier);
          if (!line.isDue) restingCount++;
        }
      }
    }
    return [...all].sort(byArrival);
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
