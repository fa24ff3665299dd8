/** What a geospatial search costs. A recording of Redis checks its replies. */

import { expect, test } from 'vitest';

import { LocalRedis } from './local-redis.ts';

test('a search pays for the members near its area, and not for the whole index', () => {
  const redis = new LocalRedis();
  const grid = Array.from({ length: 3_600 }, (_, at) => [at % 60, Math.floor(at / 60), `p${at}`]);
  redis.run('geoadd', 'places', ...grid.flat().map(String));
  redis.limits = { ...redis.limits, maxWork: 10_000 };
  const search = (options: string) =>
    redis.run(...`geosearch places fromlonlat 30 30 byradius ${options}`.split(' '));
  expect(search('50 km')).toBe('*1\r\n$5\r\np1830\r\n');
  expect(search('9000 km count 1 any')).toMatch(/^\*1\r\n/);
  expect(search('9000 km count 1')).toMatch(/units of work/);
});
