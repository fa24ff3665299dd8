/**
 * Redis's RDB format, for `import`, `export`, DUMP and RESTORE. The module is pure, and treats its
 * input as hostile. A collection enters and leaves it as the edits that build it.
 */

export { MalformedError, TruncatedError, UnknownEncodingError } from './format.ts';
export { LISTPACK_FORMS, type ListpackForm } from './packed.ts';
export { librariesInPayload, openPayload, sealPayload } from './payload.ts';
export { FileReader, verifyChecksum, type FileRecord, type KeyRecord } from './read-file.ts';
export type { ValuePart } from './read-value.ts';
export { databaseRecord, expiryRecord, fileHead, libraryRecord, sealFile } from './write-file.ts';
export { ValueWriter } from './write-value.ts';
