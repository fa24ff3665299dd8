/**
 * Formats an operation as a line, as `entries` shows it. `batch` and `shell` can parse the line if
 * it is an operation that users can type.
 */

import type { Value } from '../../core/client/index.ts';
import { formatSize, formatTtl } from '../base/units.ts';
import { toJson } from '../terminal/output.ts';
import { isValue, valueToJson } from '../terminal/render-value.ts';
import { toFlag, type Field, type FieldValue } from './fields.ts';
import { quoteWord } from './line-syntax.ts';
import type { PrintedForm } from './verb.ts';

const KIND_FLAGS = { u64: [], text: ['--text'], bytes: ['--base64'] } as const;

/** Returns words, or a JSON object if the operation has values of different kinds. */
export function formatRequest<R>(verb: PrintedForm<R>, request: R): string {
  const values = verb.valuesOf(request);
  const kinds = [
    ...new Set(
      Object.values(values)
        .filter(isValue)
        .map(({ kind }) => kind),
    ),
  ];
  if (kinds.length > 1) {
    const fields = Object.entries(values).map(([name, value]) => [
      verb.flags[name]?.jsonName ?? name,
      isValue(value) ? valueToJson(value) : value,
    ]);
    return toJson(Object.fromEntries([['op', verb.name], ...fields]));
  }
  const words = Object.entries(verb.args).flatMap(([name, field]) => toWords(values[name], field));
  const flags = Object.entries(verb.flags).flatMap(([name, field]) => {
    const value = values[name];
    if (value === undefined || value === false || value === field.choices?.[0]) return [];
    return value === true ? [toFlag(name)] : [toFlag(name), ...toWords(value, field)];
  });
  flags.unshift(...kinds.flatMap((kind) => KIND_FLAGS[kind]));
  // '--node=2' is a flag even in quotes.
  const needsDashes = words.some((word) => /^['"]--/.test(word));
  return [verb.name, ...(needsDashes ? [...flags, '--', ...words] : [...words, ...flags])].join(
    ' ',
  );
}

function toWords(value: FieldValue | undefined, { type }: Field): readonly string[] {
  if (value === undefined) return [];
  if (typeof value === 'number' && type === 'ttl') return [formatTtl(value)];
  if (typeof value === 'number' && type === 'size') return [formatSize(value)];
  if (value instanceof Array) return value.map(quoteWord);
  return [quoteWord(isValue(value) ? typed(value) : String(value))];
}

function typed({ kind, value }: Value): string {
  return kind === 'bytes' ? Buffer.from(value).toString('base64') : String(value);
}
