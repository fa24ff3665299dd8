/** What `verify` reports about a cluster and a history: the error, and the next step in a test. */

import { describe, expect, it } from 'vitest';

import {
  formatHistoryEntry,
  HISTORY_HEADER,
  type CheckLimits,
  type HistoryEntry,
} from '../../../src/lab/checker/index.ts';
import type { VerifiedNode, VerifyReport } from '../../../src/core/admin/index.ts';
import { judgeHistory, judgeStates } from '../../../src/lab/testing/judge.ts';

function reportOf(
  verdict: VerifyReport['verdict'],
  states: readonly VerifiedNode['state'][],
): VerifyReport {
  const nodes = states.map((state, index) => {
    return { pid: index + 1, state, appliedIdx: 5, digest: 'd', problem: undefined };
  });
  return { verdict, appliedIdx: 5, nodes, reason: verdict === 'equal' ? undefined : 'why' };
}

describe('the states of the nodes', () => {
  it('pass if all nodes run and are equal', () => {
    expect(judgeStates(reportOf('equal', ['running', 'running', 'running']))).toBeUndefined();
  });

  it('do not pass while a node is missing, and the error says how to bring it back', () => {
    const down = judgeStates(reportOf('equal', ['running', 'down', 'running']));
    expect(down).toMatchObject({ code: 'OMNIKV_NODE_DOWN' });
    expect(down?.message).toContain('node 2 is down');
    expect(down?.suggestions[0]).toContain('cluster.recover()');
    const paused = judgeStates(reportOf('undecided', ['paused', 'running', 'running']));
    expect(paused?.suggestions[0]).toContain('cluster.resume()');
  });

  it('fail if two differ, even if another node is down', () => {
    const error = judgeStates(reportOf('different', ['running', 'down', 'running']));
    expect(error).toMatchObject({ code: 'OMNIKV_STATES_DIFFER', message: 'why' });
  });

  it('are undecided while they change', () => {
    const error = judgeStates(reportOf('undecided', ['running', 'running', 'running']));
    expect(error).toMatchObject({ code: 'OMNIKV_UNDECIDED', message: 'why' });
  });
});

describe('the responses that handles received', () => {
  const u64 = (value: bigint) => ({ kind: 'u64', value }) as const;
  const put: HistoryEntry = {
    client: 0,
    call: 1,
    return: 2,
    operation: { kind: 'put', key: 'a', value: u64(5n) },
    result: { kind: 'stored' },
  };
  const get = (value: bigint): HistoryEntry => ({
    client: 1,
    call: 3,
    return: 4,
    operation: { kind: 'get', key: 'a' },
    result: { kind: 'value', value: u64(value) },
  });
  const judge = (entries: readonly HistoryEntry[], limits: CheckLimits = {}) =>
    judgeHistory([HISTORY_HEADER, ...entries.map(formatHistoryEntry)], limits);

  it('pass if they are linearizable', () => expect(judge([put, get(5n)])).toBeUndefined());

  it('fail if they are not linearizable, and the error shows the calls', () => {
    const error = judge([put, get(6n)]);
    expect(error).toMatchObject({ code: 'OMNIKV_NOT_LINEARIZABLE' });
    expect(error?.message).toMatch(/on key "a" explains their answers:\n {2}\{.*"get"/);
    expect(error?.suggestions[0]).toContain('cluster.connect()');
  });

  it('are undecided if the search ends early', () => {
    // Twenty writes at once, and a read that none of them explains.
    const atOnce = Array.from({ length: 20 }, (_, client): HistoryEntry => {
      const operation = { kind: 'increment', key: 'a', by: BigInt(client + 1) } as const;
      return { ...put, client, operation, result: undefined };
    });
    const error = judge([...atOnce, get(5n)], { maxSteps: 10 });
    expect(error).toMatchObject({ code: 'OMNIKV_UNDECIDED' });
  });
});
