import { realpathSync } from 'node:fs';
import { connect } from 'node:net';

import { afterAll, beforeAll, expect, test } from 'vitest';

import { withRealRedis } from '../engine/differential/real-redis.ts';
import { IS_RECORDING, readRecording, writeRecording } from '../engine/differential/recording.ts';
import { TempCluster } from '../../../support/temp-cluster.ts';
import { compareGateway } from './gateway-comparison.ts';
import { casesOf } from './library-scripts.ts';

/**
 * A lock and a rate limiter in the manner of the libraries. A recording cannot use the libraries' own
 * scripts, because they depend on what is installed. `library-scripts.e2e.test.ts` compares those.
 */
const SCRIPTS = casesOf(
  [
    `for _, key in ipairs(KEYS) do if redis.call('exists', key) == 1 then return 0 end end
     for _, key in ipairs(KEYS) do redis.call('set', key, ARGV[1], 'PX', ARGV[2]) end
     return #KEYS`,
    `if redis.call('get', KEYS[1]) ~= ARGV[1] then return false end
     return redis.call('pexpire', KEYS[1], ARGV[2])`,
    `if redis.pcall('get', KEYS[1]) == ARGV[1] then return redis.call('del', unpack(KEYS)) end`,
    `redis.call('set', KEYS[1], 0, 'EX', ARGV[2], 'NX')
     return {redis.call('incrby', KEYS[1], ARGV[1]), redis.call('pttl', KEYS[1])}`,
  ],
  ['tm', 'tm', 't', 'ns'],
  3,
);

/** Each string is all that one connection sends. */
const STREAMS = [
  'ping\nping a\nping a b\necho\necho ""\ntime a\nreset a\nreset\n',
  'select 0\nselect x\nselect 00\nselect -1\nselect 99\nselect 2147483648\nselect 9223372036854775808\n',
  'auth\nauth x\nauth default x\nauth other x\nauth a b c\n',
  'hello x\nhello 4\nhello 2 foo\nhello 2 auth a\nhello 2 auth a b\nhello 2 setname "a b"\n',
  'client\nclient foo\nclient setname\nclient setname "\\xff"\nclient setname a\nclient getname\n',
  'client list foo\nclient list type x\nclient list type pubsub\nclient list id x\nclient list id 0\n',
  'config\nconfig get\nconfig get SAVE\nconfig get maxmemory-pol*\nconfig get none\ninfo none\n',
  'command info none\ncommand docs none\ncommand count a\n',
  'multi\nping\necho a\nselect 0\nexec\nmulti\nreset\nexec\nmulti\nquit\nping\n',
  `echo "a\\x41\\n\\q"\necho 'it\\'s \\n'\necho a"b c"\n\v\fecho\ta\vb\r\n\n*0\r\n*-5\r\nping\n`,
  'ping\necho "a\n',
  'echo "a"b\n',
  '*x\r\n',
  '*2147483648\r\n',
  '*1\r\n+ping\r\n',
  '*1\r\n$-1\r\n',
  '*1\r\n$536870913\r\n',
  'POST / HTTP/1.1\r\n\r\nping\r\n',
];

/** Returns all bytes that the server sends in response to each of `STREAMS`, as JSON. */
async function responsesOf(path: string): Promise<string[]> {
  const responses: string[] = [];
  for (const stream of STREAMS) {
    const socket = connect(path).setEncoding('latin1');
    // Redis drops its pending replies if the client ends its input, so QUIT ends the exchange.
    socket.write(`${stream}quit\n`);
    responses.push(JSON.stringify((await socket.toArray()).join('')));
  }
  return responses;
}

let cluster: TempCluster;
beforeAll(async () => {
  cluster = new TempCluster();
  await cluster.ok('init', '--redis');
  await cluster.ok('start');
});
afterAll(() => cluster.dispose());

test.each([2, 3] as const)(
  'random commands get the same replies through the gateway as from Redis in RESP%i',
  (protocol) => {
    const recording = `gateway-resp${protocol}`;
    return compareGateway(cluster, {
      protocol,
      version: '7.2',
      stepCount: 1_000,
      scripts: SCRIPTS,
      recording,
    });
  },
);

test('connection commands and protocol errors get the same bytes as from Redis', async () => {
  if (IS_RECORDING) {
    writeRecording('connections', STREAMS, await withRealRedis(2, (_, path) => responsesOf(path)));
  }
  const theirs = readRecording('connections', STREAMS);
  const ours = await responsesOf(realpathSync(cluster.path('run', 'redis.sock')));
  for (const [at, stream] of STREAMS.entries()) {
    expect.soft(ours[at], JSON.stringify(stream)).toBe(theirs[at]);
  }
});
