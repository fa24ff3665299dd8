/**
 * The objects that count as data and contain no other object: dates, typed arrays and Temporal's
 * values. Their text is stored in the log and in snapshots, so it never changes.
 */

import { types } from 'node:util';

interface Leaf {
  /** Whether the object really is one, and not an instance of a class with the same name. */
  is(value: object): boolean;
  textOf(value: object): string;
  parse(text: string): object;
  copy(value: object): object;
}

type Construct = new (...parameters: unknown[]) => object;

interface TemporalClass extends Construct {
  readonly prototype: { toString(options?: object): string };
  from(source: unknown): object;
}

const TYPED_ARRAYS = [
  'Int8Array',
  'Uint8Array',
  'Uint8ClampedArray',
  'Int16Array',
  'Uint16Array',
  'Int32Array',
  'Uint32Array',
  'Float16Array',
  'Float32Array',
  'Float64Array',
  'BigInt64Array',
  'BigUint64Array',
];
const DURATION_FIELDS = [
  'years',
  'months',
  'weeks',
  'days',
  'hours',
  'minutes',
  'seconds',
  'milliseconds',
  'microseconds',
  'nanoseconds',
];
const ISO_DATE = /^([+-]?\d+)-(\d+)-(\d+)\[u-ca=(.+)\]$/;

const DATE: Leaf = {
  is: types.isDate,
  textOf: (date) => String((date as Date).getTime()),
  parse: (text) => new Date(Number(text)),
  copy: (date) => new Date((date as Date).getTime()),
};

/** The memory of a typed array, which is shared and not copied. */
export function bytesOf(view: object): Buffer {
  const { buffer, byteOffset, byteLength } = view as ArrayBufferView;
  return byteLength === 0 ? Buffer.alloc(0) : Buffer.from(buffer, byteOffset, byteLength);
}

/** Each array gets its own memory, because Node's pool would expose one Buffer through another. */
function typedArray(tag: string, wrap: (memory: ArrayBuffer) => object): Leaf {
  return {
    is: (view) => types.isTypedArray(view) && view[Symbol.toStringTag] === tag,
    textOf: (view) => bytesOf(view).toString('base64'),
    parse: (text) => wrap(new Uint8Array(Buffer.from(text, 'base64')).buffer),
    copy: (view) => wrap(new Uint8Array(bytesOf(view)).buffer),
  };
}

/** Without `overrides`, the text is the value's ISO 8601 form. */
function temporal(
  name: string,
  overrides: {
    textOf?: (value: object) => string;
    parse?: (Class: TemporalClass, text: string) => object;
  } = {},
): [string, Leaf] {
  // Node can be built without Temporal, so the class is looked up only when it is needed.
  const classNow = (): TemporalClass =>
    Reflect.get(Reflect.get(globalThis, 'Temporal') as object, name) as TemporalClass;
  const isoOf = (value: object): string =>
    classNow().prototype.toString.call(value, { calendarName: 'always' });
  const textOf = overrides.textOf ?? isoOf;
  const parse = (text: string): object =>
    overrides.parse?.(classNow(), text) ?? classNow().from(text);
  const is = (value: object): boolean => {
    try {
      return isoOf(value) !== '';
    } catch {
      return false;
    }
  };
  return [name, { is, textOf, parse, copy: (value) => parse(textOf(value)) }];
}

function joinFields(fields: readonly string[]): (value: object) => string {
  return (value) => fields.map((field) => String(Reflect.get(value, field))).join(' ');
}

function isoDateOf(text: string): { year: number; month: number; day: number; calendar: unknown } {
  const [, year, month, day, calendar] = ISO_DATE.exec(text)!;
  return { year: Number(year), month: Number(month), day: Number(day), calendar };
}

/** The leaves by the name of their class. Parsing depends on no rules of time zones or calendars. */
export const LEAVES: ReadonlyMap<string, Leaf> = new Map([
  ['Date', DATE],
  ['Buffer', typedArray('Uint8Array', (memory) => Buffer.from(memory))],
  ...TYPED_ARRAYS.map((name): [string, Leaf] => [
    name,
    typedArray(name, (memory) => new (Reflect.get(globalThis, name) as Construct)(memory)),
  ]),
  temporal('Instant'),
  temporal('PlainDate'),
  temporal('PlainTime'),
  temporal('PlainDateTime'),
  temporal('PlainYearMonth', {
    parse(Class, text) {
      const { year, month, day, calendar } = isoDateOf(text);
      return new Class(year, month, calendar, day);
    },
  }),
  temporal('PlainMonthDay', {
    parse(Class, text) {
      const { year, month, day, calendar } = isoDateOf(text);
      return new Class(month, day, calendar, year);
    },
  }),
  temporal('ZonedDateTime', {
    textOf: joinFields(['epochNanoseconds', 'timeZoneId', 'calendarId']),
    parse(Class, text) {
      const [nanoseconds, zone, calendar] = text.split(' ');
      return new Class(BigInt(nanoseconds!), zone, calendar);
    },
  }),
  // The ISO form would turn 1,500 milliseconds into 1 second and 500 milliseconds.
  temporal('Duration', {
    textOf: joinFields(DURATION_FIELDS),
    parse: (Class, text) => new Class(...text.split(' ').map(Number)),
  }),
]);
