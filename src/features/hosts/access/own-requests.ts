/** Sends requests from inside the node, as if a client with full rights had sent them. */

import { assert } from '../../../core/base/assert.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import type { AccessState, User } from '../../../core/store/kv/model/access.ts';
import { denialError } from '../../../core/store/kv/model/denials.ts';
import { NONCE_BYTES } from '../../../core/store/kv/model/nonce.ts';
import type { AccessChange } from '../../../core/store/kv/operations/access.ts';
import type { OperationReply } from '../../../core/store/kv/operations/replies.ts';
import { ACCESS_CHANGE_TIMEOUT_MS } from '../../../core/base/limits.ts';
import type { Random } from '../../../core/base/platform/ports/index.ts';
import type { Replica } from '../../../core/node/replica/replica.ts';
import type { Refusal } from '../../../core/node/replica/requests/request.ts';
import type {
  AnswerBody,
  ClientCommand,
  ServerReplyBody,
} from '../../../core/store/wire/client-messages.ts';
import type { ReplicaRequest } from '../../../core/store/wire/client-request-codec.ts';

/** A request was not served. `leader` is the node that may serve it, or 0. */
class NotServedError extends OmnikvError {
  readonly leader: number;

  constructor(body: Extract<ServerReplyBody, { kind: 'refused' | 'unknown' }>) {
    // Every access change can be repeated safely, so an unknown outcome counts as a timeout.
    super(body.kind === 'refused' ? body.code : 'OMNIKV_TIMEOUT', body.message);
    this.leader = body.kind === 'refused' ? body.leader : 0;
  }
}

function notExecuted(): NotServedError {
  return new NotServedError({
    kind: 'unknown',
    message: 'the leader has not executed the command',
  });
}

/** Converts an error of an own request into the rejection of the client's request that caused it. */
export function refusalOf(error: unknown): Refusal {
  if (!(error instanceof OmnikvError)) throw error;
  const { code, message } = error;
  return { code, message, leader: error instanceof NotServedError ? error.leader : 0 };
}

export class OwnRequests {
  readonly #replica: Pick<Replica, 'submit' | 'appliedIdx'>;
  readonly #random: Random;
  #session: { readonly sessionId: number; readonly sequence: number } | undefined;

  constructor(replica: Pick<Replica, 'submit' | 'appliedIdx'>, random: Random) {
    this.#replica = replica;
    this.#random = random;
  }

  /** Reads the leader's access state, linearizably. */
  async readState(): Promise<AccessState> {
    const answer = await this.#send({ kind: 'accessState' });
    assert(answer.kind === 'accessState', 'a response has the kind of its request');
    return answer.state;
  }

  /** Like `readState`, with the rotation of the authority. The leader must know that request. */
  async readAuthority(): Promise<AccessState> {
    const answer = await this.#send({ kind: 'authorityState' });
    assert(answer.kind === 'authorityState', 'a response has the kind of its request');
    return { ...answer.state, authority: answer.authority };
  }

  /** A state that the leader has sent to a follower has no Redis users, so they need their own read. */
  async readUsers(): Promise<readonly User[]> {
    const answer = await this.#send({ kind: 'users' });
    assert(answer.kind === 'users', 'a response has the kind of its request');
    return answer.users;
  }

  /** Rejects with an `OmnikvError` if the change was not served, or was denied. */
  async change(change: AccessChange): Promise<OperationReply> {
    const reply = await this.attempt(change);
    if (reply.kind === 'accessDenied') throw denialError(reply.reason);
    return reply;
  }

  /** Like `change`, but a denial is a reply. */
  async attempt(change: AccessChange): Promise<OperationReply> {
    const nonce = this.#random.bytes(NONCE_BYTES);
    const floorIdx = this.#replica.appliedIdx;
    const operation = { kind: 'access', change } as const;
    const command = { kind: 'oneShot', nonce, floorIdx, operation } as const;
    const reply = await this.#execute(command);
    if (reply.kind !== 'executed') {
      throw new NotServedError({ kind: 'unknown', message: 'this node lags behind the leader' });
    }
    return reply.reply;
  }

  /**
   * Whether the log decides an entry without effect: a roster is stored only once. Any reply proves
   * that the leader has applied the entry, even the one that its idempotency key has expired.
   */
  async probe(members: readonly number[]): Promise<boolean> {
    const nonce = this.#random.bytes(NONCE_BYTES);
    const operation = { kind: 'access', change: { kind: 'roster', members } } as const;
    const command = { kind: 'oneShot', nonce, floorIdx: 0, operation } as const;
    return await this.#send({ kind: 'execute', command }).then(
      () => true,
      () => false,
    );
  }

  /**
   * Runs an encoded batch of Redis commands that may safely take effect twice, and returns the encoded
   * results. Rejects if the batch may not have been executed.
   */
  async runBatch(batch: Uint8Array): Promise<Uint8Array> {
    const session = this.#session ?? (await this.#register());
    // After a failure, the session may have ended, or may still execute this sequence number.
    this.#session = undefined;
    const operation = { kind: 'redis', batch } as const;
    const reply = await this.#execute({ kind: 'request', ...session, operation });
    if (reply.kind !== 'executed' || reply.reply.kind !== 'redisResults') throw notExecuted();
    this.#session = { ...session, sequence: session.sequence + 1 };
    return reply.reply.results;
  }

  async #register() {
    const reply = await this.#execute({ kind: 'register', nonce: this.#random.bytes(NONCE_BYTES) });
    if (reply.kind !== 'registered') throw notExecuted();
    return { sessionId: reply.sessionId, sequence: 1 };
  }

  async #execute(command: ClientCommand) {
    const answer = await this.#send({ kind: 'execute', command });
    assert(answer.kind === 'executed', 'a response has the kind of its request');
    return answer.reply;
  }

  /** A follower relays the request to the leader. */
  #send(body: ReplicaRequest['body']): Promise<AnswerBody> {
    return new Promise((resolve, reject) => {
      const reply = (_id: number, answer: ServerReplyBody): void => {
        if (answer.kind === 'refused' || answer.kind === 'unknown') {
          reject(new NotServedError(answer));
        } else resolve(answer);
      };
      const deadlineMs = ACCESS_CHANGE_TIMEOUT_MS;
      const request = { id: 0, deadlineMs, body, isRelayable: true, commandBytes: undefined };
      this.#replica.submit({ reply }, request);
    });
  }
}
