/**
 * Records in an archive how far back it is to reach, so that an archiver without `--keep` deletes nothing
 * that the previous one has kept (Y68). The record's name has the time, and its content names the writer.
 */

import { errorIdOf } from '../../../core/base/errors.ts';
import { quantityOf, UNIT_MS } from '../../../core/base/text/quantities.ts';
import { DEFAULT_KEEP } from '../cluster/backup-config.ts';
import type { StoredObject } from '../object-store/store.ts';
import { lastTimeOf, objectsOf } from './model/contents.ts';
import { keepRecordName, keepRecordsIn } from './model/names.ts';
import type { Task } from './model/ports.ts';
import type { Catalog } from './read/catalog.ts';
import { keepRecordText, lastWriterOf } from './read/last-writer.ts';
import type { Context } from './write/context.ts';

export const DEFAULT_KEEP_MS = quantityOf(DEFAULT_KEEP, UNIT_MS);

/**
 * Returns the retention with which the archive was written, or undefined if it shows none but the default.
 *
 * Releases up to 0.10.0 store no record. Their archiver deletes a snapshot once the next one is older than
 * `--keep`, so an older second snapshot proves a longer retention. All that it has kept then stays.
 */
export function keepOf({ otherNames, contents }: Catalog): number | undefined {
  const recorded = keepRecordsIn(otherNames).at(-1);
  if (recorded !== undefined) return recorded.keepMs;
  const endMs = objectsOf(contents).reduce((max, each) => Math.max(max, lastTimeOf(each)), 0);
  const [firstMs = 0, secondMs = 0] = contents.snapshots.map(({ timeMs }) => endMs - timeMs);
  if (secondMs <= DEFAULT_KEEP_MS + UNIT_MS.d) return undefined;
  return Math.ceil(Math.max(firstMs, secondMs) / UNIT_MS.d) * UNIT_MS.d;
}

/**
 * Checks each new listing until the archiver is stopping, because a lifecycle rule may expire the record.
 * It waits for `isWriter`, so that a rival copy does not record itself as the writer.
 */
export function* maintainKeepRecord(context: Context, isWriter: () => boolean): Task {
  const { catalog, host, pace } = context;
  while (!host.isStopping() && !isWriter()) yield* host.sleep(pace.pollMs);
  for (let checked: readonly StoredObject[] | undefined; !host.isStopping();) {
    const listed = catalog.otherNames;
    try {
      if (listed !== checked) yield* storeRecord(listed, context);
      checked = listed;
    } catch (error) {
      catalog.checkWritable();
      // The other loops meet the same failure of the store, and report it.
      if (errorIdOf(error) === undefined && !host.isStopping()) throw error;
    }
    yield* host.sleep(pace.listMs);
  }
}

/** A store that denies deleting keeps the earlier records, so the one with the highest number counts. */
function* storeRecord(listed: readonly StoredObject[], context: Context): Task {
  const { catalog, writer, isAppendOnly = false } = context;
  const keepMs = Math.min(Math.ceil(context.keepMs), Number.MAX_SAFE_INTEGER);
  const records = keepRecordsIn(listed);
  const last = records.at(-1);
  if (
    last?.keepMs === keepMs &&
    (writer === undefined || writer === (yield* lastWriterOf(catalog)))
  )
    return;
  const name = keepRecordName({ number: (last?.number ?? 0) + 1, keepMs });
  const text = new TextEncoder().encode(keepRecordText(keepMs, writer));
  catalog.checkWritable();
  yield* catalog.store.put(name, (write) => write(text));
  for (const record of isAppendOnly ? [] : records) {
    catalog.checkWritable();
    yield* catalog.store.delete(keepRecordName(record));
  }
}
