/** The state of the standard libraries. Scripts share the libraries, so the host supplies it for each run. */

import { allocate, charge } from './meter.ts';

/** A run replaces the settings and never changes them in place, so the host can return to earlier ones. */
export interface RunState {
  /** The state of `math.random`. */
  random?: bigint | undefined;
  cjson?: object | undefined;
  /** A host that keeps tables between runs must keep this with them, because an address is a key's hash. */
  addresses?: Addresses | undefined;
}

/** An address is arbitrary, so undoing a run need not take back the ones that it has given out. */
export class Addresses {
  readonly known = new WeakMap<object, number>();
  count = 0;
}

export const running: { state: RunState } = { state: {} };

/** Numbers tables and functions in the order in which the script first prints or hashes them. */
export function addressOf(object: object): number {
  const addresses = (running.state.addresses ??= new Addresses());
  charge(6);
  let address = addresses.known.get(object);
  if (address === undefined) {
    charge(12);
    allocate(64);
    address = ++addresses.count;
    addresses.known.set(object, address);
  }
  return address;
}
