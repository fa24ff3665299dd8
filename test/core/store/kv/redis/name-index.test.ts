import { expect, it } from 'vitest';

import {
  hashOfBytes,
  hashOfName,
  nameOf,
  pageOf,
} from '../../../../../src/core/store/kv/redis/collections/name-index.ts';

const NAMES = ['', 'a', 'bull:queue:1', '\xff\0'];

it('the hash of names never changes, because scan cursors and snapshots depend on it', () => {
  const hashes = [393056812, 367345432, 58785479, 475958951];
  expect(NAMES.map(hashOfName)).toEqual(hashes);
  const buffers = NAMES.map((name) => Buffer.from(`..${name}.`, 'latin1'));
  expect(buffers.map((bytes) => hashOfBytes(bytes, 2, bytes.length - 1))).toEqual(hashes);
});

it('a page never ends between names with the same hash', () => {
  const items = ['a', 'b', 'c', 'd', 'e'].map((name, at) => ({ name, hash: at < 3 ? 0 : 9 }));
  expect(pageOf(items, 1, nameOf)).toEqual({ items: ['a', 'b', 'c'], cursor: 9 });
  expect(pageOf(items.slice(3), 1, nameOf)).toEqual({ items: ['d', 'e'], cursor: 0 });
});
