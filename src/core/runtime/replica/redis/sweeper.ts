/**
 * Holds a Redis read back until the log has removed the overdue keys that it meets. A read that only
 * hid such a key could be contradicted by the next leader, whose clock may be behind (G14).
 *
 * The next clock entry usually removes the keys. But one entry removes only a few (V5), so if many
 * keys expire together, the sweeper deletes those of the waiting reads ahead of the others. For this
 * it acts as a client of its own node: it sends commands in a session, and a round executes them.
 * That needs no right of the reader.
 */

import { encodeBatch, ownUnit, type Unit } from '../../../logic/redis-commands/batch/batch.js';
import { HIDDEN } from '../../../logic/redis-commands/batch/hidden-commands.js';
import {
  countOf,
  OverdueKeys,
  type DatabaseKey,
} from '../../../logic/redis-commands/execution/overdue-keys.js';
import { RedisOverlay } from '../../../logic/redis-commands/execution/redis-overlay.js';
import { isDue, type Expiry } from '../../../logic/kv/model/expiry.js';
import { NONCE_BYTES } from '../../../logic/kv/model/nonce.js';
import type { ClientCommand, ServerReplyBody } from '../../../logic/wire/client-messages.js';
import type { StateMachine } from '../ports/state-machine.js';
import type { LogClock } from '../time/log-clock.js';
import type { Refusal, ReplySink } from '../requests/request.js';

export interface SweeperOptions {
  readonly stateMachine: StateMachine;
  readonly logClock: Pick<LogClock, 'nowMs'>;
  /** Submits a write to this node, with all rights. */
  readonly submitOwn: (sink: ReplySink, command: ClientCommand) => void;
  /** A number that is far from those of other nodes, and of this node's earlier runs. */
  readonly firstId: number;
}

export type HeldBack =
  | { readonly kind: 'overdue' }
  /** The keys cannot be deleted, for example because the disk is full. */
  | { readonly kind: 'refused'; readonly refusal: Refusal };

/** What a read waits for. */
interface Hold {
  /** The leader's clock at the read's first attempt. */
  readonly cutoffMs: number;
  /** The keys that may still be overdue. */
  readonly keys: DatabaseKey[];
  refusal?: Refusal;
}

/** About as many keys as one round deletes. */
const MAX_SWEPT_KEYS = 4_096;
/** A command on this many of the largest values still needs only a trial's work. */
const KEYS_PER_COMMAND = 16;
const OVERDUE: HeldBack = { kind: 'overdue' };

export class Sweeper {
  /** The executors of reads report to this. */
  readonly found = new OverdueKeys();
  readonly #options: SweeperOptions;
  readonly #holds = new WeakMap<object, Hold>();
  /** The holds of this turn that a clock entry has passed over. */
  #passedOver: Hold[] = [];
  #session: { readonly id: number; sequence: number } | undefined;
  #sessionCount = 0;
  #isSending = false;

  constructor(options: SweeperOptions) {
    this.#options = options;
  }

  /** Returns the outcome of `run`, unless that met an overdue key. Call it again in every turn. */
  attempt<Outcome>(read: object, run: () => Outcome): Outcome | HeldBack {
    const hold = this.#holds.get(read);
    if (hold !== undefined && this.#isWaiting(hold)) {
      return hold.refusal === undefined ? OVERDUE : { kind: 'refused', refusal: hold.refusal };
    }
    this.found.begin(hold?.cutoffMs ?? Infinity);
    const outcome = run();
    if (this.found.keys.length === 0) return outcome;
    const cutoffMs = hold?.cutoffMs ?? this.#options.logClock.nowMs();
    const next: Hold = { cutoffMs, keys: [...this.found.keys] };
    this.#holds.set(read, next);
    this.#isWaiting(next);
    return OVERDUE;
  }

  /** Ends a turn, and deletes the keys that its reads wait for. */
  sweep(): void {
    if (this.#passedOver.length === 0) return;
    const holds = this.#passedOver;
    this.#passedOver = [];
    if (this.#isSending) return;
    this.#isSending = true;
    const sink: ReplySink = { reply: (_, body) => this.#onReply(body, holds) };
    this.#options.submitOwn(sink, this.#commandFor(holds));
  }

  /** Forgets the last keys as far as they are gone, and notes the hold if it needs a sweep. */
  #isWaiting(hold: Hold): boolean {
    const { stateMachine, logClock } = this.#options;
    const overlay = new RedisOverlay(stateMachine.store);
    const nowMs = Math.min(hold.cutoffMs, logClock.nowMs());
    for (let last = hold.keys.at(-1); last !== undefined; last = hold.keys.at(-1)) {
      const expiry: Expiry = overlay.nextDeadlineOf(last.db, last.key);
      if (isDue(expiry, nowMs)) {
        if (isDue(expiry, stateMachine.nowMs)) this.#passedOver.push(hold);
        return true;
      }
      hold.keys.pop();
    }
    return false;
  }

  #commandFor(holds: readonly Hold[]): ClientCommand {
    if (this.#session === undefined) {
      const nonce = new Uint8Array(NONCE_BYTES);
      const view = new DataView(nonce.buffer);
      view.setFloat64(0, this.#options.firstId);
      view.setFloat64(8, -1 - this.#sessionCount);
      return { kind: 'register', nonce };
    }
    const { id: sessionId, sequence } = this.#session;
    const operation = { kind: 'redis', batch: encodeBatch(unitsOf(holds)) } as const;
    return { kind: 'request', sessionId, sequence, operation };
  }

  /** After an unknown outcome, the next sweep repeats the nonce or the sequence number. */
  #onReply(body: ServerReplyBody, holds: readonly Hold[]): void {
    this.#isSending = false;
    if (body.kind === 'refused') for (const hold of holds) hold.refusal = body;
    if (body.kind !== 'executed') return;
    const { reply } = body;
    if (reply.kind === 'registered') this.#session = { id: reply.sessionId, sequence: 1 };
    else if (reply.kind === 'executed') this.#session!.sequence += 1;
    else {
      this.#session = undefined;
      this.#sessionCount += 1;
    }
  }
}

/** The reads with the fewest keys come first, so that a scan does not delay a lookup. */
function unitsOf(holds: readonly Hold[]): Unit[] {
  const commands: string[][] = [];
  let count = 0;
  for (const { keys } of holds.toSorted((a, b) => a.keys.length - b.keys.length)) {
    for (let at = keys.length - 1; at >= 0 && count < MAX_SWEPT_KEYS; at--) {
      const { db, key } = keys[at]!;
      if ((commands.at(-1)?.length ?? Infinity) > 2 * KEYS_PER_COMMAND)
        commands.push([HIDDEN.sweep.name]);
      commands.at(-1)!.push(String(db), key);
      count += countOf(key);
    }
  }
  return commands.map((args) => ownUnit([args]));
}
