/**
 * Validates request bodies, which may contain anything, against the types in scene.ts and
 * key-listing.ts.
 */

import { OmnikvError } from '../../base/errors.js';
import { REDIS_DATABASES } from '../../logic/kv/model/format-constants.js';
import { MAX_KEY_BYTES } from '../../base/limits.js';
import { utf8ByteLength } from '../../base/text.js';
import type { KeyPageQuery, KeyQuery } from './key-listing.js';

export function readWords(body: unknown, name = 'words'): readonly string[] {
  const words = fieldOf(body, name);
  const isFine = Array.isArray(words) && words.every((word) => typeof word === 'string');
  return isFine ? words : reject(name, 'a list of strings');
}

/** Returns the node ids without duplicates. Throws OMNIKV_UNKNOWN_NODE. */
export function readNodes(body: unknown, known: readonly number[]): readonly number[] {
  const nodes = fieldOf(body, 'nodes');
  if (!Array.isArray(nodes)) return reject('nodes', 'a list of numbers');
  const unknown: unknown = nodes.find((node: unknown) => !known.some((pid) => pid === node));
  if (unknown === undefined) return [...new Set(nodes as readonly number[])];
  throw new OmnikvError('OMNIKV_UNKNOWN_NODE', `there is no node ${JSON.stringify(unknown)}`);
}

export function readCode(body: unknown): string {
  const code = fieldOf(body, 'code');
  return typeof code === 'string' ? code : reject('code', 'a string');
}

export function readKeyQuery(body: unknown): KeyQuery {
  const hasAfter = fieldOf(body, 'after') !== undefined;
  const hasDb = fieldOf(body, 'redisDb') !== undefined;
  const from = fieldOf(body, 'redisFrom');
  const only = fieldOf(body, 'only');
  if (only !== undefined && only !== 'native' && only !== 'redis')
    reject('only', 'native or redis');
  const lastDb = REDIS_DATABASES - 1;
  return {
    prefix: readKeyText(body, 'prefix'),
    after: hasAfter ? readKeyText(body, 'after') : undefined,
    redisDb: hasDb ? readCount(body, 'redisDb', lastDb) : undefined,
    only,
    redisFrom:
      from === undefined
        ? undefined
        : {
            db: readCount(from, 'db', lastDb),
            cursor: readCount(from, 'cursor'),
            skip: readCount(from, 'skip'),
          },
  };
}

export function readKeyPageQuery(body: unknown): KeyPageQuery {
  const [key, cursor] = [fieldOf(body, 'key'), fieldOf(body, 'cursor')];
  if (typeof key !== 'string' || /[\u0100-\uffff]/.test(key)) reject('key', 'a string of bytes');
  if (cursor !== undefined && (typeof cursor !== 'string' || !/^(?:\(\d+-)?\d+$/.test(cursor)))
    reject('cursor', 'the "next" of a page');
  return { db: readCount(body, 'db', REDIS_DATABASES - 1), key, cursor };
}

function readCount(body: unknown, name: string, max = Number.MAX_SAFE_INTEGER): number {
  const count = fieldOf(body, name);
  const isFine = typeof count === 'number' && Number.isInteger(count) && count >= 0 && count <= max;
  return isFine ? count : reject(name, `a whole number from 0 to ${max}`);
}

function readKeyText(body: unknown, name: string): string {
  const text = fieldOf(body, name);
  if (typeof text !== 'string') return reject(name, 'a string');
  const sizeBytes = utf8ByteLength(text);
  if (sizeBytes < 0) return reject(name, 'valid Unicode');
  return sizeBytes <= MAX_KEY_BYTES ? text : reject(name, `at most ${MAX_KEY_BYTES} bytes long`);
}

function fieldOf(body: unknown, name: string): unknown {
  if (typeof body !== 'object' || body === null || !Object.hasOwn(body, name)) return undefined;
  return (body as Readonly<Record<string, unknown>>)[name];
}

function reject(name: string, kind: string): never {
  throw new OmnikvError('OMNIKV_USAGE', `"${name}" in the request must be ${kind}`);
}
