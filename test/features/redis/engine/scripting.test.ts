import { createHash } from 'node:crypto';

import { describe, expect, test } from 'vitest';

import {
  checkScript,
  compileScript,
} from '../../../../src/features/redis/engine/scripting/script.ts';
import { cachePerNode } from '../../../../src/features/redis/engine/scripting/compiled-scripts.ts';
import {
  MAX_COMPILED_SCRIPT_BYTES,
  MAX_COMPILED_SCRIPTS,
} from '../../../../src/core/base/limits.ts';
import { LocalRedis, unitOf } from './local-redis.ts';

const sha1 = (text: string): string => createHash('sha1').update(text, 'latin1').digest('hex');
const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;

describe('a script', () => {
  test('gets its keys and arguments, and sees its own writes', () => {
    const redis = new LocalRedis();
    const body = "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('incrby', KEYS[1], #ARGV)";
    expect(redis.run('EVAL', body, '1', 'n', '40', 'x')).toBe(':42\r\n');
    expect(redis.run('GET', 'n')).toBe(bulk('42'));
  });

  test('passes numbers to commands with all their digits', () => {
    const body = "return redis.call('echo', 1800000000123 * 0x1000 + 5)";
    expect(new LocalRedis().run('EVAL', body, '0')).toBe(bulk('7372800000503813'));
  });

  test('keeps its earlier writes after an error, which names the script and the line', () => {
    const redis = new LocalRedis();
    const body = "redis.call('set', 'a', 'x')\nredis.call('incr', 'a')";
    expect(redis.run('EVAL', body, '0')).toBe(
      `-ERR value is not an integer or out of range script: ${sha1(body)}, on @user_script:2.\r\n`,
    );
    expect(redis.run('GET', 'a')).toBe(bulk('x'));
  });

  test.each([
    ['while true do pcall(function() while true do end end) end', 'units of work'],
    ["while true do redis.pcall('ping') end", 'units of work'],
    ["while true do redis.sha1hex('a') end", 'units of work'],
    ['local t = {} t[1], t[2] = t, t return t', 'units of work'],
    ["pcall(string.rep, 'x', 2^30)", 'allocates more than'],
  ])('changes nothing if it exceeds its budget in %s', (rest, reason) => {
    const redis = new LocalRedis();
    redis.limits = { ...redis.limits, maxWork: 200_000 };
    const reply = redis.run('EVAL', `redis.call('set', 'a', 1) ${rest}`, '0');
    expect(reply).toMatch(new RegExp(`^-ERR .*${reason}.* discarded`));
    expect(redis.run('EVAL', "return redis.call('exists', 'a')", '0')).toBe(':0\r\n');
  });

  test("changes neither its caller's database nor its protocol", () => {
    const redis = new LocalRedis();
    const body = "redis.setresp(3) redis.call('select', 1) redis.call('hset', 'h', 'f', 'v')";
    expect(redis.exec(['EVAL', body, '0'], ['HGETALL', 'h'])).toBe('*2\r\n$-1\r\n*0\r\n');
  });

  test('cannot forge a reply with line breaks', () => {
    const body = "return {{ok = 'a\\r\\n:1'}, {err = 'b\\n:2'}, {big_number = '3\\r\\n'}}";
    expect(new LocalRedis().run('EVAL', body, '0')).toBe('*3\r\n+a  :1\r\n-b :2\r\n$3\r\n3  \r\n');
  });

  test.each([
    ['error({})', /^-ERR unknown error script/],
    ['local t = {} t[1] = t return t', /^(\*1\r\n){1000}-ERR reached lua stack limit\r\n$/],
    ["redis.call('info')", /^-ERR This Redis command is not allowed from script/],
  ])('gets an error for %s', (body, expected) => {
    expect(new LocalRedis().run('EVAL', body, '0')).toMatch(expected);
  });

  test('can return a verbatim string', () => {
    const redis = new LocalRedis();
    redis.protocol = 3;
    const body = "return {verbatim_string = {format = 'md', string = 'text'}}";
    expect(redis.run('EVAL', body, '0')).toBe('=8\r\nmd :text\r\n');
  });

  test('draws different random numbers in each run', () => {
    const redis = new LocalRedis();
    const draw = (): string => redis.run('EVAL', 'return math.random(1e9)', '0');
    expect(draw()).not.toBe(draw());
  });

  test('computes SHA-1 for every length of padding', () => {
    const redis = new LocalRedis();
    for (let length = 0; length < 130; length++) {
      const text = 'a\xff\0'.repeat(50).slice(0, length);
      expect(redis.run('EVAL', 'return redis.sha1hex(ARGV[1])', '0', text)).toBe(bulk(sha1(text)));
    }
  });
});

