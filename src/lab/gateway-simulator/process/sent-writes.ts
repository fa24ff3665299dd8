import type { Operation } from '../../../core/store/kv/operations/index.ts';

/** Records when a gateway first sent each write to a node. */
export class SentWrites {
  /** How often a write was sent again. */
  repeatedCount = 0;
  readonly #writes = new Map<string, { readonly operation: Operation; readonly atUs: number }>();

  /** A session reuses the number of a rejected write, so an id alone does not identify a retry. */
  note(requestId: string, operation: Operation, nowUs: () => number): void {
    if (this.#writes.get(requestId)?.operation === operation) this.repeatedCount++;
    else this.#writes.set(requestId, { operation, atUs: nowUs() });
  }

  firstSentUsOf(requestId: string): number | undefined {
    return this.#writes.get(requestId)?.atUs;
  }
}
