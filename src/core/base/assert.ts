/**
 * Assertions that stay enabled in production.
 *
 * Assert a non-obvious invariant at the place that relies on it. A failed assertion is a bug in
 * omnikv, never a user's mistake. The caller stops the smallest thing that is safe: a Redis command,
 * a gateway's connection, an import, an archiver, or a node whose own state is in doubt (G76).
 */

/** The failures in this process. Each is counted when it is created, so no `catch` can hide one. */
let failureCount = 0;
let lastFailure: AssertionError | undefined;

export class AssertionError extends Error {
  override readonly name = 'AssertionError';
  readonly code = 'OMNIKV_INTERNAL';
  /** The number of the broken rule in src/core/RULES.md, if the assertion names one. */
  readonly rule: string | undefined;

  constructor(message?: string, rule?: string) {
    super(rule === undefined ? message : `${message} (${rule})`);
    this.rule = rule;
    countFailure(this);
  }
}

function countFailure(error: AssertionError): void {
  failureCount += 1;
  lastFailure = error;
}

/** Shows the assertions that have failed anywhere in this process since the counter was created. */
export class AssertionCounter {
  readonly #earlierCount = failureCount;

  get count(): number {
    return failureCount - this.#earlierCount;
  }

  get last(): AssertionError | undefined {
    return this.count > 0 ? lastFailure : undefined;
  }
}

/** The message is built on every call, failed or not, so use a constant on a hot path. */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/** Like `assert`, for a safety rule that has a number in src/core/RULES.md. */
export function assertRule(condition: boolean, rule: string, message: string): asserts condition {
  if (!condition) throw new AssertionError(message, rule);
}

/**
 * Marks a `switch` as exhaustive. The compiler reports a missing case, and an unexpected value
 * throws at run time.
 */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${JSON.stringify(value)}`);
}
