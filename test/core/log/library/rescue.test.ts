import { describe, expect, it } from 'vitest';

import { MemoryStorage, type RescueOptions } from '../../../../src/index.ts';
import { Prng } from '../../../../src/lab/simulator/index.ts';
import { sweep } from '../../../support/sweep.ts';
import { asJson, Network, THREE } from './network.ts';
import { collectWarnings, TIMEOUT } from './programs.ts';

const warnings = collectWarnings();
const LOST = { code: 'OMNIKV_DATA_MISSING' };
const FIVE = [1, 2, 3, 4, 5];

/** The option that the error of this server prints. */
function printedBy(network: Network, pid: number): RescueOptions {
  const advice = network.errors.get(pid)!.suggestions.at(-1)!;
  const [, log, survivors] = /rescue: \{ log: '(.*)', survivors: (\[.*\]) \}/.exec(advice)!;
  return { log: log!, survivors: JSON.parse(survivors!) };
}

const membersOf = (network: Network, pid: number) => network.at(pid).getConfiguration()!.members;

/** Server 1 misses an entry. Then server 2 is emptied, and server 3 stops. */
function withoutQuorum() {
  const network = Network.of(THREE).write(1, 'a').cut(1).run().write(2, 'paid').write(2, 'sent');
  network.running.delete(3);
  network.startEmpty(2);
  const rescue = { ...printedBy(network.cut().run(), 2), survivors: [1] };
  return { network, rescue };
}

function rescued() {
  const { network, rescue } = withoutQuorum();
  network.start(1, { rescue });
  return { network: network.run().write(1, 'b'), rescue };
}

