/** Writes one object to a bucket: a small one in one request, and a large one in parts. */

import { createHash, randomUUID } from 'node:crypto';

import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  HeadObjectCommand,
  PutObjectCommand,
  UploadPartCommand,
  type CompletedPart,
  type S3Client,
} from '@aws-sdk/client-s3';

import { alreadyExists, type Chunks, type PutOptions } from './store.ts';
import type { Call, Connection } from './bucket-connection.ts';
import { isNotImplemented, statusOf } from './bucket-failures.ts';
import { serverEncryption } from './server-encryption.ts';

/** Some providers need parts of equal size. S3 allows 10,000 of them, which is 78 GiB. */
const PART_BYTES = 8 * 2 ** 20;
const MAX_PARTS_IN_FLIGHT = 2;
const ABORT_TIMEOUT_MS = 3_000;
const PUT_ID = 'omnikv-put';

export interface Target {
  readonly Bucket: string;
  readonly Key: string;
}

type Publish = (
  client: S3Client,
  options: { abortSignal?: AbortSignal },
  condition: { IfNoneMatch?: string },
) => Promise<unknown>;

export class Upload {
  readonly #connection: Connection;
  readonly #target: Target;
  readonly #url: string;
  readonly #call: Call;
  readonly #ifAbsent: boolean;
  /** If a response is lost, the repeated request recognises its own object by this id. */
  readonly #metadata = { [PUT_ID]: randomUUID() };
  /** Only the request that creates the object may carry this. S3 rejects it on a part. */
  readonly #encryption = serverEncryption();

  constructor(connection: Connection, target: Target, { ifAbsent = false, signal }: PutOptions) {
    this.#connection = connection;
    this.#target = target;
    this.#url = `s3://${target.Bucket}/${target.Key}`;
    const deniedHint =
      this.#encryption.ServerSideEncryption === undefined
        ? 'a policy that demands server-side encryption needs --sse'
        : 'the policy may demand another --sse, and a KMS key needs rights of its own';
    this.#call = { what: `writing ${this.#url}`, signal, deniedHint };
    this.#ifAbsent = ifAbsent;
  }

  /** Returns the size of the object. */
  async write(chunks: Chunks): Promise<number> {
    const parts: Promise<CompletedPart>[] = [];
    const sending = new AbortController();
    const stopSending = (): void => sending.abort(this.#call.signal?.reason);
    this.#call.signal?.addEventListener('abort', stopSending);
    let uploadId: string | undefined;
    let sizeBytes = 0;
    try {
      for await (const bytes of partsOf(chunks)) {
        sizeBytes += bytes.length;
        if (sizeBytes < PART_BYTES) {
          await this.#putWhole(bytes);
          return sizeBytes;
        }
        uploadId ??= await this.#begin();
        const part = this.#putPart(uploadId, parts.length + 1, bytes, sending.signal);
        // After one part has failed, the later ones are never awaited.
        part.catch(() => undefined);
        parts.push(part);
        await parts.at(-MAX_PARTS_IN_FLIGHT);
      }
      await this.#complete(uploadId!, await Promise.all(parts));
      return sizeBytes;
    } catch (error) {
      stopSending();
      if (uploadId !== undefined) await this.#abort(uploadId);
      throw error;
    } finally {
      this.#call.signal?.removeEventListener('abort', stopSending);
    }
  }

  async #putWhole(bytes: Buffer): Promise<void> {
    const input = {
      ...this.#target,
      ...bodyOf(bytes),
      ...this.#encryption,
      Metadata: this.#metadata,
    };
    await this.#publish(async (client, options, condition) => {
      return await client.send(new PutObjectCommand({ ...input, ...condition }), options);
    }, bytes.length);
  }

  async #begin(): Promise<string> {
    const input = { ...this.#target, ...this.#encryption, Metadata: this.#metadata };
    return await this.#connection.run(this.#call, async (client, options) => {
      return (await client.send(new CreateMultipartUploadCommand(input), options)).UploadId!;
    });
  }

  async #putPart(uploadId: string, number: number, bytes: Buffer, signal: AbortSignal) {
    const input = { ...this.#target, ...bodyOf(bytes), UploadId: uploadId, PartNumber: number };
    const call = { ...this.#call, signal, uploadBytes: MAX_PARTS_IN_FLIGHT * PART_BYTES };
    return await this.#connection.run(call, async (client, options) => {
      const stored = await client.send(new UploadPartCommand(input), options);
      return { ETag: stored.ETag, PartNumber: number };
    });
  }

  async #complete(uploadId: string, parts: CompletedPart[]): Promise<void> {
    const input = { ...this.#target, UploadId: uploadId, MultipartUpload: { Parts: parts } };
    await this.#publish(async (client, options, condition) => {
      const command = new CompleteMultipartUploadCommand({ ...input, ...condition });
      return await client.send(command, options);
    });
  }

  /** Stored parts cost money. If this request fails too, only a lifecycle rule removes them. */
  async #abort(uploadId: string): Promise<void> {
    const call = { ...this.#call, signal: AbortSignal.timeout(ABORT_TIMEOUT_MS) };
    const command = new AbortMultipartUploadCommand({ ...this.#target, UploadId: uploadId });
    await this.#connection
      .run(call, async (client, options) => await client.send(command, options))
      .catch(() => undefined);
  }

  /** Sends the request that makes the object appear. */
  async #publish(send: Publish, uploadBytes = 0): Promise<void> {
    await this.#connection.run({ ...this.#call, uploadBytes }, async (client, options) => {
      try {
        await send(client, options, this.#ifAbsent ? { IfNoneMatch: '*' } : {});
      } catch (error) {
        const isTaken = statusOf(error) === 412;
        const lacksConditions = this.#ifAbsent && isNotImplemented(error);
        if (!isTaken && !lacksConditions && (error as Error).name !== 'NoSuchUpload') throw error;
        const found = await client.send(new HeadObjectCommand(this.#target), options).catch(unseen);
        if (found?.Metadata?.[PUT_ID] === this.#metadata[PUT_ID]) return;
        if (isTaken || (this.#ifAbsent && found !== undefined)) throw alreadyExists(this.#url);
        if (!lacksConditions) throw error;
        await send(client, options, {});
      }
    });
  }
}

/** S3 answers 403 for a missing object if the user may not list the bucket. */
function unseen(error: unknown): undefined {
  if (statusOf(error) !== 404 && statusOf(error) !== 403) throw error;
  return undefined;
}

function bodyOf(bytes: Buffer) {
  return { Body: bytes, ContentMD5: createHash('md5').update(bytes).digest('base64') };
}

/** Yields at least one part. Only the last is shorter than `PART_BYTES`. */
async function* partsOf(chunks: Chunks): AsyncGenerator<Buffer, void> {
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  for await (let chunk of chunks) {
    while (pendingBytes + chunk.length > PART_BYTES) {
      const part = Buffer.concat([...pending, chunk], PART_BYTES);
      chunk = chunk.subarray(PART_BYTES - pendingBytes);
      pending = [];
      pendingBytes = 0;
      yield part;
    }
    pending.push(chunk);
    pendingBytes += chunk.length;
  }
  yield Buffer.concat(pending);
}
