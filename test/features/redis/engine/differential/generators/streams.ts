import { TIME_SLOT_MS, type Choices, type Command, type Generator } from '../choices.ts';
import type { WireReply } from '../exchange.ts';

const MAX = '18446744073709551615';
const ODD_IDS = [
  ...['', ' 1', '1- 2', '1 ', '2\0x', '0'.repeat(128)],
  ...`- + $ > * x 0 0-0 1- -1 1--0 3--1 +4 007-01 1-2-3 (- (+ ( (0-0 ${MAX}6 *-1`.split(' '),
];
const HIGH_IDS = [MAX, `${MAX}-${MAX}`, `(${MAX}-${MAX}`, `9-${MAX}`, '9007199254740993-*'];

function id(c: Choices): string {
  const { prng } = c;
  if (prng.chance(0.04)) return prng.pick(prng.chance(0.9) ? ODD_IDS : HIGH_IDS);
  return `${prng.int(0, 12)}${prng.pick(['', '', '', '-0', '-1'])}`;
}

const ids = (c: Choices) => c.some(1, 4, () => id(c));
const bound = (c: Choices, open: string) => c.prng.pick([open, open, id(c), `(${id(c)}`]);
const group = (c: Choices) => c.word('g g g g h \xff\0');
const consumer = (c: Choices) => c.word('ann ann bob \xff');
const count = (c: Choices) => (c.prng.chance(0.9) ? c.word('0 1 2 3 10') : c.word('-1 -2 x 1.5'));
const fields = (c: Choices) => c.some(1, 2, () => [c.element(), c.value()]).flat();
/** Idle times are whole slots, and thresholds lie between them, so the clocks do not matter. */
const idle = (c: Choices) => String(c.prng.int(0, 3) * TIME_SLOT_MS);
const minIdle = (c: Choices) => c.word(`0 0 0 -5 x ${TIME_SLOT_MS / 2} ${TIME_SLOT_MS * 1.5}`);

/** The results of `~` equal Redis's only while XDEL has left no gaps; see `approximateTrims`. */
function trimming(c: Choices): string[] {
  const sign = c.options(1, '=');
  const limit = c.prng.chance(0.1) ? ['LIMIT', count(c)] : [];
  const maxLength = ['MAXLEN', ...sign, c.word('0 3 8 20 20 -1 x')];
  return c.options(c.prng.chance(0.9) ? 1 : 2, maxLength, ['MINID', ...sign, id(c)]).concat(limit);
}

function freshStream(c: Choices, key: string, length: number): Command[] {
  const added = Array.from({ length }, (_, at) => ['XADD', key, `${at + 1}-*`, 'f', `${at}`]);
  return [['DEL', key], ...added, ['XGROUP', 'CREATE', key, 'g', c.word('0 0 3'), 'MKSTREAM']];
}

function approximateTrims(c: Choices, key: string): Command[] {
  const trim = (): Command => [
    ...['XTRIM', key, c.word('MAXLEN MINID'), c.word('~ ~ ~ ='), String(c.prng.int(0, 420))],
    ...c.options(1, ['LIMIT', c.word('0 1 99 100 250')]),
  ];
  return [
    ...freshStream(c, key, c.prng.int(90, 410)),
    ...c.some(1, 4, trim),
    ['XADD', key, '9999999999999-5', 'f', 'v'],
    ['XADD', key, '*', 'f', 'v'],
    ['XLEN', key],
    ['DEL', key],
  ];
}

function read(c: Choices): Command[] {
  const isGroup = c.prng.chance(0.7);
  const keys = c.some(1, c.prng.chance(0.8) ? 1 : 3, () => c.key('stream'));
  const reader = ['GROUP', group(c), consumer(c)];
  const mayBlock = c.prng.chance(0.3);
  const command = [
    isGroup ? 'XREADGROUP' : 'XREAD',
    ...(isGroup !== (!mayBlock && c.prng.chance(0.03)) ? reader : []),
    ...c.options(2, ['COUNT', count(c)], ['COUNT', '2']),
    ...(mayBlock ? ['BLOCK', c.word('0 5 5 5 -1 x')] : []),
    ...(c.prng.chance(0.1) ? ['NOACK'] : []),
    'STREAMS',
    ...keys,
    ...keys.map(() => (c.prng.chance(0.6) ? (isGroup ? '>' : c.word('$ 0')) : id(c))),
  ];
  return mayBlock ? c.withoutBlocking(command) : [c.spoil(command)];
}

