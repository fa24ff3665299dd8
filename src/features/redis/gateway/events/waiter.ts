/** One blocked command, which is tried again until it has a reply, times out or is cancelled. */

import { assertRule } from '../../../../core/base/assert.ts';
import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { OmnikvError } from '../../../../core/base/errors.ts';
import { unitBytes, type Unit } from '../../engine/batch/batch.ts';
import type { BatchResult, UnitResult } from '../../engine/batch/results.ts';
import { findCommand } from '../../engine/commands/table.ts';
import { NULL_ARRAY } from '../../engine/model/reply.ts';
import type { Scheduler, Timer } from '../../../../core/base/platform/ports/index.ts';
import { encodeError, encodeReply } from '../model/encode-reply.ts';
import { isNoOp, RESUBMIT_MS, type Batcher, type Run } from '../requests/batcher.ts';
import { isUnavailable, isUnknownOutcome, replyOfFailure } from '../requests/failures.ts';

export interface BlockedCommand {
  readonly unit: Unit;
  readonly isRead: boolean;
  readonly result: Extract<UnitResult, { kind: 'blocked' }>;
  readonly sinceIdx: number;
  /** The command's number in order of arrival. First attempts may be answered in another order. */
  readonly ticket: number;
  /** Called when an attempt begins, and when the command goes on waiting after it. */
  onAttempt(isOpen: boolean): void;
  /** Called once. Without a reply, the connection must close. `reason` is for the log. */
  onEnd(reply: ByteString | undefined, reason?: string, served?: Served): void;
}

/** The attempt that has succeeded. */
export interface Served {
  readonly result: UnitResult;
  readonly sinceIdx: number;
}

/** The queues of the waiter's keys. */
export interface WaiterHost {
  readonly batcher: Batcher;
  readonly scheduler: Scheduler;
  /** An attempt has ended. `sinceIdx` is given if it found nothing. */
  onStillBlocked(waiter: Waiter, sinceIdx?: number): void;
  /** `servedIdx` is given if an attempt has succeeded. */
  onLeft(waiter: Waiter, servedIdx?: number): void;
}

/** Node's timers overflow beyond this. */
const MAX_TIMER_MS = 2 ** 31 - 1;

export class Waiter implements Run {
  readonly units: readonly [Unit];
  readonly isRead: boolean;
  readonly isAttempt = true;
  readonly sizeBytes: number;
  readonly ticket: number;
  /** The key to which the command moves an element, if it is BLMOVE or BRPOPLPUSH. */
  readonly destination: ByteString | undefined;
  /** While an attempt is open, it may pop an element, so the command cannot end otherwise (G17). */
  isAttemptOpen = false;
  /** Whether the latest attempt was sent with a write, and not because of a known change. */
  isRider = false;

  readonly #host: WaiterHost;
  readonly #timeoutReply: ByteString;
  readonly #onAttempt: BlockedCommand['onAttempt'];
  readonly #onEnd: BlockedCommand['onEnd'];
  #timer: Timer | undefined;
  /** How the command ends unless the open attempt succeeds. */
  #ending: { readonly reply: ByteString | undefined; readonly reason?: string } | undefined;
  #onUnblocked: ((isUnblocked: boolean) => void) | undefined;

  constructor(host: WaiterHost, command: BlockedCommand) {
    const { unit, result } = command;
    const { retry, timeoutMs } = result.wait;
    this.units = [{ ...unit, isRetry: true, commands: retry ? [retry] : unit.commands }];
    this.isRead = command.isRead;
    this.sizeBytes = unitBytes(this.units[0]);
    this.ticket = command.ticket;
    const [name, , destination] = unit.commands[0]!;
    this.destination = findCommand(name!)?.isBlockingMove === true ? destination : undefined;
    this.#host = host;
    // `result.reply` is the reply inside MULTI, which differs for the commands that move an element.
    this.#timeoutReply = encodeReply(NULL_ARRAY, unit.protocol);
    this.#onAttempt = command.onAttempt.bind(command);
    this.#onEnd = command.onEnd.bind(command);
    if (timeoutMs > 0) this.#timeOutAfter(timeoutMs);
  }

  /** Returns whether an attempt has begun. The caller must then send this run. */
  beginAttempt(isRider: boolean): boolean {
    try {
      // Two attempts at once, or one after the end, would pop an element that no client gets.
      const isIdle = !this.isAttemptOpen && this.#ending === undefined;
      assertRule(isIdle, 'G17', 'a blocked command is tried although it is not waiting');
    } catch (error) {
      // The caller is waking other clients too. The open attempt, if there is one, closes this one (G76).
      this.#ending ??= { reply: undefined, reason: String(error) };
      return false;
    }
    this.isAttemptOpen = true;
    this.isRider = isRider;
    this.#onAttempt(true);
    return true;
  }

  /** Ends the command without a reply, unless an attempt has already succeeded. */
  cancel(): void {
    this.#end(undefined);
  }

  /** Ends the command as its timeout would, or with an error. Resolves to false if it was served. */
  unblock(reply = this.#timeoutReply): Promise<boolean> {
    if (this.#ending !== undefined) return Promise.resolve(false);
    return new Promise((resolve) => {
      this.#onUnblocked = resolve;
      this.#end(reply);
    });
  }

  isDropped(): boolean {
    return this.#ending !== undefined;
  }

  answered({ results: [result], sinceIdx }: BatchResult): void {
    if (result === undefined || isNoOp(result)) this.#continue();
    else if (result.kind === 'blocked') this.#continue(sinceIdx);
    else if (result.kind === 'discarded') this.#leave(encodeError(result.error));
    else if (result.kind === 'reply') this.#leave(result.reply, { result, sinceIdx });
  }

  failed(error: OmnikvError): void {
    if (!this.isRead && isUnknownOutcome(error)) this.#leave(undefined, undefined, error.message);
    // No change has woken a rider, so the rejection of the writer's batch is not its concern (G84).
    else if (this.isRider) this.#continue();
    else if (isUnavailable(error)) this.#host.scheduler.after(RESUBMIT_MS, () => this.#continue());
    else this.#leave(encodeError(replyOfFailure(error, this).text));
  }

  #timeOutAfter(delayMs: number): void {
    this.#timer = this.#host.scheduler.after(Math.min(delayMs, MAX_TIMER_MS), () => {
      if (delayMs > MAX_TIMER_MS) this.#timeOutAfter(delayMs - MAX_TIMER_MS);
      else this.#end(this.#timeoutReply);
    });
  }

  #end(reply: ByteString | undefined): void {
    if (this.#ending !== undefined) return;
    this.#ending = { reply };
    if (!this.isAttemptOpen) this.#continue();
  }

  #continue(sinceIdx?: number): void {
    if (this.#ending === undefined) {
      this.#onAttempt(false);
      this.#host.onStillBlocked(this, sinceIdx);
    } else {
      this.#onUnblocked?.(true);
      this.#leave(this.#ending.reply, undefined, this.#ending.reason);
    }
  }

  #leave(reply: ByteString | undefined, served?: Served, reason?: string): void {
    this.#ending = { reply };
    this.#timer?.cancel();
    this.#onUnblocked?.(false);
    this.#host.onLeft(this, served?.sinceIdx);
    // The client's next command must find the waiters that the writes of this batch wake (G68).
    this.#host.batcher.afterDelivery(() => this.#onEnd(reply, reason, served));
  }
}
