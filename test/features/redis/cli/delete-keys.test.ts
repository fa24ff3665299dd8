/** Deleting more keys than fit in one request, and the error when that fails partway. */

import { describe, expect, it } from 'vitest';
import {
  deleteKeys,
  keysWithPrefix,
  readKeys,
} from '../../../../src/features/redis/cli/delete-keys.ts';
import type { Client, Request } from '../../../../src/core/client/client.ts';
import { UnknownOutcomeError } from '../../../../src/core/base/errors.ts';
import { MAX_KEY_BYTES, MAX_KEYS_PER_DELETE } from '../../../../src/core/base/limits.ts';
import { LocalRedis } from '../engine/local-redis.ts';
import { localClient } from '../key-readers/local-client.ts';

const options = { deadlineMs: 1_000 };
const many = Array.from({ length: 2 * MAX_KEYS_PER_DELETE + 3 }, (_, at) => `key ${at}`);

/** Every second key has a value. Request number `failing` has an unknown outcome. */
function fakeClient(failing = Infinity) {
  const requests: (readonly string[])[] = [];
  const send = async ({ keys }: { readonly keys: readonly string[] }) => {
    requests.push(keys);
    if (requests.length === failing) throw new UnknownOutcomeError('no answer');
    return await Promise.resolve({ kind: 'deleted', count: Math.floor(keys.length / 2) });
  };
  return {
    requests,
    send: send as Client['send'],
    sender: { send: () => expect.unreachable(), close: () => undefined },
  };
}

async function keysIn(bytes: string | Buffer, end: 'newline' | 'zero'): Promise<readonly string[]> {
  const keys: string[] = [];
  const input = async function* () {
    yield await Promise.resolve(Buffer.from(bytes as string));
  };
  for await (const key of readKeys(input(), end)) keys.push(key);
  return keys;
}

describe('deleting many keys', () => {
  it('sends requests of the allowed size in order, and adds up the counts', async () => {
    const client = fakeClient();
    expect(await deleteKeys(client, many, options)).toBe(MAX_KEYS_PER_DELETE + 1);
    expect(client.requests.flat()).toEqual(many);
    expect(client.requests.map((keys) => keys.length)).toEqual([
      MAX_KEYS_PER_DELETE,
      MAX_KEYS_PER_DELETE,
      3,
    ]);
    expect(await deleteKeys(client, [], options)).toBe(0);
  });

  it('reports its progress if it fails partway, and does not claim to have had no effect', async () => {
    await expect(deleteKeys(fakeClient(2), many, options)).rejects.toMatchObject({
      code: 'OMNIKV_PARTLY_DONE',
      exit: 75,
      message: '1024 keys are deleted, 512 of them had a value; then: no answer',
    });
    const first = deleteKeys(fakeClient(1), many, options);
    await expect(first).rejects.toMatchObject({
      code: 'OMNIKV_UNKNOWN_OUTCOME',
      suggestions: [expect.stringContaining('Run the command again')],
    });
  });

  it('finds the keys by prefix across all pages', async () => {
    // The first request only checks the prefix.
    const pages = [['a1'], ['a1', 'a2'], ['a3'], []];
    const withoutRedisKeys = localClient(new LocalRedis());
    const client = {
      send: (request: Request) => {
        if (request.kind !== 'scan') return withoutRedisKeys.send(request);
        const value = { kind: 'u64', value: 1n };
        const items = pages.shift()!.map((key) => ({ key, value, version: 1 }));
        return Promise.resolve({ items, appliedIdx: 1, hasMore: pages.length > 0 });
      },
    };
    const keys: unknown[] = [];
    for await (const key of keysWithPrefix(client as never, 'a', options)) keys.push(key);
    expect(keys).toEqual(['a1', 'a2', 'a3']);
  });
});

describe('keys from an input', () => {
  it('are one per line, or are terminated by a zero byte and then used verbatim', async () => {
    expect(await keysIn('a\r\n\nb c\n"d"', 'newline')).toEqual(['a', 'b c', '"d"']);
    expect(await keysIn('\uFEFFa\r\0\0b\nc\0', 'zero')).toEqual(['\uFEFFa\r', 'b\nc']);
    expect(await keysIn('', 'zero')).toEqual([]);
    // The input was cut off, so "user:12" may be only the start of the intended key.
    await expect(keysIn('a\0user:12', 'zero')).rejects.toThrow('no zero byte follows');
  });

  it('are never truncated or repaired: the first invalid key is an error that gives its number', async () => {
    const longest = 'x'.repeat(MAX_KEY_BYTES);
    expect(await keysIn(`${longest}\r\n`, 'newline')).toEqual([longest]);
    await expect(keysIn(`a\n${longest}xx\n`, 'newline')).rejects.toThrow('key 2 of the input');
    await expect(keysIn(`a\0${longest}x\0`, 'zero')).rejects.toThrow('key 2 of the input');
    await expect(keysIn(Buffer.from([0x61, 0xff, 0]), 'zero')).rejects.toThrow('not valid UTF-8');
  });
});
