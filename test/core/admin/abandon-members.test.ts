/** The command's side of `member abandon`, against nodes that are only a status (M22). */

import { describe, expect, it } from 'vitest';

import { OmnikvError, type ErrorId } from '../../../src/core/base/errors.ts';
import type { NodeStatus } from '../../../src/core/store/wire/node-status.ts';
import {
  abandonMembers,
  checkAbandonment,
  type ManagedCluster,
} from '../../../src/core/admin/index.ts';
import { planAbandonment } from '../../../src/core/admin/members/abandon-plan.ts';
import { answersOf, configurationOf } from '../../support/abandonment.ts';

const FOUR = configurationOf([1, 2, 3, 4]);
const TWO = configurationOf([3, 4], 2);
const BOTH = { 3: {}, 4: {} };

describe('the plan', () => {
  it.each([
    [[1, 2, 3, 4], [1, 2], BOTH],
    [[1, 2], [1], { 2: {} }],
    [[2, 3], [1, 2], { 3: {} }],
  ])('lets half of %j go on without %j', (members, named, statuses) => {
    const plan = planAbandonment(answersOf(statuses, configurationOf(members)), named);
    expect(plan).toMatchObject({ kind: 'possible', survivors: Object.keys(statuses).map(Number) });
  });

  it('names the zone of the lost nodes only if they had the same one', () => {
    const zoneOf = (first: string, second: string) => {
      const links = {
        1: { state: 'down', zone: first },
        2: { state: 'down', zone: second },
      } as const;
      return planAbandonment(answersOf({ 3: {}, 4: { links } }), [1, 2]);
    };
    expect([zoneOf('fra', 'fra'), zoneOf('fra', 'ams')]).toMatchObject([
      { zone: 'fra' },
      { zone: undefined },
    ]);
  });

  const flexible = { ...FOUR, readQuorumSize: 3, writeQuorumSize: 2 };
  const later = { configuration: { ...FOUR, configurationId: 2 } };
  it.each([
    [[1, 2], answersOf({ 3: {} }, configurationOf([1, 2, 3])), /only 1 of 3 .*omnikv rescue/],
    [[1, 2, 3], answersOf({ 4: {} }), /only 1 of 4 .*omnikv rescue/],
    [[1, 2], answersOf(BOTH, flexible), /only 2 of 4 .*omnikv rescue/],
    [[1], answersOf({ ...BOTH, 2: { isServing: true } }), /node 2 leads.*member remove 1$/],
    [[1], answersOf(BOTH), /3 of 4 members would be left.*member remove 1$/],
    [[1, 2], answersOf({ 3: {} }), /no answer from node 4, and every survivor must run/],
    [[1, 2], answersOf({ ...BOTH, 2: {} }), /node 2 is not lost: it is running/],
    [[3, 4], answersOf(BOTH), /no answer from nodes 1 and 2/],
    [[1, 2], answersOf({ 3: later, 4: {} }), /has not reached node 4/],
    [[1, 2, 3, 4], answersOf(BOTH), /no member would be left/],
    [[1, 2, 5], answersOf(BOTH), /node 5 never belonged/],
    [[1, 2], answersOf({}), /no member answers/],
  ])('rejects %j (case %#)', (named, answers, reason) => {
    const plan = planAbandonment(answers, named);
    const { message, suggestions = [] } = plan.kind === 'rejected' ? plan.error : { message: '' };
    expect([message, ...suggestions].join(' ')).toMatch(reason);
  });
});

/** Nodes 1 and 2 are down. `onSend` sees each request to the others first, and may throw. */
function halfCluster(onSend: (step: string, node: number) => void = () => undefined) {
  const nodes: Record<number, Partial<NodeStatus>> = {
    3: { configuration: FOUR },
    4: { configuration: FOUR },
  };
  const steps: string[] = [];
  const send = async (body: { kind: string; isCheck?: boolean }, { node }: { node: number }) => {
    await Promise.resolve();
    if (body.kind === 'status')
      return { kind: 'status', json: JSON.stringify({ ...nodes[node], pid: node, links: {} }) };
    const step = body.kind === 'abandon' ? (body.isCheck ? 'check' : 'narrow') : 'propose';
    onSend(step, node);
    steps.push(`${step} ${node}`);
    const role = node === 4 ? 'leader' : 'follower';
    if (step === 'narrow') nodes[node] = { ...nodes[node], survivors: [3, 4], role };
    if (step === 'propose') nodes[3] = nodes[4] = { configuration: TWO, isServing: true };
    return { kind: 'pong' };
  };
  const cluster = {
    pids: FOUR.members,
    network: { isEnabled: false, remotePids: [] },
    connect: () => Promise.resolve({ send, close: () => undefined }),
    stateOf: (pid: number) => Promise.resolve(pid in nodes ? 'running' : 'down'),
    isListening: () => true,
  } as unknown as ManagedCluster;
  const provisioner = {
    lock: () => Promise.resolve({ release: () => undefined }),
    stop: () => Promise.resolve(),
    retire: (pids: readonly number[]) => {
      steps.push(`retire ${pids.join()}`);
      return Promise.resolve([]);
    },
  };
  const request = { named: [1, 2], timeoutMs: 60_000 };
  const run = (signal?: AbortSignal) =>
    abandonMembers(cluster, provisioner, { ...request, signal });
  return { steps, run, check: () => checkAbandonment(cluster, request) };
}

describe('the command', () => {
  it('asks all survivors before one narrows, and proposes only when all have', async () => {
    const { steps, run } = halfCluster();
    expect(await run()).toMatchObject({ configuration: TWO });
    expect(steps.join('; ')).toBe('check 3; check 4; narrow 3; narrow 4; propose 4; retire 1,2');
  });

  it('sends nothing when it is repeated after its success', async () => {
    const { steps, run, check } = halfCluster();
    await run();
    steps.length = 0;
    expect(await check()).toBeUndefined();
    expect(await run()).toMatchObject({ configuration: TWO });
    expect(steps).toEqual(['retire 1,2']);
  });

  it.each<[ErrorId, string]>([
    ['OMNIKV_NOT_ABANDONED', 'the reason'],
    ['OMNIKV_NOT_ALLOWED', 'the reason'],
  ])('narrows no survivor if one answers %s', async (code, reason) => {
    const { steps, run, check } = halfCluster((_, node) => {
      if (node === 4) throw new OmnikvError(code, 'the reason');
    });
    const error = { code, message: `nothing was changed: ${reason}` };
    await expect(check()).rejects.toMatchObject(error);
    await expect(run()).rejects.toMatchObject(error);
    expect(steps).toEqual(['check 3', 'check 3']);
  });

  it.each(['narrow', 'propose'])('is finished by a repeat if it ends at %s', async (lastStep) => {
    const interruption = new AbortController();
    const { run, steps } = halfCluster((step, node) => {
      if (step !== lastStep || node !== 4 || interruption.signal.aborted) return;
      interruption.abort();
      throw new OmnikvError('OMNIKV_UNREACHABLE', 'the connection broke');
    });
    await expect(run(interruption.signal)).rejects.toMatchObject({
      code: 'OMNIKV_UNKNOWN_OUTCOME',
      suggestions: [
        'omnikv member abandon 1 2',
        expect.stringContaining('here, and never on the side of nodes 1 and 2'),
      ],
    });
    expect(steps).not.toContain('retire 1,2');
    expect(await run()).toMatchObject({ configuration: TWO });
  });
});
