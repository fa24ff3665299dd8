import { expect, test } from 'vitest';

import { hashOfName, NameIndex } from '../../../src/core/kv/redis/collections/name-index.js';

const itemOf = (name: string) => ({ name, hash: hashOfName(name) });

test('an index finds every name while its filter of missing names is built, and after edits', () => {
  const names = Array.from({ length: 500 }, (_, at) => `job:${at}`);
  const index = NameIndex.of(names.map(itemOf));
  const lost = () => names.filter((name) => index.get(name) === undefined);
  for (let at = 0; at < 4_300; at++) {
    if (index.get(`missing:${at}`) !== undefined) throw new Error(`found missing:${at}`);
    if (at > 4_090 && at % 4 === 0) expect(lost()).toEqual([]);
  }
  for (let at = 0; at < 100; at++) {
    index.put(itemOf(`missing:${at}`));
    names.push(`missing:${at}`);
  }
  index.remove('job:7');
  expect(lost()).toEqual(['job:7']);
});
