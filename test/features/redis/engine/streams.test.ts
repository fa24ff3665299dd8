/** What the comparison with a real Redis cannot show: waiting, the clock, and omnikv's limits. */

import { describe, expect, it } from 'vitest';

import { MAX_STREAM_ENTRY_BYTES } from '../../../../src/core/store/kv/model/format-constants.ts';
import { MAX_VALUE_BYTES } from '../../../../src/core/base/limits.ts';
import { LocalRedis, unitOf } from './local-redis.ts';

const words = (text: string) => text.split(' ');
const READ_GROUP = words('XREADGROUP GROUP g ann BLOCK 0 STREAMS s >');

function withGroup(): LocalRedis {
  const redis = new LocalRedis();
  redis.run(...words('XADD s 5 f v'));
  redis.run(...words('XGROUP CREATE s g $'));
  return redis;
}

function retry(redis: LocalRedis, args: readonly string[]) {
  return redis.round([unitOf([args], { isRetry: true })])[0]!.results[0];
}

describe('a blocked reader', () => {
  it('continues from the id that $ meant at its first attempt', () => {
    const redis = withGroup();
    const [result] = redis.read(unitOf([words('XREAD BLOCK 70 STREAMS s t $ $')])).results;
    const again = words('XREAD BLOCK 70 STREAMS s t 5-0 0-0');
    const wait = { keys: ['s', 't'], timeoutMs: 70, retry: again };
    expect(result).toEqual({ kind: 'blocked', reply: '*-1\r\n', wait });
    redis.run(...words('SET t other-type'));
    expect(retry(redis, again)?.kind).toBe('blocked');
    redis.run(...words('XADD s 6 f v'));
    expect(retry(redis, again)).toMatchObject({ reply: expect.stringContaining('6-0') as string });
  });

  it('has no effect when it wakes and its group has nothing to deliver', () => {
    const redis = withGroup();
    expect(retry(redis, READ_GROUP)?.kind).toBe('blocked');
    expect(redis.effectBytes).toBe(0);
  });

  it.each([
    [
      'XGROUP DESTROY s g',
      'NOGROUP the consumer group this client was blocked on no longer exists',
    ],
    ['DEL s', 'UNBLOCKED the stream key no longer exists'],
    ['SET s v', 'UNBLOCKED the stream key no longer exists'],
  ])('fails after %s', (command, error) => {
    const redis = withGroup();
    redis.run(...words(command));
    expect(retry(redis, READ_GROUP)).toEqual({ kind: 'reply', reply: `-${error}\r\n` });
  });
});

describe('a consumer', () => {
  const POLL = words('XREADGROUP GROUP g ann STREAMS s >');
  const timesOf = (redis: LocalRedis) =>
    /idle\r\n:(\d+)\r\n\$8\r\ninactive\r\n:(-?\d+)/
      .exec(redis.run(...words('XINFO CONSUMERS s g')))
      ?.slice(1)
      .map(Number);

  it('is seen at every attempt, and active when it gets an entry', () => {
    const redis = withGroup();
    expect(redis.round([unitOf([READ_GROUP])])[0]!.results[0]?.kind).toBe('blocked');
    redis.advance(10);
    expect(timesOf(redis)).toEqual([10, -1]);
    redis.run(...words('XADD s 6 f v'));
    redis.run(...POLL);
    for (const attempt of [
      POLL,
      POLL.with(-1, '0'),
      words('XCLAIM s g ann 9999 6'),
      words('XAUTOCLAIM s g ann 9999 -'),
    ]) {
      redis.advance(100);
      redis.run(...attempt);
      expect(timesOf(redis)?.[0]).toBe(0);
    }
    expect(timesOf(redis)).toEqual([0, 400]);
    redis.run(...words('XCLAIM s g ann 0 6'));
    redis.advance(7);
    expect(timesOf(redis)).toEqual([7, 7]);
  });
});

describe('a stream', () => {
  it('keeps its ids rising and its idle times positive when the clock goes back', () => {
    const redis = withGroup();
    const { wallMs } = redis;
    expect(redis.run(...words('XADD s * f v'))).toContain(`${wallMs}-0`);
    redis.run(...READ_GROUP);
    redis.wallMs -= 60_000;
    expect(redis.run(...words('XADD s * f v'))).toContain(`${wallMs}-1`);
    expect(redis.run(...words('XPENDING s g - + 1'))).toMatch(/ann\r\n:0\r\n:1\r\n$/);
  });

  it('holds an entry of several large values, and rejects one beyond the limit without a change', () => {
    const redis = new LocalRedis();
    const value = 'v'.repeat(MAX_VALUE_BYTES + 1);
    expect(redis.run('XADD', 's', '1', 'f', value, 'g', value)).toBe('$3\r\n1-0\r\n');
    expect(redis.run('XADD', 's', '2', 'f', 'v'.repeat(MAX_STREAM_ENTRY_BYTES))).toMatch(
      /^-ERR a stream entry in omnikv has at most/,
    );
    expect(redis.run('XRANGE', 's', '-', '+').length).toBe(2 * value.length + 59);
  });

  it.each(['XRANGE s - +', 'XREAD STREAMS s 0', 'XINFO STREAM s'])(
    'charges %s for every field',
    (command) => {
      const redis = new LocalRedis();
      redis.run('XADD', 's', '1', ...Array<string>(20_000).fill(''));
      redis.limits = { ...redis.limits, maxWork: 30_000 };
      expect(redis.run(...words(command))).toMatch(/^-ERR/);
    },
  );

  it('keeps few large entries beyond an approximate MAXLEN', () => {
    const redis = new LocalRedis();
    const add = [...words('XADD s MAXLEN ~ 3 * f'), 'v'.repeat(5_000)];
    for (let count = 0; count < 50; count++) redis.run(...add);
    expect(redis.run('XLEN', 's')).toBe(':3\r\n');
  });

  it('rejects a counter or a name that the log cannot hold', () => {
    const redis = withGroup();
    const setAdded = (count: number) => redis.run(...words(`XSETID s 5 ENTRIESADDED ${count}`));
    expect(setAdded(2 ** 53)).toMatch(/^-ERR a counter of a stream is at most/);
    expect(setAdded(2 ** 53 - 1)).toBe('+OK\r\n');
    redis.run(...words('XADD s 6 f v'));
    expect(redis.run(...words('XINFO STREAM s'))).toContain(`added\r\n:${2 ** 53 - 1}\r\n`);
    expect(redis.run(...READ_GROUP.with(3, 'c'.repeat(70_000)))).toMatch(/^-ERR the name of a/);
  });
});
