/**
 * The blocked commands of one gateway. The leader holds no waiters, so the gateway tries a command
 * again when one of its keys has changed.
 *
 * Waiters are queued in lines, in order of arrival. All waiters of a line want the same thing from the same
 * key, so an attempt that finds nothing speaks for the whole line. A change wakes the first two; while
 * all attempts succeed, the next wave is twice as large.
 *
 * Invariant: a line rests only if an attempt has seen its key's latest known change (G17).
 */

import type { ByteString } from '../../../base/codec/byte-string.js';
import type { Unit } from '../../../logic/redis-commands/batch/batch.js';
import { findCommand } from '../../../logic/redis-commands/commands/table.js';
import type { Arguments } from '../../../logic/redis-commands/model/command.js';
import { REDIS_DATABASES } from '../../../logic/kv/model/format-constants.js';
import type { Scheduler } from '../../../io/platform/ports/index.js';
import { copyOf } from '../model/units.js';
import type { Batcher } from '../requests/batcher.js';
import type { Cluster } from '../requests/cluster.js';
import { KeyChanges, type KeyChange, type KeyListener } from './key-changes.js';
import { Waiter, type BlockedCommand, type WaiterHost } from './waiter.js';

/** One attempt takes a new element, and the other finds that there are no more. */
const FIRST_WAVE = 2;

class Line {
  waiters = new Set<Waiter>();
  /** The number of waiters with an open attempt, which may be for another of their keys. */
  openCount = 0;
  /** The index of the key's latest known change. */
  changedIdx = -1;
  /** An attempt has found nothing, and has seen every entry before this index. */
  checkedIdx = -1;
  wave = FIRST_WAVE;
  /** The connections whose next command waits until the line has been served. */
  held: (() => void)[] = [];
  /** Held connections that followed a moved element here. They follow it no further, or a ring could hold them forever. */
  followers: (() => void)[] = [];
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

  /** Whether the unit names a key that has waiters. */
  isAwaited({ db, commands }: Unit): boolean {
    return commands.some((args) => this.#linesNamedBy(db, args).length > 0);
  }

  /**
   * Returns false unless waiters are being served from a key that the unit names. `resume` is then
   * called when they are done, so that a read or a newcomer does not overtake them.
   */
  hold({ db, commands }: Unit, resume: () => void): boolean {
    for (const args of commands) {
      const line = this.#linesNamedBy(db, args).find(({ isDue }) => isDue);
      if (line === undefined) continue;
      line.held.push(resume);
      return true;
    }
    return false;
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
      this.#release(line);
    }
  }

  onLeft(waiter: Waiter, servedIdx?: number): void {
    const lines = this.#closeAttempt(waiter);
    this.#linesOf.delete(waiter);
    for (const line of lines) line.waiters.delete(waiter);
    if (servedIdx !== undefined) this.noteWrite(waiter.units[0], servedIdx);
    for (const line of lines) {
      if (line.waiters.size > 0) this.#advance(line);
      else {
        const keys = this.#lines[line.db]!;
        const siblings = keys.get(line.key)!;
        siblings.delete(line.want);
        if (siblings.size === 0) keys.delete(line.key);
        if (servedIdx !== undefined)
          this.#lineFedBy(waiter)?.followers.push(...line.held.splice(0));
        this.#release(line);
      }
    }
  }

  /** A line that a served move has woken. Its waiter may move the element back. */
  #lineFedBy({ units: [{ db, commands }] }: Waiter): Line | undefined {
    const args = commands[0]!;
    if (findCommand(args[0]!)?.isBlockingMove !== true) return undefined;
    return this.#linesNamedBy(db, args.slice(1, 3)).find(({ openCount }) => openCount > 0);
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
      for (const each of this.#linesOf.get(waiter)!) each.openCount++;
      waiter.attempt();
    }
  }

  #closeAttempt(waiter: Waiter): readonly Line[] {
    const lines = this.#linesOf.get(waiter)!;
    if (waiter.isAttemptOpen) for (const line of lines) line.openCount--;
    waiter.isAttemptOpen = false;
    return lines;
  }

  #release(line: Line): void {
    for (const resume of [...line.followers.splice(0), ...line.held.splice(0)])
      this.scheduler.defer(resume);
  }
}

/** Commands with the same want are either all blocked on a key, or none is. */
function wantOf(args: Arguments): string {
  const waitsFor = findCommand(args[0]!)?.waitsFor;
  if (waitsFor !== undefined) return waitsFor;
  const isGroup = args[0]!.toLowerCase() === 'xreadgroup' && args[1]!.toLowerCase() === 'group';
  return isGroup ? `group ${args[2]!}` : JSON.stringify(args);
}