describe("a user's rights", () => {
  test('apply to keys that a script computes, and pcall cannot hide a violation', () => {
    const redis = new LocalRedis();
    redis.rights = { mayWrite: true, prefixes: ['app:'], db: undefined };
    const body = "redis.call('set', 'app:a', 1) pcall(redis.pcall, 'get', 'ot' .. 'her')";
    expect(redis.run('EVAL', body, '0')).toMatch(/^-NOPERM /);
    expect(redis.run('EXISTS', 'app:a')).toBe(':0\r\n');
  });

  test('are what acl_check_cmd reports', () => {
    const redis = new LocalRedis();
    redis.rights = { mayWrite: false, prefixes: ['app:'], db: undefined };
    const body = `local may = redis.acl_check_cmd
      return {may('get', 'app:a'), may('mget', 'app:a', 'b'), may('set', 'app:a', 1)}`;
    expect(redis.run('EVAL_RO', body, '0')).toBe('*3\r\n:1\r\n$-1\r\n$-1\r\n');
  });
});

describe('compiled scripts', () => {
  test('belong to one node, which asks for the body of any other', () => {
    const redis = new LocalRedis();
    expect(redis.run('EVAL', 'return 7', '0')).toBe(':7\r\n');
    expect(redis.run('EVALSHA_RO', sha1('return 7').toUpperCase(), '0')).toBe(':7\r\n');
    expect(new LocalRedis().run('EVALSHA', sha1('return 7'), '0')).toMatch(/^-NOSCRIPT /);
  });

  test.each([
    ['number', 1, MAX_COMPILED_SCRIPTS],
    ['size', MAX_COMPILED_SCRIPT_BYTES / 8, 8],
  ])('are limited in %s, and one that is in use stays', (_limit, sizeBytes, capacity) => {
    const cache = cachePerNode()({});
    const script = { ...compileScript('return 1'), sizeBytes };
    const names = Array.from({ length: 3 * capacity }, (_, at) => String(at));
    for (const name of names) {
      cache.add(name, script);
      expect(cache.get('0')).toBe(script);
    }
    expect(names.filter((name) => cache.get(name) !== undefined)).toHaveLength(capacity);
  });

  test.each([
    ['return +', "unexpected symbol near '+'"],
    ['#!lua flags=x\n', 'Unexpected flag in script shebang: x'],
    [`return {${'1,'.repeat(100_000)}}`, 'Pass its data as arguments'],
  ])('are checked by a gateway as by the leader (%#)', (body, reason) => {
    expect(checkScript(body)?.text).toContain(reason);
    expect(new LocalRedis().run('EVAL', body, '0')).toBe(`-${checkScript(body)!.text}\r\n`);
    expect(checkScript('return 1')).toBeUndefined();
  });
});

test('a blocking pop in a script takes an element, and never waits', () => {
  const redis = new LocalRedis();
  const pop = "return redis.call('blpop', 'jobs', 0)";
  expect(redis.round([unitOf([['EVAL', pop, '0']])])[0]!.results).toEqual([
    { kind: 'reply', reply: '$-1\r\n' },
  ]);
  redis.run('RPUSH', 'jobs', 'a');
  expect(redis.run('EVAL', pop, '0')).toBe('*2\r\n$4\r\njobs\r\n$1\r\na\r\n');
});
