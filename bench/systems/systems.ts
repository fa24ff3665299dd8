/** The systems that can be measured. */

import { omnikv } from '../omnikv/omnikv-system.ts';
import { etcd, etcdTuned } from '../peers/etcd-system.ts';
import { skeleton } from '../skeleton/skeleton-system.ts';
import type { System } from './system.ts';

export interface MeasuredSystem {
  readonly system: System;
  /** The path of the driver's module, relative to bench/. */
  readonly driver: string;
}

export function driverUrlOf({ driver }: Pick<MeasuredSystem, 'driver'>): string {
  return new URL(`../${driver}`, import.meta.url).href;
}

export const omnikvAlone: MeasuredSystem = { system: omnikv, driver: 'omnikv/driver.ts' };

const OTHERS: readonly MeasuredSystem[] = [
  { system: skeleton, driver: 'skeleton/driver.ts' },
  { system: etcd, driver: 'peers/etcd-driver.ts' },
  { system: etcdTuned, driver: 'peers/etcd-driver.ts' },
];

/**
 * Returns omnikv, followed by the systems in a list such as "etcd,skeleton", without duplicates.
 */
export function systemsAgainst(list: string): readonly MeasuredSystem[] {
  const names = new Set(list.split(',').filter((name) => name !== ''));
  const others = [...names].map((name) => {
    const found = OTHERS.find(({ system }) => system.name === name);
    if (found !== undefined) return found;
    const known = OTHERS.map(({ system }) => system.name).join(', ');
    throw new Error(`--vs ${name}: expected one of ${known}`);
  });
  return [omnikvAlone, ...others];
}
