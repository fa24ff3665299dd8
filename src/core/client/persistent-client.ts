/**
 * The client of a command that sends many requests, such as an import. A slow reply, an election or a
 * short outage only delays such a command, which would otherwise stop halfway (G79).
 *
 * Each request stays one call with a later deadline. The dispatcher therefore resends a write under the
 * same session and sequence number, or the same request id, and the cluster applies it at most once.
 */

import { UnknownOutcomeError } from '../base/errors.ts';
import { LONG_COMMAND_TIMEOUT_MS } from '../base/limits.ts';
import { Client } from './client.ts';
import { actionAfter } from './dispatch/outcome.ts';
import type { SendOptions } from './options.ts';

export interface PersistenceOptions {
  /** The default deadline of the wrapped client. A request with a shorter deadline keeps it. */
  readonly deadlineMs: number;
  /** Aborts the requests that have no signal of their own. */
  readonly signal?: AbortSignal | undefined;
  /** Whether the cluster has already answered the command. */
  readonly hasAnswered?: boolean;
}

/** Closing the returned client closes the wrapped one. */
export function persistentClient({ sender }: Client, options: PersistenceOptions): Client {
  /**
   * Until the first answer, a stopped cluster is reported at once. After a request has timed out, the
   * next ones get their ordinary deadline, so that the command does not wait a minute for each.
   */
  let cluster: 'unknown' | 'answers' | 'lost' = options.hasAnswered ? 'answers' : 'unknown';
  const extend = (given: SendOptions): SendOptions => {
    const { deadlineMs = options.deadlineMs, signal = options.signal } = given;
    if (cluster === 'lost' || deadlineMs < options.deadlineMs) return { ...given, signal };
    const isPersistent = given.isPersistent ?? cluster === 'answers';
    const extended = { ...given, isPersistent, isTransfer: true, signal };
    if (deadlineMs >= LONG_COMMAND_TIMEOUT_MS) return extended;
    // A leader that is cut off holds a write until its attempt ends. The next attempt finds the new leader.
    const attemptMs = given.attemptMs ?? deadlineMs;
    return { ...extended, deadlineMs: LONG_COMMAND_TIMEOUT_MS, attemptMs };
  };
  return new Client({
    send: (request, given, settle) => {
      sender.send(request, extend(given), {
        resolve: (response) => {
          cluster = 'answers';
          settle.resolve(response);
        },
        reject: (error) => {
          const isUnanswered =
            error instanceof UnknownOutcomeError || actionAfter(error.code) !== 'fail';
          if (isUnanswered) cluster = 'lost';
          settle.reject(error);
        },
      });
    },
    close: () => sender.close(),
  });
}
