/**
 * Lets entries survive any ordinary transport (Z22).
 *
 * JSON, `structuredClone` and MessagePack all keep plain JSON data, and each alters something else. A body
 * with any other entry therefore also has the field `wireForms`, from which the receiver restores it. The
 * field is a getter, so it costs nothing unless a serialiser reads it.
 *
 * `JSON.stringify` throws at a bigint or a cycle, so such a body also has a hidden `toJSON`. That returns
 * the whole body as one string, which a program's own replacer and reviver leave alone.
 */

import {
  classOf,
  decodeTagged,
  encodeTagged,
  type EncodingRules,
} from '../../base/codec/tagged-json.ts';
import { OmnikvError, reasonOf } from '../../base/errors.ts';
import { isObject } from '../../base/json.ts';
import { isPlainData } from '../storage/format/copy-value.ts';
import type { Message, MessageBody } from '../omnipaxos/model/messages.ts';
import { mistake } from './argument-checks.ts';

/**
 * Null for plain JSON data, and otherwise the entry as text. Only the program's own replacer or codec can
 * carry an instance with methods. The form of an entry that holds one is the number of its `exoticValues`,
 * by which the receiver notices that the transport has lost some.
 */
type WireForm = null | string | number;

type Body = MessageBody<unknown> & { readonly wireForms?: unknown; readonly toJSON?: unknown };

interface WithBody {
  readonly body: object;
}

const ENCODED = 'encoded';
const SENT: EncodingRules = { keepsHoles: true };
/** A longer list is examined only if a serialiser reads it, which none does within one thread. */
const MAX_EXAMINED_ENTRIES = 4;
/** This ends the walk through a cyclic entry. */
const MAX_PLAIN_DEPTH = 16;
const ENCODABLE_CLASS = /^(Date|Map|Set|ArrayBuffer|DataView|\w+\d+(Clamped)?Array)$/;

const WIRE_FORMS: PropertyDescriptor = {
  get(this: Body): WireForm[] | undefined {
    const forms = entriesOf(this)?.map(wireFormOf);
    return forms?.some((form) => form !== null) === true ? forms : undefined;
  },
  enumerable: true,
  configurable: true,
};

function toJSON(this: Body): object {
  const entries = entriesOf(this) ?? [];
  if (entries.every(isPlainEntry)) return withoutForms(this);
  if (!exoticValues(entries).every(isEncodable)) return this;
  return { kind: ENCODED, text: encodeTagged(withoutForms(this), SENT) };
}

const TO_JSON: PropertyDescriptor = { value: toJSON, writable: true, configurable: true };
const WITH_TO_JSON: object = Object.defineProperty({}, 'toJSON', TO_JSON);

/**
 * Returns the body to send in place of `body`, which it may change. `original` has the same entries as
 * `body`, whose own may be copied only when they are read.
 */
export function withWireForms<T>(body: MessageBody<T>, original = body): MessageBody<T> {
  const entries = entriesOf(original);
  if (entries === undefined) return body;
  const isShort = entries.length <= MAX_EXAMINED_ENTRIES;
  if (isShort && entries.every(isPlainEntry)) return body;
  // Inheriting is several times faster than defining, but `assign` would force a deferred copy.
  const sent = isShort
    ? Object.assign(Object.create(WITH_TO_JSON) as object, body)
    : Object.defineProperty(body, 'toJSON', TO_JSON);
  return Object.defineProperty(sent, 'wireForms', WIRE_FORMS);
}

export function isEncoded(kind: unknown): boolean {
  return kind === ENCODED;
}

/** Undoes what a transport has done to the entries. The argument and the result may be malformed. */
export function asSent<Sent extends WithBody>(message: Sent): Sent {
  const body = (message as Partial<Sent> | undefined)?.body as Body | undefined;
  if (!isObject(body)) return message;
  if (body.toJSON === toJSON) return { ...message, body: withoutForms(body) };
  if (isEncoded(body.kind)) return { ...message, body: decode(Reflect.get(body, 'text'), 'text') };
  const forms = formsOf(body);
  if (forms === undefined) return message;
  const entries = entriesOf(body)?.map((entry, at) =>
    typeof forms[at] === 'string' ? decode(forms[at], 'wireForms') : entry,
  );
  const fields = body.kind === 'promise' ? { suffix: { ...body.suffix, entries } } : { entries };
  return { ...message, body: { ...withoutForms(body), ...fields } };
}