describe('the option that an emptied server prints is a way on (Z27)', () => {
  it.each([undefined, 'shop'])('for one of two members (clusterName: %s)', (clusterName) => {
    const start = { members: [1, 2], clusterName };
    const network = Network.of([1, 2], start).write(1, 'a');
    network.carry = asJson;
    network.startEmpty(2, start);
    network.start(1, { ...start, rescue: printedBy(network.run(), 2) });
    network
      .run()
      .write(1, 'b')
      .start(3, { members: [1], isJoining: true, clusterName });
    network
      .run()
      .at(1)
      .reconfigure({ members: [1, 3] });
    expect(network.run().write(3, 'c').logOf(3)).toEqual(['a', 'b', 'c']);
    expect(warnings).toEqual([]);
  });

  it('for a log without entries', () => {
    const members = [1, 2];
    const network = Network.of(members);
    network.startEmpty(2, { members });
    network.start(1, { members, rescue: printedBy(network.run(), 2) });
    expect(network.run().write(1, 'a').logOf(1)).toEqual(['a']);
  });

  it.each([
    ['had joined later', 2, 1],
    ['was the only first member', 1, 2],
  ])('if the emptied server %s', (_, emptied, survivor) => {
    const startOf = (pid: number) => ({ members: [1], isJoining: pid === 2 });
    const network = Network.of([1]).write(1, 'a');
    network.start(2, startOf(2));
    network
      .run()
      .at(1)
      .reconfigure({ members: [1, 2] });
    network.run().startEmpty(emptied, startOf(emptied));
    network.start(survivor, { ...startOf(survivor), rescue: printedBy(network.run(), emptied) });
    expect(network.run().write(survivor, 'b').logOf(survivor)).toEqual(['a', 'b']);
  });

  it('that waits for every survivor, and keeps the entries of each', () => {
    const start = { members: FIVE };
    const network = Network.of(FIVE, start).cut(1).run().write(2, 'paid');
    for (const pid of [2, 4, 5]) network.running.delete(pid);
    network.startEmpty(3, start);
    const rescue = { ...printedBy(network.cut().run(), 3), survivors: [2, 1] };
    network.start(1, { ...start, rescue });
    expect(membersOf(network.run(25 * TIMEOUT), 1)).toEqual(FIVE);
    expect(warnings).toContainEqual(expect.stringContaining('until all the survivors 2, 1 run'));
    network.start(2, { ...start, rescue });
    expect(network.run().write(1, 'b').logOf(1)).toEqual(['paid', 'b']);
  });

  it.each([
    { first: 1, late: 2, stale: [] },
    { first: 1, late: 2, stale: ['x', 'y'] },
    { first: 2, late: 1, stale: ['x', 'y'] },
  ])(
    'that keeps what a survivor has only fetched, if $first starts first and 1 has appended $stale',
    ({ first, late, stale }) => {
      const start = { members: FIVE };
      for (let ticks = 6 * TIMEOUT; ticks < 7 * TIMEOUT; ticks++) {
        const network = Network.of(FIVE, start);
        network.at(4).tryBecomeLeader();
        // Server 2 hears no later leader, and gets the decided entries from the other followers.
        network.run().write(4, 'a').carry = (message) =>
          message.to === 2 && message.body.kind === 'prepare' ? [] : [message];
        network.at(1).tryBecomeLeader();
        network.run().cut(1).at(1).appendAll(stale);
        network.run().write(3, 'paid');
        expect([network.logOf(1), network.logOf(2)]).toEqual([['a'], ['a', 'paid']]);
        expect([1, 2].map((pid) => network.at(pid).status().acceptedRound.pid)).toEqual([1, 4]);

        for (const pid of [1, 2, 4, 5]) network.running.delete(pid);
        network.carry = asJson;
        network.start(2, start);
        network.startEmpty(3, start);
        const rescue = { ...printedBy(network.cut().run(), 3), survivors: [1, 2] };
        network.running.delete(2);
        network.start(first, { ...start, rescue });
        network.run(ticks).start(late, { ...start, rescue });
        network.run().write(1, 'b');
        for (const pid of [1, 2]) expect(network.logOf(pid)).toEqual(['a', 'paid', 'b']);
      }
    },
  );

  it('that asks for a second rescue if it completes a change of members which was under way', () => {
    const members = [1, 2];
    const network = Network.of(members);
    network.at(1).tryBecomeLeader();
    network.run().write(1, 'a').start(3, { members, isJoining: true });
    network.run().cut(1).at(1).reconfigure({ members: THREE });
    network.running.delete(3);
    network.startEmpty(2, { members });
    network.start(1, { members, rescue: printedBy(network.cut().run(), 2) });
    network.run();
    const [, log] = /repeat it with log: '(.*)'/.exec(warnings.join())!;
    network.start(1, { members, rescue: { log: log!, survivors: [1] } });
    expect(network.run().write(1, 'b').logOf(1)).toEqual(['a', 'b']);
  });

  it('that a survivor can start again after a restart around its stop sign', () => {
    const start = { members: FIVE };
    for (let ticks = 5 * TIMEOUT - 1; ticks < 5 * TIMEOUT + 12; ticks++) {
      const network = Network.of(FIVE, start).write(1, 'a');
      for (const pid of [4, 5]) network.running.delete(pid);
      network.startEmpty(3, start);
      const options = { ...start, rescue: { ...printedBy(network.run(), 3), survivors: [1, 2] } };
      for (const pid of [1, 2]) network.start(pid, options);
      network.run(ticks).start(1 + (ticks % 2), options);
      expect(network.run().write(2, 'b').logOf(1)).toEqual(['a', 'b']);
    }
  });

  it('that stops rather than remove a member which still runs, and keeps its entries', () => {
    const network = Network.of(THREE).write(1, 'a').cut(1).run().write(2, 'paid');
    network.startEmpty(2);
    network.start(1, { rescue: { ...printedBy(network.run(), 2), survivors: [1] } });
    expect(network.run(TIMEOUT).cut().run().errors.get(1)).toMatchObject({
      code: 'OMNIKV_NOT_ABANDONED',
    });
    network.start(1);
    expect(network.run().write(1, 'b').logOf(1)).toEqual(['a', 'paid', 'b']);
  });
});

