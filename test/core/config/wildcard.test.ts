import { expect, it } from 'vitest';

import { isWildcard, parseTcpEndpoint } from '../../../src/core/base/endpoint.ts';

it.each(['0.0.0.0', '0x0', '0X00', '0.0x0', '00.0x0.0.0', '[::]', '[0::0]', '[::ffff:0.0.0.0]'])(
  '%s means every interface',
  (text) => expect(isWildcard(parseTcpEndpoint(text))).toBe(true),
);

it.each(['0x1', '0x0.example', '10.0.0.0', '0x0.0.0.0.0', '[::1]'])('%s means one host', (text) => {
  expect(isWildcard(parseTcpEndpoint(text))).toBe(false);
});
