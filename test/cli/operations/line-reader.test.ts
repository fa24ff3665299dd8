/** Lines are read as they arrive, in any encoding that a byte order mark names. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { readLines } from '../../../src/cli/operations/line-reader.ts';
import { utf8Chunks } from '../../../src/core/base/text/decode.ts';

async function* inPieces(bytes: Buffer, sizes: readonly number[]): AsyncGenerator<Buffer> {
  let at = 0;
  for (let turn = 0; at < bytes.length; turn += 1) {
    const end = at + (sizes[turn % sizes.length] ?? 1);
    yield await Promise.resolve(bytes.subarray(at, end));
    at = end;
  }
}

async function linesOf(bytes: Buffer, sizes: readonly number[]): Promise<readonly string[]> {
  const lines: string[] = [];
  for await (const line of readLines(inPieces(bytes, sizes))) {
    lines.push(line.kind === 'text' ? line.text : line.kind);
  }
  return lines;
}

describe('lines of a file', () => {
  it('are the same in every encoding, however the bytes are split', async () => {
    const line = fc
      .string({ unit: 'binary' })
      .map((text) => text.replaceAll(/[\0\r\n\uFEFF]/g, '_'));
    const sizes = fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 5 });
    await fc.assert(
      fc.property(fc.array(line, { minLength: 1 }), sizes, async (lines, pieces) => {
        const text = lines.map((one) => `${one}\n`).join('');
        const little = Buffer.from(`\uFEFF${text}`, 'utf16le');
        const saved = [
          Buffer.from(text),
          Buffer.from(`\uFEFF${text}`),
          Buffer.from(text.replaceAll('\n', '\r\n')),
          little,
          Buffer.from(little).swap16(),
        ];
        for (const bytes of saved) expect(await linesOf(bytes, pieces)).toEqual(lines);
      }),
    );
  });

  it('are delivered at once when they are typed', async () => {
    const typed = utf8Chunks(inPieces(Buffer.from('q\n'), [1]));
    expect((await typed.next()).value).toEqual(Buffer.from('q'));
  });

  it('a byte order mark alone is an empty file, and a partial one is invalid UTF-8', async () => {
    expect(await linesOf(Buffer.from('\uFEFF'), [1])).toEqual([]);
    expect(await linesOf(Buffer.from([0xef, 0xbb]), [1])).toEqual(['notUtf8']);
  });

  it('are rejected as a whole if they are UTF-16 without a mark', async () => {
    const little = Buffer.from('put a 1\nput b 2\n', 'utf16le');
    for (const bytes of [little, Buffer.from(little).swap16()])
      await expect(linesOf(bytes, [3])).rejects.toThrow('line 1 of the input has a NUL');
    expect(await linesOf(Buffer.from('a\nb\0c\n'), [3])).toEqual(['a', 'b\0c']);
  });

  it('are rejected, not repaired, if they are marked as UTF-16 but invalid', async () => {
    const lone = Buffer.from([0xff, 0xfe, 0x00, 0xd8, 0x0a, 0x00]);
    await expect(linesOf(lone, [2])).rejects.toMatchObject({ code: 'OMNIKV_USAGE' });
  });
});
