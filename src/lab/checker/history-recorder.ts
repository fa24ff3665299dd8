/**
 * Records operations as they begin and end, with strictly increasing timestamps.
 *
 * All callers of one history share one recorder. Two events in the same microsecond get different
 * times, in their real order, so a response that preceded a call never looks concurrent with it.
 */

import type { HistoryEvent, HistoryOperation, HistoryResult } from './data/history.ts';

export interface HistoryRecorderOptions {
  readonly nowUs: () => number;
  readonly sink: (event: HistoryEvent) => void;
}

export class HistoryRecorder {
  readonly #options: HistoryRecorderOptions;
  #lastTimeUs = -1;
  #lastId = 0;

  constructor(options: HistoryRecorderOptions) {
    this.#options = options;
  }

  /** Records a call and returns its id. This must happen before anything is sent. */
  began(client: number, operation: HistoryOperation): number {
    const id = ++this.#lastId;
    this.#options.sink({ kind: 'began', id, client, call: this.#timestampUs(), operation });
    return id;
  }

  /**
   * Records that the operation executed. For an unknown outcome, call nothing and leave it open.
   */
  ended(id: number, result: HistoryResult | undefined, at?: number): void {
    this.#options.sink({ kind: 'ended', id, return: this.#timestampUs(), result, at });
  }

  /** Records that the operation certainly had no effect. */
  failed(id: number): void {
    this.#options.sink({ kind: 'failed', id });
  }

  #timestampUs(): number {
    this.#lastTimeUs = Math.max(Math.floor(this.#options.nowUs()), this.#lastTimeUs + 1);
    return this.#lastTimeUs;
  }
}
