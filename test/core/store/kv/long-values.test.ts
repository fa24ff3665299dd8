/** A long value reaches the native table as bytes, and must end up as its decoded form would. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { bytesOfText } from '../../../../src/core/base/codec/byte-string.ts';
import { utf8SizeBytes } from '../../../../src/core/base/codec/utf8.ts';
import { stringHeapBytes, utf8HeapBytes } from '../../../../src/core/store/kv/model/heap-size.ts';
import { PagedString } from '../../../../src/core/store/kv/model/paged-string.ts';
import { ENDLESS } from '../../../../src/core/store/kv/model/expiry.ts';
import { valueOfBytes } from '../../../../src/core/store/kv/redis/native-keys.ts';
import { Store } from '../../../../src/core/store/kv/store.ts';

const character = fc.constantFrom(...'a\x7f\x80é\xff\u0100\u07ff\u0800€\uffff😀\u{10ffff}');

it('the sizes of a text are the same with and without decoding it', async () => {
  await fc.assert(
    fc.property(fc.array(character, { maxLength: 9 }), fc.nat(70), (characters, padding) => {
      const text = characters.join('').padStart(padding, 'x');
      const bytes = Buffer.from(`.${text}`).subarray(1);
      expect(utf8HeapBytes(bytes)).toBe(stringHeapBytes(text));
      expect(utf8SizeBytes(text)).toBe(bytes.length);
      expect(utf8SizeBytes(`${text}\ud800`)).toBeUndefined();
    }),
    { numRuns: 500 },
  );
});

it.each([16_385, 262_144, 262_145])('the store copies %i bytes out of their entry', (length) => {
  for (const start of ['123', bytesOfText('é'), bytesOfText('€'), '\xff']) {
    const value = start.padEnd(length, '7');
    const [store, control] = [new Store(), new Store()];
    const entry = Buffer.from(value, 'latin1');
    store.setWithLifetime('k', PagedString.ofEntry(entry), 1, ENDLESS);
    control.setWithLifetime('k', valueOfBytes(value), 1, ENDLESS);
    entry.fill(0);
    const [actual, expected] = [store, control].map((each) => {
      const { heapBytes, slabBytes } = each.rows.values;
      const { kind } = each.get('k')!.value;
      return { kind, heapBytes, slabBytes, isSame: each.stringOf('k')!.slice() === value };
    });
    expect(actual).toEqual(expected);
    expect(actual!.isSame).toBe(true);
  }
});

it('a value of any kind and size reads back as the bytes that were stored', () => {
  const store = new Store();
  const values = [0, 3, 12, 13, 200, 16_384, 16_385].flatMap((length) =>
    ['1', 'a', bytesOfText('€'), '\xff'].map((start) => start.padEnd(length, '7').slice(0, length)),
  );
  values.forEach((value, at) => store.setWithLifetime(`${at}`, valueOfBytes(value), 1, ENDLESS));
  expect(values.map((_, at) => store.stringOf(`${at}`)!.slice())).toEqual(values);
});
