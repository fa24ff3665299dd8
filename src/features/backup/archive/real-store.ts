/** Runs tasks on promises, and presents an object store to them with its objects in gzip. */

import { once } from 'node:events';
import { statfs } from 'node:fs/promises';
import { PassThrough, pipeline, type Transform } from 'node:stream';
import { createGunzip, createGzip } from 'node:zlib';

import { codeOf, reasonOf } from '../../../core/base/errors.ts';
import { readersOf, type EncryptionKey } from '../object-store/index.ts';
import type { Chunks, ObjectStore } from '../object-store/store.ts';
import { isFormat1 } from './model/names.ts';
import { damaged } from './model/plan-restore.ts';
import type { ArchiveKeys, ArchiveStore, Sink, Source, Task } from './model/ports.ts';

/** Each chunk of output is a round trip to the thread pool. */
const GZIP_OPTIONS = { chunkSize: 2 ** 16 };

export async function runTask<Result>(task: Task<Result>, signal?: AbortSignal): Promise<Result> {
  let step = task.next();
  while (step.done !== true) {
    step = await (step.value as Promise<unknown>).then(
      (value) => (signal?.aborted === true ? task.throw(signal.reason) : task.next(value)),
      (error: unknown) => task.throw(error),
    );
  }
  return step.value;
}

export function* awaited<Result>(promise: Promise<Result>): Task<Result> {
  return (yield promise) as Result;
}

export function archiveStoreOf(store: ObjectStore, signal?: AbortSignal): ArchiveStore {
  const { location } = store;
  return {
    location,
    *put(name, produce, ifAbsent) {
      const stream = isFormat1(name) ? new PassThrough() : createGzip(GZIP_OPTIONS);
      return yield* awaited(store.put(name, produced(stream, produce), { ifAbsent, signal }));
    },
    get(name) {
      const chunks = store.get(name, { signal });
      return sourceOf(isFormat1(name) ? chunks : gunzipped(chunks, `${location}/${name}`));
    },
    scan: (visit, from) => awaited(store.scan(visit, { from, signal })),
    delete: (name) => awaited(store.delete(name, { signal })),
    *freeBytes() {
      if (store.kind === 'bucket') return Infinity;
      const space = yield* awaited(statfs(location).catch(() => undefined));
      return space === undefined || space.blocks === 0 ? Infinity : space.bavail * space.bsize;
    },
  };
}

/** `store` must not decrypt. */
export function archiveKeysOf(
  store: ObjectStore,
  key: EncryptionKey,
  signal: AbortSignal,
): ArchiveKeys {
  return {
    reload: () => awaited(key.reload()),
    publicKeys: () => [...key.identities.byPublicKey.keys()],
    readersOf: (name) => awaited(readersOf(store.get(name, { signal }), key)),
  };
}

/** Yields what the task writes through the stream. If the consumer stops, the next write throws. */
async function* produced(stream: Transform, produce: (write: Sink) => Task): Chunks {
  const closed = new AbortController();
  const write: Sink = function* (bytes) {
    closed.signal.throwIfAborted();
    if (!stream.write(bytes)) yield* awaited(once(stream, 'drain', { signal: closed.signal }));
  };
  const producing = runTask(produce(write)).then(
    () => stream.end(),
    (error: unknown) => stream.destroy(error as Error),
  );
  try {
    yield* stream as Chunks;
  } finally {
    closed.abort();
    await producing;
  }
}

async function* gunzipped(chunks: Chunks, path: string): Chunks {
  try {
    yield* pipeline(chunks, createGunzip(GZIP_OPTIONS), () => undefined) as Chunks;
  } catch (error) {
    const isZlib = codeOf(error).startsWith('Z_');
    throw isZlib ? damaged(`${path} is damaged: ${reasonOf(error)}`) : error;
  }
}

function sourceOf(chunks: Chunks): Source {
  const iterator = chunks[Symbol.asyncIterator]();
  return {
    *next() {
      const next = yield* awaited(iterator.next());
      return next.done === true ? undefined : next.value;
    },
    close: () => void iterator.return?.().catch(() => undefined),
  };
}
