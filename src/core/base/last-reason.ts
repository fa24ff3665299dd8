/** Why a loop is waiting or failing. The loop logs a reason only when it has changed. */
export class LastReason {
  #text: string | undefined;

  /** Undefined before the first reason, and after `clear`. */
  get text(): string | undefined {
    return this.#text;
  }

  /** Records the reason, and returns whether it differs from the previous one. */
  changesTo(reason: string): boolean {
    const isNew = reason !== this.#text;
    this.#text = reason;
    return isNew;
  }

  clear(): void {
    this.#text = undefined;
  }
}
