/** The systems that can be measured. */

import { omnikv } from '../omnikv/omnikv-system.js';
import { etcd, etcdTuned } from '../peers/etcd-system.js';
import { skeleton } from '../skeleton/skeleton-system.js';
import type { System } from './system.js';

export interface MeasuredSystem {
  readonly system: System;
  /** The path of the driver's module, relative to bench/. */
  readonly driver: string;
}

export function driverUrlOf({ driver }: Pick<MeasuredSystem, 'driver'>): string {
  return new URL(`../${driver}`, import.meta.url).href;
}

export const omnikvAlone: MeasuredSystem = { system: omnikv, driver: 'omnikv/driver.js' };

const OTHERS: readonly MeasuredSystem[] = [
  { system: skeleton, driver: 'skeleton/driver.js' },
  { system: etcd, driver: 'peers/etcd-driver.js' },
  { system: etcdTuned, driver: 'peers/etcd-driver.js' },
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
