/**
 * An operation as a line that `batch` and `shell` read back, and that people read in a log.
 */

import type { Value } from '../../core/client/index.js';
import type { Said } from './index.js';
import { quoteWord } from './line-syntax.js';
import { toJson } from '../terminal/output.js';
import { isValue, valueToJson } from '../terminal/render-value.js';
import { VERBS, print, toFlag, verbOf, type KeyOperation } from './index.js';

const KIND_FLAGS = { u64: [], text: ['--text'], bytes: ['--base64'] } as const;

/** Words; or an object, if values of different kinds stand in one operation. */
export function formatOperation(operation: KeyOperation): string {
  const verb = verbOf(operation);
  const said = print(operation);
  const values = Object.values(said).filter(isValue);
  const kinds = [...new Set(values.map(({ kind }) => kind))];
  if (kinds.length > 1) return toJson(toObject(verb, said));
  const { words, switches, options } = VERBS.get(verb)!;
  const flags = [...switches, ...options].flatMap((name) => {
    const value = said[name];
    if (value === undefined || value === false || words.includes(name)) return [];
    return value === true ? [toFlag(name)] : [toFlag(name), ...toWords(value)];
  });
  const typed = words.flatMap((name) => toWords(said[name]));
  return [verb, ...typed, ...kinds.flatMap((kind) => KIND_FLAGS[kind]), ...flags].join(' ');
}

function toWords(said: Said[string]): readonly string[] {
  if (said === undefined) return [];
  if (said instanceof Array) return said.map(quoteWord);
  return [quoteWord(isValue(said) ? typed(said) : String(said))];
}

function typed({ kind, value }: Value): string {
  return kind === 'bytes' ? Buffer.from(value).toString('base64') : String(value);
}

function toObject(verb: string, said: Said): Readonly<Record<string, unknown>> {
  const fields = Object.entries(said).map(([name, value]) => {
    return [name, isValue(value) ? valueToJson(value) : value];
  });
  return { op: verb, ...(Object.fromEntries(fields) as object) };
}
