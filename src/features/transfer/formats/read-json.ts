/**
 * Reads the formats that are JSON: records (as lines or in an array), one object that maps keys to
 * values, `etcdctl get -w json`, `consul kv export`, and the --json output of `scan` and `export`.
 */

import { isUtf8 } from 'node:buffer';

import { advice, again, omnikv } from '../../../core/base/advice/index.ts';
import type { Value } from '../../../core/store/kv/model/value.ts';
import { recordCountOfText, timesOf } from './export-fields.ts';
import { JsonParser, type JsonHandler, type JsonMember, type JsonNode } from './json-parser.ts';
import { fieldOf, plainOfMembers, valueOfBytes, valueOfJson } from './json-value.ts';
import {
  bytesOfBase64,
  droppedExpiry,
  FormatError,
  holdsExpiry,
  MAX_RECORD_LENGTH,
  MAX_REDIS_RECORD_LENGTH,
  quoted,
  ttlOfText,
  type ColumnChoice,
  type KeyRecord,
  type RecordSink,
} from './record.ts';
import { pieceOfJson } from './redis-record.ts';
import type { TextChunks } from './text-input.ts';

/** The shape `json` means records with a key field and a value field. */
export type JsonShape = 'json' | 'json-object' | 'etcd' | 'consul';

export interface JsonChoice extends ColumnChoice {
  /** If undefined, the shape is `json` if a column is chosen, and is otherwise detected. */
  readonly shape?: JsonShape | undefined;
  /**
   * If true, a record's fields never identify it as one of etcd or Consul, whose values are base64.
   * A whole etcd response is still recognised by its header.
   */
  readonly isLiteral?: boolean;
  /** What the name of the file or of the format says: one JSON `document`, or JSON `lines`. */
  readonly layout?: 'document' | 'lines' | undefined;
}

/**
 * While the shape is unknown, an outermost object with more members than this is taken for a map of
 * keys to values, and is not held in memory.
 */
const MAX_RECORD_FIELDS = 32;
const AS_MAP = '--format json-object stores each member of an object under its name';
const OWN_FIELDS = ['op', 'ttlms', 'ttlfrom', 'exportedrecords'];
const ETCD_FIELDS = ['create_revision', 'mod_revision', 'version', 'lease'];
const CONSUL_FIELDS = 'flags session lockindex createindex modifyindex namespace partition'.split(
  ' ',
);
const ETCD_MEMBERS = ['header', 'kvs', 'more', 'count'];
const SCAN_MEMBERS = ['ok', 'items', 'hasMore', 'isComplete', 'notes'];
const BASE64 = /^[A-Za-z\d+/]*={0,2}$/;
const RECORD_ADVICE = [
  'A record is {"key":"city","value":"Berlin"}; --key-column and --value-column name other fields.',
  AS_MAP,
];

/** The flags with which Consul's clients mark a lock and a semaphore. */
const CONSUL_LOCKS: readonly unknown[] = ['3304740253564472344', '16210313421097356768'];
const NO_VALUES = `the keys of a listing without values, as --keys-only writes it; if all values are empty, jq '.kvs[].value = ""' says so`;

export class RedisRecordError extends FormatError {}

/** Returns the shape that was found. */
export async function readJson(
  chunks: TextChunks,
  choice: JsonChoice,
  sink: RecordSink,
): Promise<JsonShape> {
  const reader = new JsonReader(choice, sink);
  const parser = new JsonParser(reader);
  for await (const chunk of chunks) parser.write(chunk);
  parser.end();
  reader.end();
  if (reader.base64.isLikely && choice.shape === undefined && choice.isLiteral !== true) {
    sink.note(
      'all values look like base64, and are stored as they are written; --format consul decodes the values of records, and --format etcd also their keys',
    );
  }
  return reader.shape ?? 'json';
}

