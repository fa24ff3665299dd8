/** What a snapshot takes from the `initial()` of newer code. */

import { randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';

import { MachineApplication } from '../../../../src/features/machine/state/application/machine-application.ts';
import type { AnyMachine } from '../../../../src/features/machine/state/machine.ts';

type Fields = Record<string, unknown>;

/** The only command deletes the field that it names. */
function withFields(fields: Fields, more: Partial<AnyMachine> = {}): AnyMachine {
  return {
    name: 'fields/1',
    initial: () => ({ ...fields }),
    apply: (state: Fields, field: string) => Reflect.deleteProperty(state, field),
    ...more,
  };
}

function snapshotOf(application: MachineApplication): string {
  const parts = [...application.freeze().parts];
  return parts.map((part) => ('bytes' in part ? Buffer.from(part.bytes).toString() : '')).join('');
}

function loaded(machine: AnyMachine, from: MachineApplication | string): MachineApplication {
  const application = new MachineApplication(machine);
  application.beginLoading({});
  const bytes = Buffer.from(typeof from === 'string' ? from : snapshotOf(from));
  application.load({ kind: 'machineState', bytes });
  application.endLoading();
  return application;
}

function remove(application: MachineApplication, field: string): MachineApplication {
  application.execute({ kind: 'apply', command: JSON.stringify(field) }, 1);
  return application;
}

describe('a state from a snapshot', () => {
  const [old, next] = [
    withFields({ orders: 1, lock: 2 }),
    withFields({ orders: 5, lock: 2, refunds: [] }),
  ];

  it('gains the new fields, also for a dry run, but none that apply has deleted', () => {
    const application = loaded(next, remove(new MachineApplication(old), 'lock'));
    expect(application.current).toEqual({ orders: 1, refunds: [] });
    expect(application.dryRun().current).toEqual({ orders: 1, refunds: [] });
  });

  it('does not regain a deleted new field after a return to the old code', () => {
    const application = remove(loaded(next, new MachineApplication(old)), 'refunds');
    expect(loaded(next, loaded(old, application)).current).toEqual({ orders: 1, lock: 2 });
  });

  it('is the same whether it has met the new fields in one release or in two', () => {
    const [first, last] = [new MachineApplication(old), withFields({ a: 0, refunds: [] })];
    const headerOf = (application: MachineApplication) => snapshotOf(application).split('\n')[0];
    expect(headerOf(loaded(last, loaded(next, first)))).toBe(headerOf(loaded(last, first)));
  });

  it('keeps what restore has computed, and gains what restore has left undefined', () => {
    const restore = ({ orders, total, note }: Fields) => ({ orders, total: total ?? orders, note });
    const machine = withFields(
      { orders: 0, total: 0, note: '' },
      { save: (each) => each, restore },
    );
    const { current } = loaded(machine, new MachineApplication(old));
    expect(current).toEqual({ orders: 1, total: 1, note: '' });
  });

  it('gains no elements if it is an array', () => {
    const list = (...items: number[]) => withFields({}, { initial: () => items });
    expect(loaded(list(1, 2), new MachineApplication(list(1))).current).toEqual([1]);
  });

  it('is unchanged if the snapshot does not record its fields', () => {
    const application = loaded(next, '{"wallMs":0,"joined":[]}\n{"orders":7}');
    expect(application.current).toEqual({ orders: 7 });
    expect(loaded(next, application).current).toEqual({ orders: 7 });
  });

  it('has the first line that the formats page gives', () => {
    expect(snapshotOf(new MachineApplication(old))).toMatchInlineSnapshot(`
      "{"wallMs":0,"joined":[],"origin":106918052,"fields":["lock","orders"]}
      {"orders":1,"lock":2}"
    `);
  });
});

it.each([() => randomUUID(), () => new Date().getFullYear()])(
  'an initial state with the value %s is refused below level 10, unless the checks are off',
  (draw) => {
    const machine = withFields({}, { initial: () => ({ value: draw() }) });
    const application = new MachineApplication(machine);
    expect(() => application.runner).toThrow('two different states from initial()');
    expect(() => new MachineApplication({ ...machine, isChecked: false }).runner).not.toThrow();
  },
);
