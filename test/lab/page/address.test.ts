import { expect, it } from 'vitest';

import { filterOfPrefix, queryOfFilter } from '../../../src/lab/page/keys/filter.ts';
import { linkTo, parseAddress } from '../../../src/lab/page/state/address.ts';

it.each(['', 'a/b c+d', '%s%25', '#?&key=x', '\xff\x00\n'])('a link keeps the key %j', (key) => {
  const address = { view: 'Keys', filter: `é${key}`, listedDb: 0, opened: { db: 3, key } } as const;
  expect(parseAddress(new URL(linkTo(address), 'http://localhost').hash)).toEqual(address);
});

it('a link is readable, and a damaged one shows what it can', () => {
  expect(linkTo({ view: 'Keys', opened: { db: 0, key: 'app:mail:7' } })).toBe(
    '#/keys?db=0&key=app:mail:7',
  );
  expect(parseAddress('#/keys?in=x&key=100%')).toEqual({
    view: 'Keys',
    opened: { db: 0, key: '100%' },
  });
  expect(parseAddress('#/nowhere')).toBeUndefined();
});

it('a prefix of the tree stays literal in the filter', () => {
  expect(queryOfFilter(filterOfPrefix('a\\b:'), 0)).toEqual({ prefix: 'a\\b:', redisDb: 0 });
  expect(queryOfFilter(filterOfPrefix('a[1]:'), 0).pattern).toBe('a\\[1\\]:*');
});
