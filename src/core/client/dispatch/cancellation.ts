/**
 * Aborts the calls that the client sends for itself, such as long polls, in place of an
 * `AbortController`. A controller and its listener are too slow for thousands of polls a second.
 * A cancellation serves one call at a time.
 */
export class Cancellation {
  readonly reason = undefined;
  #isAborted = false;
  #call: object | undefined;
  #end: ((call: never) => void) | undefined;

  get aborted(): boolean {
    return this.#isAborted;
  }

  attach<Call extends object>(call: Call, end: (call: Call) => void): void {
    this.#call = call;
    this.#end = end;
  }

  /** The callback of `call` may already have attached the next call, which then stays. */
  detach(call: object): void {
    if (this.#call === call) this.#call = undefined;
  }

  abort(): void {
    this.#isAborted = true;
    if (this.#call !== undefined) this.#end?.(this.#call as never);
  }
}

export type CallSignal = AbortSignal | Cancellation;
