/**
 * D13: a program with a wrong checksum never starts. The module is loaded inside a test, so that a
 * failing self-check is a failing test.
 */

import { crc32 as zlibCrc32 } from 'node:zlib';

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

const loadChecksum = () => import('../../../../src/core/base/codec/checksum.ts');

describe('the checksum', () => {
  it('passes its own check when it is loaded', async () => {
    const { checkChecksum, crc32 } = await loadChecksum();
    expect(() => {
      checkChecksum();
    }).not.toThrow();
    expect(crc32(new Uint8Array(Buffer.from('123456789')))).toBe(0xcbf43926);
  });

  it('is the CRC-32 of zlib at every length and from every seed', async () => {
    const { crc32, crc32OfRange } = await loadChecksum();
    const seed = fc.integer({ min: 0, max: 0xffffffff });
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), seed, fc.nat(), (bytes, from, at) => {
        expect(crc32(bytes, from)).toBe(zlibCrc32(bytes, from));
        expect(crc32(bytes)).toBe(zlibCrc32(bytes));
        const start = at % (bytes.length + 1);
        expect(crc32OfRange(bytes, start, bytes.length)).toBe(zlibCrc32(bytes.subarray(start)));
      }),
    );
  });

  it('of a concatenation can be combined from the checksums of its two parts', async () => {
    const { crc32, joinCrc32 } = await loadChecksum();
    const part = fc.uint8Array({ maxLength: 3_000 });
    await fc.assert(
      fc.property(part, part, (head, tail) => {
        const whole = zlibCrc32(new Uint8Array([...head, ...tail]));
        expect(joinCrc32(crc32(head), crc32(tail), tail.length)).toBe(whole);
      }),
    );
    // More than any frame holds.
    const long = new Uint8Array(2 ** 25 + 5);
    long[7] = 9;
    expect(joinCrc32(crc32(long.subarray(0, 3)), crc32(long.subarray(3)), long.length - 3)).toBe(
      zlibCrc32(long),
    );
  });

  it('of every length and range depends only on that range', async () => {
    const { crc32, crc32OfRange } = await loadChecksum();
    const bytes = Uint8Array.from({ length: 300 }, (_, at) => (at * 151 + 7) & 0xff);
    for (let to = 0; to <= bytes.length; to++) {
      for (const from of [0, Math.min(3, to), to >> 1]) {
        const range = bytes.subarray(from, to);
        for (const seed of [undefined, 1, 0xcbf43926]) {
          expect(crc32(range, seed)).toBe(zlibCrc32(range, seed));
          expect(crc32OfRange(bytes, from, to, seed)).toBe(zlibCrc32(range, seed));
        }
      }
    }
  });
});
