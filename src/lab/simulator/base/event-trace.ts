/**
 * The trace of a simulation run. Every event is mixed into one hash and, on request, printed as a
 * line.
 *
 * The hash covers the time, the kind and a numeric summary of each event, so two runs of one seed
 * have the same hash (A1). Descriptions are built only if there is an `onLine` listener.
 */

import type { EventQueue } from './event-queue.ts';

export const TRACE_EVENT = {
  send: 1,
  deliver: 2,
  lose: 3,
  link: 4,
  disk: 5,
  node: 6,
  protocol: 7,
  client: 8,
  nemesis: 9,
} as const;

export type TraceEvent = keyof typeof TRACE_EVENT;

/** Explains the notation of trace lines, most frequent first. */
export const LEGEND: readonly string[] = [
  'time        who          what',
  'n2 → n3     node 2 sends to node 3; n2 ⇢ n3: it arrives',
  'c1 → n2     client 1 asks node 2; n2 → c1: it answers',
  'c1.n4.p0@2  the ballot: configuration 1, n 4, priority 0, led by node 2',
  '[5, 7)      log entries 5 and 6; decided 5: entries 0 to 4 are decided',
  '*           something that the nemesis, the disk or the network did on purpose',
];

export class EventTrace {
  readonly #queue: EventQueue;
  readonly #onLine: ((line: string) => void) | undefined;
  #eventCount = 0;
  #high = 0x811c9dc5;
  #low = 0x9e3779b9;

  constructor(queue: EventQueue, onLine?: (line: string) => void) {
    this.#queue = queue;
    this.#onLine = onLine;
  }

  get eventCount(): number {
    return this.#eventCount;
  }

  /** Hashes `numbers`, which must summarise the event. `describe` is called only for printing. */
  record(event: TraceEvent, who: string, numbers: readonly number[], describe: () => string): void {
    this.#eventCount += 1;
    this.#mix(this.#queue.nowUs);
    this.#mix(TRACE_EVENT[event]);
    for (const number of numbers) this.#mix(number);
    if (this.#onLine === undefined) return;
    const timeMs = (this.#queue.nowUs / 1_000).toFixed(3).padStart(10);
    this.#onLine(`${timeMs}  ${who.padEnd(11)}  ${describe()}`);
  }

  /** Returns the hash as 16 hex digits. */
  hash(): string {
    const word = (value: number): string => (value >>> 0).toString(16).padStart(8, '0');
    return word(this.#high) + word(this.#low);
  }

  /** Two FNV-1a hashes over 32-bit words. The second also mixes in the first. */
  #mix(value: number): void {
    this.#high = Math.imul(this.#high ^ (value | 0), 0x01000193);
    this.#low = Math.imul(this.#low ^ Math.floor(value / 2 ** 32) ^ this.#high, 0x01000193) + 1;
  }
}

/** Returns the length of a frame and its trailing checksum, split into two 16-bit halves. */
export function checksumOf(frame: Uint8Array): readonly number[] {
  const at = frame.length - 4;
  const low = (frame[at] ?? 0) | ((frame[at + 1] ?? 0) << 8);
  const high = (frame[at + 2] ?? 0) | ((frame[at + 3] ?? 0) << 8);
  return [frame.length, low, high];
}
