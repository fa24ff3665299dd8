/**
 * Invariant 61: a client delivers an answer that the leader has not confirmed only if an accept quorum
 * had the leader's promise when it was asked, after the read began (Q8). The check takes the promises
 * from the nodes and the members from the decided log, and ignores the ballots in the responses.
 */

import { formatBallot, type Ballot } from '../../../core/log/omnipaxos/model/ballot.ts';
import type {
  ClientRequestBody,
  ServerReplyBody,
} from '../../../core/store/wire/client-messages.ts';
import type { Mark } from '../base/marks.ts';
import type { ConfigurationHistory } from './configuration-history.ts';
import { InvariantViolation } from './invariant-violation.ts';

export class ReadQuorumCheck {
  readonly configurations: ConfigurationHistory;
  #moment = 0;
  /** The promises under which each batch has been answered without a round. */
  readonly #answered = new Map<string, Ballot[]>();
  /** For a node and a ballot, when the node was last asked and had that promise. */
  readonly #askedAt = new Map<string, number>();
  /** For a ballot, when the last successful round was requested from its leader. */
  readonly #roundAt = new Map<string, number>();

  constructor(configurations: ConfigurationHistory) {
    this.configurations = configurations;
  }

  /** Moments order the events, of which several may have the same virtual time. */
  nextMoment(): number {
    return ++this.#moment;
  }

  /** Call this when a node receives the request. Returns the listener for its response. */
  onRequest(
    pid: number,
    promise: Ballot,
    body: ClientRequestBody,
  ): (answer: ServerReplyBody) => void {
    const moment = this.nextMoment();
    return (answer) => {
      if (answer.kind === 'followedBallot')
        this.#askedAt.set(`${pid} ${formatBallot(promise)}`, moment);
      if (answer.kind === 'confirmedLeader') this.#roundAt.set(formatBallot(promise), moment);
      if (body.kind === 'redisRead' && answer.kind === 'redisPart' && answer.isUnconfirmed) {
        const key = body.batch.join();
        this.#answered.getOrInsert(key, []).push(promise);
      }
    };
  }

  /** Checks the read that began at `moment`, whose batch must be unique. Returns how it ended. */
  onDelivered(batch: Uint8Array, moment: number, isUnconfirmed: boolean): Mark | undefined {
    const ballots = this.#answered.get(batch.join()) ?? [];
    this.#answered.delete(batch.join());
    if (!isUnconfirmed) return ballots.length > 0 ? 'unconfirmed answer discarded' : undefined;
    if (ballots.some((ballot) => this.#hasQuorum(ballot, moment)))
      return 'read confirmed by its client';
    if (ballots.some((ballot) => (this.#roundAt.get(formatBallot(ballot)) ?? 0) > moment))
      return 'answer confirmed by a later round';
    const names = ballots.map(formatBallot).join(' or ');
    throw new InvariantViolation(61, `an answer of ${names} was delivered without a quorum`);
  }

  #hasQuorum(ballot: Ballot, moment: number): boolean {
    const { members, writeQuorumSize } = this.configurations.withId(ballot.configurationId)!;
    const hasConfirmed = (pid: number): boolean =>
      pid === ballot.pid || (this.#askedAt.get(`${pid} ${formatBallot(ballot)}`) ?? 0) > moment;
    return members.filter(hasConfirmed).length >= writeQuorumSize;
  }
}
