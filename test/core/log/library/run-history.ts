/** What the servers of a random run have decided and reported. Each method throws at a broken promise. */

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';

import type * as current from '../../../../src/index.ts';
import { compareBallots } from '../../../../src/core/log/omnipaxos/model/ballot.ts';

/** One server from its start until its crash. */
export interface Life {
  readonly pid: number;
  readonly server: current.NamedOmniPaxos<unknown>;
  readonly isOld: boolean;
  /** The program's state: how many entries it has applied, and their checksum unless it has skipped any. */
  state: { idx: number; sum: number | null };
  isRunning: boolean;
  /** The last tick in which no quorum of running members was within this server's reach. */
  lostQuorumAt: number;
  /** The id and index of the latest call that has resolved. */
  resolved: { id: number; idx: number };
}

export interface Call {
  readonly id: number;
  readonly life: Life;
  readonly atTick: number;
  /** No attempt of this call has a lower ballot. */
  readonly firstBallot: current.Ballot;
  readonly wasMember: boolean;
}

export function isMember({ server, pid }: Life) {
  return server.getConfiguration()?.members.includes(pid) === true;
}

export class RunHistory {
  members: readonly number[];
  configurationId = 1;
  /** The highest id of a decided entry. */
  lastDecidedId = -1;
  readonly #entries: unknown[] = [];
  /** The id of each decided entry, or the configuration that a stop sign ends as a negative number. */
  readonly #log: number[] = [];
  readonly #sums = [0];
  readonly #indices = new Map<number, number>();
  /** The index that a call has reported for its entry, or undefined if it has reported it as lost. */
  readonly #outcomes = new Map<number, number | undefined>();
  /** Every ballot whose Prepare phase has ended. */
  readonly #leaders: { readonly ballot: current.Ballot; readonly life: Life }[] = [];

  constructor(members: readonly number[]) {
    this.members = members;
  }

  get decidedIdx() {
    return this.#log.length;
  }

  get nextId() {
    return this.#entries.length;
  }

  /** JSON alone would alter every fifth entry. */
  newEntry() {
    const id = this.nextId;
    const sums = id % 5 === 0 && new Map([[BigInt(id), Infinity]]);
    const entry = sums === false ? { id } : { id, at: new Date(id), sums };
    this.#entries.push(entry);
    return entry;
  }

  noteLeader(life: Life, ballot: current.Ballot) {
    this.#leaders.push({ ballot, life });
  }

  apply(life: Life, item: current.Decided<unknown>) {
    if (item.kind === 'trimmed') life.state = { idx: item.nextIdx, sum: null };
    else if (item.kind !== 'snapshot') {
      assert.equal(item.idx, life.state.idx, 'items come in order');
      const id = item.kind === 'entry' ? this.#idOf(item.entry) : -item.stopSign.ends;
      if (item.idx === this.#log.length) this.#decide(id, item);
      assert(id === this.#log[item.idx], `the log forks at ${item.idx}`);
      const { sum } = life.state;
      life.state = { idx: item.nextIdx, sum: sum === null ? null : addToSum(sum, id) };
    }
    const { idx, sum } = life.state;
    const isExpected = idx === item.nextIdx && (sum === null || sum === this.#sums[idx]);
    assert(isExpected, `the state forks at ${idx}`);
  }

  noteResolved({ id, life }: Call, idx: number) {
    assert(idx < life.server.getDecidedIdx(), `call ${id} resolves before it is decided`);
    assert(id > life.resolved.id && idx > life.resolved.idx, `call ${id} is out of order`);
    life.resolved = { id, idx };
    this.#outcomes.set(id, idx);
  }

  /** `mayGiveUp` says whether the call has waited as long as it should for a leader. */
  noteRejected(call: Call, { code, message }: current.OmnikvError, mayGiveUp: boolean) {
    const { id, life, atTick, wasMember } = call;
    const isRemoved = wasMember && !isMember(life);
    const leaders = this.#leadersOf(call);
    const isLeaderLost = leaders.size > 1 || [...leaders].some(({ isRunning }) => !isRunning);
    const isCutOff = mayGiveUp && life.lostQuorumAt >= atTick;
    const hasCause: Record<string, boolean> = {
      OMNIKV_UNKNOWN_OUTCOME: isLeaderLost || isCutOff || isRemoved,
      OMNIKV_NO_QUORUM: mayGiveUp && (isLeaderLost || isCutOff || leaders.size === 0),
      OMNIKV_NOT_LEADER: !wasMember || isRemoved,
      OMNIKV_UPGRADE_PENDING: [...leaders].some(({ isOld }) => isOld),
    };
    assert(hasCause[code], `call ${id} fails without a cause: ${code}: ${message}`);
    if (code !== 'OMNIKV_UNKNOWN_OUTCOME') this.#outcomes.set(id, undefined);
  }

  checkOutcomes() {
    for (const [id, idx] of this.#outcomes) {
      const decided = this.#indices.get(id);
      assert(idx === decided, `call ${id} has a wrong outcome: ${idx} instead of ${decided}`);
    }
  }

  /** The servers that have led from the call's first ballot up to its server's promise. */
  #leadersOf({ life, firstBallot }: Call) {
    const promise = life.server.getPromise();
    const isWithin = (ballot: current.Ballot) =>
      compareBallots(firstBallot, ballot) <= 0 && compareBallots(ballot, promise) <= 0;
    return new Set(this.#leaders.filter(({ ballot }) => isWithin(ballot)).map((each) => each.life));
  }

  #idOf(entry: unknown) {
    const { id } = entry as { id: number };
    assert(isDeepStrictEqual(entry, this.#entries[id]), `entry ${id} was altered`);
    return id;
  }

  #decide(id: number, item: current.Decided<unknown>) {
    this.#log.push(id);
    this.#sums.push(addToSum(this.#sums.at(-1)!, id));
    if (item.kind === 'entry') {
      assert(!this.#indices.has(id), `entry ${id} is decided twice`);
      this.#indices.set(id, item.idx);
      this.lastDecidedId = Math.max(this.lastDecidedId, id);
    } else if (item.kind === 'stopSign' && item.stopSign.ends === this.configurationId)
      ({ members: this.members, configurationId: this.configurationId } = item.stopSign.next);
  }
}

function addToSum(sum: number, id: number) {
  return (Math.imul(sum, 31) + id + 1) | 0;
}
