/** The interface to a place that holds objects. This file does no I/O, so the simulator can use it. */

import { OmnikvError, type AdvisedErrorOptions } from '../../../core/base/errors.ts';

export type Chunks = AsyncIterable<Uint8Array>;

/** A store may keep a chunk until the put ends, so the producer must not reuse its memory. */
export type Content = Uint8Array | Iterable<Uint8Array> | Chunks;

export interface StoredObject {
  readonly name: string;
  /** The size in the store, after any encryption. */
  readonly sizeBytes: number;
  /** The listing shows a storage class whose objects usually must be thawed before a read. */
  readonly isCold?: true;
}

export interface StoreCallOptions {
  readonly signal?: AbortSignal | undefined;
}

export interface ScanOptions extends StoreCallOptions {
  /** Omits the names that sort before this one. */
  readonly from?: string | undefined;
}

export interface PutOptions extends StoreCallOptions {
  /**
   * The put fails with `exists` if the name is taken. Two simultaneous puts can both succeed on a
   * file system without hard links, and some providers of buckets ignore the condition.
   */
  readonly ifAbsent?: boolean | undefined;
}

/** A name has no slash. A call fails with a `StoreError`, or with the error of its content or signal. */
export interface ObjectStore {
  /** An absolute path or an s3:// URL, without a final slash. */
  readonly location: string;
  readonly kind: 'directory' | 'bucket';
  /**
   * Resolves to the stored size when the object is durable. An object appears whole or not at all
   * (Y14), and it may have appeared even if the put fails.
   */
  put(name: string, content: Content, options?: PutOptions): Promise<number>;
  /** Errors, including `missing`, are thrown during the iteration. */
  get(name: string, options?: StoreCallOptions): Chunks;
  /** The objects are sorted by name. A directory or prefix that does not exist has none. */
  list(options?: StoreCallOptions): Promise<StoredObject[]>;
  /** Like `list`, but holds no more than a page in memory. A few providers do not sort. */
  scan(visit: (object: StoredObject) => void, options?: ScanOptions): Promise<void>;
  /** Deleting a missing object succeeds. */
  delete(name: string, options?: StoreCallOptions): Promise<void>;
}

export type StoreFailure =
  | 'missing'
  | 'exists'
  | 'full'
  /** The failure may end by itself. */
  | 'unavailable'
  /** The failure lasts until the user corrects a setting or a right. */
  | 'rejected'
  /** The credentials in this process's variables no longer work, so only a restart can help. */
  | 'expired'
  /** The object exists, but must be thawed first. */
  | 'cold';

export class StoreError extends OmnikvError {
  readonly failure: StoreFailure;

  constructor(failure: StoreFailure, message: string, options?: AdvisedErrorOptions) {
    super('OMNIKV_IO', message, options);
    this.failure = failure;
  }
}

export function failureOf(error: unknown): StoreFailure | undefined {
  return error instanceof StoreError ? error.failure : undefined;
}

export function alreadyExists(location: string): StoreError {
  return new StoreError('exists', `${location} already exists`, {
    suggestions: [
      'Choose another name. To replace an earlier backup or export, give that command --overwrite.',
    ],
  });
}

export function byName(one: StoredObject, other: StoredObject): number {
  return one.name < other.name ? -1 : Number(one.name > other.name);
}

export async function listAll(
  store: Pick<ObjectStore, 'scan'>,
  options?: StoreCallOptions,
): Promise<StoredObject[]> {
  const objects: StoredObject[] = [];
  await store.scan((object) => objects.push(object), options);
  return objects.sort(byName);
}

export async function* chunksOf(content: Content): AsyncGenerator<Uint8Array, void> {
  if (content instanceof Uint8Array) yield content;
  else for await (const chunk of content) yield chunk;
}

export async function readAll(chunks: Chunks): Promise<Buffer> {
  const all = [];
  for await (const chunk of chunks) all.push(chunk);
  return Buffer.concat(all);
}
