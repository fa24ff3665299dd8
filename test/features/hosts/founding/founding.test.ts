/** Nodes that share a list form exactly one cluster, wherever they are killed (M14). */

import { describe, expect, it } from 'vitest';

import { formatEndpoint } from '../../../../src/core/base/endpoint.ts';
import {
  answerWithData,
  answerWithoutData,
  createToken,
  defaultListen,
  findOwnEntry,
  keyOfToken,
  parseMemberList,
} from '../../../../src/features/hosts/founding/index.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../support/sweep.ts';
import { Model, type State } from './model.ts';

const LONG = { timeout: 1_800_000 };

function sameList(...names: readonly string[]): Model {
  return new Model(Object.fromEntries(names.map((name) => [name, names])));
}

function checkSafety(state: State): void {
  const hasTwice = state.clusters.some(({ members, nodes }) => {
    return new Set(members.map((pid) => nodes[pid - 1]?.address)).size < members.length;
  });
  if (hasTwice) expect.fail(`two members have one address: ${JSON.stringify(state)}`);
  if (state.clusters.filter(({ hasServed }) => hasServed).length < 2) return;
  expect.fail(`two clusters have served: ${JSON.stringify(state)}`);
}

/** Without further faults, the hosts end up in one cluster, unless a majority of it is lost. */
function checkLiveness(model: Model, from: State, prng: Prng): void {
  let state = from;
  for (let count = 0; !model.isComplete(state) && !model.isBeyondRepair(state); count++) {
    const steps = model.steps(state);
    if (steps.length === 0 || count > 20_000) expect.fail(`stuck: ${JSON.stringify(state)}`);
    state = prng.pick(steps);
    checkSafety(state);
  }
}

/** Visits every state that can be reached with `faultCount` faults, and returns all of them. */
function explore(model: Model, faultCount: number, faults: (state: State) => readonly State[]) {
  const seen = new Map<string, State>();
  const prng = new Prng('founding');
  let afterFault = [model.start];
  for (let count = 0; count <= faultCount; count++) {
    const open = afterFault;
    const roots = new Set(open);
    afterFault = [];
    for (let state = open.pop(); state !== undefined; state = open.pop()) {
      const key = JSON.stringify(state);
      if (seen.has(key)) continue;
      seen.set(key, state);
      checkSafety(state);
      if (count > 0 && roots.has(state)) checkLiveness(model, state, prng);
      open.push(...model.steps(state));
      if (count < faultCount) afterFault.push(...faults(state));
    }
  }
  return [...seen.values()];
}

describe('three empty hosts, in every order of their steps', () => {
  const model = sameList('a', 'b', 'c');
  const faultCount = sweep({ part: 1, whole: 2 });

  it('found one cluster and all enter it, with a kill at any step', LONG, () => {
    const states = explore(model, faultCount, (state) => model.kills(state));
    expect(Math.max(...states.map(({ clusters }) => clusters.length))).toBe(1);
    expect(states.some((state) => model.isComplete(state))).toBe(true);
    expect(states.filter((state) => model.isBeyondRepair(state))).toEqual([]);
  });

  it('never serve as two clusters, and replace a disk that is lost at any step', LONG, () => {
    const states = explore(model, faultCount, (state) => model.diskLosses(state));
    const isReplaced = ({ clusters }: State) => clusters[0]?.members.includes(1) === false;
    expect(states.some((state) => model.isComplete(state) && isReplaced(state))).toBe(true);
  });

  it('found nothing if their lists differ', () => {
    const differing = new Model({ a: ['a', 'b', 'c'], b: ['b', 'a', 'c'], c: ['a', 'b', 'c'] });
    const states = explore(differing, 0, () => []);
    expect(states.flatMap(({ clusters }) => clusters)).toEqual([]);
  });
});

it('five hosts form one cluster through many kills and two lost disks', LONG, () => {
  const model = sameList('a', 'b', 'c', 'd', 'e');
  let completeCount = 0;
  const seedCount = sweep({ part: 30, whole: 5_000 });
  for (let seed = 0; seed < seedCount; seed++) {
    const prng = new Prng(`five/${seed}`);
    let state = model.start;
    let lossCount = 0;
    for (let count = 0; count < 400; count++) {
      const isLoss = lossCount < 2 && prng.chance(0.005);
      const faults = isLoss ? model.diskLosses(state) : prng.chance(0.03) ? model.kills(state) : [];
      const next = faults.length > 0 ? faults : model.steps(state);
      if (isLoss && faults.length > 0) lossCount += 1;
      if (next.length > 0) state = prng.pick(next);
      checkSafety(state);
    }
    checkLiveness(model, state, prng);
    if (!model.isBeyondRepair(state)) completeCount += 1;
  }
  expect(completeCount).toBeGreaterThan(seedCount / 2);
});

it('a node with the address of a running node is told to wait', () => {
  const own = { address: 'a:1', members: ['a:1', 'b:1'] };
  expect(answerWithoutData({ ...own, isInstalling: false }, own).kind).toBe('wait');
  expect(answerWithData({ isMember: true, namesake: { pid: 2, isReachable: true } })).toEqual({
    kind: 'wait',
    text: 'node 2 has the same address, and is still running',
  });
});

describe('the command line', () => {
  const members = parseMemberList('kv-0.kv.ns.svc, kv-1.kv.ns.svc\n127.0.0.1:7 127.0.0.1:8');
  const own = (hostName: string, advertise?: string) =>
    findOwnEntry(members, { hostName, advertise });

  it("finds the node's own entry by host name or --advertise, and its listen address", () => {
    const found = [own('KV-1'), own('kv-0.example'), own('kv-0', '127.0.0.1:8')];
    expect(found.map((entry) => [entry, defaultListen(entry)].map(formatEndpoint))).toEqual([
      ['kv-1.kv.ns.svc:16664', '[::]:16664'],
      ['kv-0.kv.ns.svc:16664', '[::]:16664'],
      ['127.0.0.1:8', '127.0.0.1:8'],
    ]);
  });

  it.each([
    [() => parseMemberList(' , '), 'lists 0 addresses; allowed: 1 to 9'],
    [() => parseMemberList('a,b,A:16664'), 'lists a:16664 twice'],
    [() => parseMemberList('a,b:0'), 'lists "b:0", which is invalid'],
    [() => own('kv-10'), 'the host name "kv-10" matches none of --members'],
    [() => own('kv-0', '127.0.0.1'), '--advertise "127.0.0.1" matches several of --members'],
    [() => keyOfToken('secret'), /^a token has 32 to 1024 ASCII characters and no spaces$/],
  ])('rejects what is wrong: %#', (call, message) => {
    expect(call).toThrow(message);
  });

  it('derives the same key from a token with a final newline, and another from another token', () => {
    const token = createToken();
    expect(keyOfToken(`${token}\n`)).toEqual(keyOfToken(token));
    expect(keyOfToken(createToken())).not.toEqual(keyOfToken(token));
  });
});