/** The records of one line of JSON: none for the summary of `export --json`. Throws FormatError. */
export function readJsonLine(text: string): readonly KeyRecord[] {
  const records: KeyRecord[] = [];
  const reject = (message: string): never => {
    throw new FormatError(1, message);
  };
  const sink: RecordSink = {
    add: (record) => records.push(record),
    addPiece: () => {
      throw new RedisRecordError(
        1,
        'a Redis record cannot be part of a list of operations',
        advice`to read an export that has Redis keys: ${again({ format: 'jsonl' })}`,
      );
    },
    note: reject,
    unsupported: reject,
    partial: () => reject('the line is only one page of a listing'),
    expect: () => undefined,
  };
  const parser = new JsonParser(new JsonReader({ shape: 'json' }, sink));
  parser.write(text);
  parser.end();
  return records;
}

class JsonReader implements JsonHandler {
  shape: JsonShape | undefined;
  readonly base64 = new Base64Hint();
  readonly #choice: JsonChoice;
  readonly #sink: RecordSink;
  /** The members of the outermost object while it may still be a record. */
  #held: JsonMember[] | undefined;
  #line = 1;
  #hasList = false;
  /** A first object that has further members besides those of a record, until the input shows which it is. */
  #undecided: readonly JsonMember[] | undefined;
  /**
   * The etcd keys without a value, until a key with one follows. etcd omits an empty value, so only a
   * listing without any value is taken for the output of `--keys-only`.
   */
  #valueless: { readonly key: string; readonly line: number }[] | undefined = [];

  constructor(choice: JsonChoice, sink: RecordSink) {
    const hasColumns = choice.keyColumn !== undefined || choice.valueColumn !== undefined;
    this.shape = choice.shape ?? (hasColumns ? 'json' : undefined);
    this.#choice = choice;
    this.#sink = sink;
  }

