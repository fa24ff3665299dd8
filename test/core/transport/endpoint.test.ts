import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { parseClusterUrl } from '../../../src/core/base/cluster-url.ts';
import { formatEndpoint, parseEndpoint, tcpEndpoint } from '../../../src/core/base/endpoint.ts';

describe('an endpoint', () => {
  it.each([
    ['db1', 'db1:16664'],
    ['DB1.Example:7', 'db1.example:7'],
    ['127.0.0.1:65535', '127.0.0.1:65535'],
    ['[0:0::1]', '[::1]:16664'],
    ['unix:/run/a.sock', 'unix:/run/a.sock'],
    ['unix:80', 'unix:80'],
  ])('%s is written as %s', (text, canonical) => {
    expect(formatEndpoint(parseEndpoint(text))).toBe(canonical);
  });

  it.each([
    '',
    ':1',
    'a:0',
    'a:65536',
    'a:',
    'a:1e3',
    '::1',
    '[::1',
    '[x]',
    '0',
    '127.1',
    '1.2.3.256',
    'a b',
    'a"b',
    'a\n',
    '-a',
    'a..b',
    'tcp://a',
    'unix:a',
    'u@a',
  ])('%j is rejected', (text) => {
    expect(() => parseEndpoint(text)).toThrow(/is not a valid address/);
  });

  it('is parsed back from its own text', async () => {
    const host = fc.oneof(
      fc.domain(),
      fc.ipV4(),
      fc.ipV6().map((address) => `[${address}]`),
    );
    await fc.assert(
      fc.property(host, fc.integer({ min: 1, max: 65_535 }), (name, port) => {
        const endpoint = parseEndpoint(`${name}:${port}`);
        expect(parseEndpoint(formatEndpoint(endpoint))).toEqual(endpoint);
      }),
    );
  });
});

describe('a cluster URL', () => {
  it('names several seeds and a file', () => {
    expect(parseClusterUrl('omnikv://a,b:7,[::1]/?credentials=/my%20keys/a+b.pem')).toEqual({
      seeds: [tcpEndpoint('a'), tcpEndpoint('b', 7), tcpEndpoint('::1')],
      credentialsPath: '/my keys/a+b.pem',
    });
  });

  it.each([
    ['http://a?credentials=secret', 'must begin with omnikv://'],
    ['omnikv://?credentials=secret', 'names no host'],
    ['omnikv://a,?credentials=secret', 'host 2'],
    ['omnikv://user:secret@a?credentials=f', 'user name'],
    ['omnikv://a/secret?credentials=f', 'must not have a path'],
    ['omnikv://a', 'exactly one parameter'],
    ['omnikv://a?credentials=f&password=secret', 'exactly one parameter'],
    ['omnikv://a?credentials=f#secret', 'fragment'],
    ['omnikv://a?credentials=%secret', 'invalid escape'],
    ['omnikv://a?credentials=-----BEGIN PRIVATE KEY-----secret', 'path of a file'],
  ])('%s is rejected without being echoed', (url, reason) => {
    expect(() => parseClusterUrl(url)).toThrow(reason);
    expect(() => parseClusterUrl(url)).not.toThrow('secret');
  });
});
