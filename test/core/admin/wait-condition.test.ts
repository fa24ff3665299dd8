/** The conditions of `wait --for`. */

import { describe, expect, it } from 'vitest';

import { parseWaitCondition } from '../../../src/core/admin/diagnosis/wait-for.ts';

describe('a wait condition', () => {
  it('is parsed in every form, and the error for other input lists the forms', () => {
    const parse = (text: string) => parseWaitCondition(text, [1, 2, 3]);
    expect(parse('leader')).toEqual({ kind: 'leader' });
    expect(parse('quorum')).toEqual({ kind: 'quorum' });
    expect(parse('synced')).toEqual({ kind: 'synced' });
    expect(parse('decided=842')).toEqual({ kind: 'decided', idx: 842 });
    expect(parse('node=2:down')).toEqual({ kind: 'node', pid: 2, state: 'down' });
    expect(parse('node=3:up')).toEqual({ kind: 'node', pid: 3, state: 'up' });
    for (const text of [
      '',
      'Leader',
      'decided',
      'decided=-1',
      'decided=1e3',
      'node=2',
      'node=2:x',
    ]) {
      expect(() => parse(text)).toThrow(/allowed: leader, quorum, synced, decided=N/);
    }
    expect(() => parse('node=9:down')).toThrow(/there is no node 9/);
  });
});
