/** Turns the first read that meets cold storage into an error that names every object to thaw. */

import { reasonOf } from '../../../core/base/errors.ts';
import { failureOf, StoreError } from '../object-store/store.ts';
import type { Moment } from './model/plan-restore.ts';
import { adviseThaw, namesNeededFor } from './model/plan-thaw.ts';
import type { ArchiveStore } from './model/ports.ts';
import type { Catalog } from './read/catalog.ts';
import { runTask } from './real-store.ts';

/** A day of an append-only archive has 17,280 objects, and each read is a round trip. */
const PARALLEL_READS = 16;
const HOW_TO_THAW =
  'aws s3api restore-object thaws an object, which can take hours. Omit Days for the class INTELLIGENT_TIERING.';

/**
 * Rethrows the error, with advice for all `moments` if its cause is a cold object. A listing cannot
 * tell which objects are cold: it hides the tiers of Intelligent-Tiering, and a thawed object keeps
 * its class. Each needed object is therefore read.
 */
export async function explainCold(
  error: unknown,
  catalog: Catalog,
  moments: readonly Moment[],
): Promise<never> {
  if (failureOf(error) !== 'cold') throw error;
  const { contents, store } = catalog;
  const unread = [...new Set(moments.flatMap((moment) => namesNeededFor(contents, moment)))];
  const cold: string[] = [];
  const readOn = async (): Promise<void> => {
    for (let name = unread.pop(); name !== undefined; name = unread.pop())
      if (await isCold(store, name)) cold.push(name);
  };
  await Promise.all(Array.from({ length: PARALLEL_READS }, readOn));
  const suggestions = [...adviseThaw(store.location, cold), HOW_TO_THAW];
  throw new StoreError('cold', reasonOf(error), { suggestions });
}

async function isCold(store: ArchiveStore, name: string): Promise<boolean> {
  const source = store.get(name);
  try {
    await runTask(source.next());
    return false;
  } catch (error) {
    // During an outage each further read would wait for minutes, and the list would be incomplete.
    if (failureOf(error) === 'unavailable') throw error;
    return failureOf(error) === 'cold';
  } finally {
    source.close();
  }
}
