/** Stores objects under a prefix of an S3 bucket. Only a command that names a bucket loads this. */

import type { Readable } from 'node:stream';

import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  type S3Client,
} from '@aws-sdk/client-s3';

import { formatBucketUrl, type BucketPath } from './bucket-url.ts';
import { chunksOf, failureOf, listAll, StoreError } from './store.ts';
import type {
  Chunks,
  Content,
  ObjectStore,
  PutOptions,
  ScanOptions,
  StoreCallOptions,
  StoredObject,
} from './store.ts';
import { Connection, type BucketOptions } from './bucket-connection.ts';
import { isTransient, statusOf } from './bucket-failures.ts';
import { detached, Lister } from './bucket-listing.ts';
import { Upload, type Target } from './bucket-upload.ts';

// This is the only entry to the S3 client, so that the build puts all of it into one file.
export { configuredEndpoint } from './bucket-connection.ts';

/** Objects of GLACIER_IR and of the classes for infrequent access can be read at once. */
const COLD_CLASSES: ReadonlySet<string | undefined> = new Set(['GLACIER', 'DEEP_ARCHIVE']);

export class BucketStore implements ObjectStore {
  readonly kind = 'bucket';
  readonly location: string;
  readonly #connection: Connection;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #lister: Lister;
  readonly #onVersionKept: BucketOptions['onVersionKept'];

  private constructor(connection: Connection, place: BucketPath, options: BucketOptions) {
    this.location = formatBucketUrl(place);
    this.#connection = connection;
    this.#bucket = place.bucket;
    this.#prefix = place.path === '' ? '' : `${place.path}/`;
    this.#lister = new Lister(connection, place.bucket, this.#prefix);
    this.#onVersionKept = options.onVersionKept;
  }

  static async open(place: BucketPath, options: BucketOptions): Promise<BucketStore> {
    return new BucketStore(await Connection.open(place.bucket, options), place, options);
  }

  async put(name: string, content: Content, options: PutOptions = {}): Promise<number> {
    return await new Upload(this.#connection, this.#target(name), options).write(chunksOf(content));
  }

  /** A download that breaks continues at the same byte of the same version of the object. */
  async *get(name: string, { signal }: StoreCallOptions = {}): Chunks {
    const call = { what: `reading ${this.location}/${name}`, signal };
    let body: Readable | undefined;
    let chunks: AsyncIterator<Buffer, undefined> | undefined;
    let version: string | undefined;
    let position = 0;
    let sizeBytes = Infinity;
    const next = async (): Promise<Buffer | undefined> =>
      await this.#connection.run(call, async (client, options) => {
        if (chunks === undefined) {
          const range = position === 0 ? {} : { Range: `bytes=${position}-` };
          const command = new GetObjectCommand({ ...this.#target(name), ...range });
          const object = await client.send(command, options).catch(async (error: unknown) => {
            if (!(await this.#hidesAbsence(error, name, client, options))) throw error;
            throw new StoreError('missing', `${call.what}: there is no such object`, {
              suggestions: ['Check the name.'],
            });
          });
          body = object.Body as Readable;
          if (position > 0 && (object.ETag !== version || object.ContentRange === undefined)) {
            const message = `${call.what}: the download broke, and cannot be continued`;
            throw new StoreError('unavailable', message, { suggestions: ['Try again.'] });
          }
          version = object.ETag;
          sizeBytes = position + (object.ContentLength ?? Infinity);
          chunks = body[Symbol.asyncIterator]();
        }
        try {
          return (await chunks.next()).value;
        } catch (error) {
          chunks = undefined;
          if (position === sizeBytes) return undefined;
          throw error;
        }
      });
    try {
      for (let chunk = await next(); chunk !== undefined; chunk = await next()) {
        position += chunk.length;
        yield chunk;
      }
    } finally {
      body?.destroy();
    }
  }

  async list(options?: StoreCallOptions): Promise<StoredObject[]> {
    return await listAll(this, options);
  }

  async scan(visit: (object: StoredObject) => void, { from = '', signal }: ScanOptions = {}) {
    const call = { what: `listing ${this.location}`, signal, isListing: true };
    const after = from.length > 1 ? this.#prefix + from.slice(0, -1) : undefined;
    for await (const page of this.#lister.pages(call, after)) {
      for (const { Key: key, Size: sizeBytes, StorageClass: storageClass } of page) {
        const name = detached(key!.slice(this.#prefix.length));
        if (name === '' || name < from || name.includes('/')) continue;
        visit({
          name,
          sizeBytes: sizeBytes!,
          ...(COLD_CLASSES.has(storageClass) && { isCold: true }),
        });
      }
    }
  }

  async delete(name: string, { signal }: StoreCallOptions = {}): Promise<void> {
    const deniedHint = 'an archiver that may not delete needs --append-only';
    const call = { what: `deleting ${this.location}/${name}`, signal, deniedHint };
    const command = new DeleteObjectCommand(this.#target(name));
    try {
      const result = await this.#connection.run(call, async (client, options) => {
        return await client.send(command, options);
      });
      // While versioning is suspended, a marker without an id replaces the object.
      if (result.DeleteMarker === true && result.VersionId !== 'null') this.#onVersionKept?.();
    } catch (error) {
      if (failureOf(error) !== 'missing') throw error;
    }
  }

  /**
   * Returns `denied` also for a missing object if the user may not list the bucket. The request is
   * a GET, because the response to a HEAD does not say why it failed.
   */
  async probe(
    name: string,
    signal?: AbortSignal,
  ): Promise<'found' | 'empty' | 'missing' | 'denied'> {
    const call = { what: `looking for ${this.location}/${name}`, signal };
    const command = new GetObjectCommand({ ...this.#target(name), Range: 'bytes=0-0' });
    return await this.#connection.run(call, async (client, options) => {
      try {
        const object = await client.send(command, options);
        (object.Body as Readable).destroy();
        return object.ContentLength === 0 ? 'empty' : 'found';
      } catch (error) {
        if (statusOf(error) === 416) return 'empty';
        if ((error as Error).name === 'NoSuchKey') return 'missing';
        if ((error as Error).name === 'AccessDenied') return 'denied';
        throw error;
      }
    });
  }

  /** S3 and Ceph deny the read of a missing object if the user may list only a part of the bucket. */
  async #hidesAbsence(
    error: unknown,
    name: string,
    client: S3Client,
    options: { abortSignal?: AbortSignal },
  ): Promise<boolean> {
    if ((error as Error).name !== 'AccessDenied') return false;
    const { Bucket, Key } = this.#target(name);
    const command = new ListObjectsV2Command({ Bucket, Prefix: Key, Delimiter: '/' });
    try {
      const { Contents: objects = [], IsTruncated } = await client.send(command, options);
      return IsTruncated === false && objects.every((object) => object.Key !== Key);
    } catch (listError) {
      if (isTransient(listError)) throw listError;
      return false;
    }
  }

  #target(name: string): Target {
    return { Bucket: this.#bucket, Key: this.#prefix + name };
  }
}