function entryCommand(c: Choices, key: string): Command[] {
  const newId = c.prng.chance(0.6) ? `${c.prng.int(0, 14)}-*` : id(c).replace(/^\*$/, 'x');
  return c.oneOf(
    () => ['XADD', key, ...c.options(1, 'NOMKSTREAM'), newId, ...fields(c)],
    () => ['XADD', key, ...trimming(c), newId, ...fields(c)],
    () => ['XTRIM', key, ...trimming(c)],
    () => ['XLEN', key],
    () => ['XRANGE', key, bound(c, '-'), bound(c, '+'), ...c.options(1, ['COUNT', count(c)])],
    () => ['XREVRANGE', key, bound(c, '+'), bound(c, '-'), ...c.options(1, ['COUNT', count(c)])],
    () => ['XDEL', key, ...ids(c)],
    () => ['XINFO', 'STREAM', key, ...c.options(1, 'FULL', ['full', 'COUNT', count(c)])],
  );
}

/** The stream is new, because only omnikv accepts an id below the highest deleted one. */
function setId(c: Choices, key: string): Command[] {
  const counters = [
    ['ENTRIESADDED', c.word('0 5 20 20 -1 x')],
    ['MAXDELETEDID', id(c)],
  ];
  const command = c.spoil(['XSETID', key, id(c), ...c.options(2, ...counters)]);
  return [
    ...(c.prng.chance(0.9) ? freshStream(c, key, c.prng.int(0, 6)) : [['DEL', key]]),
    command,
  ];
}

function groupCommand(c: Choices, key: string): Command[] {
  const name = group(c);
  const start = c.prng.pick(['$', '0', id(c)]);
  const readCount = ['ENTRIESREAD', count(c)];
  const range = [bound(c, '-'), bound(c, '+'), count(c), ...c.options(1, consumer(c))];
  const claim = [key, name, consumer(c), minIdle(c)];
  const claimOptions = [
    ...[['FORCE'], ['JUSTID'], ['IDLE', idle(c)], ['IDLE', idle(c)], ['LASTID', id(c)]],
    ['TIME', c.word('-1 x 99999999999999')],
    ['RETRYCOUNT', count(c)],
  ];
  return c.oneOf(
    () => ['XGROUP', 'CREATE', key, name, start, ...c.options(3, 'MKSTREAM', readCount)],
    () => ['XGROUP', 'SETID', key, name, start, ...c.options(2, readCount)],
    () => ['XGROUP', c.word('CREATECONSUMER delconsumer'), key, name, consumer(c)],
    () => [c.word('XGROUP XINFO'), c.word('DESTROY CONSUMERS CONSUMERS bogus'), key, name],
    () => ['XINFO', 'GROUPS', key],
    () => ['XACK', key, name, ...ids(c)],
    () => ['XPENDING', key, name],
    () => ['XPENDING', key, name, ...c.options(1, ['IDLE', minIdle(c)]), ...range],
    () => ['XCLAIM', ...claim, ...ids(c), ...c.options(3, ...claimOptions)],
    () => ['XAUTOCLAIM', ...claim, bound(c, '-'), ...c.options(2, 'JUSTID', ['COUNT', count(c)])],
  );
}

/** Rounds Unix times and idle times to slots, and hides the size of Redis's radix tree. */
function withoutClocks(reply: WireReply, startMs: number, label?: WireReply): WireReply {
  if (Array.isArray(reply)) {
    return reply.map((item, at) => withoutClocks(item, startMs, reply[at - 1]));
  }
  if (!reply.startsWith(':')) return reply;
  if (String(label).startsWith('$radix-tree')) return ':';
  const number = Number(reply.slice(1));
  if (number > 1e12) return `time ${Math.round((number - startMs) / TIME_SLOT_MS) + 0}`;
  return label === '$idle' || (label === '$inactive' && number >= 0) ? slotOf(reply) : reply;
}

function slotOf(integer: WireReply): string {
  return `idle ${Math.round(Number(integer.slice(1)) / TIME_SLOT_MS)}`;
}

export const STREAMS: Generator = {
  next(c) {
    const { prng } = c;
    const key = c.key('stream');
    if (prng.chance(0.002)) return approximateTrims(c, key);
    if (prng.chance(0.04)) return freshStream(c, key, prng.int(0, 10));
    if (prng.chance(0.03)) return setId(c, key);
    if (prng.chance(0.25)) return read(c);
    return prng.chance(0.4) ? entryCommand(c, key) : groupCommand(c, key);
  },
  dump: (key) => [['XINFO', 'STREAM', key, 'FULL', 'COUNT', '0']],
  normalizers: {
    xinfo: (reply, _command, startMs) => withoutClocks(reply, startMs),
    xpending: (reply, command) =>
      Array.isArray(reply) && command.length > 3
        ? reply.map((row) => (Array.isArray(row) ? row.with(3, slotOf(row[3]!)) : row))
        : reply,
  },
};
