import {
  TIME_SLOT_MS,
  type Choices,
  type Command,
  type Generator,
  type Normalizer,
} from '../choices.ts';
import type { WireReply } from '../exchange.ts';
import { shapeOf, unordered, unorderedPage } from '../normalizers.ts';

export const ANY_KEYS: Generator = {
  next: (c) => c.prng.pick([expiry, expiry, keys, databases, sort])(c),
  dump: (key) => [
    ['TYPE', key],
    ['PTTL', key],
  ],
  normalizers: {
    ttl: slotOf(1_000, false),
    pttl: slotOf(1, false),
    expiretime: slotOf(1_000, true),
    pexpiretime: slotOf(1, true),
    keys: (reply) => unordered(reply),
    scan: (reply) => unorderedPage(reply),
    sort: upToZeroByte,
    sort_ro: upToZeroByte,
    randomkey: shapeOf,
    time: shapeOf,
    // Redis's encodings and sizes also depend on the history of a key.
    object: shapeOf,
    memory: (reply) => String(reply).replace(/^:\d+$/, 'a size'),
  },
};

/** With ALPHA, Redis compares only up to a zero byte, and leaves the order of such ties open. */
function upToZeroByte(reply: WireReply, command: Command): WireReply {
  if (!Array.isArray(reply) || !command.includes('ALPHA')) return reply;
  return reply.map((element) => String(element).split('\0')[0]!);
}

export function slotOf(unitMs: number, isAbsolute: boolean): Normalizer {
  return (reply, _, startMs) => {
    if (typeof reply !== 'string' || !/^:\d/.test(reply)) return reply;
    const timeMs = Number(reply.slice(1)) * unitMs - (isAbsolute ? startMs : 0);
    return `slot ${Math.round(timeMs / TIME_SLOT_MS)}`;
  };
}

function expiry(c: Choices): Command[] {
  const key = c.key();
  const conditions = c.options(2, 'NX', 'XX', 'GT', 'LT', 'gt', 'lt');
  return c.oneOf(
    () => ['EXPIRE', key, c.time(1_000, false), ...conditions],
    () => ['PEXPIRE', key, c.time(1, false), ...conditions],
    () => ['EXPIREAT', key, c.time(1_000, true), ...conditions],
    () => ['PEXPIREAT', key, c.time(1, true), ...conditions],
    () => ['PERSIST', key],
    () => [c.word('TTL PTTL EXPIRETIME PEXPIRETIME'), key],
  );
}

function database(c: Choices): string {
  return c.prng.chance(0.85) ? c.word('0 0 15') : c.word('16 -1 x 4294967296');
}

function keys(c: Choices): Command[] {
  const key = c.key();
  return c.oneOf(
    () => [c.word('DEL UNLINK EXISTS TOUCH'), ...c.some(1, 3, () => c.key())],
    () => ['TYPE', key],
    () => [c.word('RENAME RENAMENX'), key, c.key()],
    () => ['COPY', key, c.key(), ...c.options(2, 'REPLACE', ['DB', database(c)])],
    () => ['MOVE', key, database(c)],
    () => ['OBJECT', c.word('ENCODING encoding bogus'), key],
    () => ['MEMORY', 'USAGE', key, ...c.options(1, ['SAMPLES', c.index()])],
  );
}

function databases(c: Choices): Command[] {
  if (c.prng.chance(0.02)) {
    return [[c.word('FLUSHDB FLUSHALL'), ...c.options(2, 'SYNC', 'async', 'now')]];
  }
  return c.oneOf(
    () => ['KEYS', c.pattern()],
    () => ['KEYS', `*${c.pattern()}`],
    () => ['SCAN', ...c.scan(['TYPE', c.word('string STRING list zset bogus')])],
    () => [c.word('DBSIZE RANDOMKEY TIME PING')],
    () => [c.word('PING ECHO'), c.value()],
    () => ['SELECT', database(c)],
    () => ['SWAPDB', database(c), database(c)],
  );
}

function sort(c: Choices): Command[] {
  const { prng } = c;
  const type = prng.pick(['list', 'set', 'zset'] as const);
  const key = c.key(type);
  const pattern = () => c.word('* user:* user:*->a h*->b *-> # # nostar');
  const limit = ['LIMIT', c.word('0 1 3 -2 900 x'), c.word('-1 0 2 2 900')];
  const store = ['STORE', c.key('list')];
  const options = c.options(4, 'ASC', 'DESC', limit, ['GET', pattern()], store);
  // Redis leaves the order open among equal strings as weights, and for a set that it does not sort.
  const order = prng.pick([[], ['ALPHA'], ['ALPHA'], ['BY', c.word('* user:* user:*->a')]]);
  if (prng.chance(0.2)) return [['SORT', key, 'BY', 'nosort', ...options, ...store]];
  // Redis's SORT fails if an earlier command left a range error in `errno`, which ZADD resets.
  const reset = ['ZADD', 'missing', 'XX', '0.5', 'a'];
  return [reset, [c.word('SORT SORT SORT_RO'), key, ...options, ...order]];
}
