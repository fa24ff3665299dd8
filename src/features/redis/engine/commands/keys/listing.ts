/**
 * The commands that find keys. They pass the literal prefix of their pattern to the database, which
 * checks it against the prefix of the user's credential.
 */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { MAX_SCAN_LIMIT } from '../../../../../core/base/limits.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { NO_KEYS, readCommand, type Command, type Context } from '../../model/command.ts';
import { Glob } from '../../model/glob.ts';
import type { Reply } from '../../model/reply.ts';
import { reserveItems } from '../common/costs.ts';
import { boundedPage, cursorOf, scanOptionsOf } from '../common/scanning.ts';
import { typeOf } from './keys.ts';

/** Each page is a round trip to a quorum, so a smaller COUNT is raised to this. */
const MIN_PAGE_KEYS = 1_000;

export const LISTING_COMMANDS: readonly Command[] = [
  readCommand('scan', -2, scan, { keys: NO_KEYS }),
  // KEYS pattern
  readCommand('keys', 2, listKeys, { keys: NO_KEYS, hints: ['@dangerous'] }),
  // RANDOMKEY
  readCommand('randomkey', 1, (_, { db }) => db.randomKey() ?? null, { keys: NO_KEYS }),
];

/** SCAN cursor [MATCH pattern] [COUNT count] [TYPE type] */
function scan(args: ArgumentCursor, context: Context): Reply {
  const { db } = context;
  const cursor = cursorOf(args.next());
  const { glob, count, type } = scanOptionsOf(args, 'keys');
  const { prefix } = glob;
  const page = boundedPage(
    context,
    Math.max(count, MIN_PAGE_KEYS),
    (limit) => db.page(cursor, limit, prefix),
    (key) => key.length,
  );
  const matching = db.withoutOverdue(page.items.filter((key) => glob.matches(key, context)));
  const keys =
    type === undefined ? matching : matching.filter((key) => typeOf(db.get(key)) === type);
  return [String(page.cursor), keys];
}

function listKeys(args: ArgumentCursor, context: Context): Reply {
  const glob = new Glob(args.next());
  const { prefix } = glob;
  const keys: ByteString[] = [];
  let cursor = 0;
  do {
    const page = context.db.page(cursor, MAX_SCAN_LIMIT, prefix);
    const matching = context.db.withoutOverdue(
      page.items.filter((key) => glob.matches(key, context)),
    );
    reserveItems(context, matching.length, 1);
    // The tables store keys outside the heap, so each listed key is a copy.
    context.allocate(matching.reduce((sum, key) => sum + key.length, 0));
    for (const key of matching) keys.push(key);
    cursor = page.cursor;
  } while (cursor !== 0);
  return context.items('array', keys.length, keys);
}
