/** `--vs` names what omnikv is measured against. */

import { expect, it } from 'vitest';

import { systemsAgainst } from '../../bench/systems/systems.ts';

function namesAgainst(list: string): readonly string[] {
  return systemsAgainst(list).map(({ system }) => system.name);
}

it('lists omnikv first, and then each other system once in the given order', () => {
  expect(namesAgainst('etcd,skeleton,etcd')).toEqual(['omnikv', 'etcd', 'skeleton']);
});

it('omnikv can be measured alone', () => {
  expect(namesAgainst('')).toEqual(['omnikv']);
});

it('rejects an unknown system, and lists the known ones', () => {
  expect(() => systemsAgainst('etcd,oracle')).toThrow(/oracle: expected one of skeleton, etcd, /);
});
