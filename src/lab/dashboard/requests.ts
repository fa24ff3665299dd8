/**
 * Validates request bodies, which may contain anything, against the types in api-types.ts and
 * key-listing.ts.
 */

import * as z from 'zod/mini';

import { isObject } from '../../core/base/json.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { REDIS_DATABASES } from '../../core/store/kv/model/format-constants.ts';
import { MAX_KEY_BYTES } from '../../core/base/limits.ts';
import { utf8ByteLength } from '../../core/base/text.ts';
import type { KeyPageQuery, KeyQuery } from './key-listing.ts';

// Each message completes the sentence "The field must be ...".
const TEXT = z.string('a string');
const WORDS = z.array(z.string('a list of strings'), 'a list of strings');
const KEY_TEXT = TEXT.check(
  z.refine((text) => utf8ByteLength(text) >= 0, 'valid Unicode'),
  z.refine((text) => utf8ByteLength(text) <= MAX_KEY_BYTES, `at most ${MAX_KEY_BYTES} bytes long`),
);
const COUNT = countUpTo(Number.MAX_SAFE_INTEGER);
const KEY_TYPES = ['string', 'list', 'set', 'hash', 'zset', 'stream'] as const;
const DATABASE = countUpTo(REDIS_DATABASES - 1);

export function readWords(body: unknown, name = 'words'): readonly string[] {
  return read(body, { [name]: WORDS })[name]!;
}

/** Returns the node ids without duplicates. Throws OMNIKV_UNKNOWN_NODE. */
export function readNodes(body: unknown, known: readonly number[]): readonly number[] {
  const { nodes } = read(body, { nodes: z.array(z.unknown(), 'a list of numbers') });
  const unknown = nodes.find((node) => !known.some((pid) => pid === node));
  if (unknown === undefined) return [...new Set(nodes as readonly number[])];
  throw new OmnikvError('OMNIKV_UNKNOWN_NODE', `there is no node ${JSON.stringify(unknown)}`);
}

export function readCode(body: unknown): string {
  return read(body, { code: TEXT }).code;
}

export function readKeyQuery(body: unknown): KeyQuery {
  const { redisFrom, ...query } = read(body, {
    only: z.optional(z.enum(['native', 'redis'], 'native or redis')),
    prefix: KEY_TEXT,
    pattern: z.optional(KEY_TEXT),
    after: z.optional(KEY_TEXT),
    redisDb: z.optional(DATABASE),
    redisFrom: z.optional(z.unknown()),
  });
  if (redisFrom === undefined) return query;
  return { ...query, redisFrom: read(redisFrom, { db: DATABASE, cursor: COUNT, skip: COUNT }) };
}

export function readKeyPageQuery(body: unknown): KeyPageQuery {
  return read(body, {
    key: matching(/^[^\u0100-\uffff]*$/, 'a string of bytes'),
    cursor: z.optional(matching(/^(?:\(\d+-)?\d+$/, 'the "next" of a page')),
    cursorOf: z.optional(
      z.object(
        { type: z.enum(KEY_TYPES, 'a type of key'), length: COUNT },
        'the type and length of a key',
      ),
    ),
    db: DATABASE,
  });
}

function countUpTo(max: number): z.ZodMiniType<number> {
  const message = `a whole number from 0 to ${max}`;
  return z.int(message).check(z.gte(0, message), z.lte(max, message));
}

function matching(pattern: RegExp, message: string): z.ZodMiniType<string> {
  return z.string(message).check(z.regex(pattern, message));
}

function read<S extends z.core.$ZodShape>(body: unknown, shape: S): z.infer<z.ZodMiniObject<S>> {
  const result = z.object(shape).safeParse(isObject(body) && !Array.isArray(body) ? body : {});
  if (result.success) return result.data;
  const { path, message } = result.error.issues[0]!;
  const name = path.findLast((part) => typeof part === 'string');
  throw new OmnikvError('OMNIKV_USAGE', `"${name}" in the request must be ${message}`, {
    suggestions: ['correct the address or the filter'],
  });
}
