/**
 * Lets batches of Redis commands and their results have any size. A batch that does not fit one frame
 * is uploaded in pieces first, and results that the cluster holds are fetched and released (G23).
 *
 * A write still takes effect at most once: it is the same request in a session, which only refers to
 * the upload. The leader's answer that it lacks the upload is a log entry, so no earlier attempt can
 * run after it (G10).
 */

import { arrayOfBytes } from '../../../core/base/codec/byte-string.ts';
import {
  errorIdOf,
  OmnikvError,
  reasonOf,
  UnknownOutcomeError,
} from '../../../core/base/errors.ts';
import { lastAnswerOf } from '../engine/batch/answers.ts';
import { allowHeldReply, encodeBatch, ownUnit, uploadReference } from '../engine/batch/batch.ts';
import { HIDDEN } from '../engine/batch/hidden-commands.ts';
import { decodeResults, nextStepOf, resultsAt, type HeldReply } from '../engine/batch/results.ts';
import { MAX_REDIS_ENTRY_BYTES } from '../../../core/store/kv/model/format-constants.ts';
import type { RedisBatch } from '../../../core/store/kv/operations/redis.ts';
import { DEFAULT_COMMAND_TIMEOUT_MS, REDIS_PART_BYTES } from '../../../core/base/limits.ts';
import type { RequestOf } from '../../../core/store/wire/requests.ts';
import { Client, type Request, type ResponseTo, type Sender } from '../../../core/client/client.ts';
import type { Settle } from '../../../core/client/exchanges/exchange.ts';
import type { SendOptions } from '../../../core/client/options.ts';

type Results = ResponseTo<RedisBatch>;

const PIECES_IN_FLIGHT = 8;
const MAX_READ_ATTEMPTS = 3;
/** Only changes of leader make a sender upload a batch again, so this many mean that it cannot work. */
const MAX_UPLOADS = 10;

/**
 * A write whose bytes may differ at each attempt. V8 keeps the getter of an object literal in the old
 * generation, where it would hold every finished batch until the next full collection.
 */
export class ChangingBatch implements RedisBatch {
  readonly kind = 'redis';
  readonly #current: () => Uint8Array;

  constructor(current: () => Uint8Array) {
    this.#current = current;
  }

  get batch(): Uint8Array {
    return this.#current();
  }
}

export class LargeBatches implements Sender {
  readonly #client: Client;
  readonly #random: () => number;

  /** `random` returns a number from 0 up to 1. */
  constructor(sender: Sender, random: () => number) {
    this.#client = new Client(sender);
    this.#random = random;
  }

  send<R extends Request>(request: R, options: SendOptions, settle: Settle<ResponseTo<R>>): void {
    const any: Request = request;
    const settleAny = settle as Settle<unknown>;
    if (any.kind === 'redis') this.#write(any, options, settleAny);
    else if (any.kind === 'redisRead' && any.batch.length > MAX_REDIS_ENTRY_BYTES) {
      settleWith(this.#readUploaded(any, options), settleAny);
    } else this.#client.sender.send(request, options, settle);
  }

  close(): void {
    this.#client.sender.close();
  }

  /** Nearly every write is small, and is settled without the delay of a promise. */
  #write(request: RedisBatch, options: SendOptions, settle: Settle<Results>): void {
    if (request.batch.length > MAX_REDIS_ENTRY_BYTES) {
      settleWith(this.#writeUploaded(request, options), settle);
      return;
    }
    this.#client.sender.send(withReference(request, undefined), options, {
      resolve: (reply) => {
        const step = nextStepOf(reply.results);
        if (typeof step === 'object') settleWith(this.#fetch(step, options), settle);
        else settle.resolve(reply);
      },
      reject: (error) => settle.reject(error),
    });
  }

