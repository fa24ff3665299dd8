/** The directory and the backup of a machine at feature level 10 keep opening, without its code. */

import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, it } from 'vitest';

import { testNodes } from '../embedded/nodes.ts';
import { ROOT } from '../../../style/sources.ts';
import { unpackFixture } from '../../../support/unpack-fixture.ts';

const FIXTURE = join(ROOT, 'test/fixtures/level-10');

const machine = {
  name: 'fixture/1',
  initial: () => ({}),
  apply(): never {
    throw new Error('a replay must run no command');
  },
} as never;

/** The state that each of the two rounds of commands has left under its name. */
function expectedRound() {
  const shared = { name: 'ada', balance: 900 };
  return {
    rows: new Map<unknown, unknown>([
      ['ada', shared],
      [shared, { visits: 2 }],
    ]),
    tags: new Set([5n, undefined]),
    list: [shared, -0, NaN, 'é'],
    wide: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10],
    sparse: Object.assign([], { 3: 'x' }),
    dictionary: Object.assign(Object.create(null) as object, { a: Infinity }),
    at: new Date(8),
    day: Temporal.PlainDate.from('2027-01-09'),
    bytes: Buffer.of(1, 9, 3),
    floats: Float64Array.of(0.5),
    fixed: { a: 1 },
  };
}

it.each(['directory', 'backup'])('the %s has every kind of value and edit', async (source) => {
  const { start, path } = testNodes();
  const dir = path('fixture/1');
  if (source === 'directory') {
    unpackFixture('level-10/machine', dir);
    chmodSync(join(dir, 'data'), 0o700);
  } else writeFileSync(path('backup'), gunzipSync(readFileSync(join(FIXTURE, 'backup.gz'))));
  const restoreFrom = source === 'backup' ? path('backup') : undefined;
  const node = await start('fixture', 1, { ids: [1], machine, restoreFrom });
  const state = (await node.read((all) => all)) as unknown as Record<string, unknown>;
  expect(state).toEqual({
    inSnapshot: expectedRound(),
    inLog: expectedRound(),
    large: 'x'.repeat(300_000),
  });
  const { rows, list, day } = state.inLog as ReturnType<typeof expectedRound>;
  expect([rows.get('ada') === list[0], day.toString()]).toEqual([true, '2027-01-09']);
});
