/** Reads the records of an RDB file, such as Redis's dump.rdb. */

import { readByteString, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { MAX_LIBRARY_BYTES } from '../../../core/base/limits.ts';
import { MAX_REDIS_KEY_BYTES } from '../../../core/store/kv/model/format-constants.ts';
import { Crc64 } from './crc64.ts';
import { Cursor, type ByteSource, type Oversized } from './cursor.ts';
import {
  check,
  CHECKSUM_BYTES,
  MalformedError,
  OPCODE,
  UnknownEncodingError,
  UNMETERED,
} from './format.ts';
import { skipKeyMetadata, skipModuleData } from './modules.ts';
import { readerOf, readValue, type ValuePart } from './read-value.ts';
import { skipValue } from './skip-value.ts';
import { ValueInput, type Origin } from './value-input.ts';

export interface KeyRecord {
  readonly kind: 'key';
  readonly db: number;
  readonly key: ByteString;
  readonly expiresAtMs: number | undefined;
  /** The caller reads all parts, or calls `skip`, before it asks for the next record. */
  readonly parts: Iterable<ValuePart>;
  skip(): void;
  /** Says what omnikv cannot store of the key, once all parts have been read. */
  readonly findings: Pick<ValueInput, 'obstacle' | 'isDamaged' | 'loss'>;
}

export type FileRecord =
  | KeyRecord
  /** A fact about the file, such as `redis-ver`. */
  | { readonly kind: 'property'; readonly name: ByteString; readonly value: ByteString }
  | { readonly kind: 'functionLibrary'; readonly code: ByteString | Oversized }
  | { readonly kind: 'moduleData'; readonly module: string };

/** What earlier records say about the next key. */
interface NextKey {
  expiresAtMs?: number;
  hasMetadata?: boolean;
}

const RDB_SIGNATURE = /^(?:REDIS\d{4}|VALKEY\d{3})/;
const SIGNATURE_BYTES = 9;
const FIRST_VERSION_WITH_CHECKSUM = 5;
const MAX_PROPERTY_BYTES = 256;
const CHUNK_BYTES = 1_024 * 1_024;

/** One pass over a file. Its methods throw `MalformedError` or `UnknownEncodingError`. */
export class FileReader {
  /** The checksum that follows the last record. It stays undefined if the writer computed none. */
  checksum: ByteString | undefined;
  readonly #cursor: Cursor;
  readonly #version: number;
  readonly #templates = new Map<number, readonly ByteString[]>();
  readonly #origin: Origin;
  #db = 0;
  #next: NextKey = {};

  constructor(source: ByteSource, nowMs: number) {
    this.#cursor = new Cursor(source, UNMETERED);
    const signature = this.#cursor.raw(SIGNATURE_BYTES);
    check(RDB_SIGNATURE.test(signature), 'it does not begin with REDIS or VALKEY and a version');
    this.#version = Number(signature.slice(-3));
    this.#origin = { isValkey: signature.startsWith('V'), nowMs, templates: this.#templates };
  }

  /** After the last record, this is the position that follows the checksum. */
  get position(): number {
    return this.#cursor.position;
  }

  *records(): Generator<FileRecord, void> {
    const cursor = this.#cursor;
    for (let type = cursor.u8(); type !== OPCODE.end; type = cursor.u8()) {
      if (type >= OPCODE.noEviction || type === OPCODE.memoryRecency) {
        const record = this.#readOpcode(type);
        if (record !== undefined) yield record;
        continue;
      }
      const input = new ValueInput(cursor, this.#origin);
      const key = readName(input, type);
      input.limit('its name', key.length, MAX_REDIS_KEY_BYTES);
      const { expiresAtMs, hasMetadata } = this.#next;
      this.#next = {};
      if (hasMetadata === true) input.loss = 'the metadata of modules';
      const parts = readOrSkip(input, type);
      const skip = (): void => {
        while (parts.next().done !== true);
      };
      yield { kind: 'key', db: this.#db, key, expiresAtMs, parts, skip, findings: input };
    }
    if (this.#version < FIRST_VERSION_WITH_CHECKSUM) return;
    const checksum = cursor.raw(CHECKSUM_BYTES);
    if (/[^\0]/.test(checksum)) this.checksum = checksum;
  }

  #readOpcode(opcode: number): FileRecord | undefined {
    const cursor = this.#cursor;
    switch (opcode) {
      case OPCODE.property:
        return { kind: 'property', name: this.#shortString(), value: this.#shortString() };
      case OPCODE.functionLibrary:
        return { kind: 'functionLibrary', code: cursor.string(MAX_LIBRARY_BYTES) };
      case OPCODE.moduleData:
        return { kind: 'moduleData', module: skipModuleData(cursor) };
      case OPCODE.database:
        this.#db = cursor.length();
        break;
      case OPCODE.expiryMs:
        this.#next.expiresAtMs = Number(cursor.int64());
        break;
      case OPCODE.expirySeconds:
        this.#next.expiresAtMs = 1_000 * cursor.uint(4);
        break;
      case OPCODE.frequency:
        cursor.skip(1);
        break;
      case OPCODE.idleTime:
      case OPCODE.memoryRecency:
        this.#skipLengths(1);
        break;
      case OPCODE.databaseSize:
        this.#skipLengths(2);
        break;
      case OPCODE.slotInfo:
        this.#skipLengths(3);
        break;
      default:
        this.#readVendorOpcode(opcode);
    }
    return undefined;
  }

  #readVendorOpcode(opcode: number): void {
    const cursor = this.#cursor;
    const { isValkey } = this.#origin;
    if (isValkey && opcode === OPCODE.valkeySlotImport) {
      cursor.skipString();
      this.#skipLengths(2 * cursor.length());
    } else if (!isValkey && opcode === OPCODE.keyMetadata) {
      skipKeyMetadata(cursor);
      this.#next.hasMetadata = true;
    } else if (!isValkey && opcode === OPCODE.hashTemplate) {
      this.#readTemplate();
    } else if (isValkey || opcode !== OPCODE.noEviction) {
      throw new UnknownEncodingError(`a record with the RDB opcode ${opcode}`);
    }
  }

  #readTemplate(): void {
    const input = new ValueInput(this.#cursor, this.#origin);
    const fields: ByteString[] = [];
    this.#templates.set(this.#cursor.length(), fields);
    for (let left = this.#cursor.length(); left > 0; left--) fields.push(input.element());
    check(input.obstacle === undefined, 'a field of a hash template is too long');
  }

  #shortString(): ByteString {
    const string = this.#cursor.string(MAX_PROPERTY_BYTES);
    return typeof string === 'string' ? string : '';
  }

  #skipLengths(count: number): void {
    for (let left = count; left > 0; left--) this.#cursor.length();
  }
}

function readName(input: ValueInput, type: number): ByteString {
  try {
    return input.element();
  } catch (error) {
    // An unknown type may be a vendor's opcode, which no name follows. That is no damage.
    readerOf(input, type);
    throw error;
  }
}

/** An invalid value whose end can be found is an obstacle of its key, and not of the file. */
function* readOrSkip(input: ValueInput, type: number): Generator<ValuePart, void> {
  const { cursor } = input;
  const start = cursor.position;
  try {
    yield* readValue(input, type);
  } catch (error) {
    if (!(error instanceof MalformedError)) throw error;
    cursor.position = start;
    if (!skipValue(cursor, type)) throw error;
    input.isDamaged = true;
    input.obstacle ??= `its value is invalid: ${error.message}`;
  }
}

/** Yields its position after each chunk, and returns whether a correct checksum ends at `end`. */
export function* verifyChecksum(source: ByteSource, end: number): Generator<number, boolean> {
  const coveredBytes = end - CHECKSUM_BYTES;
  if (coveredBytes < 0) return false;
  const crc = new Crc64();
  for (let at = 0; at < coveredBytes; at += CHUNK_BYTES) {
    crc.add(source.read(at, Math.min(CHUNK_BYTES, coveredBytes - at)));
    yield at;
  }
  return crc.digest() === readByteString(source.read(coveredBytes, CHECKSUM_BYTES));
}
