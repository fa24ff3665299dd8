import { describe, expect, it } from 'vitest';

import { MAX_REDIS_INLINE_BYTES } from '../../../../src/core/base/limits.ts';
import {
  errorReply,
  NULL_ARRAY,
  OK,
  type Reply,
} from '../../../../src/features/redis/engine/model/reply.ts';
import { ReplyWriter } from '../../../../src/features/redis/engine/model/reply-writer.ts';
import { RequestParser } from '../../../../src/features/redis/gateway/resp/request-parser.ts';
import { sweep } from '../../../support/sweep.ts';
import { prng } from '../../../core/store/wire/mutation.ts';
import {
  encodeArguments,
  encodeCommand,
  mutatedStream,
  parseChunks,
  randomChunks,
} from './resp-streams.ts';

const failure = (reason: string) => ({
  kind: 'protocol',
  message: `ERR Protocol error: ${reason}`,
});
const skipped = (what: string) => ({
  kind: 'skipped',
  message: expect.stringContaining(what),
  name: 'a',
});

describe('the request parser', () => {
  const binary = String.fromCharCode(...Array.from({ length: 256 }, (_, byte) => byte));

  it.each<[string, unknown[]]>([
    [encodeCommand('SET', '', binary) + encodeCommand('PING'), [['SET', '', binary], ['PING']]],
    ['*0\r\n*-1\r\n\r\n\n  \r\nPING\n', [['PING']]],
    [
      'set  a\tb \r\nget a\r\nget',
      [
        ['set', 'a', 'b'],
        ['get', 'a'],
      ],
    ],
    ['a "b c" "" x"y z"\r\n', [['a', 'b c', '', 'xy z']]],
    ['"\\x41\\xfF\\xg\\n\\r\\t\\b\\a\\"\\\\"\n', [['A\xffxg\n\r\t\b\x07"\\']]],
    ["'it\\'s \\n \\x41'\n", [["it's \\n \\x41"]]],
    ['a "b\r\nPING\r\n', [failure('unbalanced quotes in request')]],
    ['a "b\\\n', [failure('unbalanced quotes in request')]],
    ["a 'b'c\r\n", [failure('unbalanced quotes in request')]],
    ...['x', '\r', '01', '-0', '+1', '--1', '1-', '1\n', '1\rx', '2147483648'].map(
      (length): [string, unknown[]] => [`*${length}`, [failure('invalid multibulk length')]],
    ),
    ...['x', '\r', '00', '-1\r\n', '536870913'].map((length): [string, unknown[]] => [
      `*1\r\n$${length}`,
      [failure('invalid bulk length')],
    ]),
    ['PING\r\n*1\r\n:1\r\nPING\r\n', [['PING'], failure("expected '$', got ':'")]],
    ['*1\r\n$3\r\nPING\r\n', [failure('invalid CRLF in request')]],
    ['*1\r\n$4\r\nPING\r\r', [failure('invalid CRLF in request')]],
  ])('parses %j the same way wherever the stream is split', (stream, expected) => {
    for (let at = 0; at <= stream.length; at++) {
      expect(parseChunks([stream.slice(0, at), stream.slice(at)])).toEqual(expected);
    }
    expect(parseChunks(stream)).toEqual(expected);
  });

  const limits = { argumentCount: 1_000, commandBytes: 100_000 };

  it('accepts commands of exactly the largest sizes', () => {
    const largest = ['a', 'b'.repeat(limits.commandBytes - 1)];
    const longest = new Array<string>(limits.argumentCount).fill('a');
    const line = 'a'.repeat(MAX_REDIS_INLINE_BYTES);
    const chunks = [encodeCommand(...largest), encodeArguments(longest), `${line}\n`];
    expect(parseChunks(chunks, new RequestParser(limits))).toEqual([largest, longest, [line]]);
  });

  it('rejects a large command at a header or after its name, holds none of it, and continues after it', () => {
    const parser = new RequestParser(limits);
    const header = `*3\r\n$1\r\na\r\n$${limits.commandBytes}\r\n`;
    expect(parseChunks([header], parser)).toEqual([skipped('100000 bytes')]);
    expect(parseChunks(['x'.repeat(limits.commandBytes), '\r\n$1\r\nb'], parser)).toEqual([]);
    expect(parser.heldBytes).toBe(0);
    const count = limits.argumentCount + 1;
    expect(parseChunks([`\r\n*${count}\r\n$1\r\na\r\n`], parser)).toEqual([
      skipped('1000 arguments'),
    ]);
    expect(parseChunks(['$1\r\na\r\n'.repeat(count - 1), 'PING\r\n'], parser)).toEqual([['PING']]);
  });

  it('rejects a long inline command before its end arrives', () => {
    const chunks = ['a'.repeat(MAX_REDIS_INLINE_BYTES), 'a'];
    expect(parseChunks(chunks)).toEqual([failure('too big inline request')]);
  });

  it.each([
    ['*11\r\n', 'unauthenticated multibulk length'],
    ['*10\r\n$16385\r\n', 'unauthenticated bulk length'],
  ])('rejects %j before authentication', (stream, reason) => {
    const parser = new RequestParser();
    parser.isAuthenticated = false;
    expect(parseChunks([stream], parser)).toEqual([failure(reason)]);
  });

  it('continues after a command that was abandoned at any byte', () => {
    const command = encodeCommand('SET', 'key', 'value');
    for (let at = '*3\r\n$3\r\nS'.length; at < command.length; at++) {
      const parser = new RequestParser();
      parseChunks([command.slice(0, at)], parser);
      expect(parser.abandon('ERR full')).toMatchObject({ kind: 'skipped', message: 'ERR full' });
      expect(parser.heldBytes).toBe(0);
      expect(parseChunks([command.slice(at), 'PING\r\n'], parser)).toEqual([['PING']]);
    }
  });

  const streamCount = sweep({ part: 10_000, whole: 1_000_000 });
  it(
    `parses ${streamCount} mutated streams independently of their chunks, in bounded memory`,
    { timeout: 600_000 },
    () => {
      const random = prng(1);
      const seen = new Set<string>();
      for (let count = 0; count < streamCount; count++) {
        const stream = mutatedStream(random);
        const parser = new RequestParser();
        const whole = parseChunks([stream], parser);
        const split = parseChunks(randomChunks(stream, random));
        if (JSON.stringify(split) !== JSON.stringify(whole)) expect(split, stream).toEqual(whole);
        if (parser.heldBytes > 65 * stream.length) expect.fail(`too much is held for ${stream}`);
        for (const result of whole) seen.add(Array.isArray(result) ? 'command' : result.kind);
      }
      expect([...seen].sort()).toEqual(['command', 'protocol', 'skipped']);
    },
  );
});

