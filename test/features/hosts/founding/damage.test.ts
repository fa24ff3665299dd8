/** A damaged node replaces itself, and never founds a cluster or hides a write (M23 to M27). */

import { describe, expect, it } from 'vitest';

import {
  answerToDamaged,
  nextStepWhileDamaged,
  nextStepWhileWithdrawn,
  whyNotReplaced,
} from '../../../../src/features/hosts/founding/index.ts';
import { DamageModel, DAY_MS, runMixedFaults } from '../../../support/damage-model.ts';
import { sweep } from '../../../support/sweep.ts';

const LONG = { timeout: 600_000 };
const SEEDS = Array.from({ length: sweep({ part: 200, whole: 5_000 }) }, (_, at) => `damage${at}`);
const STEPS = ['asked', 'redeemed', 'deleteCopy', 'mark', 'deleteIfNoSpace', 'moved'];

function damageSome(model: DamageModel, count: number) {
  const hosts = model.prng.shuffle(model.hosts).slice(0, count);
  for (const host of hosts) model.damage(host);
  return hosts;
}

describe('with a quorum of undamaged members', LONG, () => {
  it.each([
    [1, 3],
    [1, 5],
    [2, 5],
  ])('%i of %i nodes return with new ids, although all are killed at random', (count, size) => {
    for (const seed of SEEDS) {
      const model = new DamageModel(seed, size);
      const hosts = damageSome(model, count);
      model.run(200, 0.15);
      model.run(600);
      expect([model.isHealthy, model.clusters.length], seed).toEqual([true, 1]);
      for (const { data, copies } of hosts) {
        expect([data!.pid > size, copies.length], seed).toEqual([true, 1]);
      }
    }
  });

  it.each(STEPS)(
    'a node that is killed after the step "%s" returns, and keeps one copy',
    (step) => {
      for (const seed of SEEDS.slice(0, 20)) {
        const model = new DamageModel(seed);
        const [host] = damageSome(model, 1);
        model.run(200);
        model.nowMs += DAY_MS;
        const { pid } = host!.data!;
        model.damage(host!);
        for (let count = 0; count < 20 && host!.step !== step; count++) model.step(host!);
        expect(host!.step).toBe(step);
        model.kill(host!);
        model.run(200);
        expect([model.isHealthy, host!.copies.map((copy) => copy.pid)], seed).toEqual([
          true,
          [pid],
        ]);
      }
    },
  );

  it('a second damage within a day stops the node', () => {
    const model = new DamageModel('twice');
    const [host] = damageSome(model, 1);
    model.run(200);
    model.nowMs += DAY_MS - 1;
    model.damage(host!);
    model.step(host!);
    expect(host!.exit).toBe('repeated damage');
  });
});

describe('without such a quorum', LONG, () => {
  it.each([
    [2, 3],
    [3, 3],
    [2, 4],
    [3, 5],
  ])('%i of %i damaged nodes wait with their files untouched', (count, size) => {
    for (const seed of SEEDS) {
      const model = new DamageModel(seed, size);
      damageSome(model, count);
      const disks = () => JSON.stringify(model.hosts.map(({ data, copies }) => [data, copies]));
      const before = disks();
      model.run(300, 0.1);
      expect([disks(), model.clusters.length], seed).toEqual([before, 1]);
      expect(model.hosts.flatMap(({ exit }) => exit ?? [])).toEqual([]);
    }
  });
});

it('no mix of faults founds a cluster or gives up the last copy of a write', LONG, () => {
  const killedAfter = new Set(SEEDS.flatMap((seed) => [...runMixedFaults(seed).killedAfter]));
  expect(STEPS.filter((step) => !killedAfter.has(step))).toEqual([]);
});

