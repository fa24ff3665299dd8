/** Libraries whose names and functions collide, with every kind of invalid header and registration. */

import type { Choices, Generator } from '../choices.ts';
import type { WireReply } from '../exchange.ts';

const HEADERS = [
  '',
  '#!lua',
  '#!js name=a',
  '#!LUA NAME="a"',
  '#!lua name=a-b',
  '#!lua name=',
  '#!lua name=a name=b',
  '#!lua x=1',
  '#!lua name="a',
];
const BODIES = [
  "return redis.call('incr', 'n')",
  "return redis.pcall('set', 'a', #args)",
  "return redis.call('get', 'n')",
  'return {keys, args, cjson.encode(args)}',
  "redis.setresp(3) return redis.call('hgetall', 'h')",
  "return redis.error_reply('MY error')",
  "error('failed')",
  "return redis.call('fcall', 'f', 0)",
  "redis.register_function('late', function() end)",
  'return KEYS',
  'x = 1',
];
const INVALID = [
  ...[
    '',
    'return +',
    'x = 1',
    'math.random()',
    "redis.call('ping')",
    'local t = type',
    'redis.x = 1',
  ],
  ...[
    '()',
    "('f')",
    '({}, 1)',
    "('f', 1)",
    "('a b', function() end)",
    '{}',
    '{x = 1}',
    "{function_name = 'f'}",
    '{function_name = {}}',
    '{callback = 1}',
    '{description = {}}',
    '{flags = 1}',
    "{flags = {'x'}}",
  ].map((args) => `redis.register_function${args}`),
];

function registration(c: Choices): string {
  if (c.prng.chance(0.15)) return c.prng.pick(INVALID);
  const name = c.word('f g h Up');
  const callback = `function(keys, args) ${c.prng.pick(BODIES)} end`;
  if (c.prng.chance(0.5)) return `redis.register_function('${name}', ${callback})`;
  const flags = c.options(3, "'no-writes'", "'allow-oom'", "'NO-CLUSTER'").join();
  return `redis.register_function{function_name = '${name}', callback = ${callback}, flags = {${flags}}, description = 'd'}`;
}

function library(c: Choices): string {
  const header = c.prng.chance(0.1) ? c.prng.pick(HEADERS) : `#!lua name=${c.word('a b A')}`;
  return [header, ...c.some(1, 2, () => registration(c))].join('\n');
}

/** Redis lists libraries and functions, and finds a collision, in the order of a hash table. */
function unordered(reply: WireReply): WireReply {
  if (!Array.isArray(reply))
    return reply.replace(/^-ERR Function \w+ already/, '-ERR Function NAME already');
  const items = reply.slice(1).map(unordered);
  if (items.every(Array.isArray)) items.sort((a, b) => (String(a) < String(b) ? -1 : 1));
  return [reply[0]!, ...items];
}

export const FUNCTIONS: Generator = {
  next: (c) => {
    const load = () => ['FUNCTION', 'LOAD', ...c.options(2, 'REPLACE'), library(c)];
    const call = () => [
      c.word('FCALL FCALL FCALL_RO'),
      c.word('f F g h up'),
      ...c.countedKeys(() => c.key()),
      ...c.options(2, 'x'),
    ];
    const rare = [
      ['DELETE', c.word('a b A')],
      ['FLUSH', ...c.options(2, 'SYNC', 'now')],
      ['RESTORE', 'not a payload', ...c.options(2, 'FLUSH', 'x')],
      ['STATS'],
      ['KILL'],
    ];
    const commands = c.oneOf(
      load,
      load,
      call,
      call,
      call,
      () => ['FUNCTION', 'LIST', ...c.options(2, 'WITHCODE', ['LIBRARYNAME', c.word('a* B ?')])],
      () => ['FUNCTION', ...c.prng.pick(rare)],
    );
    // Redis quotes an unknown argument of LIST with its line break, which makes two replies of one.
    return commands.filter((command) => !command.includes('a\r\nb'));
  },
  dump: () => [],
  normalizers: { function: unordered },
};
