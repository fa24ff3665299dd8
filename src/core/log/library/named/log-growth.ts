import type { LogIndex } from '../../omnipaxos/model/ballot.ts';
import type { ServerContext } from './server-context.ts';

const PAGE_BYTES = 64 * 1024;

/** Measures the log after a snapshot. It continues from call to call, and reads no more than it must. */
export class LogGrowth<T> {
  readonly #context: ServerContext<T>;
  /** The size of the entries in [fromIdx, toIdx). */
  #measured = { fromIdx: 0, toIdx: 0, sizeBytes: 0 };

  constructor(context: ServerContext<T>) {
    this.#context = context;
  }

  /** Whether the entries in [fromIdx, toIdx), which must be decided, have at least this size. */
  reaches(sizeBytes: number, fromIdx: LogIndex, toIdx: LogIndex): boolean {
    const { server, storage } = this.#context;
    if (this.#measured.fromIdx !== fromIdx)
      this.#measured = { fromIdx, toIdx: fromIdx, sizeBytes: 0 };
    const measured = this.#measured;
    while (measured.toIdx < toIdx && measured.sizeBytes < sizeBytes) {
      const page = server.readDecided(measured.toIdx, PAGE_BYTES).slice(0, toIdx - measured.toIdx);
      for (const entry of page) measured.sizeBytes += storage.sizeOf(entry);
      measured.toIdx += page.length;
    }
    return measured.sizeBytes >= sizeBytes;
  }
}
