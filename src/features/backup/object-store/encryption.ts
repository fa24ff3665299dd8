/** Encrypts and decrypts streams in the age format, and tells a wrong key from damage. */

import { saysWrongKey } from '../../../core/base/error-texts.ts';
import { errorIdOf, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { startsWith } from '../../../core/files/input.ts';
import type { EncryptionKey, ReadingKey } from './key-file.ts';
import { chunksOf, type Chunks, type ObjectStore } from './store.ts';

const AGE_MAGIC = Buffer.from('age-encryption.org/v1\n');
const HEADER_END = '\n--- ';
/** This allows for hundreds of recipients of the largest kind. */
const MAX_HEADER_BYTES = 2 ** 20;

export function encrypted(chunks: Chunks, key: EncryptionKey | undefined): Chunks {
  if (key === undefined) return chunks;
  return transformed(chunks, async (stream) => await key.identities.encrypter.encrypt(stream));
}

/**
 * Plain data passes unchanged, after a call of `onPlain`. Throws OMNIKV_KEY_FILE for a missing or
 * wrong key, and OMNIKV_CORRUPT_DATA for damage.
 */
export async function* decrypted(
  chunks: Chunks,
  given: ReadingKey | undefined,
  name: string,
  onPlain?: (head: Buffer) => void,
): Chunks {
  const source = chunksOf(chunks);
  try {
    const { isMatch, head, all } = await startsWith(source, AGE_MAGIC);
    if (!isMatch) {
      onPlain?.(head);
      yield* all;
      return;
    }
    const key = typeof given === 'function' ? await given() : given;
    if (key === undefined) {
      throw keyError(`${name} is encrypted`, 'Add --key-file with the key that encrypted it.');
    }
    const decrypt = async (stream: ByteStream) => await key.identities.decrypter.decrypt(stream);
    yield* transformed(withBoundedHeader(all, name), decrypt, (cause) => {
      if (!saysWrongKey(reasonOf(cause))) return damaged(name);
      const message = `${name} was encrypted with another key than the one in ${key.path}`;
      return keyError(message, 'Use --key-file with the key that encrypted it.');
    });
  } finally {
    // A pending read of a pipe may never end, so the release is not awaited.
    source.return().catch(() => undefined);
  }
}

/**
 * Returns a view of a store whose objects are all encrypted with `key`, or all plain if there is
 * none. A damaged header looks like a wrong key, so it counts as damage only after another object
 * has been read. A function in place of the key is only for readers, and accepts plain objects too.
 */
export function withKey(store: ObjectStore, given: ReadingKey | undefined): ObjectStore {
  const key = typeof given === 'function' ? undefined : given;
  let isKeyProven = false;
  return {
    location: store.location,
    kind: store.kind,
    list: async (options) => await store.list(options),
    scan: async (visit, options) => await store.scan(visit, options),
    delete: async (name, options) => await store.delete(name, options),
    put: async (name, content, options) =>
      await store.put(name, encrypted(chunksOf(content), key), options),
    async *get(name, options) {
      const path = `${store.location}/${name}`;
      const rejectPlain = (head: Buffer): void => {
        if (AGE_MAGIC.subarray(0, head.length).equals(head)) throw damaged(path);
        const advice =
          'Omit --key-file, or begin an encrypted archive in a new location. If config/backup.toml has the key, backup --follow needs --no-encrypt for a plain archive.';
        throw keyError(`${store.location} is not encrypted, but a key was given`, advice);
      };
      let isPlain = false;
      const onPlain = key === undefined ? () => (isPlain = true) : rejectPlain;
      try {
        const chunks = decrypted(store.get(name, options), given, path, onPlain);
        for await (const chunk of chunks) {
          isKeyProven ||= !isPlain;
          yield chunk;
        }
      } catch (error) {
        if (!isKeyProven || errorIdOf(error) !== 'OMNIKV_KEY_FILE') throw error;
        throw damaged(path, 'has a damaged header, or needs another key than the other files');
      }
    },
  };
}

/**
 * Returns the public keys of those identities that can decrypt the data, of which it reads only the
 * header. Returns undefined if the data has no complete header.
 */
export async function readersOf(chunks: Chunks, key: EncryptionKey): Promise<string[] | undefined> {
  let head = Buffer.alloc(0);
  const headerBytes = (): number => {
    const endAt = head.indexOf(HEADER_END);
    return endAt < 0 ? 0 : head.indexOf('\n', endAt + 1) + 1;
  };
  for await (const chunk of chunks) {
    head = Buffer.concat([head, chunk]);
    if (headerBytes() > 0 || head.length >= MAX_HEADER_BYTES) break;
  }
  const header = head.subarray(0, headerBytes());
  if (!header.subarray(0, AGE_MAGIC.length).equals(AGE_MAGIC)) return undefined;
  const readers = [];
  for (const [publicKey, decrypter] of key.identities.byPublicKey) {
    const fileKey = await decrypter.decryptHeader(header).catch(() => undefined);
    if (fileKey !== undefined) readers.push(publicKey);
  }
  return readers;
}

/** The library holds the whole header in memory, and would read an endless one forever. */
async function* withBoundedHeader(chunks: AsyncIterable<Buffer>, name: string): Chunks {
  let [seenBytes, tail, isComplete] = [0, '', false];
  for await (const chunk of chunks) {
    if (!isComplete) {
      const text = tail + chunk.toString('latin1', 0, MAX_HEADER_BYTES - seenBytes);
      const endAt = text.indexOf(HEADER_END);
      isComplete = endAt >= 0 && text.includes('\n', endAt + 1);
      tail = text.slice(endAt >= 0 ? endAt : -HEADER_END.length);
      seenBytes += chunk.length;
      if (!isComplete && seenBytes >= MAX_HEADER_BYTES)
        throw damaged(name, 'begins like an encrypted file, but its header does not end');
    }
    yield chunk;
  }
}

type ByteStream = ReadableStream<Uint8Array>;

/** An error of `chunks` is thrown as it is, and `explain` replaces any other. */
async function* transformed(
  chunks: Chunks,
  transform: (stream: ByteStream) => Promise<ByteStream>,
  explain = (cause: unknown) => cause,
): Chunks {
  const source = chunksOf(chunks);
  let sourceError: unknown;
  const stream = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const next = await source.next().catch((error: unknown) => {
        sourceError = error;
        throw error;
      });
      if (next.done === true) controller.close();
      else controller.enqueue(next.value);
    },
  });
  try {
    yield* (await transform(stream)).values({ preventCancel: true });
  } catch (cause) {
    throw sourceError ?? explain(cause);
  } finally {
    source.return().catch(() => undefined);
  }
}

function keyError(message: string, advice: string): OmnikvError {
  return new OmnikvError('OMNIKV_KEY_FILE', message, { suggestions: [advice] });
}

function damaged(name: string, how = 'is a damaged or incomplete encrypted file'): OmnikvError {
  return new OmnikvError('OMNIKV_CORRUPT_DATA', `${name} ${how}`, {
    suggestions: ['Use another copy of this file, or an earlier backup.'],
  });
}
