/**
 * Finds the index in the log that corresponds to a moment at this gateway (G66).
 *
 * The index of a moment is the lowest one at which a batch that was sent after it has run. Requests are
 * linearizable, so every entry that was acknowledged before the moment is below that index, and no later
 * command of this gateway writes or reads below it. Batches can overtake each other, so the first answer
 * is only an upper bound. A batch that is sent after that answer cannot lower it.
 */

class Mark {
  /** The lowest index of the answers so far. */
  index = Infinity;
  /** The batches in flight that may lower the index. */
  openCount = 0;
  readonly listeners: ((index: number) => void)[] = [];
}

/** The marks whose index a batch in flight may lower. */
export type AffectedMarks = readonly Mark[];

export class LogMarks {
  /** The marks without a final index, oldest first. */
  readonly #marks: Mark[] = [];

  /**
   * Calls `onIndex` with the index of this moment. The caller must make sure that a batch follows.
   * The calls come in the order of their moments, so their indices never fall.
   */
  mark(onIndex: (index: number) => void): void {
    let last = this.#marks.at(-1);
    if (last === undefined || last.index !== Infinity || last.openCount > 0) {
      this.#marks.push((last = new Mark()));
    }
    last.listeners.push(onIndex);
  }

  /** Call this when a batch is sent, and pass a result other than undefined to `onEnded`. */
  onSent(): AffectedMarks | undefined {
    if (this.#marks.length === 0) return undefined;
    const affected = this.#marks.filter(({ index }) => index === Infinity);
    for (const mark of affected) mark.openCount++;
    return affected;
  }

  /** `sinceIdx` is omitted if the batch has failed or has not run. */
  onEnded(affected: AffectedMarks, sinceIdx = Infinity): void {
    for (const mark of affected) {
      mark.openCount--;
      mark.index = Math.min(mark.index, sinceIdx);
    }
    while (this.#marks[0]?.openCount === 0 && this.#marks[0].index !== Infinity) {
      const { index, listeners } = this.#marks.shift()!;
      for (const onIndex of listeners) onIndex(index);
    }
  }
}
