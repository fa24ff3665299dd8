import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { decodeAlive, encodeAlive } from '../../../../src/core/store/wire/alive-codec.ts';
import { FRAME_HEADER_BYTES, FRAME_TRAILER_BYTES } from '../../../../src/core/log/wire/frame.ts';
import { decodePskReply, encodePskReply } from '../../../../src/features/hosts/port/psk-codec.ts';

const bodyOf = (frame: Uint8Array): Uint8Array =>
  frame.slice(FRAME_HEADER_BYTES, -FRAME_TRAILER_BYTES);
const text = (words: string): number[] => [words.length, ...new TextEncoder().encode(words)];

describe('the frames of probes and pre-shared keys', () => {
  it('keep their bytes', () => {
    const error = new OmnikvError('OMNIKV_IO', 'why', { suggestions: ['do'] });
    const frames = [encodeAlive(300), encodePskReply(Uint8Array.of(7, 8)), encodePskReply(error)];
    expect(frames.map((frame) => [frame[3], ...bodyOf(frame)])).toEqual([
      [10, 0xac, 2],
      [12, 0, 2, 7, 8],
      [12, 1, ...text('OMNIKV_IO'), ...text('why'), 1, ...text('do')],
    ]);
  });

  it("keep the message of a newer node's error", () => {
    const body = Uint8Array.of(1, ...text('OMNIKV_FUTURE'), ...text('why'), 0);
    expect(decodePskReply(body)).toMatchObject({
      value: { code: 'OMNIKV_PROTOCOL', message: 'why' },
    });
  });

  it('N10: decode any bytes to a value or a typed error', async () => {
    await fc.assert(
      fc.property(fc.nat(2), fc.uint8Array(), (kind, rest) => {
        const body = Uint8Array.of(kind, ...rest);
        expect(() => [decodeAlive(body), decodePskReply(body)]).not.toThrow();
      }),
    );
  });
});