describe('M32: nodes that are damaged while they run', LONG, () => {
  function damaged(seed: string, count: number, size = 3) {
    const model = new DamageModel(seed, size);
    const hosts = model.prng.shuffle(model.hosts).slice(0, count);
    for (const host of hosts) model.damageWhileRunning(host);
    return { model, hosts };
  }

  it.each([
    [1, 3],
    [2, 5],
  ])(
    'replace themselves if they are %i of %i, although all are killed at random',
    (count, size) => {
      const killedAfter = new Set<string>();
      for (const seed of SEEDS) {
        const { model } = damaged(seed, count, size);
        model.run(200, model.prng.pick([0, 0.15]));
        model.run(600);
        expect([model.isHealthy, model.clusters.length], seed).toEqual([true, 1]);
        for (const step of model.killedAfter) killedAfter.add(step);
      }
      expect([...killedAfter]).toEqual(
        expect.arrayContaining(['withdrawn', 'redeemed while withdrawn']),
      );
    },
  );

  it.each([2, 3])('stay connected, and keep their memory, if they are %i of 3', (count) => {
    for (const seed of SEEDS) {
      const { model, hosts } = damaged(seed, count);
      model.run(300);
      expect(new Set(hosts.map(({ step }) => step)), seed).toEqual(new Set(['probed']));
    }
  });

  function afterWithdrawal(seed: string) {
    const { model, hosts } = damaged(seed, 1);
    const host = hosts[0]!;
    while (host.step !== 'withdrawn') model.step(host);
    return { model, host, others: model.hosts.filter((each) => each !== host) };
  }

  it('keep their memory if a restored cluster answers, which a node that ends at any rejection does not', () => {
    const run = (decide?: typeof nextStepWhileWithdrawn) => {
      const { model, host, others } = afterWithdrawal('restored');
      if (decide) model.nextStepWhileWithdrawn = decide;
      model.restore(others);
      model.run(200);
      return host.step;
    };
    expect(run()).toBe('asked while withdrawn');
    const endsAtOnce: typeof nextStepWhileWithdrawn = (_, answers) => {
      const step = nextStepWhileDamaged(answers);
      return step.kind === 'join' ? step : { ...step, kind: step.kind === 'stop' ? 'end' : 'wait' };
    };
    expect(() => run(endsAtOnce)).toThrow('M32');
  });

  it('end once their members have removed them', () => {
    const { model, host } = afterWithdrawal('removed');
    model.remove(host);
    for (let count = 0; count < 3; count++) model.step(host);
    expect(host.process).toBeUndefined();
  });

  it('do not believe a node that their own half has abandoned', () => {
    const own = { clusterId: 'a', pid: 1, address: 'db1' };
    const answer = { kind: 'rejected', text: 'node 1 is not a member of the cluster' } as const;
    const stepWith = (memberAddresses: readonly string[]) =>
      nextStepWhileWithdrawn(own, new Map([['db3', answer]]), {
        memberAddresses,
        isRepeated: true,
      });
    expect([stepWith(['db2']).kind, stepWith(['db2', 'db3']).kind]).toEqual(['wait', 'end']);
  });
});

describe('the checks of a replacement', () => {
  const own = { clusterId: 'a', pid: 2, address: 'db2' };
  const nodes = [1, 2, 3].map((pid) => ({ pid, address: `db${pid}`, standing: 'member' }) as const);
  const roster = { idx: 9, lastPid: 3, nodes };
  const member = { clusterId: 'a', members: [1, 2, 3], roster, isReachable: false };

  it.each([
    ['invite', 'the node is a silent member', {}, own],
    ['wait', 'a copy of its volume runs', { isReachable: true }, own],
    ['wait', 'the answering node does not know it yet', { members: [1, 3] }, own],
    ['wait', 'another member has its address', {}, { ...own, address: 'db3' }],
    ['rejected', 'the cluster is another one', { clusterId: 'b', roster: 'no quorum' }, own],
    ['rejected', 'it was removed', {}, { ...own, pid: 7 }],
  ])('a member answers %s if %s', (kind, _, change, damaged) => {
    expect(answerToDamaged(damaged, { ...member, ...change }).kind).toBe(kind);
  });

  it('the node checks the redemption, whatever a member has answered', () => {
    const welcome = { clusterId: 'a', offer: { role: 'node', replaces: 2 }, roster } as const;
    expect(whyNotReplaced(own, welcome)).toBeUndefined();
    expect(whyNotReplaced(own, { ...welcome, clusterId: 'b' })).toContain('another cluster');
    const offer = { role: 'node', replaces: 3 } as const;
    expect(whyNotReplaced(own, { ...welcome, offer })).toContain('does not replace node 2');
    const without = { ...roster, nodes: nodes.filter(({ pid }) => pid !== 2) };
    expect(whyNotReplaced(own, { ...welcome, roster: without })).toContain('no longer a member');
  });
});