/** Whether the message is an AcceptDecide whose entries need neither `asSent` nor `checkInstances`. */
export function isIntactAcceptDecide(message: WithBody | undefined): boolean {
  const body = message?.body as Body | undefined;
  return body?.kind === 'acceptDecide' && (body.toJSON === toJSON || body.wireForms === undefined);
}

/** `copy` has passed the storage's codec, which may have rebuilt the instances that `arrived` lacks. */
export function checkInstances<T>(arrived: WithBody | undefined, copy: Message<T>): void {
  const body = arrived?.body as Body | undefined;
  const forms = isObject(body) && body.toJSON !== toJSON ? formsOf(body) : undefined;
  const isAltered = (form: unknown, at: number): boolean =>
    typeof form === 'number' && exoticValues(entriesOf(copy.body)?.[at]).length < form;
  if (forms?.some(isAltered) !== true) return;
  const message =
    'the network has altered an entry that holds a function or an instance with methods';
  throw new OmnikvError('OMNIKV_INVALID_ENTRY', message, {
    suggestions: [
      'Append plain data, or send messages with encodeMessage and a codec for your entries.',
    ],
  });
}

function entriesOf(body: Body): readonly unknown[] | undefined {
  const holder = (body.kind === 'promise' ? body.suffix : body) as
    | { entries?: unknown }
    | undefined;
  const entries = holder?.entries;
  return Array.isArray(entries) ? entries : undefined;
}

function formsOf(body: Body): readonly unknown[] | undefined {
  const forms = body.wireForms ?? undefined;
  if (forms === undefined) return undefined;
  if (Array.isArray(forms) && forms.length === entriesOf(body)?.length) return forms as unknown[];
  throw mistake('malformed message: body.wireForms');
}

/** Unlike a spread, this does not call the getter. */
function withoutForms(body: Body): object {
  const fields: Record<string, unknown> = {};
  for (const name of Object.keys(body))
    if (name !== 'wireForms') fields[name] = Reflect.get(body, name);
  return fields;
}

function decode(text: unknown, field: string): unknown {
  try {
    return decodeTagged(text as string);
  } catch (error) {
    throw mistake(`malformed message: body.${field}: ${reasonOf(error)}`);
  }
}

function wireFormOf(entry: unknown): WireForm {
  if (isPlainEntry(entry)) return null;
  const exotic = exoticValues(entry);
  return exotic.every(isEncodable) ? encodeTagged(entry, SENT) : exotic.length;
}

function isPlainEntry(entry: unknown): boolean {
  return isPlainJson(entry, 0);
}

/** Whether every transport keeps the value. */
function isPlainJson(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0);
  // UTF-8 cannot hold half of a surrogate pair.
  if (typeof value === 'string') return value.isWellFormed();
  if (!isObject(value)) return typeof value === 'boolean' || value === null;
  if (depth === MAX_PLAIN_DEPTH) return false;
  if (Array.isArray(value)) {
    if (value.constructor !== Array && classOf(value) !== 'Array') return false;
    for (const item of value) if (!isPlainJson(item, depth + 1)) return false;
    return true;
  }
  if (value.constructor !== Object && !(classOf(value) === 'Object' && isPlainData(value)))
    return false;
  for (const name in value) {
    // Some decoders rename the key `__proto__`.
    if (name === '__proto__' || !name.isWellFormed()) return false;
    if (!isPlainJson(value[name], depth + 1)) return false;
  }
  return true;
}

/** Lists the values inside `value` for whose types JSON has no notation, apart from undefined. */
function exoticValues(value: unknown, found: unknown[] = [], seen = new Set<object>()): unknown[] {
  if (!isObject(value)) {
    const isJson =
      typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
    if (!isJson && value !== null && value !== undefined) found.push(value);
  } else if (!seen.has(value)) {
    seen.add(value);
    const name = classOf(value);
    const hasFields = name === 'Array' || isPlainData(value);
    if (!hasFields) found.push(value);
    const isCollection = name === 'Map' || name === 'Set';
    const inner = isCollection ? (value as object as Iterable<unknown>) : [];
    for (const item of hasFields ? Object.values(value) : inner) exoticValues(item, found, seen);
  }
  return found;
}

/** Whether `encodeTagged` keeps the type of an exotic value. */
function isEncodable(value: unknown): boolean {
  if (!isObject(value)) return typeof value !== 'function' && typeof value !== 'symbol';
  const name = classOf(value);
  if (name === 'Buffer') return ArrayBuffer.isView(value);
  return ENCODABLE_CLASS.test(name) && Object.prototype.toString.call(value) === `[object ${name}]`;
}
