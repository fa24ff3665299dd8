/** The JSON parser gives the same result wherever the chunks of its input end. */

import { expect, it } from 'vitest';

import { JsonParser } from '../../../../src/features/transfer/formats/json-parser.ts';

function parse(chunks: readonly string[], maxLength = 0): string[] {
  const texts: string[] = [];
  const parser = new JsonParser({
    beginDocument: () => undefined,
    isStreamed: () => false,
    maxLength: () => maxLength,
    member: () => undefined,
    item: ({ text }) => texts.push(text),
    endDocument: () => undefined,
  });
  for (const chunk of chunks) parser.write(chunk);
  parser.end();
  return texts;
}

/** Every way to cut the text into three chunks. */
function* cutsOf(text: string): Generator<string[], void> {
  for (let first = 1; first <= text.length; first++) {
    for (let second = first; second <= text.length; second++) {
      yield [text.slice(0, first), text.slice(first, second), text.slice(second)];
    }
  }
}

it('decodes a string that is cut at any place', () => {
  const text =
    String.raw`[{"a\\":"\"\u0000\ud83d\ude00é\ufeff"},12,"",` + '\n' + String.raw`"\\u\n#"]`;
  const expected = (JSON.parse(text) as unknown[]).map((item) => JSON.stringify(item));
  for (const chunks of cutsOf(text)) expect(parse(chunks), chunks.join('|')).toEqual(expected);
});

it.each(['["a\nb"]', '["a\\\nb"]', '["\\x"]', '["\\u12"]\n', '[1"a"]', '["a""b"]', '[]"open'])(
  'rejects %j wherever it is cut',
  (text) => {
    for (const chunks of cutsOf(text)) expect(() => parse(chunks)).toThrow('not valid JSON');
  },
);

it('rejects an endless string at the limit of its record', () => {
  const chunks = ['["', ...Array<string>(20).fill('v'.repeat(2 ** 20))];
  expect(() => parse(chunks, 17 * 2 ** 20)).toThrow('too large');
});
