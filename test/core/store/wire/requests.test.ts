import { expect, it } from 'vitest';

import { DECLARATIONS } from '../../../../src/core/store/kv/operations/index.ts';
import { REQUESTS } from '../../../../src/core/store/wire/requests.ts';
import { REPLIES } from '../../../../src/core/store/wire/server-reply-codec.ts';

const RELAY_MARKER = 8;

it('gives each request kind and each response kind its own code', () => {
  const requests = [RELAY_MARKER, ...Object.values(REQUESTS).map(({ code }) => code)];
  const replies = Object.values(REPLIES).map(({ code }) => code);
  for (const codes of [requests, replies]) expect([...new Set(codes)]).toEqual(codes);
});

it('names no request kind like an operation, because Client.send takes both', () => {
  expect(Object.keys(DECLARATIONS).filter((kind) => kind in REQUESTS)).toEqual([]);
});
