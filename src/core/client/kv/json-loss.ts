/** Finds the data that a conversion to JSON, or a decoding and a later write, would lose. */

import { types } from 'node:util';

import { nameOf } from './call-check.ts';

/** A field name, or any item of an array. An update may reorder items, so they have no index. */
type Step = string | typeof ANY_ITEM;

/** Describes what a write of this JSON text would drop, or returns undefined. */
export type LossCheck = (written: string) => string | undefined;

const ANY_ITEM = 0;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
/** Every integer with fewer digits is exact as a number. */
const LONG_INTEGER = /\d{16}/;

/**
 * A replacer for `JSON.stringify`, which throws where that function would store `{}` or `null` for
 * a value. It sees the result of `toJSON`, so a Date or a class can still choose its own form.
 */
export function rejectLoss(this: unknown, field: string, value: unknown): unknown {
  const lost = describeLoss(value, this as Record<string, unknown>, field);
  if (lost === undefined) return value;
  const place = field === '' ? '' : ` at ${JSON.stringify(field)}`;
  throw new TypeError(`JSON would lose ${lost}${place}`);
}

function describeLoss(
  value: unknown,
  holder: Record<string, unknown>,
  field: string,
): string | undefined {
  switch (typeof value) {
    case 'number':
      return Number.isFinite(value) ? undefined : String(value);
    case 'object':
      if (value !== null) return describeObject(value);
      return types.isDate(holder[field]) ? 'an invalid Date' : undefined;
    case 'undefined':
    case 'function':
    case 'symbol':
      // JSON omits such a field of an object, but turns such an item into null.
      return Array.isArray(holder) ? nameOf(value) : undefined;
    default:
      return undefined;
  }
}

function describeObject(value: object): string | undefined {
  if (typeof (value as Partial<PromiseLike<unknown>>).then === 'function')
    return 'a promise, which lacks an await,';
  if (Array.isArray(value) || types.isBoxedPrimitive(value)) return undefined;
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (tag === 'Object') return undefined;
  const hidesContent =
    types.isMap(value) ||
    types.isSet(value) ||
    Error.isError(value) ||
    ArrayBuffer.isView(value) ||
    Object.keys(value).length === 0;
  return hidesContent ? `the ${tag}` : undefined;
}

/**
 * Compares stored JSON with its decoded value: a schema strips the fields that it does not know,
 * and `JSON.parse` rounds long integers. This must run before the program can change `decoded`.
 */
export function lossCheckOf(stored: string, decoded: unknown): LossCheck {
  const paths = new Map<string, readonly Step[]>();
  findStripped(JSON.parse(stored), decoded, [], (path) => paths.set(JSON.stringify(path), path));
  const rounded = longIntegersIn(stored).find((digits) => String(Number(digits)) !== digits);
  return (written) => {
    if (rounded !== undefined && longIntegersIn(written).length > 0)
      return `the last digits of ${rounded}`;
    if (paths.size === 0) return undefined;
    const value: unknown = JSON.parse(written);
    const path = [...paths.values()].find((each) => isDropped(value, each));
    return path && `the field ${path.map((step) => step || '*').join('.')}`;
  };
}

function longIntegersIn(json: string): readonly string[] {
  if (!LONG_INTEGER.test(json)) return [];
  return (json.match(STRING_OR_NUMBER) ?? []).filter(
    (token) => /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)),
  );
}

function findStripped(
  stored: unknown,
  decoded: unknown,
  path: readonly Step[],
  report: (path: readonly Step[]) => void,
): void {
  if (Array.isArray(stored) && Array.isArray(decoded)) {
    const inner: readonly Step[] = [...path, ANY_ITEM];
    for (const [at, item] of stored.entries()) findStripped(item, decoded[at], inner, report);
  } else if (isRecord(stored) && isRecord(decoded)) {
    const fields = types.isMap(decoded) ? decoded : undefined;
    for (const [name, value] of Object.entries(stored)) {
      const isKept = fields === undefined ? name in decoded : fields.has(name);
      if (!isKept) report([...path, name]);
      else if (typeof value === 'object')
        findStripped(value, fields?.get(name) ?? decoded[name], [...path, name], report);
    }
  }
}

/** A field is not dropped if the program has removed the whole object that held it. */
function isDropped(written: unknown, path: readonly Step[]): boolean {
  let holders = [written];
  for (const step of path.slice(0, -1)) {
    holders = holders.flatMap((holder): unknown[] => {
      if (step === ANY_ITEM) return Array.isArray(holder) ? holder : [];
      return isRecord(holder) && Object.hasOwn(holder, step) ? [holder[step]] : [];
    });
  }
  const records = holders.filter(isRecord);
  return records.length > 0 && !records.some((record) => Object.hasOwn(record, path.at(-1)!));
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
