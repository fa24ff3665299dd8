/** A user's machine as the application of a state machine, without a cluster. */

import { describe, expect, it } from 'vitest';

import { decideAdmission } from '../../../../src/features/machine/embedded/admission-rule.ts';
import { defineMachine, OmnikvError } from '../../../../src/index.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/index.ts';
import { decodeData, encodeData } from '../../../../src/features/machine/state/data-codec.ts';
import { MachineApplication } from '../../../../src/features/machine/state/application/machine-application.ts';
import { MachineState } from '../../../../src/features/machine/state/machine-state.ts';
import type { AnyMachine } from '../../../../src/features/machine/state/machine.ts';
import { bank, notes } from './machines.ts';

const CONTEXT = { index: 1, nowMs: 0, wallMs: 0 };
const LIMITS = { kind: 'configure', sessionLimit: 4, oneShotLimit: 4 } as const;

describe('a definition', () => {
  it.each([
    [{ name: 'two words' }, 'printable ASCII'],
    [{ apply: undefined }, 'needs a function "apply"'],
    [{ apply: async () => await Promise.resolve() }, 'must be synchronous'],
    [{ save: () => 1 }, 'needs a function "restore"'],
    [{ revision: '2' }, 'is an integer from 0'],
    [{ isChecked: 'no' }, 'is true or false'],
    [{ initial: () => 0 }, 'The state must be an object'],
    [{ initial: () => ({ clock: new URL('file:///') }) }, 'state.clock is an instance of URL'],
  ])('is rejected with %o', (change, message) => {
    const machine = { ...notes, ...change } as AnyMachine;
    expect(() => new MachineState(defineMachine(machine))).toThrow(
      expect.objectContaining({
        code: 'OMNIKV_INVALID_MACHINE',
        message: expect.stringContaining(message),
      }),
    );
  });

  it('may keep class instances, with save and restore', () => {
    class Tally {
      count: number;

      constructor(count: number) {
        this.count = count;
      }
    }
    const machine = defineMachine({
      name: 'tally/1',
      initial: () => new Tally(0),
      apply: (tally, by: number) => (tally.count += by),
      save: (tally) => tally.count,
      restore: (count) => new Tally(count),
    });
    const state = new MachineState(machine);
    state.run('5', CONTEXT);
    expect(new MachineState(machine, state.encode()).current).toStrictEqual(new Tally(5));
  });
});

describe('a checkpoint', () => {
  const machine = defineMachine({
    name: 'seats/1',
    initial: () => Object.freeze({ seats: Object.freeze([]) as unknown as string[] }),
    apply: (state, seat: number) => void (state.seats[seat] = 'ada'),
  });

  it('keeps the holes of an array, also if the initial state was frozen', () => {
    const state = new MachineState(machine);
    expect(state.run('5', CONTEXT).kind).toBe('applied');
    const { seats } = new MachineState(machine, state.checkpoint()).current as { seats: string[] };
    expect([seats.length, Object.entries(seats)]).toEqual([6, [['5', 'ada']]]);
  });

  it('reports a property that it would drop', () => {
    expect(() => new MachineState(machine).run('-1', CONTEXT)).toThrow(
      'state.seats["-1"] is an extra property of an array',
    );
  });
});

describe('a command that fails', () => {
  it.each([
    ['throw', 'half done'],
    ['promise', 'apply returned a promise, but it must be synchronous'],
    ['result', 'result.callback is a function'],
    ['largeResult', 'the encoded result has more than 1048576 bytes'],
  ])('by "%s" changes nothing, wherever the last checkpoint is (F2)', async (fail, message) => {
    const state = new MachineState(notes);
    const items: number[] = [];
    for (let round = 0; round < 6; round++) {
      for (let i = 0; i < round * round; i++)
        state.run(encodeData({ add: items.push(items.length + 1) }), CONTEXT);
      expect(state.run(encodeData({ fail }), CONTEXT)).toEqual({ kind: 'threw', message });
      await Promise.resolve();
      expect(state.current).toEqual({ items, count: items.length });
    }
  });

  it('replays the earlier commands with their own contexts', () => {
    const state = new MachineState({
      name: 'times/1',
      initial: () => [],
      apply(times: number[], fails, { wallMs }) {
        times.push(wallMs);
        if (fails === true) throw new Error('no');
      },
    });
    const times = Array.from({ length: 50 }, (_, i) => i);
    for (const wallMs of times) state.run('false', { ...CONTEXT, wallMs });
    state.run('true', CONTEXT);
    expect(state.current).toEqual(times);
  });
});

