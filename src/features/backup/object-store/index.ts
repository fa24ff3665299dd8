/** Directories and S3 buckets behind one interface, and encryption with age. */

export { isBucketUrl } from './bucket-url.ts';
export { readersOf, withKey } from './encryption.ts';
export {
  createKeyFile,
  parseKey,
  readKeyFile,
  readKeyFiles,
  type EncryptionKey,
  type ReadingKey,
} from './key-file.ts';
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
} from './locations.ts';
export { serverEncryption, SSE_KINDS, SSE_VARIABLES } from './server-encryption.ts';
export { checkOverwrite, type FindObjection } from './overwrite.ts';
