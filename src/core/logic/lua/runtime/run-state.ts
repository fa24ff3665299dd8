/** State that lasts for one run of a script. Libraries are shared, so they keep their state here. */

import { allocate, charge } from './meter.js';

const states = new Map<() => unknown, unknown>();

/** Returns a function that gives the running script's instance, which is created on first use. */
export function perRun<State extends object>(create: () => State): () => State {
  return () => {
    let state = states.get(create) as State | undefined;
    if (state === undefined) {
      state = create();
      states.set(create, state);
    }
    return state;
  };
}

export function clearRunState(): void {
  if (states.size > 0) states.clear();
}

const addresses = perRun(() => new Map<object, number>());

/** Numbers tables and functions in the order in which the script first prints or hashes them. */
export function addressOf(object: object): number {
  const known = addresses();
  charge(6);
  let address = known.get(object);
  if (address === undefined) {
    charge(12);
    allocate(64);
    address = known.size + 1;
    known.set(object, address);
  }
  return address;
}
