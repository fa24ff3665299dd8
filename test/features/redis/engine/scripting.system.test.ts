/** Sends the same scripts to omnikv and to Redis, and compares the replies. */

import { describe, expect, test } from 'vitest';

import type { Arguments } from '../../../../src/features/redis/engine/model/command.ts';
import type { ProtocolVersion } from '../../../../src/features/redis/engine/model/reply.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { mutated, randomProgram } from '../lua/programs.ts';
import { IS_WHOLE_SWEEP } from '../../../support/sweep.ts';
import { expectRepliesOfRedis, FIXED_START_MS } from './differential/compare.ts';
import type { Exchange } from './differential/exchange.ts';
import { localExchange } from './differential/local-exchange.ts';
import { hasRedis7 } from './differential/real-redis.ts';
import { LocalRedis } from './local-redis.ts';

const lines = (text: string): string[] => text.trim().split(/\n\s*/);
const evalOf = (body: string): Arguments => ['EVAL', body, '1', 'k', 'first', '2'];

const SETUP = `redis.call('flushall') redis.call('set', 's', 'text') redis.call('hset', 'h', 'a', 1, 'b', 2)
  redis.call('zadd', 'z', 0.1, 'a', 'inf', 'b') redis.call('sadd', 'set', 1, 2) redis.call('rpush', 'l', 'x')`;

const EXPRESSIONS = lines(String.raw`
  {KEYS, ARGV, redis.REDIS_VERSION_NUM > 0x070000, redis.LOG_WARNING, redis.REPL_ALL}
  {1.9, -1.9, 2^53 + 2, 1e30, 0/0, true, false, type, cjson.null, nil, 'unseen'}
  {{double = 1/3}, {double = -1/0}, {double = '1'}, {big_number = '12'}, {ok = 1}, {ok = 'a\0b'}}
  {{map = {a = 1, b = {true}, [3] = 4}}, {set = {a = 1, b = false}}, {map = 1, 2}}
  {{err = 'a'}, {err = '-a b'}, {err = 'a\r\nb\r\n'}, {err = 'a\0b', ok = 'c'}, {err = ''}}
  {redis.error_reply('a'), redis.error_reply('-a b'), redis.error_reply('a \nb\n'), redis.error_reply('')}
  {redis.error_reply(1), redis.status_reply(1), redis.status_reply('a b'), redis.status_reply()}
  {redis.sha1hex(12), redis.sha1hex({}), redis.replicate_commands(), redis.breakpoint()}
  {redis.call('echo', 0.1), redis.call('echo', 1e17), redis.call('echo', 2^63), redis.call('echo', -3)}
  redis.call('get', 'none')
  redis.call('mget', 's', 'none', 's')
  redis.call('set', 's', 1)
  redis.call('HGETALL', 'h')
  redis.call('smembers', 'set')
  redis.call('zscore', 'z', 'a')
  redis.call('zrange', 'z', 0, 0, 'withscores')
  redis.call('lpop', 'none', 2)
  redis.call('blmpop', 0, 1, 'none', 'left')
  redis.call('incrby', 'n', '9007199254740993')
  redis.call('publish', 'channel', 'message')
  redis.call('incr', 'h')
  redis.pcall('incr', 's')
  redis.pcall('select', 99)
  {pcall(redis.call, 'incr', 's')}
  {xpcall(function() redis.call('nothing') end, type)}
  {pcall(error, {err = 'a'}), pcall(error, {'a'})}
  redis.call()
  redis.pcall({})
  redis.call('get', true)
  redis.call('get')
  redis.call('object', 'nothing')
  redis.call('multi')
  redis.call('eval', 'return 1', 0)
  redis.sha1hex()
  redis.log(1)
  redis.log('a', 'b')
  redis.log(9, 'b')
  {redis.log(redis.LOG_DEBUG, 'b'), redis.set_repl(redis.REPL_ALL)}
  redis.setresp(4)
  redis.setresp()
  redis.set_repl(9)
  redis.acl_check_cmd('set', 'a', 1)
  redis.acl_check_cmd('nothing')
  error()
  error(12)
  error({err = 'CODE text'})
  loadstring('error("a")')()
  loadstring('redis.call("nothing")', '@other')()
  nothing
  _G[{}]
  rawset(redis, 'a', 1)
`);

const COMMANDS: Arguments[] = [
  ...['-1', '2', 'x'].map((count) => ['EVAL', 'return 1', count, 'a']),
  ['EVALSHA', 'abc', 'x'],
  ['EVALSHA', 'f'.repeat(40), '0'],
  ...[
    '',
    'return +',
    "return redis.call('del', 'k')",
    "return redis.pcall('publish', 'a', 'b')",
    '#!lua',
    '#!other\n',
    '#!lua "a\n',
    '#!lua a=b\n',
    '#!lua flags=no-writes,x\n',
    '#!lua flags=\nerror("line 2")',
    "#!lua  flags=allow-oom,no-writes\r\nreturn redis.pcall('del', 'k')",
  ].flatMap((body) => [
    ['EVAL', body, '0'],
    ['EVAL_RO', body, '0'],
  ]),
];

function compare(protocol: ProtocolVersion, commands: Arguments[], recording?: string) {
  const local = new LocalRedis();
  local.protocol = protocol;
  local.wallMs = FIXED_START_MS;
  const omnikv = localExchange(local);
  const endingOnly: Exchange = async (batch) => {
    const replies = await omnikv(batch);
    // Redis would never end a script that omnikv has stopped.
    expect(String(replies), batch[0]![1]).not.toContain('was discarded');
    return replies;
  };
  const batches = commands.map((command) => [command]);
  return expectRepliesOfRedis(endingOnly, { protocol, dialogueAt: () => ({ batches }), recording });
}

function programs(count: number): Arguments[] {
  return Array.from({ length: count }, (_, seed) =>
    evalOf(randomProgram(new Prng(`program ${seed}`))),
  );
}

function damagedPrograms(count: number): Arguments[] {
  return Array.from({ length: count }, (_, seed) => {
    const prng = new Prng(`damaged ${seed}`);
    const source = mutated(randomProgram(prng), prng);
    return ['EVAL', "return {select(2, loadstring(ARGV[1], '@source'))}", '0', source];
  });
}

describe('omnikv replies as Redis did', () => {
  test.each([2, 3] as const)('to uses of the Redis API in RESP%i', (protocol) => {
    const uses = EXPRESSIONS.flatMap((expression) =>
      [2, 3].flatMap((inner) => [
        evalOf(`${SETUP} redis.setresp(${inner})\nreturn ${expression}`),
        evalOf(`${SETUP} redis.setresp(${inner})\nreturn cjson.encode({${expression}})`),
      ]),
    );
    return compare(protocol, [...uses, ...COMMANDS], `lua-api-resp${protocol}`);
  });

  test('to generated programs', () => compare(2, programs(100), 'lua-programs'));

  test('to syntax errors', () => compare(2, damagedPrograms(150), 'lua-syntax-errors'));
});

describe.runIf(IS_WHOLE_SWEEP && hasRedis7())('omnikv replies as a running Redis does', () => {
  test('to generated programs', () => compare(2, programs(10_000)));

  test('to syntax errors', () => compare(2, damagedPrograms(10_000)));
});
