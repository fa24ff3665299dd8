/**
 * The primitives: exact numbers in their shortest form, strings that are exact or rejected, and
 * checksums.
 */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { ByteReader } from '../../../../src/core/store/wire/index.ts';
import { ByteWriter, decodeAll } from '../../../../src/core/store/wire/index.ts';
import { text, u64, uint } from './arbitraries.ts';
import { valueOf } from './frames.ts';

function write(fill: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(1));
  fill(writer);
  return writer.finish();
}

const readUint = (reader: ByteReader): number => reader.uint();

describe('numbers', () => {
  it('N10: every number up to 2^53 - 1 round-trips', async () => {
    await fc.assert(
      fc.property(uint, (value) => {
        const encoded = write((writer) => writer.uint(value));
        expect(valueOf(decodeAll(encoded, readUint))).toBe(value);
      }),
      { numRuns: 2_000 },
    );
  });

  it('N10: 2^53 and longer forms are refused', () => {
    const tooLarge = [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x10];
    const endless = new Array<number>(20).fill(0x80);
    for (const encoded of [tooLarge, endless, [0x80, 0x00], [0xff, 0x80, 0x00]]) {
      expect(decodeAll(Uint8Array.from(encoded), readUint).ok).toBe(false);
    }
  });

  it('Z2: a u64 is exact over its whole range', async () => {
    await fc.assert(
      fc.property(u64, (value) => {
        const encoded = write((writer) => writer.u64(value));
        expect(encoded).toHaveLength(8);
        expect(valueOf(decodeAll(encoded, (reader) => reader.u64()))).toBe(value);
      }),
    );
  });

  it('refuses to write what it could not write exactly', () => {
    for (const value of [-1, 0.5, Number.NaN, 2 ** 53, Infinity]) {
      expect(() => write((writer) => writer.uint(value))).toThrow('unsigned');
    }
    for (const value of [-1n, 2n ** 64n]) {
      expect(() => write((writer) => writer.u64(value))).toThrow('64-bit');
    }
  });
});

describe('strings', () => {
  it('round-trip exactly, including a leading byte order mark and a zero character', async () => {
    await fc.assert(
      fc.property(fc.oneof(text, fc.constantFrom('\ufeff', '\0', '😀'.repeat(40))), (value) => {
        const encoded = write((writer) => writer.text(value));
        expect(encoded.subarray(encoded.length - Buffer.byteLength(value))).toEqual(
          new Uint8Array(Buffer.from(value)),
        );
        expect(valueOf(decodeAll(encoded, (reader) => reader.text(1_000, 'text')))).toBe(value);
      }),
    );
  });

  it('R5: a lone surrogate has no UTF-8 form and is not written', () => {
    for (const value of ['\ud800', 'a\udc00b', '\ud800\ud800', 'x\udbff']) {
      expect(() => write((writer) => writer.text(value))).toThrow('surrogate');
    }
  });

  it('N10: invalid UTF-8 is rejected', () => {
    for (const invalid of [[0xff], [0xc0, 0x80], [0xed, 0xa0, 0x80], [0xf5, 0x80, 0x80, 0x80]]) {
      const encoded = Uint8Array.from([invalid.length, ...invalid]);
      expect(decodeAll(encoded, (reader) => reader.text(10, 'text')).ok).toBe(false);
    }
  });

  it('N10: a length is checked against its limit and the bytes left', () => {
    const encoded = write((writer) => writer.text('abcdef'));
    expect(decodeAll(encoded, (reader) => reader.text(5, 'text')).ok).toBe(false);
    expect(decodeAll(encoded.subarray(0, 4), (reader) => reader.text(10, 'text')).ok).toBe(false);
  });
});
