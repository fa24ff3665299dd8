/** The commands with which `omnikv import` compares, stores and exchanges libraries. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import {
  REPLACEMENT_DATABASE,
  SETTINGS_DATABASE,
} from '../../../../../core/store/kv/model/format-constants.ts';
import {
  CODE_PREFIX,
  INDEX_PREFIX,
  OWNERS_NOTE,
  SHARED,
} from '../../../../../core/store/kv/redis/libraries.ts';
import { HIDDEN } from '../../batch/hidden-commands.ts';
import { Catalog, ownerOf } from '../../functions/catalog.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { hiddenCommand, type Command, type Context } from '../../model/command.ts';
import { DiscardError } from '../../model/errors.ts';
import { OK, type Reply } from '../../model/reply.ts';
import { checkWriter, isRestricted } from '../../model/rights.ts';

/** What a restricted credential imports is private to it, like what it loads (G62). */
function ownerIn(args: ArgumentCursor, { rights }: Context): ByteString {
  const owner = args.next();
  if (owner === SHARED) return ownerOf(rights);
  if (!isRestricted(rights)) return owner;
  throw new DiscardError('NOPERM the libraries of users need a credential without a prefix');
}

function read(args: ArgumentCursor, context: Context): Reply {
  return [...new Catalog(context, ownerIn(args, context)).codes().values()];
}

function store(args: ArgumentCursor, context: Context): Reply {
  checkWriter(context.rights);
  const owner = ownerIn(args, context);
  const isStaged = context.db.index === REPLACEMENT_DATABASE;
  new Catalog(context, owner, isStaged ? REPLACEMENT_DATABASE : SETTINGS_DATABASE).store(
    args.rest(),
  );
  if (isStaged) context.db.edit(OWNERS_NOTE, 'set', { kind: 'setAdd', member: owner });
  return OK;
}

/** Afterwards the notes have the previous libraries, which are saved with the previous keys (G50). */
export function exchangeLibraries(context: Context): void {
  const notes = context.database(REPLACEMENT_DATABASE);
  const live = context.database(SETTINGS_DATABASE);
  for (const owner of notes.collection(OWNERS_NOTE, 'set')?.members() ?? []) {
    for (const key of [CODE_PREFIX + owner, INDEX_PREFIX + owner]) {
      // The limit of the staging area then applies to the copy, and not the quota of a full store.
      if (notes.has(key)) context.db = notes;
      live.copy(key, notes, 'previous');
      live.delete(key);
      notes.copy(key, live, key);
      notes.delete(key);
      notes.copy('previous', notes, key);
      notes.delete('previous');
    }
  }
}

export const LIBRARY_SERVICES: readonly Command[] = [
  hiddenCommand(HIDDEN.readLibraries, read),
  hiddenCommand(HIDDEN.storeLibraries, store, { audited: true }),
];
