/** Stores objects under a prefix of an S3 bucket. Only a command that names a bucket loads this. */

import type { Readable } from 'node:stream';

import { DeleteObjectCommand, GetObjectCommand, ListObjectsV2Command } from '@aws-sdk/client-s3';

import { formatBucketUrl, type BucketPath } from './bucket-url.js';
import { byName, chunksOf, failureOf, StoreError } from './store.js';
import type {
  Chunks,
  Content,
  ObjectStore,
  PutOptions,
  StoreCallOptions,
  StoredObject,
} from './store.js';
import { Connection, type BucketOptions } from './bucket-connection.js';
import { statusOf } from './bucket-failures.js';
import { Upload, type Target } from './bucket-upload.js';

export class BucketStore implements ObjectStore {
  readonly kind = 'bucket';
  readonly location: string;
  readonly #connection: Connection;
  readonly #bucket: string;
  readonly #prefix: string;

  private constructor(connection: Connection, place: BucketPath) {
    this.location = formatBucketUrl(place);
    this.#connection = connection;
    this.#bucket = place.bucket;
    this.#prefix = place.path === '' ? '' : `${place.path}/`;
  }

  static async open(place: BucketPath, options: BucketOptions): Promise<BucketStore> {
    return new BucketStore(await Connection.open(place.bucket, options), place);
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
          const object = await client.send(command, options);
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

  async list({ signal }: StoreCallOptions = {}): Promise<StoredObject[]> {
    const call = { what: `listing ${this.location}`, signal };
    const input = { Bucket: this.#bucket, Prefix: this.#prefix, Delimiter: '/' };
    const objects: StoredObject[] = [];
    for (let token: string | undefined; ;) {
      const command = new ListObjectsV2Command({ ...input, ContinuationToken: token });
      const page = await this.#connection.run(call, async (client, options) => {
        return await client.send(command, options);
      });
      for (const object of page.Contents ?? []) {
        const name = object.Key!.slice(this.#prefix.length);
        if (name !== '' && !name.includes('/')) objects.push({ name, sizeBytes: object.Size! });
      }
      if (page.IsTruncated === false) return objects.sort(byName);
      token = page.NextContinuationToken;
      if (!token) {
        throw new StoreError('rejected', `${call.what}: the answer is not a complete S3 listing`, {
          suggestions: ['Check that AWS_ENDPOINT_URL names an S3 server with ListObjectsV2.'],
        });
      }
    }
  }

  async delete(name: string, { signal }: StoreCallOptions = {}): Promise<void> {
    const call = { what: `deleting ${this.location}/${name}`, signal };
    const command = new DeleteObjectCommand(this.#target(name));
    try {
      await this.#connection.run(call, async (client, options) => {
        return await client.send(command, options);
      });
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

  #target(name: string): Target {
    return { Bucket: this.#bucket, Key: this.#prefix + name };
  }
}
