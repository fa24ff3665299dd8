/**
 * The state machine of one client session (K1, C2–C4). A session numbers its writes in sequence, so
 * that the cluster executes each at most once.
 *
 * It is pure: the owner does the I/O and reports the result of each attempt. A session has one
 * request at a time, and one attempt of that request at a time. It resends the same (session,
 * sequence), or the same registration nonce, until there is a response, which is always safe (K5).
 *
 * Invariants: a sequence number that may have reached a log is never used for another operation,
 * and a session whose request ended with an unknown outcome is never used again.
 */

import { assert } from '../../base/assert.ts';
import type { Command, CommandReply, OperationReply } from '../../store/kv/operations/command.ts';
import type { Operation } from '../../store/kv/operations/index.ts';

export type SessionCommand = Extract<Command, { kind: 'register' | 'request' }>;

export type SessionStep =
  /** The session is now registered, so the request itself can be sent. */
  | { readonly kind: 'sendAgain' }
  | { readonly kind: 'done'; readonly reply: OperationReply }
  /** The operation certainly had no effect, but this session is unusable. Another may resend it. */
  | { readonly kind: 'restart' }
  | { readonly kind: 'unknown'; readonly reason: string }
  /** The response does not match the request. */
  | { readonly kind: 'broken' };

const SEND_AGAIN: SessionStep = { kind: 'sendAgain' };

export class Session {
  readonly #nonce: Uint8Array;
  /** The session id, or 0 until the session is registered. No session has the id 0. */
  #id = 0;
  #sequence = 1;
  #operation: Operation | undefined;
  /** An attempt of the request is in flight. */
  #isAwaiting = false;
  /** An attempt of the request was sent and will never get a response. */
  #isInDoubt = false;
  #isSpent = false;

  constructor(nonce: Uint8Array) {
    this.#nonce = nonce;
  }

  /**
   * False once a request has ended with an unknown outcome or an unexpected reply, or the cluster
   * has evicted the session.
   */
  get isUsable(): boolean {
    return !this.#isSpent;
  }

  get isRegistered(): boolean {
    return this.#id !== 0;
  }

  /** Whether the request may have taken effect without a response. */
  get isInDoubt(): boolean {
    return this.#isInDoubt || this.#isAwaiting;
  }

  begin(operation: Operation): void {
    assert(this.#operation === undefined, 'a session has one request at a time');
    assert(!this.#isSpent, 'a spent session takes no request');
    this.#operation = operation;
  }

  /**
   * Returns the command to send: first the registration, then the request. Retries are identical.
   */
  command(): SessionCommand {
    assert(this.#operation !== undefined, 'a session sends only for a request');
    if (this.#id === 0) return { kind: 'register', nonce: this.#nonce };
    return {
      kind: 'request',
      sessionId: this.#id,
      sequence: this.#sequence,
      operation: this.#operation,
    };
  }

  attemptSent(): void {
    // A registration changes no data, so it is never in doubt.
    this.#isAwaiting = this.#id !== 0;
  }

  /**
   * The server rejected this attempt without proposing it. Earlier attempts may have been proposed.
   */
  attemptRefused(): void {
    this.#isAwaiting = false;
  }

  /** The connection closed before the response, or the server does not know the outcome (C4). */
  attemptLost(): void {
    this.#isInDoubt ||= this.#isAwaiting;
    this.#isAwaiting = false;
  }

  answered(reply: CommandReply): SessionStep {
    const wasInDoubt = this.#isInDoubt;
    this.#isAwaiting = false;
    if (this.#id === 0) return this.#registered(reply);
    switch (reply.kind) {
      case 'executed':
        this.#sequence += 1;
        this.#end();
        return { kind: 'done', reply: reply.reply };
      // These replies do not reveal whether an earlier, lost attempt took effect (K3).
      case 'sessionExpired':
      case 'gap':
        this.#spend();
        if (!wasInDoubt) return { kind: 'restart' };
        return {
          kind: 'unknown',
          reason: `the session was lost (${reply.kind}) before the answer`,
        };
      case 'stale':
        // Another client has used this session, so the outcome of our request cannot be determined.
        this.#spend();
        return { kind: 'unknown', reason: 'a later request of the session has been executed' };
      default:
        this.#spend();
        return { kind: 'broken' };
    }
  }

  /**
   * Abandons the request, and returns whether it certainly failed or its outcome is unknown (C4).
   */
  giveUp(): 'failed' | 'unknown' {
    if (!this.isInDoubt) {
      this.#end();
      return 'failed';
    }
    this.#spend();
    return 'unknown';
  }

  #registered(reply: CommandReply): SessionStep {
    if (reply.kind !== 'registered') {
      this.#spend();
      return { kind: 'broken' };
    }
    this.#id = reply.sessionId;
    return SEND_AGAIN;
  }

  #end(): void {
    this.#operation = undefined;
    this.#isAwaiting = false;
    this.#isInDoubt = false;
  }

  #spend(): void {
    this.#isSpent = true;
    this.#end();
  }
}
