/** The rows for each family of Redis commands. */

import { times, type Setting, type SweepRow } from './job.ts';
import {
  commandsOf,
  fill,
  INPUTS,
  numbersOf,
  pageOf,
  send,
  type Command,
  type Input,
} from './redis-inputs.ts';

const PIPELINE_DEPTH = 50;
const LIBRARY = `#!lua name=sweep
local calls = 0
redis.register_function('count', function(keys)
  calls = calls + 1
  return redis.call('INCRBY', keys[1], calls)
end)`;

async function connect(setting: Setting, inputs: readonly Input[], setUp: readonly Command[] = []) {
  const client = setting.openRedis();
  await fill(client, [...inputs.flatMap((input) => INPUTS[input](setting)), ...setUp]);
  return client;
}

/** Pipelines the commands, which are separated by commas. Each `#` is one random number below the size. */
function small(family: string, template: string, input: Input, setUp?: Command[]): SweepRow {
  const lines = template.split(', ');
  const name = `${family}: ${[...new Set(lines.map((line) => line.split(' ')[0]))].join(' + ')}`;
  return pipelined(name, input, (n) => lines.map((line) => line.replaceAll('#', `${n}`)), setUp);
}

function pipelined(
  name: string,
  input: Input,
  commandsFor: (n: number) => readonly Command[],
  setUp?: Command[],
): SweepRow {
  const prepare = async (setting: Setting) => {
    const client = await connect(setting, [input], setUp);
    const draw = () => commandsFor(setting.prng.int(0, setting.size - 1));
    return {
      run: () => send(client, times(PIPELINE_DEPTH, draw).flat()).then(() => PIPELINE_DEPTH),
    };
  };
  return { name, through: 'redis', prepare };
}

/** Sends one command at a time. With `reset`, it is a write whose stall is measured too. */
function whole(
  name: string,
  inputs: readonly Input[],
  command: string | ((setting: Setting) => Command),
  reset?: readonly Command[],
): SweepRow {
  const prepare = async (setting: Setting) => {
    const client = await connect(setting, inputs);
    const words = typeof command === 'string' ? command : command(setting);
    const run = () => send(client, [words]).then(() => 1);
    return reset === undefined ? { run } : { run, reset: () => send(client, reset) };
  };
  return { name, through: 'redis', measuresStall: reset !== undefined, prepare };
}

/** One command adds all elements to an empty key. */
function bulk(name: string, command: string, itemOf: (n: number, at: number) => string): SweepRow {
  const commandFor = (setting: Setting) =>
    `${command} w ${numbersOf(setting).map(itemOf).join(' ')}`;
  return whole(`${name}: ${command} of all`, [], commandFor, ['DEL w']);
}

/** The collection's size goes up and down by one. Small ones have another representation. */
function swinging(family: string, add: string, remove: string, sizes: readonly number[]) {
  const [command, ...item] = add.split(' ');
  return sizes.map((size) => {
    const items = times(size, (at) => item.join(' ').replaceAll('#', `${at}`));
    const lines = [`${command} w ${item.join(' ')}`, remove];
    const commandsFor = (n: number) => lines.map((line) => line.replaceAll('#', `${n + size}`));
    const name = `${family}: one more and one less at ${size}`;
    return pipelined(name, 'none', commandsFor, commandsOf(`${command} w`, items));
  });
}

const script = (text: string, ...args: readonly number[]): Command => [
  'EVAL',
  text,
  1,
  'w',
  ...args,
];
const copyOf = (input: Input): Command[] => [`COPY ${input} w REPLACE`];

/** One command removes half of the elements of a copy. */
function halving(name: string, command: string, input: Input, prefix: string): SweepRow {
  const commandFor = (setting: Setting) => {
    const numbers = numbersOf(setting).slice(setting.size / 2);
    return `${command} w ${numbers.map((n) => prefix + n).join(' ')}`;
  };
  return whole(`${name}: ${command} of half`, [input], commandFor, copyOf(input));
}

/** A rate limiter drops the oldest request of its window, and adds a new one. */
function limiter(size: number): SweepRow {
  const name = `sorted set: a sliding window of ${size}`;
  const prepare = (setting: Setting) => {
    let now = size;
    const commandsFor = () => [`ZREMRANGEBYSCORE w 0 ${now - size}`, `ZADD w ${now} r${now++}`];
    const setUp = commandsOf(
      'ZADD w',
      times(size, (at) => `${at} r${at}`),
    );
    return pipelined(name, 'none', commandsFor, setUp).prepare(setting);
  };
  return { name, through: 'redis', prepare };
}

