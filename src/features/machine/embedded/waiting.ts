/** Lets calls wait for a node's state to change, within their deadlines. */

import { OmnikvError } from '../../../core/base/errors.ts';

/** `setTimeout` fires at once for a longer delay. */
const MAX_TIMER_MS = 2 ** 31 - 1;

export class Conditions {
  readonly #checks = new Set<() => void>();

  /** Resolves when `isMet` returns true, when the signal aborts, or after `atMostMs`. */
  until(isMet: () => boolean, signal: AbortSignal, atMostMs?: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        this.#checks.delete(check);
        signal.removeEventListener('abort', check);
        resolve();
      };
      const check = (): void => {
        if (signal.aborted || isMet()) end();
      };
      const timer = atMostMs === undefined ? undefined : setTimeout(end, atMostMs);
      this.#checks.add(check);
      signal.addEventListener('abort', check);
      check();
    });
  }

  /** Must be called whenever a condition may have become true. */
  check(): void {
    if (this.#checks.size > 0) for (const check of this.#checks) check();
  }
}

export interface CallLimits {
  readonly deadlineMs: number;
  /** The caller's signal. */
  readonly signal: AbortSignal | undefined;
  /** Aborts with an `OmnikvError` when the node stops. */
  readonly closing: AbortSignal;
}

/** Gives `run` a signal that aborts with an `OmnikvError` when any of the limits is reached. */
export async function withDeadline<Result>(
  { deadlineMs, signal, closing }: CallLimits,
  run: (ending: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const ending = new AbortController();
  const onDeadline = (): void =>
    ending.abort(new OmnikvError('OMNIKV_TIMEOUT', 'the deadline has passed'));
  const onAbort = (): void => {
    if (closing.aborted) ending.abort(closing.reason);
    else if (signal?.aborted === true) {
      ending.abort(
        new OmnikvError('OMNIKV_ABORTED', 'the call was aborted', { cause: signal.reason }),
      );
    }
  };
  const timer =
    deadlineMs === Infinity
      ? undefined
      : setTimeout(onDeadline, Math.min(Math.max(deadlineMs, 0), MAX_TIMER_MS));
  for (const each of [signal, closing]) each?.addEventListener('abort', onAbort);
  try {
    onAbort();
    return await run(ending.signal);
  } finally {
    clearTimeout(timer);
    for (const each of [signal, closing]) each?.removeEventListener('abort', onAbort);
  }
}
