/** Finds the function libraries in a snapshot. */

import {
  SAVED_NOTES_DATABASE,
  SETTINGS_DATABASE,
} from '../../../core/store/kv/model/format-constants.ts';
import { CODE_PREFIX, type OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import { piecesOf, type RedisKeysPart } from '../../../core/store/kv/redis/snapshot-parts.ts';
import { contentOf } from '../../redis/key-readers/piece-edits.ts';

/** A file of replaced keys has its libraries among its notes. */
export function* librariesIn(part: RedisKeysPart): Generator<OwnedLibrary, void> {
  if (part.db !== SETTINGS_DATABASE && part.db !== SAVED_NOTES_DATABASE) return;
  for (const { key, content } of piecesOf(part)) {
    if (!key.startsWith(CODE_PREFIX)) continue;
    const owner = key.slice(CODE_PREFIX.length);
    const { type, value } = contentOf(content);
    if (type === 'hash') for (const [, code] of value) yield { owner, code };
  }
}