const RESTORE: SweepRow = {
  name: 'keys: RESTORE of a hash',
  through: 'redis',
  measuresStall: true,
  async prepare(setting) {
    const client = await connect(setting, ['hash']);
    const [dump] = (await send(client, ['DUMP hash'])) as [Buffer];
    const run = () => send(client, [['RESTORE', 'w', 0, dump]]).then(() => 1);
    return { run, reset: () => client.call('DEL', 'w') };
  },
};

/** `step` is one round trip or more, with a second connection. */
function conversation(
  name: string,
  step: (own: ReturnType<Setting['openRedis']>, other: typeof own) => Promise<unknown>,
): SweepRow {
  const prepare = (setting: Setting) => {
    const [own, other] = [setting.openRedis(), setting.openRedis()];
    return Promise.resolve({ run: () => step(own, other).then(() => 1) });
  };
  return { name, through: 'redis', prepare };
}

const PUBLISH: SweepRow = {
  name: 'pub/sub: PUBLISH to a subscriber',
  through: 'redis',
  async prepare(setting) {
    await setting.openRedis().call('subscribe', 'news');
    return await pipelined('', 'none', (n) => [`PUBLISH news ${n}`]).prepare(setting);
  },
};

export const REDIS_ROWS: readonly SweepRow[] = [
  small('strings', 'GET key:#', 'keys'),
  small('strings', 'SET key:# v#', 'keys'),
  small('strings', 'INCR n:#, EXPIRE n:# 1000', 'none'),
  small('strings', 'MGET key:# key:1# key:#0', 'keys'),
  small('strings', 'SETEX s:# 1000 v, GETDEL s:#', 'none'),
  conversation("strings: one caller's GET", (own) => own.get('k')),
  whole('strings: GET of a page', ['page'], 'GET page'),
  whole('strings: SET of a page', [], ({ size }) => ['SET', 'page', pageOf(size)]),
  whole('strings: MGET of two pages', ['page'], 'MGET page page'),
  whole('strings: GETRANGE of a page', ['page'], 'GETRANGE page 1 -2'),
  whole('strings: APPEND of a page', [], ({ size }) => ['APPEND', 'w', pageOf(size)], ['DEL w']),
  small('bitmaps', 'SETBIT bits # 1, GETBIT bits 1#', 'bits'),
  whole('bitmaps: BITCOUNT', ['bits'], 'BITCOUNT bits'),
  whole('bitmaps: BITPOS', ['lastBit'], 'BITPOS lastBit 1'),
  whole('bitmaps: BITOP', ['bits', 'page'], 'BITOP AND w bits page'),
  small('keys', 'EXISTS key:#, TTL key:#, TYPE key:#', 'keys'),
  small('keys', 'RENAME key:# moved, RENAME moved key:#', 'keys'),
  whole('keys: SCAN', ['keys'], 'SCAN 0 COUNT 1000'),
  whole('keys: KEYS', ['keys'], 'KEYS key:1*'),
  whole('keys: SORT', ['list'], 'SORT list LIMIT 0 100'),
  whole('keys: SORT ALPHA STORE', ['list'], 'SORT list ALPHA STORE w', ['DEL w']),
  RESTORE,
  small('expiry', 'PEXPIRE key:# 1000000, PTTL key:#, PERSIST key:#', 'keys'),
  small('databases', 'MOVE key:# 1, SELECT 1, MOVE key:# 0, SELECT 0', 'keys'),
  small('hash', 'HGET hash f#', 'hash'),
  small('hash', 'HSET hash f# v#', 'hash'),
  small('hash', 'HMSET user:# name a age #, HGETALL user:#', 'none'),
  whole('hash: HGET of a page', ['pageField'], 'HGET pages page'),
  whole('hash: HGETALL of all', ['hash'], 'HGETALL hash'),
  bulk('hash', 'HSET', (n) => `f${n} v`),
  halving('hash', 'HDEL', 'hash', 'f'),
  ...swinging('hash', 'HSET f# v', 'HDEL w f#', [128, 5_000]),
  small('list', 'LPUSH list #, RPOP list', 'list'),
  small('job queues', 'LMOVE queue:q0 queue:q0 RIGHT LEFT', 'jobs'),
  small('list', 'LINDEX list #', 'list'),
  small('list', 'LMOVE list list LEFT RIGHT', 'list'),
  whole('list: LRANGE of all', ['list'], 'LRANGE list 0 -1'),
  bulk('list', 'RPUSH', (n) => `${n}`),
  ...swinging('list', `RPUSH ${'job'.repeat(30)}#`, 'RPOP w', [128, 5_000]),
  conversation('list: RPUSH that wakes a BLPOP', (own, other) =>
    Promise.all([other.call('BLPOP', 'w', '0'), own.call('RPUSH', 'w', 'job')]),
  ),
  small('set', 'SISMEMBER set m#', 'set'),
  whole('set: SINTER', ['set', 'otherSet'], 'SINTER set otherSet'),
  whole('set: SUNIONSTORE', ['set', 'otherSet'], 'SUNIONSTORE w set otherSet', ['DEL w']),
  bulk('set', 'SADD', (n) => `m${n}`),
  ...swinging('set', 'SADD m#', 'SREM w m#', [512, 5_000]),
  small('sorted set', 'ZINCRBY zset 1.5 m#, ZRANK zset m#', 'zset'),
  small('sorted set', 'ZRANGEBYSCORE zset # +inf LIMIT 0 10', 'zset'),
  small('sorted set', 'ZREMRANGEBYSCORE hits 0 #, ZADD hits # r#, ZCARD hits', 'none'),
  limiter(1_000),
  pipelined('sorted set: ZRANGE with fractions', 'fractions', (n) => [
    `ZRANGE fractions ${n} ${n + 19} WITHSCORES`,
  ]),
  whole(
    'sorted set: trim half',
    ['zset'],
    ({ size }) => `ZREMRANGEBYSCORE w 0 ${size / 2}`,
    copyOf('zset'),
  ),
  whole('sorted set: trim all but 100', ['zset'], 'ZREMRANGEBYRANK w 0 -101', copyOf('zset')),
  whole('sorted set: ZUNIONSTORE', ['zset', 'otherZset'], 'ZUNIONSTORE w 2 zset otherZset', [
    'DEL w',
  ]),
  bulk('sorted set', 'ZADD', (n, at) => `${n} m${at}`),
  ...swinging('sorted set', 'ZADD # m#', 'ZREM w m#', [128, 5_000]),
  small('stream', 'XADD w MAXLEN ~ 1000 * job #', 'none'),
  small('stream', 'XRANGE stream # + COUNT 10', 'stream'),
  whole('stream: XREADGROUP of all', ['stream'], 'XREADGROUP GROUP g c STREAMS w >', [
    ...copyOf('stream'),
    'XGROUP CREATE w g 0',
  ]),
  small('geo', 'GEODIST places p# p0', 'places'),
  whole('geo: GEOSEARCH', ['places'], 'GEOSEARCH places FROMLONLAT 0.5 0.5 BYRADIUS 2 km ASC'),
  small('HyperLogLog', 'PFADD visitors w#', 'visitors'),
  small('HyperLogLog', 'PFCOUNT visitors', 'visitors'),
  small('HyperLogLog', 'PFADD visitors w#, PFCOUNT visitors', 'visitors'),
  PUBLISH,
  small('pub/sub', 'PUBSUB NUMSUB room:#', 'none'),
  conversation('pub/sub: SUBSCRIBE + UNSUBSCRIBE', async (own) => {
    await own.call('subscribe', 'room');
    await own.call('unsubscribe', 'room');
  }),
  small('transactions', 'MULTI, INCR n:#, LPUSH w #, RPOP w, EXEC', 'none'),
  small('transactions', 'WATCH n:#, MULTI, INCR n:#, EXEC', 'none'),
  conversation('transactions: WATCH, and EXEC after its reply', async (own) => {
    await send(own, ['WATCH w', 'GET w']);
    await send(own, ['MULTI', 'SET w 1', 'EXEC']);
  }),
  pipelined('Lua: a new text', 'none', (n) => [script(`return ${n} + ${performance.now()}`)]),
  pipelined('Lua: a counter', 'none', () => [
    script("return redis.call('SET', KEYS[1], (redis.call('GET', KEYS[1]) or 0) + 1)"),
  ]),
  pipelined('Lua: a fraction as an argument', 'none', (n) => [
    script("return redis.call('ZADD', KEYS[1], ARGV[1] / 7, ARGV[1] % 100)", n),
  ]),
  pipelined('Lua: cjson', 'none', (n) => [
    script('return cjson.decode(cjson.encode({ id = ARGV[1], tags = { 1, 2.5 } })).id', n),
  ]),
  pipelined('Lua: a function with a variable', 'none', () => ['FCALL count 1 w'], [
    ['FUNCTION', 'LOAD', 'REPLACE', LIBRARY],
  ]),
  whole('server: INFO', ['keys'], 'INFO'),
  small('server', 'DBSIZE', 'keys'),
  small('connection', 'PING', 'none'),
  small('discovery', 'ROLE', 'none'),
];
