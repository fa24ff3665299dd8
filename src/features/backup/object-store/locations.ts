/** Opens the places that a user names: paths, pipes and s3:// URLs. */

import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { Readable } from 'node:stream';

import type { Advice } from '../../../core/base/advice/index.ts';
import { OmnikvError, type ErrorId } from '../../../core/base/errors.ts';
import { workingDirectory } from '../../../core/base/platform/surroundings.ts';
import { Input, nameOfInput, writeOutput } from '../../../core/files/index.ts';
import {
  checkNewPath,
  compressedFor,
  type WriteOutputOptions,
} from '../../../core/files/output.ts';
import { formatBucketUrl, isBucketUrl, parseBucketUrl, type BucketPath } from './bucket-url.ts';
import { DirectoryStore } from './directory-store.ts';
import { decrypted, encrypted } from './encryption.ts';
import type { EncryptionKey, ReadingKey } from './key-file.ts';
import type { BucketOptions } from './bucket-connection.ts';
import { alreadyExists, failureOf, readAll, type Chunks, type ObjectStore } from './store.ts';

interface KeyOption<Key = EncryptionKey> {
  readonly key?: Key | undefined;
}

/** Returns an absolute path or a checked s3:// URL. */
export function resolveLocation(location: string): string {
  if (isBucketUrl(location)) {
    return formatBucketUrl(parseBucketUrl(location)) + (location.endsWith('/') ? '/' : '');
  }
  rejectOtherUrl(location);
  return resolve(workingDirectory(), location);
}

/** Such a URL must not silently become a local path. */
function rejectOtherUrl(location: string): void {
  const scheme = /^[a-z][a-z\d+]+:\/\//i.exec(location)?.[0];
  if (scheme === undefined) return;
  throw new OmnikvError('OMNIKV_USAGE', `omnikv cannot use a location at ${scheme}`, {
    suggestions: ["Name a path, or s3://BUCKET/PATH with your provider's URL in AWS_ENDPOINT_URL."],
  });
}

/** Opening creates nothing and sends no request, and a store needs no closing. */
export async function openStore(location: string, options?: BucketOptions): Promise<ObjectStore> {
  if (isBucketUrl(location)) return await openBucket(parseBucketUrl(location), options);
  return new DirectoryStore(resolveLocation(location));
}

/** Whether the location is a directory, or a place in a bucket that is not itself a file. */
export async function isArchiveLocation(location: string): Promise<boolean> {
  if (isBucketUrl(location)) {
    if (isPrefix(location)) return true;
    const { store, name } = await openParent(location);
    // Some providers present a prefix as an empty object.
    if ((await store.probe(name)) !== 'found') return true;
    if (!(await hasObjectsBelow(location))) return false;
    // Choosing the file could restore a much older state than the user expects.
    throw new OmnikvError('OMNIKV_USAGE', `${location} is both a file and a prefix of others`, {
      suggestions: [
        'Add a final slash to read an archive there, or copy the file to another name.',
      ],
    });
  }
  try {
    return location !== '-' && statSync(location).isDirectory();
  } catch {
    return false;
  }
}

/** Like `new Input`, but also reads from a bucket, and decrypts the file if it is encrypted. */
export async function openInput(
  location: string,
  { key, hint, id }: KeyOption<ReadingKey> & { readonly hint: Advice; readonly id?: ErrorId },
): Promise<Input> {
  const decrypt = (chunks: Chunks, onPlain: () => void): Chunks =>
    decrypted(chunks, key, nameOfInput(location), () => {
      if (typeof key === 'object') key.onPlain?.(nameOfInput(location));
      onPlain();
    });
  if (!isBucketUrl(location)) return new Input(location, hint, id, { decrypt });
  const { store, name } = await openParent(location);
  const stream = Readable.from(store.get(name), { objectMode: false });
  return new Input(location, hint, id, { decrypt, stream });
}

export function isEncryptedName(location: string): boolean {
  return /\.age$/i.test(location);
}

