/** `simulate` passes correct machines and releases, and names the command at which another one fails. */

import { randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';

import { defineMachine, type Machine } from '../../../../src/index.ts';
import { simulate, SimulationError, type SeededRandom } from '../../../../src/lab/testing/index.ts';
import { sweep } from '../../../support/sweep.ts';
import { bank, randomTransfer, TOTAL } from './machines.ts';
import * as ledger from './releases.ts';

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

  it('passes clocks and random values, repeats them by the seed, and restores the globals', async () => {
    const globals = () => [Date, Reflect.get(Date, 'now'), Math.random, setTimeout];
    const before = globals();
    const tagsOf = async (): Promise<unknown> => {
      const tag = () => [new Date(), Math.random(), randomUUID().length, Temporal.Now.timeZoneId()];
      let last: Orders | undefined;
      await simulate(shop(tag), { command, seed: 1, check: (state) => void (last = state) });
      expect(last!.orders.length).toBeGreaterThan(1);
      return last;
    };
    expect(await tagsOf()).toEqual(await tagsOf());
    expect(globals()).toEqual(before);
  });

  it('deploys and rolls back releases, of which the older one cannot save the newer state', async () => {
    const options = { command: ledger.randomPayment, check: ledger.checkLedger, seeds: 1 };
    const summary = await simulate([ledger.savingFirst, ledger.savingFees], options);
    expect(Math.min(summary.applied, summary.threw)).toBeGreaterThan(0);
  });

  it('names an older release that cannot handle the state of a newer one', async () => {
    const newer = shop(() => 0, { apply: (state) => state.orders.push(null as never) });
    const older = shop(() => 0, {
      save: (state) => state,
      restore: ({ orders }: Orders) => ({ orders: orders.map(({ item, tag }) => ({ item, tag })) }),
    });
    const error = await failureOf(simulate([older, newer], { command }));
    expect(error.code).toBe('OMNIKV_INVALID_MACHINE');
    expect(error.message).toMatch(/threw in restore\(\).*\n.*release 1 of 2/);
  });

  it('fails the newest release if it drops stored data without a higher revision', async () => {
    const options = { command: ledger.randomPayment };
    const error = await failureOf(simulate([ledger.withFees, ledger.savingFirst], options));
    expect(error.message).toMatch(/state\.fees.*raise the revision/);
    const raised = { ...ledger.savingFirst, revision: 1 };
    await simulate([ledger.withFees, raised], { ...options, seed: error.seed });
  });

  it('catches a field that save omits, and a timer', async () => {
    const forgetful = shop((state) => state.orders.at(-1)?.item, {
      save: ({ orders }) => orders.map(({ tag }) => tag),
      restore: (tags: unknown[]) => ({ orders: tags.map((tag) => ({ item: 0, tag })) }),
    });
    const error = await failureOf(simulate(forgetful, { command }));
    expect(error.message).toContain(`at log index ${error.index}`);
    expect(error.message).toContain('a restart would lose');
    const late = shop(() => void setTimeout(() => undefined));
    const { message } = await failureOf(simulate(late, { command, seed: 1 }));
    expect(message).toMatch(/the machine called setTimeout\(\) at .*simulate\.slow\.test\.ts:\d+/);
  });

  it('reports a failed check, and a state that cannot be saved', async () => {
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
    await expect(simulate([bank, ledger.first], { command: randomTransfer })).rejects.toThrow(
      'releases that have the same name',
    );
  });
});