describe('a state machine', () => {
  const running = (machine: AnyMachine) =>
    new KvStateMachine(undefined, new MachineApplication(machine));

  it('rejects the log and the snapshot of another application (F1)', () => {
    const source = running(bank);
    source.apply(0, { ...LIMITS, machineName: 'bank/1' });
    const head = source.freeze().next()!;
    expect(() => running(notes).apply(0, { ...LIMITS, machineName: 'bank/1' })).toThrow(
      'the log belongs to machine "bank/1", not to machine "notes/1"',
    );
    expect(() => running(notes).apply(0, LIMITS)).toThrow('the log belongs to the key-value store');
    expect(() => new KvStateMachine().load(head)).toThrow(
      'the snapshot belongs to machine "bank/1", not to the key-value store',
    );
  });

  it('shows a machine a Unix time that never goes back, also after a snapshot', () => {
    const source = running(bank);
    source.apply(0, { ...LIMITS, machineName: 'bank/1' });
    source.apply(1, { kind: 'clock', logMs: 10, wallMs: 5_000 });
    source.apply(2, { kind: 'clock', logMs: 20, wallMs: 4_000 });
    const [copy, frozen] = [running(bank), source.freeze()];
    for (let part = frozen.next(); part !== undefined; part = frozen.next()) copy.load(part);
    copy.endLoading(3);
    const operation = {
      kind: 'apply',
      command: encodeData({ from: 'ann', to: 'bob', amount: 1n }),
    } as const;
    const { reply } = copy.apply(3, {
      kind: 'oneShot',
      nonce: new Uint8Array(16),
      floorIdx: 0,
      operation,
    }) as { reply: { result: string } };
    expect(decodeData(reply.result)).toEqual({ left: 99n, index: 3, nowMs: 20, wallMs: 5_000 });
  });
});

describe('a node with a new directory (F3)', () => {
  const status = (dirId: string, more = {}) => ({
    machineName: 'bank/1',
    dirId,
    pids: [1, 2, 3],
    ...more,
  });
  const founders = { 1: 'a', 2: 'b', 3: 'c' };
  const down = new OmnikvError('OMNIKV_UNREACHABLE', 'no socket');
  type Answer = ReturnType<typeof status> | OmnikvError;
  const decide = (pid: number, dirId: string, first: Answer, second: Answer) =>
    decideAdmission(
      pid,
      status(dirId),
      new Map([
        [1, first],
        [2, second],
      ]),
    );

  it('founds a cluster only with all of its peers', () => {
    expect(decide(3, 'c', status('a'), status('b'))).toEqual({ kind: 'founder', founders });
    expect(decide(3, 'c', status('a'), down)).toMatchObject({
      kind: 'wait',
      reason: expect.stringContaining('node 2 (no socket)'),
    });
    expect(decide(3, 'c', status('a'), status('b', { pids: [2, 3] })).kind).toBe('wait');
  });

  it('follows a peer that has founded the cluster, unless its own directory has changed', () => {
    expect(decide(3, 'c', down, status('b', { founders }))).toEqual({ kind: 'founder', founders });
    expect(decide(4, 'd', down, status('b', { founders }))).toEqual({ kind: 'joiner', founders });
    expect(() => decide(3, 'wiped', status('wiped too'), status('b', { founders }))).toThrow(
      'node 3 has lost its data',
    );
  });

  it('founds a restored cluster only with one source, and only on the lowest id (F13)', () => {
    const [x, y] = [{ sourceId: 'x' }, { sourceId: 'y' }];
    const verdict = (pid: number, first: Answer, second: Answer) => {
      const [a, b] = [1, 2, 3].filter((each) => each !== pid);
      const answers = new Map([
        [a!, first],
        [b!, second],
      ]);
      return decideAdmission(pid, status('abc'[pid - 1]!, x), answers);
    };
    expect(verdict(1, status('b', x), status('c', x)).kind).toBe('founder');
    expect(verdict(3, status('a', x), status('b', x)).kind).toBe('wait');
    for (const other of [y, {}])
      expect(verdict(1, status('b', x), status('c', other)).kind).toBe('wait');
    const origin = { ...x, atMs: 5, countsDowntime: true };
    expect(verdict(3, status('a', { founders, origin }), down)).toMatchObject({ origin });
    expect(() => verdict(3, status('a', { founders }), down)).toThrow('was not restored');
  });

  it('rejects a peer that runs something else', () => {
    expect(() => decide(3, 'c', status('a', { machineName: undefined }), down)).toThrow(
      'node 1 belongs to the key-value store',
    );
  });
});
