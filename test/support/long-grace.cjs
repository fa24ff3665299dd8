/**
 * A preload that gives a node a minute to stop, for tests in which frozen children use up most of its
 * grace period. test/core/base/limits.test.ts checks that the waits fit the real one.
 */

const SHUTDOWN_GRACE_MS = 5_000;
const { setTimeout } = globalThis;

// The node sets its timer in its own listener, which runs after this one.
process.once('SIGTERM', () => {
  globalThis.setTimeout = (callback, delayMs, ...rest) =>
    setTimeout(callback, delayMs === SHUTDOWN_GRACE_MS ? 60_000 : delayMs, ...rest);
});
