/**
 * The updates of the last ten minutes, already serialized as JSON. An update is the result of one poll
 * of the cluster, from which the dashboard's page draws one frame.
 *
 * Every update of the last minute is kept. Older updates are thinned to one per second, plus those
 * with events. Above 16 MiB, the oldest updates are dropped.
 */

import type { DashboardUpdate } from './api-types.ts';

const FULL_DETAIL_MS = 60_000;
const KEPT_MS = 600_000;
const MAX_LENGTH = 16 * 1024 * 1024;

interface KeptUpdate {
  readonly seq: number;
  readonly atMs: number;
  readonly hasEvent: boolean;
  readonly json: string;
}

export class Timeline {
  /** Both lists are sorted oldest first, and `#recent` continues where `#older` ends. */
  readonly #older: KeptUpdate[] = [];
  readonly #recent: KeptUpdate[] = [];
  readonly #maxLength: number;
  /** The total length of the JSON. Updates contain no user data, so a character takes one byte. */
  #length = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(maxLength = MAX_LENGTH) {
    this.#maxLength = maxLength;
  }

  add(update: DashboardUpdate): void {
    const { seq, atMs, events } = update;
    const json = JSON.stringify(update);
    this.#recent.push({ seq, atMs, hasEvent: events.length > 0, json });
    this.#length += json.length;
    while (isBefore(this.#recent[0], atMs - FULL_DETAIL_MS)) this.#thinOut();
    while (isBefore(this.#older[0], atMs - KEPT_MS)) this.#forgetOldest();
    while (this.#length > this.#maxLength && this.#recent.length > 1) this.#forgetOldest();
    for (const go of this.#waiting.splice(0)) go();
  }

  /**
   * Resolves at once if an update newer than `seq` exists, otherwise when the next update is added.
   */
  async waitBeyond(seq: number): Promise<void> {
    const last = this.#recent.at(-1)?.seq ?? 0;
    if (last <= seq) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  /** Returns the JSON of all updates newer than `seq`, oldest first. */
  after(seq: number): readonly string[] {
    const isNewer = (update: KeptUpdate) => update.seq > seq;
    const newer = [...this.#older.filter(isNewer), ...this.#recent.filter(isNewer)];
    return newer.map(({ json }) => json);
  }

  #thinOut(): void {
    const update = this.#recent.shift()!;
    const last = this.#older.at(-1);
    const isFirstOfSecond = last === undefined || secondOf(last) !== secondOf(update);
    if (isFirstOfSecond || update.hasEvent) this.#older.push(update);
    else this.#length -= update.json.length;
  }

  #forgetOldest(): void {
    const oldest = this.#older.shift() ?? this.#recent.shift();
    this.#length -= oldest?.json.length ?? 0;
  }
}

function isBefore(update: KeptUpdate | undefined, atMs: number): boolean {
  return update !== undefined && update.atMs < atMs;
}

function secondOf({ atMs }: KeptUpdate): number {
  return Math.floor(atMs / 1_000);
}
