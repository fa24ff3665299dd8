/** Writes the records that surround the values in an RDB file. */

import { arrayOfBytes, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { Crc64 } from './crc64.ts';
import { byte, encodeLength, encodeString, littleEndian } from './encode.ts';
import { OPCODE, writtenVersion } from './format.ts';

/** Returns the bytes that begin a file, which was created at this Unix time. */
export function fileHead(nowMs: number, hasFieldTtls = false): ByteString {
  const created = encodeString('ctime') + encodeString(String(Math.floor(nowMs / 1_000)));
  return `REDIS${String(writtenVersion(hasFieldTtls)).padStart(4, '0')}${byte(OPCODE.property)}${created}`;
}

/** Returns the record that precedes the keys of a database. */
export function databaseRecord(db: number): ByteString {
  return byte(OPCODE.database) + encodeLength(db);
}

/** Returns the record that precedes a key with a TTL. */
export function expiryRecord(unixMs: number): ByteString {
  return byte(OPCODE.expiryMs) + littleEndian(unixMs, 8);
}

export function libraryRecord(code: ByteString): ByteString {
  return byte(OPCODE.functionLibrary) + encodeString(code);
}

/** Passes the chunks of a file on, and appends its end and its checksum. */
export function* sealFile(chunks: Iterable<Uint8Array>): Generator<Uint8Array, void> {
  const crc = new Crc64();
  for (const chunk of chunks) {
    crc.add(chunk);
    yield chunk;
  }
  const end = byte(OPCODE.end);
  yield arrayOfBytes(end + crc.add(arrayOfBytes(end)).digest());
}
