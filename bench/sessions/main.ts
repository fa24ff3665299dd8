/**
 * The memory of a session, and how long a reader waits during operations on all sessions, beside Redis.
 *
 * npm run bench -- sessions --keys 200000
 */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readArguments } from '../harness/arguments.ts';
import { format } from '../harness/comparison.ts';
import { reportRows, rowOf } from '../harness/rows.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { fill, longestWaitDuring, type CommandOf } from '../large-store/fill.ts';
import { runOmnikv, statusOf } from '../omnikv/omnikv-system.ts';
import { residentMb } from '../processes.ts';
import { withRedis } from '../redis/ioredis.ts';
import { peerNamed, startOmnikv } from '../redis/servers.ts';

/** What a session counts under the quota. */
const SESSION_BYTES = 336;
/** `SWAPDB` and the evicting writes get this share of the sessions. */
const SMALL_SHARE = 0.1;

const sessionOf: CommandOf = (number) => {
  const id = createHash('md5').update(String(number)).digest('hex');
  return ['SET', `session:${id}`, id.padEnd(200, id), 'EX', String(86_400 + (number % 977))];
};

function call(path: string, name: string, ...words: string[]): Promise<unknown> {
  return withRedis({ path }, (client) => client.call(name, ...words));
}

async function bytesPerSession(
  path: string,
  osPids: readonly number[],
  count: number,
  restMs: number,
): Promise<number> {
  const emptyMb = osPids.map(residentMb);
  await fill(path, count, sessionOf);
  await sleep(restMs);
  return (Math.max(...osPids.map((osPid, at) => residentMb(osPid) - emptyMb[at]!)) * 1e6) / count;
}

/** The store must be full, and have an eviction policy. */
async function waitsOf(path: string, count: number) {
  const smallCount = Math.ceil(SMALL_SHARE * count);
  const evict = await fill(path, smallCount, (number) => sessionOf(count + number));
  if ((await call(path, 'DBSIZE')) === count + smallCount) throw new Error('no key was evicted');
  const flush = await longestWaitDuring(path, () => call(path, 'FLUSHALL', 'ASYNC'));
  await fill(path, smallCount, sessionOf);
  const swap = await longestWaitDuring(path, () => call(path, 'SWAPDB', '0', '2'));
  return { evict, flush, swap };
}

await runScript('sessions', async () => {
  const given = readArguments({ keys: '200000', rest: '20' });
  const [count, restMs] = [given.count('keys'), 1_000 * given.count('rest')];
  const own = await withStarted(startOmnikv, async ({ path }, directory) => {
    const osPids = (await statusOf(directory)).map(({ osPid }) => osPid);
    const memory = await bytesPerSession(path, osPids, count, restMs);
    const [backup, saved] = [join(directory, 'backup'), join(directory, 'replaced')];
    await runOmnikv(directory, 'backup', backup);
    const replace = await longestWaitDuring(path, () =>
      runOmnikv(directory, 'import', backup, '--replace', '--yes', '--save', saved),
    );
    await runOmnikv(
      directory,
      'quota',
      `${count * SESSION_BYTES}B`,
      '--evict',
      'allkeys-lru',
      '--db',
      '0',
    );
    return { memory, replace, ...(await waitsOf(path, count)) };
  });
  const other = await withStarted(peerNamed('redis').start, async ({ path, osPids }) => {
    const memory = await bytesPerSession(path, osPids, count, 0);
    const usedBytes = /^used_memory:(\d+)/m.exec(String(await call(path, 'INFO', 'memory')))![1]!;
    await call(path, 'CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru', 'maxmemory', usedBytes);
    return { memory, ...(await waitsOf(path, count)) };
  });
  const [all, some] = [count, Math.ceil(SMALL_SHARE * count)].map((each) =>
    each.toLocaleString('en'),
  );
  const compare = (name: keyof typeof other, what: string, unit: 'ms' | 'bytes' = 'ms') =>
    rowOf({ what, unit, against: 'Redis', own: own[name], other: other[name], goal: undefined });
  const wait = "A reader's longest wait during";
  const rows = [
    compare('memory', `Growth of one node's memory for each of ${all} sessions`, 'bytes'),
    compare('flush', `${wait} \`FLUSHALL ASYNC\``),
    { cells: [`${wait} \`import --replace\``, format(own.replace, 'ms'), '', ''] },
    compare('evict', `${wait} ${some} pipelined writes that evict`),
    compare('swap', `${wait} \`SWAPDB 0 2\` with ${some} sessions`),
  ];
  reportRows(rows, given.isJson);
});
