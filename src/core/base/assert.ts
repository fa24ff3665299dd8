/**
 * Assertions that stay enabled in production.
 *
 * Assert a non-obvious invariant at the place that relies on it. A failed assertion is a bug in
 * omnikv, never a user's mistake, and the node stops instead of running in an unknown state.
 */

export class AssertionError extends Error {
  override readonly name = 'AssertionError';
  readonly code = 'OMNIKV_INTERNAL';
  /** The number of the broken rule in docs/internals/rules.md, if the assertion names one. */
  readonly rule: string | undefined;

  constructor(message?: string, rule?: string) {
    super(rule === undefined ? message : `${message} (${rule})`);
    this.rule = rule;
  }
}

/** The message is built on every call, failed or not, so use a constant on a hot path. */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/** Like `assert`, for a safety rule that has a number in docs/internals/rules.md. */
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
