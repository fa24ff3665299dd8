/**
 * Deletes the overdue keys for which reads wait, if no clock entry is about to remove them (G14). For
 * this the sweeper acts as a client of its own node: it sends commands in a session, and a round executes
 * them. That needs no right of the reader.
 */

import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../../core/base/limits.ts';
import type { ReplicaContext } from '../../../core/node/replica/feature-ports.ts';
import { countOf } from '../../../core/node/replica/requests/overdue-keys.ts';
import type { Hold } from '../../../core/node/replica/requests/overdue-reads.ts';
import type { ReplySink } from '../../../core/node/replica/requests/request.ts';
import { NONCE_BYTES } from '../../../core/store/kv/model/nonce.ts';
import type { ClientCommand, ServerReplyBody } from '../../../core/store/wire/client-messages.ts';
import { encodeBatch, ownUnit, type Unit } from '../engine/batch/batch.ts';
import { HIDDEN } from '../engine/batch/hidden-commands.ts';

type SweeperOptions = Pick<ReplicaContext, 'submit' | 'firstId'>;

/** About as many keys as one round deletes. */
const MAX_SWEPT_KEYS = 4_096;
/** A command on this many of the largest values still needs only a trial's work. */
const KEYS_PER_COMMAND = 16;

export class Sweeper {
  readonly #options: SweeperOptions;
  /** The holds of this turn whose keys no clock entry is about to remove. */
  #toSweep: Hold[] = [];
  #session: { readonly id: number; sequence: number } | undefined;
  #sessionCount = 0;
  #isSending = false;

  constructor(options: SweeperOptions) {
    this.#options = options;
  }

  add(hold: Hold): void {
    this.#toSweep.push(hold);
  }

  /** Ends a turn, and deletes the keys that its reads wait for. */
  sweep(): void {
    if (this.#toSweep.length === 0) return;
    const holds = this.#toSweep;
    this.#toSweep = [];
    if (this.#isSending) return;
    this.#isSending = true;
    const sink: ReplySink = { reply: (_, body) => this.#onReply(body, holds) };
    const body = { kind: 'execute', command: this.#commandFor(holds) } as const;
    const deadlineMs = DEFAULT_COMMAND_TIMEOUT_MS;
    this.#options.submit(sink, { id: 0, deadlineMs, body, commandBytes: undefined });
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
