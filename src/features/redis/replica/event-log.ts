import type { RedisEvent } from '../engine/batch/events.ts';

/** The memory of an event besides its strings. */
const EVENT_BYTES = 96;

/** The most recent events, in log order. */
export class EventLog<Event extends RedisEvent> {
  /** The log is complete for all entries from this index on. */
  firstIdx: number;
  /** The log has all published messages from this index on, but may lack other events. */
  firstMessageIdx: number;
  #maxBytes: number;
  #events: (Event | undefined)[] = [];
  #head = 0;
  #sizeBytes = 0;

  constructor(firstIdx: number, maxBytes: number) {
    this.firstIdx = this.firstMessageIdx = firstIdx;
    this.#maxBytes = maxBytes;
  }

  get maxBytes(): number {
    return this.#maxBytes;
  }

  get last(): Event | undefined {
    return this.#events.at(-1);
  }

  /** Whether adding the event would drop one of an entry at or after this index. */
  wouldDrop(event: Event, index: number): boolean {
    const isFull = this.#sizeBytes + sizeOf(event) > this.#maxBytes;
    return isFull && (this.#events[this.#head]?.index ?? -1) >= index;
  }

  add(event: Event): void {
    this.#events.push(event);
    this.#sizeBytes += sizeOf(event);
    this.resize(this.#maxBytes);
  }

  /** Drops whole entries, because a cursor counts the events from the start of its entry. */
  resize(maxBytes: number): void {
    this.#maxBytes = maxBytes;
    while (this.#head < this.#events.length) {
      const oldest = this.#events[this.#head]!;
      if (this.#sizeBytes <= maxBytes && oldest.index >= this.firstIdx) break;
      this.#events[this.#head++] = undefined;
      this.#sizeBytes -= sizeOf(oldest);
      this.firstIdx = oldest.index + 1;
      if (oldest.kind === 'message') this.firstMessageIdx = this.firstIdx;
    }
    if (2 * this.#head <= this.#events.length) return;
    this.#events = this.#events.slice(this.#head);
    this.#head = 0;
  }

  *from(since: number, skipCount = 0): Generator<Event> {
    const events = this.#events;
    let [low, high] = [this.#head, events.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (events[middle]!.index < since) low = middle + 1;
      else high = middle;
    }
    for (let at = low + skipCount; at < events.length; at++) yield events[at]!;
  }
}

export function sizeOf(event: RedisEvent): number {
  if (event.kind === 'message') return EVENT_BYTES + event.channel.length + event.message.length;
  return EVENT_BYTES + (event.kind === 'database' ? 0 : event.key.length);
}
