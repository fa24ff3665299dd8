import { expect, it } from 'vitest';

import * as wire from '../../../../src/core/store/wire/index.ts';
import { bodyOf, valueOf } from './frames.ts';

it.each<[wire.ClientRequestBody, string]>([
  [{ kind: 'logPage', fromIdx: 3, toIdx: 5 }, '2a0305'],
  [{ kind: 'forgetArchive' }, '2c'],
])('the request $kind of protocol 12 keeps its bytes', (body, hex) => {
  const bytes = bodyOf(wire.encodeClientRequest({ id: 1, deadlineMs: 1, body }));
  expect(Buffer.from(bytes).toString('hex').slice(-hex.length)).toBe(hex);
  expect(valueOf(wire.decodeClientRequest(bytes)).body).toEqual(body);
});
