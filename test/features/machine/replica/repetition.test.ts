/** The leader rejects a command whose repetition differs, and no other command (F10). */

import { randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';

import { MAX_COMPARED_STATE_BYTES } from '../../../../src/core/base/limits.ts';
import { defineMachine } from '../../../../src/index.ts';
import { CORRECT_MACHINES, forgetfulBook } from '../state/machines.ts';
import { machineCluster } from './machine-cluster.ts';

// oxlint-disable-next-line no-restricted-properties -- Reading the clock is the mistake under test.
const now = (): number => Date.now();
let outside = 0;
const SOURCES: Readonly<Record<string, () => unknown>> = {
  randomUUID,
  'Math.random': Math.random,
  'Date.now': now,
  'new Date': () => new Date(),
  'the time in seconds': () => Math.floor(now() / 1_000),
  'a variable of the module': () => ++outside,
};

interface Draw {
  readonly kind: string;
  readonly isReturned?: boolean;
}

/** Counts the commands of the kind `count`, and stores a value of `SOURCES` for any other kind. */
function drawing(paddingBytes = 0) {
  return defineMachine({
    name: 'draws/1',
    initial: () => ({ count: 0, drawn: [] as unknown[], padding: 'x'.repeat(paddingBytes) }),
    apply(state, { kind, isReturned }: Draw) {
      if (kind === 'count') return ++state.count;
      state.drawn.push(SOURCES[kind]!());
      return isReturned === true ? state.drawn.at(-1) : 'stored';
    },
  });
}

const counts = (length: number): Draw[] => Array.from({ length }, () => ({ kind: 'count' }));

describe('a command that is not repeatable', () => {
  it('is rejected and changes nothing, also after a flood of correct ones', () => {
    const { submit, submitAll, states, failures } = machineCluster(drawing(100_000));
    submitAll(counts(2_000));
    for (const kind of Object.keys(SOURCES)) {
      expect(submit({ kind })).toContain('apply left another state');
      expect(submit({ kind, isReturned: true })).toContain('apply returned another result');
    }
    expect(submit({ kind: 'count' })).toBe(2_001);
    expect(states()).toMatchObject(new Array(3).fill({ count: 2_001, drawn: [] }));
    expect(failures()).toEqual([]);
  });

  it('is rejected however often its caller retries', () => {
    const { submitAll } = machineCluster(drawing(100_000));
    const answers = submitAll(new Array(30).fill({ kind: 'randomUUID' }));
    expect(answers).toEqual(new Array(30).fill(expect.stringContaining('had no effect')));
  });

  it('is rejected for its result if the state is too large to compare', () => {
    const { submit, states } = machineCluster(drawing(MAX_COMPARED_STATE_BYTES));
    expect(submit({ kind: 'randomUUID', isReturned: true })).toContain('had no effect');
    expect(submit({ kind: 'count' })).toBe(1);
    expect(states()).toMatchObject(new Array(3).fill({ drawn: [] }));
  });

  it('is rejected if only its repetition throws', () => {
    const seen = new Set<number>();
    const { submit } = machineCluster({
      ...drawing(),
      apply(_state, _command, { index }) {
        if (seen.has(index)) throw new Error('seen before');
        return seen.add(index).size;
      },
    });
    expect(submit(0)).toContain('apply threw when the leader repeated it');
  });

  it('is accepted if the checks are off, and the nodes then differ', () => {
    const { submit, states } = machineCluster({ ...drawing(), isChecked: false });
    expect(submit({ kind: 'randomUUID' })).toBe('stored');
    expect(new Set(states().map((state) => JSON.stringify(state))).size).toBe(3);
  });
});

it('a field that save omits is named before it overwrites data, and corrected code goes on', () => {
  const { submit, states, failures, deploy } = machineCluster(forgetfulBook(true));
  const rejected = expect.stringContaining('correct save and restore');
  expect([1, 2, 3, 4].map((count) => submit({ order: count }))).toEqual([
    1,
    rejected,
    rejected,
    rejected,
  ]);
  expect(failures()).toEqual([]);
  deploy(forgetfulBook(false));
  expect(submit({ order: 5 })).toBe(2);
  const orders = new Map([
    [1, 1],
    [2, 5],
  ]);
  expect(states()).toMatchObject(new Array(3).fill({ orders }));
});

it.each(Object.entries(CORRECT_MACHINES))(
  'no command is rejected if a machine %s',
  (_, machine) => {
    const { submit, submitAll, failures } = machineCluster(machine);
    const numbers = Array.from({ length: 20 }, (__, i) => i);
    const answers = [...numbers.map(submit), ...submitAll(numbers)];
    expect(answers.filter((answer) => typeof answer === 'string')).toEqual([]);
    expect(failures()).toEqual([]);
  },
);

it('each run gets its own copy of a command, which apply may keep and change', () => {
  const { submit, failures } = machineCluster({
    name: 'keeps/1',
    initial: () => [],
    apply(kept: unknown[], command: { readonly items: { count: number }[] }) {
      kept.push(command);
      return [++command.items[0]!.count, Object.keys(command)];
    },
  });
  const plain: unknown = JSON.parse('{"items":[{"count":1}],"__proto__":{"a":null}}');
  const tagged = { items: [{ count: 1 }], at: new Date(0) };
  expect([plain, plain, tagged].map(submit)).toEqual([
    [2, ['items', '__proto__']],
    [2, ['items', '__proto__']],
    [2, ['items', 'at']],
  ]);
  expect(failures()).toEqual([]);
});

it('the later clock is gone after the repetition, and its dates are ordinary ones', () => {
  const RealDate = Date;
  const { submit } = machineCluster({
    ...drawing(),
    apply: (_state: unknown, at: Date) => [
      at instanceof Date,
      at.constructor === Date,
      new Date(5),
    ],
  });
  expect(submit(new Date(1))).toEqual([true, true, new Date(5)]);
  expect([Date, new Date().constructor]).toEqual([RealDate, RealDate]);
});
