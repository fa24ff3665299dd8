/**
 * One node with millions of Redis keys against one Redis: memory, backup, restart and pauses.
 *
 * npm run bench -- large-store --only strings,hashes --keys 3000000 --padding 0 --rest 12
 *
 * `--padding` adds this many bytes to each value. `--rest` is the idle time in seconds before memory is read.
 */

import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { readArguments } from '../harness/arguments.ts';
import type { Comparison } from '../harness/comparison.ts';
import { reportRows, rowOf, type Row } from '../harness/rows.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { say } from '../harness/targets.ts';
import { residentMb, untilReady } from '../processes.ts';
import { withRedis } from '../redis/ioredis.ts';
import { fill, hashOf, type CommandOf } from './fill.ts';
import { startOmnikv, startRedis, type Store } from './stores.ts';

interface Figures {
  readonly waitMs: number;
  readonly memoryMb: number;
  readonly saveMs: number;
  readonly restartMs: number;
}

interface Load {
  readonly keyCount: number;
  readonly commandOf: CommandOf;
  readonly restMs: number;
}

const RESTART_TIMEOUT_MS = 600_000;
const MAX_WAIT_MS = 100;

/** Redis compresses its file, so the padding must not repeat itself. */
function paddingOf(length: number): string {
  return createHash('shake256', { outputLength: length }).digest('base64').slice(0, length);
}

function commandsOf(kind: string, padding: string): CommandOf {
  if (kind === 'strings') {
    const rest = `"roles":["member"],"locale":"en","token":"${paddingOf(40)}${padding}"`;
    return (n) => ['SET', `session:${n}`, `{"user":${n},${rest}}`];
  }
  return (n) => hashOf(n, padding);
}

async function timeMs(run: () => Promise<void>): Promise<number> {
  const startMs = performance.now();
  await run();
  return performance.now() - startMs;
}

async function measure(store: Store, { keyCount, commandOf, restMs }: Load): Promise<Figures> {
  const path = store.socketPath;
  const waitMs = await fill(path, keyCount, commandOf);
  await sleep(restMs);
  const memoryMb = residentMb(await store.osPid());
  // Without a new write, a node could answer with a snapshot that it already has.
  await withRedis({ path }, (client) => client.call(...commandOf(keyCount)));
  const saveMs = await timeMs(() => store.save());
  await store.kill();
  const hasAll = async (): Promise<boolean> =>
    (await withRedis({ path }, (client) => client.call('DBSIZE'))) === keyCount + 1;
  const restartMs = await timeMs(async () => {
    await store.restart();
    await untilReady('the restarted store', hasAll, RESTART_TIMEOUT_MS);
  });
  const figures = { waitMs, memoryMb, saveMs, restartMs };
  say(JSON.stringify(figures));
  return figures;
}

async function rowsOf(kind: string, load: Load): Promise<Row[]> {
  const own = await withStarted(startOmnikv, (store) => measure(store, load));
  const other = await withStarted(startRedis, (store) => measure(store, load));
  const keys = `${load.keyCount.toLocaleString('en')} Redis ${kind}`;
  const row = (what: string, name: keyof Figures, against: string, atMost: number): Row => {
    const unit: Comparison['unit'] = name === 'memoryMb' ? 'MB' : 'ms';
    return rowOf({ what, unit, against, own: own[name], other: other[name], goal: { atMost } });
  };
  return [
    row(`Memory of one node with ${keys}`, 'memoryMb', 'Redis', 1.5),
    row(`Backup of ${keys}`, 'saveMs', 'SAVE', 4),
    row(`Restart with ${keys}`, 'restartMs', 'Redis', 2),
    row(
      `Longest wait of another client while ${keys} are written`,
      'waitMs',
      'Redis',
      MAX_WAIT_MS / other.waitMs,
    ),
  ];
}

await runScript('large-store', async () => {
  const given = readArguments({
    only: 'strings,hashes',
    keys: '3000000',
    padding: '0',
    rest: '12',
  });
  const rows: Row[] = [];
  for (const kind of given.subset('only')) {
    const commandOf = commandsOf(kind, paddingOf(given.count('padding')));
    const restMs = 1_000 * given.count('rest');
    rows.push(...(await rowsOf(kind, { keyCount: given.count('keys'), commandOf, restMs })));
  }
  reportRows(rows, given.isJson);
});
