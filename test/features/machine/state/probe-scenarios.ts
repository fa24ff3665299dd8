/**
 * Compares a dry run, which probes commands, with a state that rolls back every command that throws.
 * The bug bank runs these scenarios too.
 */

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { serialize } from 'node:v8';

import { encodeData } from '../../../../src/features/machine/state/data-codec.ts';
import { MachineState } from '../../../../src/features/machine/state/machine-state.ts';
import type { AnyMachine } from '../../../../src/features/machine/state/machine.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';

interface Row {
  count: number;
}

class Tally {
  #count: number;
  constructor(count: number) {
    this.#count = count;
  }
  add(by: number): number {
    return (this.#count += by);
  }
}

function plainParts() {
  const row: Row = { count: 0 };
  const key: Row = { count: 1 };
  const date = new Date(0);
  return {
    row,
    date,
    list: [row, { count: 2 }],
    empty: [] as number[],
    dictionary: Object.assign(Object.create(null) as Record<string, Row>, { a: row }),
    map: new Map<unknown, Row>([
      ['a', row],
      [key, { count: 3 }],
      [date, { count: 4 }],
    ]),
    set: new Set([key, row]),
    bytes: new Uint8Array(2),
    frozen: { row: { count: 5 } },
    hidden: { tally: 0, closure: 0, getter: { count: 0 } },
  };
}

type Plain = ReturnType<typeof plainParts>;

/** Wraps the hidden counters in what a proxy cannot see through. */
function restore({ hidden, ...plain }: Plain) {
  let { closure } = hidden;
  const add = (by: number): number => (closure += by);
  Object.freeze(plain.frozen);
  return {
    ...plain,
    tally: new Tally(hidden.tally),
    add,
    handlers: new Map([['add', add]]),
    lazy: {
      get row(): Row {
        return hidden.getter;
      },
    },
  };
}

type State = ReturnType<typeof restore>;
type Step = (state: State) => unknown;

function save({ tally, add, handlers: _, lazy, ...plain }: State): Plain {
  return { ...plain, hidden: { tally: tally.add(0), closure: add(0), getter: lazy.row } };
}

function swallowing(step: Step): Step {
  return (state) => {
    try {
      return step(state);
    } catch {
      return 'caught';
    }
  };
}

/** A probe sees through these steps, and none of them changes anything. */
export const READS: Readonly<Record<string, Step>> = {
  nothing: () => 0,
  property: (s) => s.row.count,
  lookup: (s) => [s.map.has('b'), s.map.get('a')?.count, s.map.size, 'a' in s.dictionary],
  identity: (s) => [s.list.indexOf(s.row), s.set.has(s.row), s.map.get('a') === s.dictionary.a],
  objectKey: (s) => [...s.map.keys()].map((key) => s.map.get(key)!.count),
  spread: (s) => ({ ...s.row, rows: Object.values(s.dictionary).length }),
  json: (s) => JSON.stringify([s.list, s.date, [...s.set]]),
  date: (s) => [s.date.getTime(), s.date < new Date(5), s.map.has(s.date)],
  kinds: (s) => [Array.isArray(s.list), s.map instanceof Map, s.date instanceof Date],
  sortedCopy: (s) => s.list.toSorted((a, b) => a.count - b.count).map(({ count }) => count),
  resumedIterator: (s) => {
    const rows = s.map.values();
    const [first] = rows;
    return [first?.count, [...rows].length];
  },
  deleteMissing: (s) => [s.map.delete('none'), Reflect.deleteProperty(s.dictionary, 'none')],
  shiftEmpty: (s) => s.empty.shift(),
  cloneOther: () => structuredClone({ count: 1 }),
};

/** These steps change the state, or could do so unseen. */
export const OTHERS: Readonly<Record<string, Step>> = {
  assign: (s) => ++s.row.count,
  swallowedWrite: swallowing((s) => ++s.row.count),
  addKey: (s) => void (s.dictionary[`k${Object.keys(s.dictionary).length % 4}`] = { count: 0 }),
  define: (s) => void Object.defineProperty(s.row, 'count', { value: s.row.count + 1 }),
  deleteKey: (s) => delete s.dictionary.k1,
  push: (s) => (s.list.length < 5 ? s.list.push(s.row) : s.list.splice(2).length),
  reverse: (s) => void s.list.reverse(),
  descriptor: (s) => ++(Object.getOwnPropertyDescriptor(s, 'row')!.value as Row).count,
  mapSet: (s) => void s.map.set('b', { count: s.row.count }),
  mapDelete: (s) => s.map.delete('b'),
  mapValue: (s) => ++s.map.get('a')!.count,
  mapEntry: (s) => ++[...s.map][1]![1].count,
  forEachOwner: (s) => s.map.forEach((_row, key, map) => key === 'a' && map.set('c', s.row)),
  setElement: (s) => ++[...s.set][0]!.count,
  setAdd: (s) => (s.set.size < 4 ? s.set.add({ count: 0 }).size : 0),
  setDate: (s) => s.date.setTime(s.date.getTime() + 1),
  byte: (s) => ++s.bytes[0]!,
  insideFrozen: (s) => ++s.frozen.row.count,
  seal: (s) => void Object.seal(s.row),
  privateField: swallowing((s) => s.tally.add(1)),
  closure: (s) => s.add(1),
  closureInMap: (s) => s.handlers.get('add')!(1),
  getter: (s) => ++s.lazy.row.count,
  cloneThenWrite: swallowing((s) => structuredClone(s.row).count + ++s.row.count),
};

/** These steps behave differently on a proxy, and the probe cannot notice that by itself. */
const UNFAITHFUL: Readonly<Record<string, Step>> = {
  serialize: (s) => serialize(s.row).length + ++s.row.count,
  builtIn: (s) => Map.prototype.set.call(s.map, 'd', s.row).size,
  deepEqual: (s) => {
    if (!isDeepStrictEqual(s.set, new Set(s.set))) throw new Error('differs');
    return ++s.row.count;
  },
};

const STEPS = { ...READS, ...OTHERS, ...UNFAITHFUL };

interface Program {
  readonly steps: readonly string[];
  /** A constant message gives the comparison of messages nothing to notice. */
  readonly end: 'return' | 'throw' | 'throwResults';
}

const MACHINE: AnyMachine = {
  name: 'steps/1',
  initial: () => restore(plainParts()),
  apply(state: State, { steps, end }: Program) {
    const results = JSON.stringify(steps.map((name) => STEPS[name]!(state)));
    if (end === 'return') return results;
    throw new Error(end === 'throw' ? 'rejected' : results);
  },
  save,
  restore,
};

/** Returns a function that runs a program on both states, and says whether it needed a rollback. */
export function comparedStates(): (program: Program) => boolean {
  const [probed, plain] = [new MachineState(MACHINE), new MachineState(MACHINE)];
  let index = 0;
  const run = (program: Program): boolean => {
    const [command, context] = [encodeData(program), { index: index++, nowMs: 0, wallMs: 0 }];
    const { outcome, needsRollback } = probed.attempt(command, context);
    if (needsRollback) probed.rollBack();
    assert.deepEqual(
      { program, outcome, state: probed.encode() },
      { program, outcome: plain.run(command, context), state: plain.encode() },
    );
    return needsRollback;
  };
  // The first command that throws turns the probes on.
  run({ steps: [], end: 'throw' });
  return run;
}

/** Returns how many commands threw without a rollback. */
export function randomPrograms(seed: number): number {
  const prng = new Prng(`probe ${seed}`);
  const run = comparedStates();
  const pools = [READS, READS, OTHERS, ...(seed % 4 === 0 ? [UNFAITHFUL] : [])];
  let savedCount = 0;
  for (let count = 0; count < 40; count++) {
    const steps = Array.from({ length: prng.int(1, 3) }, () =>
      prng.pick(Object.keys(prng.pick(pools))),
    );
    const end = prng.pick(['return', 'throw', 'throw', 'throwResults'] as const);
    if (!run({ steps, end }) && end !== 'return') savedCount += 1;
  }
  return savedCount;
}

export function everyWriteIsUndone(): void {
  const run = comparedStates();
  for (const name of Object.keys(OTHERS)) run({ steps: [name], end: 'throw' });
}

export function unfaithfulProbeIsDistrusted(): void {
  for (const name of ['serialize', 'builtIn']) {
    const run = comparedStates();
    assert.equal(run({ steps: [name], end: 'throw' }), true);
    assert.equal(run({ steps: ['nothing'], end: 'throw' }), true);
  }
}