  beginDocument(kind: 'array' | 'object', line: number): void {
    if (this.#undecided !== undefined) this.#addObject(this.#undecided, this.#line);
    this.#undecided = undefined;
    if (this.shape === 'json-object' && this.#choice.shape === undefined) {
      const message = 'the file has several JSON objects, and the first has no "key" and "value"';
      throw new FormatError(line, message, ...RECORD_ADVICE);
    }
    this.#held = kind === 'object' && this.shape !== 'json-object' ? [] : undefined;
    this.#line = line;
    this.#hasList = false;
  }

  isStreamed(name: string): boolean {
    if (this.#held === undefined) return false;
    if (name === 'kvs' && (this.shape === 'etcd' || isEtcdResponse(this.#held))) {
      this.shape = 'etcd';
    } else if (name !== 'items' || !isOk(this.#held)) return false;
    this.#hasList = true;
    return true;
  }

  maxLength(members: readonly JsonMember[] | undefined): number {
    return isRedisRecord(members ?? this.#held ?? []) ? MAX_REDIS_RECORD_LENGTH : MAX_RECORD_LENGTH;
  }

  member(member: JsonMember): void {
    if (this.#held === undefined) this.#addMember(member);
    else if (this.#held.push(member) > MAX_RECORD_FIELDS && this.shape === undefined) {
      this.#becomeMap(this.#held);
    }
  }

  item(node: JsonNode): void {
    if (node.kind === 'object' && this.shape === 'json-object') {
      for (const member of node.members) this.#addMember(member);
    } else if (node.kind === 'object') this.#addObject(node.members, node.line);
    else if (node.kind === 'array' && node.members.length === 2) {
      const [key, value] = node.members.map((member) => member.node);
      this.#sink.add({ key: keyOf(key!), value: this.#valueOf(value!) }, node.line);
    } else {
      const message = `the item ${quoted(node.text)} is neither a record nor a pair of key and value`;
      throw new FormatError(node.line, message, RECORD_ADVICE[0]!);
    }
  }

  endDocument(): void {
    const members = this.#held;
    if (members === undefined) return;
    const isEtcd =
      isEtcdResponse(members) &&
      this.shape !== 'json' &&
      (this.shape === 'etcd' ||
        fieldOf(members, 'kvs')?.kind === 'array' ||
        members.every(({ name }) => ETCD_MEMBERS.includes(name)));
    if (isEtcd) this.shape = 'etcd';
    // A list was held instead of streamed if it came before the member that identifies it.
    const list = fieldOf(members, isEtcd ? 'kvs' : 'items');
    const isListHeld = list?.kind === 'array' && (isEtcd || isOk(members));
    if (isEtcd || this.#hasList || isListHeld) {
      if (isListHeld) for (const { node } of list.members) this.item(node);
      if (['more', 'hasMore'].some((name) => fieldOf(members, name)?.text === 'true'))
        this.#sink.partial();
      for (const { name } of members)
        if (!(isEtcd ? ETCD_MEMBERS : SCAN_MEMBERS).includes(name))
          this.#sink.note(`the member ${quoted(name)} is not imported; ${AS_MAP}`);
    } else if (isExportSummary(members, this.shape !== undefined)) this.shape ??= 'json';
    else if (this.shape !== undefined) this.#addObject(members, this.#line);
    else if (!looksLikeRecord(members)) this.#becomeMap(members);
    else if (this.#furtherMembers(members).length > 0) this.#undecided = members;
    else this.#addObject(members, this.#line);
  }

  end(): void {
    if (this.#undecided !== undefined) this.#addOnlyObject(this.#undecided);
    for (const { key } of this.#valueless ?? []) this.#sink.unsupported(NO_VALUES, key);
  }

  /** Returns the members that would be lost if the object were read as a record. */
  #furtherMembers(members: readonly JsonMember[]): readonly JsonMember[] {
    // An operation with an unknown field is rejected, and a Redis record has fields of its own.
    if (fieldOf(members, 'op') !== undefined) return [];
    const formatFields = { json: [], etcd: ETCD_FIELDS, consul: CONSUL_FIELDS };
    const keyField = fieldOf(members, 'key') === undefined ? 'name' : 'key';
    const fields = [keyField, 'value', ...OWN_FIELDS, ...formatFields[this.#shapeOf(members)]];
    return membersBesides(members, fields);
  }

  /** The object is the whole input, so it is either a map or the only record of JSON Lines. */
  #addOnlyObject(members: readonly JsonMember[]): void {
    const { layout = members.at(-1)!.node.line > this.#line ? 'document' : undefined } =
      this.#choice;
    const further = this.#furtherMembers(members);
    if (layout === 'lines') {
      this.#addObject(members, this.#line);
      return;
    }
    const problem = `the object has ${quoted(further[0]!.name)} besides "key" and "value"`;
    if (layout === undefined || further.some(({ name, node }) => holdsExpiry(name, node.text))) {
      throw new FormatError(
        this.#line,
        `${problem}, so it could be one record, or a key for each member`,
        advice`to store each member under its name: ${again({ format: 'json-object' })}`,
        advice`to store one key, without the other members: ${again({ format: 'jsonl' })}`,
      );
    }
    this.#sink.note(`${problem}, so each member is a key; --format jsonl reads it as one record`);
    this.#becomeMap(members);
  }

  #shapeOf(members: readonly JsonMember[]): Exclude<JsonShape, 'json-object'> {
    if (this.#choice.isLiteral === true) return 'json';
    if (fieldOf(members, 'mod_revision') !== undefined) return 'etcd';
    const hasFlags = fieldOf(members, 'flags')?.kind === 'number';
    return hasFlags && fieldOf(members, 'key') !== undefined ? 'consul' : 'json';
  }

  #becomeMap(members: readonly JsonMember[]): void {
    this.shape = 'json-object';
    this.#held = undefined;
    for (const member of members) this.#addMember(member);
  }

  #addMember({ name, node }: JsonMember): void {
    this.#sink.add({ key: name, value: this.#valueOf(node) }, node.line);
  }

  #valueOf(node: JsonNode): Value {
    this.base64.see(node);
    return valueOfJson(node);
  }

  #addObject(members: readonly JsonMember[], line: number): void {
    this.shape ??= this.#shapeOf(members);
    if (this.shape === 'etcd') this.#addEtcd(members, line);
    else if (this.shape === 'consul') this.#addConsul(members, line);
    else this.#addRecord(members, line);
  }

  #addRecord(members: readonly JsonMember[], line: number): void {
    const count = fieldOf(members, 'exportedRecords');
    if (count !== undefined && count.text !== 'null')
      this.#sink.expect(recordCountOfText(count.text, line));
    if (isRedisRecord(members)) {
      this.#sink.addPiece(pieceOfJson(plainOfMembers(members), line), line);
      return;
    }
    const op = fieldOf(members, 'op');
    const isNamed = fieldOf(members, 'key') === undefined && fieldOf(members, 'name') !== undefined;
    const { keyColumn = isNamed ? 'name' : 'key', valueColumn = 'value' } = this.#choice;
    const chosen = [keyColumn.toLowerCase(), valueColumn.toLowerCase()];
    const unused = membersBesides(members, [...chosen, ...OWN_FIELDS]);
    // A condition that was ignored would overwrite the value that it was meant to protect.
    const condition = unused.find(({ name }) => op !== undefined || /^if[A-Z]/.test(name));
    if (condition !== undefined || (op !== undefined && op.text.toLowerCase() !== '"put"')) {
      const what = op?.text === '"put"' || op === undefined ? quoted(condition!.name) : op.text;
      const next = advice`to run any operation, written as one JSON object on each line: ${omnikv`batch`}`;
      throw new FormatError(line, `this format holds only plain puts, not ${what}`, next, AS_MAP);
    }
    const key = keyOf(required(members, keyColumn, line));
    const value = this.#valueOf(required(members, valueColumn, line));
    const ttl = chosen.includes('ttlms') ? undefined : fieldOf(members, 'ttlMs')?.text;
    const ttlMs = ttl === undefined || ttl === 'null' ? undefined : ttlOfText(ttl, line);
    for (const { name, node } of unused) {
      if (ttlMs === undefined && holdsExpiry(name, node.text))
        this.#sink.unsupported(droppedExpiry('field', name));
      else this.#sink.note(`the field ${quoted(name)} is not imported`);
    }
    const from = fieldOf(members, 'ttlFrom');
    this.#sink.add({ key, value, ...timesOf(ttlMs, from && JSON.parse(from.text), line) }, line);
  }

  #addEtcd(members: readonly JsonMember[], line: number): void {
    const key = decoded(required(members, 'key', line));
    if (!isUtf8(key)) {
      const message = `the etcd key ${key.toString('base64')} (base64) is not UTF-8, as keys must be`;
      throw new FormatError(line, message, 'Export a prefix that leaves out binary keys.');
    }
    const value = fieldOf(members, 'value');
    const name = key.toString();
    if (value !== undefined) {
      for (const held of this.#valueless ?? [])
        this.#sink.add({ key: held.key, value: valueOfBytes(Buffer.alloc(0)) }, held.line);
      this.#valueless = undefined;
    }
    if (isSet(members, 'lease'))
      this.#sink.unsupported('the keys with an etcd lease, which would never expire', name);
    else if (this.#valueless !== undefined) this.#valueless.push({ key: name, line });
    else this.#sink.add({ key: name, value: valueOfBytes(decoded(value)) }, line);
  }

  #addConsul(members: readonly JsonMember[], line: number): void {
    const key = keyOf(required(members, 'key', line));
    const bytes = decoded(fieldOf(members, 'value'));
    if (this.#choice.shape === undefined && !isUtf8(bytes)) {
      this.#sink.note(
        'the records have Consul\'s field "flags", so their values were decoded from base64, some to bytes; --format json takes them as they are',
      );
    }
    if (isSet(members, 'session') || CONSUL_LOCKS.includes(fieldOf(members, 'flags')?.text)) {
      this.#sink.unsupported('the locks and semaphores of Consul, which would never end', key);
      return;
    }
    if (isSet(members, 'flags')) this.#sink.unsupported("the flags of Consul's keys");
    if (key.endsWith('/') && bytes.length === 0) this.#sink.note('Consul folders were skipped');
    else this.#sink.add({ key, value: valueOfBytes(bytes) }, line);
  }
}

/** If the names of several members differ only in letter case, the last one is the field. */
function membersBesides(members: readonly JsonMember[], fields: readonly string[]): JsonMember[] {
  return members.filter(
    ({ lowerName, node }) => !fields.includes(lowerName) || fieldOf(members, lowerName) !== node,
  );
}

function isRedisRecord(members: readonly JsonMember[]): boolean {
  const op = fieldOf(members, 'op');
  return op?.kind === 'string' && op.value === 'redis';
}

function looksLikeRecord(members: readonly JsonMember[]): boolean {
  const has = (name: string): boolean => fieldOf(members, name) !== undefined;
  if (has('key')) return has('value') || has('op');
  return has('name') && has('value') && members.length === 2;
}

function isEtcdResponse(members: readonly JsonMember[]): boolean {
  const header = fieldOf(members, 'header');
  if (header?.kind !== 'object') return false;
  return ['cluster_id', 'revision'].some((name) => fieldOf(header.members, name) !== undefined);
}

function isOk(members: readonly JsonMember[]): boolean {
  return fieldOf(members, 'ok')?.text === 'true';
}

/** A summary that counts keys can only follow their records. */
function isExportSummary(members: readonly JsonMember[], mayFollowRecords: boolean): boolean {
  const count = fieldOf(members, 'keys');
  const isOurs = members.every(({ name }) => ['ok', 'keys', 'notes'].includes(name));
  return (
    isOurs && isOk(members) && count?.kind === 'number' && (mayFollowRecords || count.text === '0')
  );
}

function isSet(members: readonly JsonMember[], name: string): boolean {
  return !['0', '"0"', '""', 'null', undefined].includes(fieldOf(members, name)?.text);
}

function required(members: readonly JsonMember[], name: string, line: number): JsonNode {
  const node = fieldOf(members, name);
  if (node !== undefined) return node;
  throw new FormatError(line, `the object has no field ${quoted(name)}`, ...RECORD_ADVICE);
}

function keyOf(node: JsonNode): string {
  if (node.kind === 'string') return node.value;
  if (node.kind === 'number') return node.text;
  throw new FormatError(node.line, `the key ${quoted(node.text)} is not a string`);
}

function decoded(node: JsonNode | undefined): Buffer {
  if (node === undefined || node.text === 'null') return Buffer.alloc(0);
  const advice = 'etcd and Consul write base64; --format json takes the values as they are';
  // The `base64` command wraps its output, and Consul ignores the line breaks.
  if (node.kind === 'string')
    return bytesOfBase64(node.value.replaceAll(/\r?\n/g, ''), node.line, advice);
  throw new FormatError(node.line, `${quoted(node.text)} is not a base64 string`, advice);
}

/**
 * Notices that all values of a JSON file are base64. A file for Consul or etcd that a script wrote
 * has no field that tells it from plain records, and neither has the data of a Kubernetes secret.
 * Decoding unasked would corrupt values that are meant to stay encoded, so this leads to a note.
 */
class Base64Hint {
  #areAllBase64 = true;
  #isAnyTelling = false;

  get isLikely(): boolean {
    return this.#areAllBase64 && this.#isAnyTelling;
  }

  see(node: JsonNode): void {
    if (!this.#areAllBase64 || node.text === 'null') return;
    // The `base64` command wraps its output.
    const text = node.kind === 'string' ? node.value.replaceAll(/\r?\n/g, '') : undefined;
    this.#areAllBase64 = text !== undefined && text.length % 4 === 0 && BASE64.test(text);
    if (text === undefined || text === '' || this.#isAnyTelling) return;
    // Any word of four letters is base64, but it rarely decodes to text.
    this.#isAnyTelling = /[=+]/.test(text) || isUtf8(Buffer.from(text, 'base64'));
  }
}