describe('the reply writer', () => {
  function encode(reply: Reply, protocol: 2 | 3): string[] {
    const pieces: string[] = [];
    const writer = new ReplyWriter((bytes) => pieces.push(bytes));
    writer.protocol = protocol;
    writer.write(reply);
    writer.flush();
    return pieces;
  }

  it.each<[Reply, string, string?]>([
    [OK, '+OK\r\n'],
    [errorReply('ERR a\r\nb'), '-ERR a  b\r\n'],
    ['\xff\r\n', '$3\r\n\xff\r\n\r\n'],
    [[-1, 2n ** 63n - 1n, []], '*3\r\n:-1\r\n:9223372036854775807\r\n*0\r\n'],
    [null, '$-1\r\n', '_\r\n'],
    [NULL_ARRAY, '*-1\r\n', '_\r\n'],
    [{ kind: 'map', items: [1, null] }, '*2\r\n:1\r\n$-1\r\n', '%1\r\n:1\r\n_\r\n'],
    [{ kind: 'set', items: [1] }, '*1\r\n:1\r\n', '~1\r\n:1\r\n'],
    [{ kind: 'verbatim', text: 'ab' }, '$2\r\nab\r\n', '=6\r\ntxt:ab\r\n'],
  ])('writes reply %# in both protocol versions', (reply, resp2, resp3 = resp2) => {
    expect([encode(reply, 2), encode(reply, 3)]).toEqual([[resp2], [resp3]]);
  });

  it('passes a long array on in pieces', () => {
    const pieces = encode(new Array<Reply>(100_000).fill(1), 2);
    expect(pieces.length).toBeGreaterThan(1);
    expect(pieces.join('')).toBe(`*100000\r\n${':1\r\n'.repeat(100_000)}`);
  });
});