/** Throws OMNIKV_USAGE if plain data would get a name that promises encryption. */
export function requireKeyFor(location: string, key: EncryptionKey | undefined): void {
  if (key !== undefined || !isEncryptedName(location)) return;
  const message = `${location} ends in .age, but there is no key to encrypt it; nothing was written`;
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: ['Add --key-file with a key from omnikv keygen, or choose another name.'],
  });
}

/** Like `writeOutput`, but also writes to a bucket, and encrypts the file if there is a key. */
export async function writeFileAt(
  location: string,
  chunks: Chunks,
  { key, ...options }: KeyOption & WriteOutputOptions,
): Promise<void> {
  requireKeyFor(location, key);
  if (!isBucketUrl(location)) {
    rejectOtherUrl(location);
    const encrypt = (bytes: Chunks): Chunks => encrypted(bytes, key);
    const isBinary = options.isBinary || key !== undefined;
    await writeOutput(location, chunks, { ...options, isBinary, encrypt });
    return;
  }
  const { signal } = options;
  const ifAbsent = options.overwrites !== true;
  const { store, name } = await (ifAbsent ? openNewObject(location, signal) : openParent(location));
  await store.put(name, encrypted(compressedFor(name, chunks), key), { ifAbsent, signal });
}

/** Some providers present a prefix as an empty object, so that counts as none. */
export async function hasObjectAt(url: string): Promise<boolean> {
  const { store, name } = await openParent(url);
  return (await store.probe(name)) === 'found';
}

/** Throws unless a new file can be written at the location and read back, which rules out pipes. */
export async function checkNewFile(location: string, signal?: AbortSignal): Promise<void> {
  if (!isBucketUrl(location)) {
    await checkNewPath(location === '-' ? location : resolveLocation(location));
    return;
  }
  const { store, name } = await openNewObject(location, signal);
  const probe = `${name}.probe-${randomBytes(4).toString('hex')}`;
  await store.put(probe, new Uint8Array(1), { signal });
  try {
    await readAll(store.get(probe, { signal }));
  } finally {
    // Saving a file needs no right to delete.
    await store.delete(probe, { signal }).catch(() => undefined);
  }
}

/** The check protects an existing file even if the provider ignores the condition of a put. */
async function openNewObject(url: string, signal: AbortSignal | undefined) {
  const { store, name } = await openParent(url);
  if (['found', 'empty'].includes(await store.probe(name, signal))) throw alreadyExists(url);
  // The file would hide an archive of the same name.
  if (await hasObjectsBelow(url, signal)) throw alreadyExists(`${url}/`);
  return { store, name };
}

/** A user who may not list the bucket can still read and write single files. */
async function hasObjectsBelow(url: string, signal?: AbortSignal): Promise<boolean> {
  try {
    let isEmpty = true;
    await (await openStore(url)).scan(() => (isEmpty = false), { signal });
    return !isEmpty;
  } catch (error) {
    if (failureOf(error) !== 'rejected') throw error;
    return false;
  }
}

function isPrefix(url: string): boolean {
  return parseBucketUrl(url).path === '' || url.endsWith('/');
}

async function openParent(url: string) {
  const { bucket, path } = parseBucketUrl(url);
  if (isPrefix(url)) {
    throw new OmnikvError('OMNIKV_USAGE', `${url} names no file`, {
      suggestions: [`Add a name, as in ${formatBucketUrl({ bucket, path })}/monday.omnikv`],
    });
  }
  const segments = path.split('/');
  const name = segments.pop()!;
  return { store: await openBucket({ bucket, path: segments.join('/') }), name };
}

async function openBucket(place: BucketPath, options: BucketOptions = {}) {
  const { BucketStore } = await import('./bucket-store.ts');
  return await BucketStore.open(place, options);
}

/** The endpoint to which a bucket's requests would go now, or undefined for that of AWS. */
export async function bucketEndpoint(): Promise<string | undefined> {
  const { configuredEndpoint } = await import('./bucket-store.ts');
  return await configuredEndpoint();
}
