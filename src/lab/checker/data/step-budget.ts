/** Limits a search by counting steps, because the checker has no clock (A1). */

const STEPS_BETWEEN_QUESTIONS = 4_096;

export class StepBudget {
  #left: number;
  readonly #shouldStop: () => boolean;
  #isStopped = false;

  constructor(maxSteps: number, shouldStop: () => boolean = () => false) {
    this.#left = maxSteps;
    this.#shouldStop = shouldStop;
  }

  /** Whether `shouldStop` has returned true. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  get left(): number {
    return this.#left;
  }

  /** Consumes one step. Returns false if the budget is exhausted or stopped. */
  take(): boolean {
    if (this.#left <= 0 || this.#isStopped) return false;
    this.#left -= 1;
    if (this.#left % STEPS_BETWEEN_QUESTIONS === 0) this.#isStopped = this.#shouldStop();
    return !this.#isStopped;
  }

  /** Returns a smaller budget for a sub-search. The caller deducts the steps used with `spend`. */
  share(maxSteps: number): StepBudget {
    return new StepBudget(Math.min(maxSteps, this.#left), this.#shouldStop);
  }

  spend(steps: number): void {
    this.#left -= steps;
  }
}
