import { describe, expect, it } from 'vitest';

import { CrashingStorage } from './crashing-storage.ts';
import { Network, THREE, withHeader } from './network.ts';
import { collectWarnings, TIMEOUT, type Sent } from './programs.ts';

collectWarnings();
const FIVE = [1, 2, 3, 4, 5];

const readyLeaderOf = (network: Network) =>
  [...network.running].find(([, server]) => server.getCurrentLeader()?.isReady)?.[0];

/** Returns a new cluster at the very message that makes its first leader ready. */
function justFounded(members: readonly number[], change = (message: Sent) => message) {
  const network = new Network();
  for (const pid of members) network.start(pid, { members });
  network.carry = (message) => (readyLeaderOf(network) === undefined ? [change(message)] : []);
  network.run();
  network.carry = (message) => [change(message)];
  return network;
}

/** Restarts only these servers, and returns what they decide. */
function decidedBy(network: Network, members: readonly number[], quorum: readonly number[]) {
  network.running.clear();
  for (const pid of quorum) network.start(pid, { members });
  return network.run().write(quorum[0]!, 'a').logOf(quorum[0]!);
}

const quorumsOf = (members: readonly number[]) =>
  members
    .reduce<number[][]>((sets, pid) => sets.flatMap((set) => [set, [...set, pid]]), [[]])
    .filter((set) => set.length === (members.length >> 1) + 1);

describe('from the first ready leader on (Z26)', () => {
  it.each([[THREE], [FIVE]])('every quorum of %j goes on after a restart', (members) => {
    for (const quorum of quorumsOf(members))
      expect(decidedBy(justFounded(members), members, quorum)).toEqual(['a']);
  });

  it('some quorum waits if the network hides the founding from the followers, which is the control', () => {
    const hide = ({ body, ...rest }: Sent) => {
      const hidden = body.kind === 'heartbeatRequest' ? { ...body, progress: undefined } : body;
      return withHeader({ ...rest, body: hidden } as Sent, { isFounded: undefined });
    };
    const logs = quorumsOf(FIVE).map((quorum) => decidedBy(justFounded(FIVE, hide), FIVE, quorum));
    expect(logs).toContainEqual([]);
  });

  it('an emptied server stops before it promises, although the log is empty', () => {
    const network = justFounded(THREE);
    const leader = readyLeaderOf(network)!;
    const follower = THREE.find((pid) => pid !== leader)!;
    network.running.clear();
    network.start(leader).tryBecomeLeader();
    const emptied = network.startEmpty(follower);
    expect(network.run().errors.get(follower)).toMatchObject({ code: 'OMNIKV_DATA_MISSING' });
    expect(emptied.getPromise().n).toBe(0);
  });
});

it('a founding needs one election, with the first ballot', () => {
  const network = new Network();
  for (const pid of THREE) network.start(pid);
  network.at(1).tryBecomeLeader();
  network.run().write(1, 'a');
  for (const pid of THREE) expect(network.at(pid).getPromise()).toMatchObject({ n: 1, pid: 1 });
});

it('a first leader is not ready while only its own disk has the founding', () => {
  const network = new Network();
  const disks = THREE.map(() => new CrashingStorage());
  for (const pid of THREE) network.start(pid, { storage: disks[pid - 1]! });
  network.at(1).tryBecomeLeader();
  const sync = (pid: number) => network.at(pid).durable(disks[pid - 1]!.sync());
  for (let tick = 0; tick < 2 * TIMEOUT; tick++) {
    for (const pid of THREE)
      if (pid === 1 || disks[pid - 1]!.state().decidedRound.n === 0) sync(pid);
    network.run(1);
  }
  expect([disks[1]!.state().decidedRound.n, readyLeaderOf(network)]).toEqual([1, undefined]);
  sync(2);
  expect(readyLeaderOf(network.run(1))).toBe(1);
});

describe('a first leader that is emptied, and uses its ballot again', () => {
  /** No heartbeat tells the second run which ballot the first one had. */
  function restartEmptied(network: Network, pid: number): void {
    network.carry = (message) => (message.body.kind.startsWith('heartbeat') ? [] : [message]);
    network.startEmpty(pid).tryBecomeLeader();
  }

  it('gets the appends of the followers that have promised to its first run', async () => {
    const network = new Network();
    for (const pid of THREE) network.start(pid);
    network.at(1).tryBecomeLeader();
    network.run(1);
    restartEmptied(network, 1);
    network.run(4).carry = (message) => [message];
    const index = network.at(3).appendNotify('a');
    expect(network.run().at(1).getPromise()).toMatchObject({ n: 1, pid: 1 });
    expect(network.logOf(2)).toEqual(['a']);
    expect(await index).toBe(0);
  });

  it('has appended nothing before a quorum knew of the founding, so no log forks (Z26)', () => {
    const network = new Network();
    for (const pid of THREE) network.start(pid);
    // All accept the round of server 1, which never learns that.
    const isSilent = ({ body }: Sent) =>
      body.kind.startsWith('heartbeat') || body.kind === 'accepted';
    network.carry = (message) => (isSilent(message) ? [] : [message]);
    network.at(1).tryBecomeLeader();
    network.run(3);
    network.at(3).tryBecomeLeader();
    const { n } = network.at(3).getPromise();
    const held: Sent[] = [];
    network.carry = (message) => {
      const isFirstPhase = message.from !== 3 || network.at(3).status().acceptedRound.n < n;
      if (!isFirstPhase) held.push(message);
      return isFirstPhase && !isSilent(message) ? [message] : [];
    };
    network.run(2).at(3).append('paid');
    network.run(1);
    expect(network.at(3).status()).toMatchObject({ acceptedRound: { n, pid: 3 } });
    expect(held.flatMap(({ body }) => ('entries' in body ? body.entries : []))).toEqual([]);
    network.carry = (message) => [message];
    expect(network.run().logOf(1)).toEqual(['paid']);
  });
});