it('a rescue keeps what any survivor has decided, after random faults of links (Z27)', () => {
  const start = { members: FIVE };
  for (let seed = 1; seed <= sweep({ part: 60, whole: 3_000 }); seed++) {
    const prng = new Prng(`rescue ${seed}`);
    const network = Network.of(FIVE, start);
    for (let step = 0; step < 4; step++) {
      const [isolated, deaf] = prng.shuffle(FIVE);
      network.carry = (message) =>
        message.to === deaf && message.body.kind === 'prepare' ? [] : [message];
      network.at(prng.pick(FIVE)).tryBecomeLeader();
      network.run(prng.int(1, TIMEOUT)).cut(isolated!);
      for (const [pid, server] of network.running)
        if (server.status().isServing && prng.chance(0.7)) server.append(`${step} at ${pid}`);
      network.run(prng.int(1, 8 * TIMEOUT));
    }
    const survivors = prng.shuffle(FIVE).slice(0, 2);
    const decided = survivors.map((pid) => network.logOf(pid));
    const rescue = { log: `${network.storages.get(1)!.logId!.slice(0, 8)}.c1`, survivors };
    network.running.clear();
    network.cut().carry = (message) => [message];
    for (const pid of survivors) {
      network.start(pid, { ...start, rescue });
      network.run(prng.int(0, 12 * TIMEOUT));
    }
    const log = network.run().write(survivors[0]!, 'last').logOf(survivors[1]!);
    expect(log.at(-1), `seed ${seed}`).toBe('last');
    expect(network.logOf(survivors[0]!), `seed ${seed}`).toEqual(log);
    for (const each of decided) expect(log.slice(0, each.length), `seed ${seed}`).toEqual(each);
  }
});

describe('the option rescue has no effect if it is left in the code (Z27)', () => {
  it('on its survivor, which needs a quorum again', () => {
    const { network, rescue } = rescued();
    for (const pid of [4, 5]) network.start(pid, { members: [1], isJoining: true, rescue });
    network
      .run()
      .at(1)
      .reconfigure({ members: [1, 4, 5] });
    network.run().cut(1).start(1, { rescue }).append('stray');
    expect(network.run().write(4, 'c').logOf(1)).toEqual(['a', 'b']);
    expect(warnings).toContainEqual(
      expect.stringMatching(/server 1: the option rescue has no effect/),
    );
  });

  it('on its survivor, if that is emptied', () => {
    const { network, rescue } = rescued();
    network.startEmpty(1, { rescue }).append('stray');
    expect(network.run().logOf(1)).toEqual([]);
  });

  it('on a server that has missed the rescue, which forms no quorum with an emptied one', () => {
    const { network, rescue } = rescued();
    network.cut(1).startEmpty(2, { rescue });
    network.start(3, { rescue }).append('stray');
    expect(network.run().errors.get(2)).toMatchObject(LOST);
    expect(network.logOf(3)).not.toContain('stray');
    expect(network.cut().run().write(1, 'c').logOf(1)).toEqual(['a', 'b', 'c']);
  });

  it('on a member that was removed earlier', () => {
    const network = Network.of(THREE).write(1, 'a');
    network.at(1).tryBecomeLeader();
    network
      .run()
      .at(1)
      .reconfigure({ members: [1, 2] });
    network.run().startEmpty(2);
    network.start(3, { rescue: { ...printedBy(network.run(), 2), survivors: [3] } });
    expect(membersOf(network.run(), 3)).toEqual([1, 2]);
    expect(warnings).toContainEqual(expect.stringContaining('whose members are 1, 2'));
  });

  it('in a cluster that is created again', () => {
    const { rescue } = rescued();
    const network = Network.of(THREE, { rescue }).write(1, 'x');
    network.cut(1).start(1, { rescue }).append('stray');
    expect(network.run().write(2, 'y').logOf(1)).not.toContain('stray');
    expect(membersOf(network, 1)).toEqual(THREE);
  });

  it("but splits that cluster with the new log's own value, which is the control", () => {
    const network = Network.of(THREE).write(1, 'x');
    const rescue = { log: `${network.storages.get(1)!.logId!.slice(0, 8)}.c1`, survivors: [1] };
    network.cut(1).start(1, { rescue });
    expect(membersOf(network.run(), 1)).toEqual([1]);
  });
});

it.each<[string, unknown]>([
  ['must be an object', true],
  ['rescue.log must be', { log: 'c1', survivors: [1] }],
  ['rescue.survivors must be', { log: '0123abcd.c1', survivors: [] }],
  ['rescue.survivors must be', { log: '0123abcd.c1', survivors: [1, 1] }],
  ['rescue.survivors must be', { log: '0123abcd.c1', survivors: ['1'] }],
])('build rejects a malformed rescue: %s', (message, rescue) => {
  expect(() => new Network().start(1, { rescue: rescue as RescueOptions })).toThrow(message);
});

it('build rejects a rescue on a storage that cannot tell its log from a later one', () => {
  const storage = Object.assign(new MemoryStorage(), { setLogId: undefined });
  const rescue = { log: '00000000.c1', survivors: [1] };
  expect(() => new Network().start(1, { storage, rescue })).toThrow('setLogId');
});
