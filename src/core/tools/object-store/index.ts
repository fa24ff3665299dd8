/** Directories and S3 buckets behind one interface, and encryption with age. */

export { isBucketUrl } from './bucket-url.js';
export { readersOf, withKey } from './encryption.js';
export {
  createKeyFile,
  parseKey,
  readKeyFile,
  readKeyFiles,
  type EncryptionKey,
  type ReadingKey,
} from './key-file.js';
export {
  bucketEndpoint,
  checkNewFile,
  isArchiveLocation,
  isEncryptedName,
  openInput,
  openStore,
  requireKeyFor,
  resolveLocation,
  writeFileAt,
} from './locations.js';
export { serverEncryption, SSE_KINDS, SSE_VARIABLES } from './server-encryption.js';
export { checkOverwrite, type FindObjection } from './overwrite.js';
