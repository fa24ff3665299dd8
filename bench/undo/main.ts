/**
 * How long `omnikv undo` takes after a flush, and how long a reader waits meanwhile.
 *
 * npm run bench -- undo --only hashes,cache --keys 300000
 */

import { join } from 'node:path';
import { whileArchived } from '../archive/while-archived.ts';
import { readArguments } from '../harness/arguments.ts';
import { format } from '../harness/comparison.ts';
import { reportRows, type Row } from '../harness/rows.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { fill, hashOf, longestWaitDuring, type CommandOf } from '../large-store/fill.ts';
import { runOmnikv } from '../omnikv/omnikv-system.ts';
import { untilReady } from '../processes.ts';
import { withRedis } from '../redis/ioredis.ts';
import { startOmnikv } from '../redis/servers.ts';

const KINDS: Record<string, { readonly what: string; readonly commandOf: CommandOf }> = {
  hashes: { what: 'hashes', commandOf: hashOf },
  cache: {
    what: 'strings with a TTL',
    commandOf: (number) => [
      'SET',
      `page:${number}`,
      String(number).padEnd(100, 'v'),
      'EX',
      '86400',
    ],
  },
};

/** Returns the index of the flush, once the archive has it. */
async function flush(path: string, directory: string, archive: string): Promise<number> {
  await withRedis({ path }, (client) => client.call('FLUSHALL'));
  let index: number | undefined;
  const isArchived = async (): Promise<boolean> => {
    const answer = await runOmnikv(directory, 'entries', archive, '--flushes', '--json');
    index = (JSON.parse(answer) as { changes: { index: number }[] }).changes[0]?.index;
    return index !== undefined;
  };
  await untilReady('the flush in the archive', isArchived, 120_000);
  return index!;
}

function rowsOf(kind: string, keyCount: number): Promise<Row[]> {
  const { what, commandOf } = KINDS[kind]!;
  return withStarted(startOmnikv, async ({ path }, directory) => {
    await fill(path, keyCount, commandOf);
    const { result } = await whileArchived(directory, async (archive) => {
      const index = await flush(path, directory, archive);
      const words = ['--before', String(index), '--yes', '--save', join(directory, 'replaced')];
      const startMs = performance.now();
      const waitMs = await longestWaitDuring(path, () =>
        runOmnikv(directory, 'undo', archive, ...words),
      );
      return { waitMs, undoMs: performance.now() - startMs };
    });
    const restoredCount = await withRedis({ path }, (client) => client.call('DBSIZE'));
    if (restoredCount !== keyCount) throw new Error(`${String(restoredCount)} keys came back`);
    const title = `Undo of a flush of ${keyCount.toLocaleString('en')} ${what}`;
    return [
      { cells: [title, format(result.undoMs, 'ms'), '', ''] },
      { cells: ["A reader's longest wait during that", format(result.waitMs, 'ms'), '', ''] },
    ];
  });
}

await runScript('undo', async () => {
  const given = readArguments({ only: 'hashes,cache', keys: '300000' });
  const rows: Row[] = [];
  for (const kind of given.subset('only')) rows.push(...(await rowsOf(kind, given.count('keys'))));
  reportRows(rows, given.isJson);
});
