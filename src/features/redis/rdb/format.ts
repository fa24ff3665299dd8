/** The constants and errors that the reader and the writer of Redis's RDB format share. */

/** Every Redis and Valkey since Redis 7.0 loads version 10. The TTLs of fields need that of Redis 7.4. */
export function writtenVersion(hasFieldTtls: boolean): number {
  return hasFieldTtls ? 12 : 10;
}

/** Valkey 9 numbers its versions from here, and gives the types from 22 on its own meanings. */
export const FIRST_VALKEY_VERSION = 80;
export const CHECKSUM_BYTES = 8;

/** The byte that precedes a key, or begins a payload of DUMP, and names the encoding of the value. */
export const TYPE = {
  string: 0,
  list: 1,
  set: 2,
  zsetWithTextScores: 3,
  hash: 4,
  zset: 5,
  module: 7,
  hashZipmap: 9,
  listZiplist: 10,
  setIntset: 11,
  zsetZiplist: 12,
  hashZiplist: 13,
  listOfZiplists: 14,
  stream1: 15,
  hashListpack: 16,
  zsetListpack: 17,
  listOfListpacks: 18,
  stream2: 19,
  setListpack: 20,
  stream3: 21,
  valkeyHashWithTtls: 22,
  hashWithTtls: 24,
  hashListpackWithTtls: 25,
  stream4: 26,
  stream5: 27,
  array: 28,
  hashListpackOfTemplate: 30,
  hashOfTemplate: 32,
  setListpackWithTtls: 34,
  setWithTtls: 35,
} as const;

/** The bytes that begin the other records of a file. */
export const OPCODE = {
  /** Redis Enterprise writes this hint for its flash storage before a key. */
  memoryRecency: 107,
  noEviction: 241,
  hashTemplate: 242,
  keyMetadata: 243,
  valkeySlotImport: 243,
  slotInfo: 244,
  functionLibrary: 245,
  moduleData: 247,
  idleTime: 248,
  frequency: 249,
  property: 250,
  databaseSize: 251,
  expiryMs: 252,
  expirySeconds: 253,
  database: 254,
  end: 255,
} as const;

/** The flags of an entry in a node of a stream. */
export const ENTRY_IS_DELETED = 1;
export const ENTRY_HAS_SAME_FIELDS = 2;

/** The bytes are not valid RDB. */
export class MalformedError extends Error {}

export class TruncatedError extends MalformedError {
  constructor() {
    super('the data ends too early');
  }
}

/** The bytes may be valid, but use an encoding whose length this reader cannot determine. */
export class UnknownEncodingError extends Error {}

/** Counts work, where 1 stands for 10 to 20 ns, and memory. A method may throw to stop the caller. */
export interface Meter {
  charge(work: number): void;
  allocate(bytes: number): void;
}

export const UNMETERED: Meter = { charge: () => undefined, allocate: () => undefined };

export function check(condition: boolean, problem: string): asserts condition {
  if (!condition) throw new MalformedError(problem);
}
