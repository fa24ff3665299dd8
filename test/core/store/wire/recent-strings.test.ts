import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { readRecurringString } from '../../../../src/core/base/codec/recent-strings.ts';

it('a recurring string equals its bytes, also after strings that differ only at the start', async () => {
  const head = fc.uint8Array({ maxLength: 3, min: 253 });
  const tail = fc.uint8Array({ maxLength: 140, size: 'max' });
  await fc.assert(
    fc.property(fc.array(head, { minLength: 8 }), tail, (heads, end) => {
      for (const start of heads) {
        const bytes = Buffer.from([7, ...start, ...end, 7]);
        const expected = bytes.toString('latin1', 1, bytes.length - 1);
        expect(readRecurringString(bytes, 1, bytes.length - 1)).toBe(expected);
      }
    }),
  );
});
