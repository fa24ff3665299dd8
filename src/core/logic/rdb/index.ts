/**
 * Redis's RDB format, for `import`, `export`, DUMP and RESTORE. The module is pure, and treats its
 * input as hostile. A collection enters and leaves it as the edits that build it.
 */

export { MalformedError, TruncatedError, UnknownEncodingError } from './format.js';
export { LISTPACK_FORMS, type ListpackForm } from './packed.js';
export { librariesInPayload, openPayload, sealPayload } from './payload.js';
export { FileReader, verifyChecksum, type FileRecord, type KeyRecord } from './read-file.js';
export type { ValuePart } from './read-value.js';
export { databaseRecord, expiryRecord, fileHead, libraryRecord, sealFile } from './write-file.js';
export { ValueWriter } from './write-value.js';
