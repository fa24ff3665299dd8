/**
 * Mutated values and files, with correct checksums, either are read or get a clear error. Work and
 * memory are capped by counting them, so the test does not depend on the machine's speed.
 */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { UNMETERED } from '../../../../src/features/redis/rdb/format.ts';
import { FileReader, sealPayload } from '../../../../src/features/redis/rdb/index.ts';
import { parseAnswer } from '../../../../src/features/redis/key-readers/exchange.ts';
import { RdbSource } from '../../../../src/features/redis/key-readers/index.ts';
import { LocalRedis } from '../engine/local-redis.ts';
import { sweep } from '../../../support/sweep.ts';
import { fileOf, fixture, fixtureNames, importFile } from './local-files.ts';

const RUNS = { numRuns: sweep({ part: 500, whole: 50_000 }) };
const TIMEOUT = { timeout: 600_000 };
/** LZF expands its input at most 88 times, and an element of a few bytes becomes an object. */
const WORK_PER_BYTE = 2_000;
const MEMORY_PER_BYTE = 5_000;
/** A few passes over a small file, with buffers of a fixed size. */
const READ_BYTES = 2 ** 20;

/** The small keys of the fixtures: one record of each type, with and without its name. */
const SEEDS = fixtureNames().flatMap((name) => {
  const file = fixture(name);
  const read = (position: number, length: number) => file.subarray(position, position + length);
  const reader = new FileReader({ sizeBytes: file.length, read }, 0);
  const seeds = [];
  for (const record of reader.records()) {
    if (record.kind !== 'key') continue;
    const from = reader.position;
    record.skip();
    const value = file.toString('latin1', from, reader.position);
    // These keys have a short name that is stored as it is.
    const type = file.toString('latin1')[from - record.key.length - 2]!;
    if (/^[a-mo-z]/.test(record.key) && value.length < 2_000) {
      seeds.push({ signature: file.toString('latin1', 0, 9), type, value });
    }
  }
  return seeds;
});

const AWKWARD = ['\x00', '\xff', '\x7f', '\x80\xff\xff\xff\xff', `\x81${'\xff'.repeat(8)}`, '\xc3'];
const anyByte = fc.nat(255).map((byte) => String.fromCharCode(byte));
const mutation = fc.record({
  at: fc.nat(),
  removed: fc.constantFrom(1, 1, 1, 0, 5, 10_000),
  inserted: fc.oneof(anyByte, fc.constantFrom('', ...AWKWARD)),
});
const mutated = fc
  .tuple(fc.constantFrom(...SEEDS), fc.array(mutation, { minLength: 1, maxLength: 3 }))
  .map(([{ signature, type, value }, mutations]) => {
    const bytes = mutations.reduce((old, { at, removed, inserted }) => {
      const from = at % (old.length + 1);
      return old.slice(0, from) + inserted + old.slice(from + removed);
    }, type + value);
    return { signature, bytes };
  });

/**
 * An empty stream whose count of added entries is 2^64 - 1. Mutations rarely yield a value that is
 * well formed but cannot be stored, so some seeds would never reach that outcome.
 */
const UNSTORABLE = {
  signature: 'REDIS0011',
  bytes: `\x15${'\x00'.repeat(8)}\x81${'\xff'.repeat(8)}\x00`,
};

it(
  'RESTORE of any value stays within its caps, and stores what DUMP can write',
  TIMEOUT,
  async () => {
    const redis = new LocalRedis();
    const outcomes = new Set<string>();
    const property = fc.property(mutated, ({ bytes }) => {
      const size = bytes.length + 10;
      redis.limits = { maxWork: WORK_PER_BYTE * size, memoryBytes: MEMORY_PER_BYTE * size };
      const reply = redis.run('RESTORE', 'k', '0', sealPayload(bytes, UNMETERED), 'REPLACE');
      const outcome = /^(?:\+OK|-ERR Bad data format|-ERR the value cannot be restored)/.exec(
        reply,
      );
      expect(outcome, reply).not.toBeNull();
      outcomes.add(outcome![0]);
      if (outcome![0] !== '+OK') return;
      const payload = parseAnswer(redis.run('DUMP', 'k')) as string;
      expect(redis.run('RESTORE', 'k', '0', payload, 'REPLACE')).toBe('+OK\r\n');
    });
    await fc.assert(property, { ...RUNS, examples: [[UNSTORABLE]] });
    expect(outcomes.size).toBe(3);
  },
);

it('reading any file takes work and memory in proportion to its size', TIMEOUT, async () => {
  const property = fc.property(mutated, async ({ signature, bytes }) => {
    const file = fileOf(signature, bytes.slice(0, 1), '\x01k', bytes.slice(1));
    // A real file allocates what is asked for, so a damaged length must never reach it.
    let [requestedBytes, runCount, foundBytes] = [0, 0, 0];
    const read = (position: number, length: number) => {
      expect((requestedBytes += length)).toBeLessThan(READ_BYTES);
      return file.subarray(position, position + length);
    };
    const source = new RdbSource({ sizeBytes: file.length, read, close: () => undefined }, 'f');
    try {
      for await (const run of source.read()) {
        expect((runCount += 1)).toBeLessThan(file.length);
        foundBytes += JSON.stringify(run).length;
        expect(foundBytes).toBeLessThan(MEMORY_PER_BYTE * file.length);
      }
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
    }
  });
  await fc.assert(property, RUNS);
});

it('any file is either imported, or rejected before the first write', TIMEOUT, async () => {
  const property = fc.property(mutated, async ({ signature, bytes }) => {
    const redis = new LocalRedis();
    const file = fileOf(signature, '\x00\x01a\x01v', bytes.slice(0, 1), '\x01k', bytes.slice(1));
    await importFile(redis, file).catch((error: unknown) => {
      expect(error).toBeInstanceOf(OmnikvError);
      expect((error as Error).message).toMatch(/^dump\.rdb .*nothing was imported$/s);
      expect(redis.run('DBSIZE')).toBe(':0\r\n');
    });
  });
  await fc.assert(property, { numRuns: RUNS.numRuns / 5 });
});
