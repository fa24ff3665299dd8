import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../../core/base/limits.ts';
import type { SendOptions } from '../../../core/client/options.ts';

/**
 * Extends the options for a read that keeps the leader busy for up to `busyMs`. The leader is silent
 * meanwhile, and the client must not take that for a failure (G13).
 */
export function longReadOptions(options: SendOptions, busyMs: number): SendOptions {
  const { deadlineMs = DEFAULT_COMMAND_TIMEOUT_MS, attemptMs } = options;
  const extended = { ...options, deadlineMs: deadlineMs + busyMs, busyMs };
  return attemptMs === undefined ? extended : { ...extended, attemptMs: attemptMs + busyMs };
}
