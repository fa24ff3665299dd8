/** `simulate` passes a deterministic machine, and says where any other one diverges. */

import { randomUUID } from 'node:crypto';
import { types } from 'node:util';
import { describe, expect, it } from 'vitest';

import { defineMachine, type Machine } from '../../../src/core/index.js';
import {
  simulate,
  SimulationError,
  type SeededRandom,
} from '../../../src/core/entry-points/testing/index.js';
import { sweep } from '../../support/sweep.js';
import { bank, randomTransfer, TOTAL } from './machines.js';

interface Orders {
  readonly orders: { readonly item: number; readonly tag: unknown }[];
}

type Shop = Machine<Orders, number, number>;

const command = (random: SeededRandom): number => random.int(1, 5);

/** A shop that stores `tagOf(state)` with each order. */
function shop(tagOf: (state: Orders) => unknown, more: Partial<Shop> = {}): Shop {
  return defineMachine({
    name: 'shop/1',
    initial: (): Orders => ({ orders: [] }),
    apply: (state, item: number) => state.orders.push({ item, tag: tagOf(state) }),
    ...more,
  });
}

async function failureOf(run: Promise<unknown>): Promise<SimulationError> {
  const error = await run.then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  expect(error).toBeInstanceOf(SimulationError);
  return error as SimulationError;
}

/** Each function builds its machine anew, with its own hidden state. */
const NONDETERMINISTIC: Readonly<Record<string, () => Shop>> = {
  'reads the clock': () => shop(() => new Date()),
  'draws a random number': () => shop(() => Math.random()),
  'takes ids from node:crypto': () => shop(() => randomUUID()),
  'counts in a variable of its module': () => {
    let nextId = 0;
    return shop(() => nextId++);
  },
  'keeps a cache beside its state, which a restart loses': () => {
    const counts = new WeakMap<Orders, number>();
    return shop((state) => counts.set(state, (counts.get(state) ?? 0) + 1).get(state));
  },
  'leaves a field out of its snapshots': () =>
    shop((state) => state.orders.at(-1)?.item, {
      save: ({ orders }) => orders.map(({ tag }) => tag),
      restore: (tags: unknown[]) => ({ orders: tags.map((tag) => ({ item: 0, tag })) }),
    }),
};

describe('simulate', () => {
  it('passes a bank under faults, whose rejected transfers change nothing', async () => {
    const seeds = sweep({ part: 1, whole: 200 });
    const check = (accounts: Map<string, bigint>): void => {
      expect([...accounts.values()].reduce((sum, balance) => sum + balance)).toBe(TOTAL);
    };
    const summary = await simulate(bank, { command: randomTransfer, check, seeds });
    expect(summary.seeds).toBe(seeds);
    expect(Math.min(summary.applied, summary.threw, summary.faults.length)).toBeGreaterThan(0);
  });

  it.each(Object.entries(NONDETERMINISTIC))('catches a machine that %s', async (_, build) => {
    const error = await failureOf(simulate(build(), { command, seeds: 50 }));
    const { code, seed, index, states, message } = error;
    expect(code).toBe('OMNIKV_STATES_DIFFER');
    expect(message).toContain(
      `seed ${seed}: replicas diverge at log index ${index}\n  command: ${String(error.command)}`,
    );
    expect(states).toHaveLength(2);
    expect(states[0]).not.toEqual(states[1]);
    expect(await failureOf(simulate(build(), { command, seed }))).toMatchObject({
      index,
      command: error.command,
    });
  });

  it('catches a machine that throws only when a command runs again', async () => {
    const seen = new Set<number>();
    const apply: Shop['apply'] = (_state, item, { index }) => {
      if (seen.has(index)) throw new Error('seen before');
      seen.add(index);
      return item;
    };
    const { code, message } = await failureOf(
      simulate(
        shop(() => 0, { apply }),
        { command },
      ),
    );
    expect(code).toBe('OMNIKV_STATES_DIFFER');
    expect(message).toContain("threw: 'seen before'");
  });

  it('catches a machine that hides a change from the probe of a rejected command', async () => {
    const apply: Shop['apply'] = (state, item) => {
      if (!types.isProxy(state)) state.orders.push({ item, tag: 0 });
      throw new Error('closed');
    };
    const { code, message } = await failureOf(
      simulate(
        shop(() => 0, { apply }),
        { command },
      ),
    );
    expect(code).toBe('OMNIKV_STATES_DIFFER');
    expect(message).toContain('apply changed nothing when it got proxies');
  });

  it('names the line that read the clock, repeats its values, and restores the globals', async () => {
    const globals = () => [
      Date,
      Reflect.get(Date, 'now'),
      Math.random,
      setTimeout,
      Reflect.get(performance, 'now'),
    ];
    const before = globals();
    const run = () =>
      failureOf(
        simulate(
          shop(() => new Date().getTime()),
          { command },
        ),
      );
    const error = await run();
    expect(error.message).toMatch(/the machine called new Date\(\) at .*simulate\.test\.ts:\d+/);
    expect((await run()).states).toEqual(error.states);
    expect(globals()).toEqual(before);
  });

  it('reports a random initial state, a failed check, and a state that cannot be saved', async () => {
    const initial = (): Orders => ({ orders: [{ item: Math.random(), tag: 0 }] });
    const random = await failureOf(
      simulate(
        shop(() => 0, { initial }),
        { command },
      ),
    );
    expect(random.message).toMatch(/two different states from initial.*\n.*Math.random/);
    const check = ({ orders }: Orders): void => expect(orders.length).toBeLessThan(3);
    const failed = await failureOf(
      simulate(
        shop(() => 0),
        { command, check },
      ),
    );
    expect(failed).toMatchObject({
      code: 'OMNIKV_INVARIANT_VIOLATED',
      states: [{ orders: { length: 3 } }],
    });
    const unsaved = await failureOf(
      simulate(
        shop(() => /x/),
        { command },
      ),
    );
    expect(unsaved.message).toContain('state.orders[0].tag is an instance of RegExp');
  });

  it('passes on the error of a wrong generator or option', async () => {
    await expect(simulate(bank, { command: () => Symbol() as never })).rejects.toThrow(
      'command is a symbol',
    );
    await expect(simulate(bank, { command: randomTransfer, seeds: 0 })).rejects.toThrow(
      'seeds is an integer from 1',
    );
  });
});