  async #writeUploaded(request: RedisBatch, options: SendOptions): Promise<Results> {
    const reply = await this.#withUpload(
      allowHeldReply(request.batch),
      options,
      async (reference) => {
        const answer = await this.#client.send(withReference(request, reference), options);
        return nextStepOf(answer.results) === 'upload' ? undefined : answer;
      },
    );
    const step = nextStepOf(reply.results);
    return typeof step === 'object' ? await this.#fetch(step, options) : reply;
  }

  #readUploaded(request: RequestOf<'redisRead'>, options: SendOptions): Promise<unknown> {
    return this.#withUpload(request.batch, options, (batch) =>
      this.#client.send({ ...request, batch }, options).catch(unlessGone),
    );
  }

  /** `use` resolves to undefined if the leader lacks the upload, and so has executed nothing. */
  async #withUpload<T>(
    batch: Uint8Array,
    options: SendOptions,
    use: (reference: Uint8Array) => Promise<T | undefined>,
  ): Promise<T> {
    for (let attempt = 0; attempt < MAX_UPLOADS; attempt++) {
      const id = Math.floor(this.#random() * 2 ** 48);
      try {
        const isUploaded = await this.#upload(id, batch, options).catch(unlessGone);
        const result = isUploaded && (await use(uploadReference(id)));
        if (result !== undefined) return result;
      } finally {
        const bytes = new Uint8Array(0);
        this.#sendAndForget({ kind: 'redisUpload', id, totalBytes: 0, offset: 0, bytes });
      }
    }
    throw new OmnikvError('OMNIKV_NOT_LEADER', 'the leader kept changing during a large command');
  }

  async #upload(id: number, batch: Uint8Array, options: SendOptions): Promise<true> {
    for (let offset = 0; offset < batch.length;) {
      const bytes = batch.subarray(offset, offset + REDIS_PART_BYTES);
      try {
        await this.#client.send(
          { kind: 'redisUpload', id, totalBytes: batch.length, offset, bytes },
          options,
        );
        offset += bytes.length;
      } catch (error) {
        // The client has retried until its deadline, but other uploads may take longer than that.
        if (errorIdOf(error) !== 'OMNIKV_OVERLOADED') throw error;
      }
    }
    return true;
  }

  /** The write has taken effect, so no failure here may look like its rejection (G5). */
  async #fetch(
    held: HeldReply & { readonly sinceIdx: number },
    options: SendOptions,
  ): Promise<Results> {
    const patient = options.awaitsOutcome === true ? { ...options, deadlineMs: Infinity } : options;
    const pieces: Uint8Array[] = [];
    let nextNumber = 0;
    const fetchSome = async (): Promise<void> => {
      for (let number = nextNumber++; number < held.pieceCount; number = nextNumber++) {
        const batch = batchOf(HIDDEN.fetchReply.encode([held.name, number]));
        pieces[number] = pieceIn(await readWhole(this.#client, batch, patient));
      }
    };
    try {
      await Promise.all(Array.from({ length: PIECES_IN_FLIGHT }, fetchSome));
    } catch (error) {
      nextNumber = Infinity;
      throw new UnknownOutcomeError(
        `the commands took effect, but their reply is lost: ${reasonOf(error)}`,
      );
    } finally {
      this.#sendAndForget({
        kind: 'redis',
        batch: batchOf(HIDDEN.releaseReply.encode([held.name])),
      });
    }
    return { kind: 'redisResults', results: resultsAt(held.sinceIdx, pieces) };
  }

  /** If a release fails, the node drops what it holds after some time. */
  #sendAndForget(request: Request): void {
    this.#client.send(request, { attemptMs: 2_000, deadlineMs: 60_000 }).catch(() => undefined);
  }
}

/** Executes a batch that only reads, and joins the parts of its answer. */
export async function readWhole(
  client: Pick<Client, 'send'>,
  batch: Uint8Array,
  options: SendOptions,
): Promise<Uint8Array> {
  for (let attempt = 1; ; attempt++) {
    try {
      let part = await client.send({ kind: 'redisRead', batch, isShort: true }, options);
      while (part.busyMs !== undefined) {
        part = await client.send(
          { kind: 'redisRead', batch },
          longReadOptions(options, part.busyMs),
        );
      }
      const fetchPart = (id: number) => client.send({ kind: 'redisMore', id }, options);
      return Buffer.concat(await fetchParts(part, fetchPart));
    } catch (error) {
      // A new leader does not have the rest of its predecessor's answer.
      if (errorIdOf(error) !== 'OMNIKV_HISTORY_GONE' || attempt === MAX_READ_ATTEMPTS) throw error;
    }
  }
}

/** The client reads `batch` at every attempt, and the caller may have dropped units by then (G6). */
function withReference(request: RedisBatch, reference: Uint8Array | undefined): RedisBatch {
  return new ChangingBatch(() => {
    const { batch } = request;
    const isLarge = reference !== undefined && batch.length > MAX_REDIS_ENTRY_BYTES;
    return isLarge ? reference : allowHeldReply(batch);
  });
}

function batchOf(args: readonly string[]): Uint8Array {
  return encodeBatch([ownUnit([args])]);
}

function pieceIn(answer: Uint8Array): Uint8Array {
  const [result] = decodeResults(answer).results;
  const piece = HIDDEN.fetchReply.tryDecode(result && lastAnswerOf(result));
  if (typeof piece !== 'string') throw new Error('it has expired');
  return arrayOfBytes(piece);
}

function unlessGone(error: unknown): undefined {
  if (errorIdOf(error) === 'OMNIKV_HISTORY_GONE') return undefined;
  throw error;
}

function settleWith<T>(promise: Promise<T>, settle: Settle<T>): void {
  promise.then(
    (value) => settle.resolve(value),
    (error: unknown) => settle.reject(error as OmnikvError),
  );
}

export interface AnswerPart {
  readonly bytes: Uint8Array;
  /** The id under which `redisMore` gets the next part, or 0 after the last one. */
  readonly nextId: number;
}

/** Collects an answer to a Redis read that the leader sends in several parts. */
export async function fetchParts(
  first: AnswerPart,
  fetchPart: (id: number) => Promise<AnswerPart>,
): Promise<Uint8Array[]> {
  const parts = [first.bytes];
  for (let part = first; part.nextId !== 0;) {
    part = await fetchPart(part.nextId);
    parts.push(part.bytes);
  }
  return parts;
}

/**
 * Extends the options for a read that keeps the leader busy for up to `busyMs`. The leader is silent
 * meanwhile, and the client must not take that for a failure (G13).
 */
export function longReadOptions(options: SendOptions, busyMs: number): SendOptions {
  const { deadlineMs = DEFAULT_COMMAND_TIMEOUT_MS, attemptMs } = options;
  const extended = { ...options, deadlineMs: deadlineMs + busyMs, busyMs };
  return attemptMs === undefined ? extended : { ...extended, attemptMs: attemptMs + busyMs };
}
