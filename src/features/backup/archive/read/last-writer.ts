/** Reads who has written an archive last, which the content of its retention record says (Y68). */

import { errorIdOf } from '../../../../core/base/errors.ts';
import { keepRecordName, keepRecordsIn } from '../model/names.ts';
import type { Task } from '../model/ports.ts';
import type { Catalog } from './catalog.ts';

export function keepRecordText(keepMs: number, writer: string | undefined): string {
  const second = writer === undefined ? '' : `Its writer is ${writer}\n`;
  return `This archive is kept for ${keepMs} ms.\n${second}`;
}

/** Undefined if the record cannot be read, or is from a release up to 0.11.0, which names no writer. */
export function* lastWriterOf({ store, otherNames }: Catalog): Task<string | undefined> {
  const record = keepRecordsIn(otherNames).at(-1);
  if (record === undefined) return undefined;
  const source = store.get(keepRecordName(record));
  const decoder = new TextDecoder();
  let text = '';
  try {
    for (let chunk; (chunk = yield* source.next()) !== undefined;)
      text += decoder.decode(chunk, { stream: true });
  } catch (error) {
    if (errorIdOf(error) === undefined) throw error;
  } finally {
    source.close();
  }
  return /^Its writer is (.+)\n/m.exec(text)?.[1];
}
