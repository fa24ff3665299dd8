/** Collects the entries of one history into log objects. */

import { assertRule } from '../../../base/assert.js';
import { LOG_PAGE_BYTES } from '../../../base/limits.js';
import { SUBSCRIPTIONS_DATABASE } from '../../../logic/kv/model/format-constants.js';
import { decodeCommand } from '../../../logic/kv/operations/command-codec.js';
import { readEffects } from '../../../logic/kv/redis/effect-codec.js';
import { packEntries } from '../../../logic/wire/packed-entries.js';
import { beginEra, CLOCK_TOLERANCE_MS, fallOf, pass, type Position } from '../model/position.js';
import { encodeBlock } from '../model/records.js';

/** The leader's time is recorded this often without entries, so that no pause looks like a jump (Y7). */
const TIME_RECORD_MS = 1_000;

export interface ClosedLog {
  readonly start: Position;
  readonly end: Position;
  readonly blocks: readonly Uint8Array[];
}

export class LogBuffer {
  /** The objects that wait to be stored, oldest first. */
  readonly closed: ClosedLog[] = [];
  readonly end: Position;
  /** The size of the open object, and whether it changes any user's data. */
  sizeBytes = 0;
  hasWrites = false;
  #start: Position;
  #blocks: Uint8Array[] = [];
  /** The entries that are in no block yet. */
  #entries: Uint8Array[] = [];
  /** The index after the entries of the last block. */
  #packedIdx: number;
  #recordedMs: number;

  constructor(start: Position) {
    this.#start = { ...start };
    this.end = { ...start };
    this.#packedIdx = start.idx;
    this.#recordedMs = start.timeMs;
  }

  get isEmpty(): boolean {
    return this.end.idx === this.#start.idx && this.end.timeMs === this.#start.timeMs;
  }

  add(entries: readonly Uint8Array[]): void {
    let blockBytes = 0;
    for (const entry of entries) {
      const fallenMs = fallOf(this.end, entry);
      if (fallenMs !== undefined) this.#fall(fallenMs);
      if (blockBytes > 0 && blockBytes + entry.length > LOG_PAGE_BYTES) {
        this.#endBlock();
        blockBytes = 0;
      }
      pass(this.end, entry);
      this.#entries.push(entry);
      this.hasWrites ||= mayChangeData(entry);
      blockBytes += entry.length;
    }
    if (entries.length > 0) this.#endBlock();
  }

  /** Records that no write from before this time of the leader is missing. */
  caughtUp(wallMs: number): void {
    if (wallMs < this.end.timeMs - CLOCK_TOLERANCE_MS) this.#fall(wallMs);
    this.end.timeMs = Math.max(this.end.timeMs, wallMs);
    // Writes after a held stamp have no other time than this one.
    const isHeld = this.end.stampMs > this.end.timeMs;
    if (isHeld || this.end.timeMs - this.#recordedMs >= TIME_RECORD_MS) this.#endBlock();
  }

  close(): void {
    this.#endBlock();
    assertRule(
      this.#packedIdx === this.end.idx,
      'Y3',
      'an object lacks entries that its name states',
    );
    this.closed.push({ start: this.#start, end: { ...this.end }, blocks: this.#blocks });
    this.#start = { ...this.end };
    this.#blocks = [];
    this.sizeBytes = 0;
    this.hasWrites = false;
  }

  #fall(timeMs: number): void {
    this.close();
    beginEra(this.end, timeMs);
    this.#start = { ...this.end };
    this.#recordedMs = timeMs;
  }

  #endBlock(): void {
    const { idx, timeMs: untilMs } = this.end;
    if (this.#entries.length === 0 && untilMs === this.#recordedMs) return;
    const firstIdx = idx - this.#entries.length;
    assertRule(firstIdx === this.#packedIdx, 'Y4', 'a block does not continue the previous one');
    this.#packedIdx = idx;
    const block = encodeBlock({ firstIdx, untilMs, entries: packEntries(this.#entries) });
    this.#blocks.push(block);
    this.sizeBytes += block.length;
    this.#entries = [];
    this.#recordedMs = untilMs;
  }
}

/** False for times, new sessions, published messages, and what gateways record about themselves. */
function mayChangeData(entry: Uint8Array): boolean {
  const decoded = decodeCommand(entry);
  if (!decoded.ok) return true;
  const command = decoded.value;
  if (command.kind !== 'effects') return !['stamp', 'clock', 'register'].includes(command.kind);
  try {
    for (const effect of readEffects(command.effects)) {
      if (effect.kind !== 'publish' && effect.db !== SUBSCRIPTIONS_DATABASE) return true;
    }
  } catch {
    // The nodes may be of a later version than the archiver.
    return true;
  }
  return command.partBytes !== undefined;
}
