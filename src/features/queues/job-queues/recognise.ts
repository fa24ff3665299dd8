/** Finds the queues of the known job libraries among lists, sorted sets and streams. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import type { Candidate, JobQueue, Recogniser } from './model/declaration.ts';
import { remembering, type KeyReader } from './model/key-reader.ts';
import { RECOGNISERS } from './libraries.ts';

/** The samples of this many keys are in memory at once. */
const KEYS_PER_ROUND = 200;

export interface Recognition<Key> {
  readonly queues: readonly JobQueue[];
  /** The keys that belong to no known library. */
  readonly unrecognised: readonly Key[];
}

/** The queue of a key, or undefined if no known library has written it. */
export type Owner = Awaited<ReturnType<Recogniser>>;

/** Takes keys of the database that `keys` reads. One key of a queue usually suffices to find all others. */
export async function recogniseQueues<Key extends Candidate>(
  candidates: readonly Key[],
  keys: KeyReader,
): Promise<Recognition<Key>> {
  return groupByOwner(candidates, await ownersOf(candidates, keys));
}

export async function ownersOf(
  candidates: readonly Candidate[],
  keys: KeyReader,
): Promise<Owner[]> {
  const owners: Owner[] = [];
  while (owners.length < candidates.length) {
    const round = candidates.slice(owners.length, owners.length + KEYS_PER_ROUND);
    const reader = remembering(keys);
    owners.push(...(await Promise.all(round.map((found) => ownerOf(found, reader)))));
  }
  return owners;
}

/** `owners` has the owner of each candidate. */
export function groupByOwner<Key extends Candidate>(
  candidates: readonly Key[],
  owners: readonly Owner[],
): Recognition<Key> {
  const queues = new Map<ByteString, JobQueue>();
  for (const owner of owners) if (typeof owner === 'object') addQueue(queues, owner);
  const owned = new Set(queues.values().flatMap(keysOfQueue).map(idOfKey));
  return {
    queues: [...queues.values()],
    unrecognised: candidates.filter(
      (found, at) => owners[at] === undefined && !owned.has(idOfKey(found)),
    ),
  };
}

/** Two keys of one queue can each prove different stores, so a queue keeps those that it had. */
export function addQueue(queues: Map<ByteString, JobQueue>, queue: JobQueue): void {
  const old = queues.get(queue.name);
  const stores = old?.library === queue.library ? [...old.stores, ...queue.stores] : queue.stores;
  const byKey = new Map(stores.map((store) => [store.key, store]));
  queues.set(queue.name, { ...queue, stores: [...byKey.values()] });
}

export function keysOfQueue({ stores, bookkeeping }: JobQueue): Candidate[] {
  return [...stores, ...bookkeeping];
}

async function ownerOf(found: Candidate, keys: KeyReader): Promise<Owner> {
  for (const recognise of RECOGNISERS) {
    const owner = await recognise(found, keys);
    if (owner !== undefined) return owner;
  }
  return undefined;
}

function idOfKey({ key, type }: Candidate): string {
  return `${type} ${key}`;
}
