/** Scenarios in which servers return from copies of different ages (P14). The bug bank runs them too. */

import assert from 'node:assert/strict';

import { errorIdOf } from '../../../../src/core/base/errors.ts';
import type { Message } from '../../../../src/core/log/omnipaxos/model/messages.ts';
import { CopiedServer, type Copy } from '../../../../src/lab/simulator/copies/copied-server.ts';

const PIDS = [1, 2, 3];

class Cluster {
  readonly servers = new Map<number, CopiedServer>();
  readonly stopped: number[] = [];
  readonly #snapshots = [];
  #value = 0;
  isLost = (_message: Message<Uint8Array>) => false;

  at(pid: number) {
    return this.servers.get(pid)!;
  }

  start(pid: number, copy?: Copy) {
    this.servers.set(pid, new CopiedServer(pid, PIDS, this.#snapshots, copy));
  }

  run(ticks = 60) {
    for (let tick = 0; tick < ticks; tick++) {
      for (const { paxos } of this.servers.values()) {
        paxos.tick();
        for (const message of paxos.takeOutgoingMessages()) {
          const server = this.servers.get(message.to);
          if (server === undefined || this.isLost(message)) continue;
          try {
            server.paxos.handleIncoming(message);
            server.apply(() => undefined);
          } catch (error) {
            assert.equal(errorIdOf(error), 'OMNIKV_LOGS_DIFFER', String(error));
            this.servers.delete(server.pid);
            this.stopped.push(server.pid);
          }
        }
      }
    }
  }

  /** Delivers one request for decided entries and its answer, ahead of all other messages. */
  fetch(from: number, to: number) {
    const [asker, source] = [this.at(from).paxos, this.at(to).paxos];
    const body = { kind: 'decidedRequest', fromIdx: asker.getDecidedIdx() } as const;
    source.handleIncoming({ configurationId: 1, from, to, body });
    const isAnswer = ({ body: { kind } }: Message<Uint8Array>) => /Entries|Offer/.test(kind);
    asker.handleIncoming(source.takeOutgoingMessages().findLast(isAnswer)!);
  }

  lead(pid: number) {
    this.at(pid).paxos.tryBecomeLeader();
    this.run(10);
  }

  write(count: number) {
    for (let done = 0; done < count; done++) {
      this.#value += 1;
      for (const server of this.servers.values()) server.append(this.#value);
      this.run(3);
    }
  }

  /** All running servers apply a new entry, on the same state. */
  assertServing(pids: readonly number[]) {
    this.write(1);
    assert.deepEqual([...this.servers.keys()].sort(), pids);
    for (const { state } of this.servers.values()) {
      assert.equal(state.at(-1), this.#value);
      assert.deepEqual(state, this.at(pids[0]!).state);
    }
  }
}

/** Servers 1 and 2 return as they were before `later`, and server 1 leads. Server 3 is still down. */
function restored(later: (cluster: Cluster) => void) {
  const cluster = new Cluster();
  for (const pid of PIDS) cluster.start(pid);
  cluster.lead(1);
  cluster.write(3);
  const older = [1, 2].map((pid) => cluster.at(pid).copy());
  later(cluster);
  const newer = cluster.at(3).copy();
  cluster.servers.clear();
  older.forEach((copy, at) => cluster.start(at + 1, copy));
  cluster.lead(1);
  return { cluster, newer };
}

function assertThirdStops(cluster: Cluster, newer: Copy) {
  cluster.start(3, newer);
  cluster.run();
  assert.deepEqual(cluster.stopped, [3]);
  cluster.assertServing([1, 2]);
}

export function stopsAForkedFollower() {
  const { cluster, newer } = restored((original) => original.write(2));
  cluster.write(4);
  assertThirdStops(cluster, newer);
}

export function stopsAServerThatIsAheadOfAllThatIsLeft() {
  const { cluster, newer } = restored((original) => {
    original.write(20);
    original.at(3).compact(2);
  });
  cluster.write(1);
  assertThirdStops(cluster, newer);
}

export function stopsAForkedFollowerThatOnlyTheLeaderCanCompare() {
  const { cluster, newer } = restored((original) => original.write(2));
  cluster.write(12);
  cluster.at(2).compact(2);
  assertThirdStops(cluster, newer);
}

export function stopsAForkedCandidateWithAHigherBallot() {
  const { cluster, newer } = restored((original) => {
    for (const pid of [2, 3, 2, 3]) original.lead(pid);
    original.write(2);
  });
  cluster.write(4);
  cluster.start(3, newer);
  cluster.lead(3);
  cluster.run();
  assert.deepEqual(cluster.stopped, [3]);
  cluster.assertServing([1, 2]);
}

export function stopsAServerThatFollowsAForgottenBallot() {
  const { cluster, newer } = restored((original) => {
    original.at(1).paxos.resign();
    original.lead(1);
    original.write(6);
  });
  cluster.write(2);
  // Only heartbeats pass at first. A reply counts as a vote, but has no summary.
  cluster.isLost = ({ from, to, body }) => [from, to].includes(3) && !body.kind.startsWith('heart');
  cluster.start(3, newer);
  cluster.run();
  cluster.isLost = () => false;
  cluster.run();
  assert.deepEqual(cluster.stopped, [3]);
  cluster.assertServing([1, 2]);
}

export function keepsAFollowerThatFetchedFromBothSidesApart() {
  const cluster = new Cluster();
  for (const pid of PIDS) cluster.start(pid);
  cluster.lead(1);
  const copies = [2, 1, 3].map((pid) => (cluster.write(2), cluster.at(pid).copy()));
  cluster.servers.clear();
  for (const [at, pid] of [2, 1].entries()) cluster.start(pid, copies[at]);
  // Server 2 fetches from the leader, and then from the newest copy before its AcceptSync arrives.
  const held: Message<Uint8Array>[] = [];
  cluster.isLost = (message) => message.body.kind === 'acceptSync' && held.push(message) > 0;
  cluster.at(1).paxos.tryBecomeLeader();
  cluster.run(3);
  cluster.start(3, copies[2]);
  const follower = cluster.at(2).paxos;
  for (const source of [1, 3]) cluster.fetch(2, source);
  assert.deepEqual(follower.forkedPids, []);
  follower.handleIncoming(held[0]!);
  assert.deepEqual(follower.forkedPids, [1]);
}

export function trustsAPeerWhoseBallotARestoredLeaderReuses() {
  let newest: Copy[] = [];
  const { cluster } = restored((original) => {
    original.at(1).paxos.resign();
    original.lead(1);
    original.write(4);
    newest = [original.at(3).copy()];
    original.write(8);
    original.at(2).compact(2);
    newest.unshift(original.at(2).copy());
  });
  cluster.write(4);
  // Server 3 learns of its fork with the leader before it asks server 2, which has compacted it.
  cluster.servers.delete(2);
  cluster.start(3, newest[1]);
  cluster.run(20);
  assert.deepEqual(cluster.at(3).paxos.forkedPids, [1]);
  cluster.start(2, newest[0]);
  cluster.fetch(3, 2);
  assert.deepEqual(cluster.at(3).paxos.forkedPids, [1]);
}

export function keepsAPairApartWithoutStoppingEither() {
  const { cluster, newer } = restored((original) => original.write(2));
  cluster.write(4);
  cluster.isLost = ({ from, to }) => from + to === 5;
  cluster.start(3, newer);
  cluster.run(300);
  cluster.write(1);
  assert.deepEqual(cluster.stopped, []);
  assert.deepEqual(cluster.at(1).paxos.forkedPids, [3]);
  assert.deepEqual(cluster.at(3).paxos.forkedPids, [1]);
  assert.equal(cluster.at(3).paxos.getAcceptedIdx(), 5);
  assert.equal(cluster.at(2).state.length, 8);
}

export function takesBackAServerThatReturnsOnMatchingData() {
  const { cluster, newer } = restored((original) => original.write(2));
  cluster.write(4);
  const matching = cluster.at(2).copy();
  assertThirdStops(cluster, newer);
  cluster.start(3, matching);
  cluster.run(120);
  cluster.assertServing([1, 2, 3]);
}

export function continuesTheNewestCopyIfItIsInTheFirstQuorum() {
  const cluster = new Cluster();
  for (const pid of PIDS) cluster.start(pid);
  cluster.lead(1);
  const copies = PIDS.map((pid) => (cluster.write(2), cluster.at(pid).copy()));
  cluster.servers.clear();
  for (const pid of [1, 3]) cluster.start(pid, copies[pid - 1]);
  cluster.lead(1);
  cluster.start(2, copies[1]);
  cluster.run();
  cluster.assertServing([1, 2, 3]);
  assert.equal(cluster.at(1).state.length, 7);
}
