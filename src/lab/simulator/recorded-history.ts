/** Collects the clients' operations for the checker, and counts their outcomes. */

import { HistoryBook, HistoryRecorder, type HistoryEvent } from '../checker/index.ts';

export class RecordedHistory {
  readonly recorder: HistoryRecorder;
  readonly #book = new HistoryBook();
  readonly #counts: Record<HistoryEvent['kind'], number> = { began: 0, ended: 0, failed: 0 };

  constructor(nowUs: () => number) {
    this.recorder = new HistoryRecorder({
      nowUs,
      sink: (event) => {
        this.#counts[event.kind] += 1;
        this.#book.add(event);
      },
    });
  }

  entries(): ReturnType<HistoryBook['entries']> {
    return this.#book.entries();
  }

  outcomes(): { readonly ok: number; readonly failed: number; readonly unknown: number } {
    const { began, ended, failed } = this.#counts;
    return { ok: ended, failed, unknown: began - ended - failed };
  }
}
