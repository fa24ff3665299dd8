/** A slow reply or an election only delays a command that sends many requests (G79). */

import { writeFileSync } from 'node:fs';
import { beforeAll, expect, it } from 'vitest';

import { type RunningCommand } from '../../support/running-command.ts';
import { runningCluster } from '../../support/temp-cluster.ts';

const cluster = runningCluster(3);
beforeAll(async () => {
  for (const key of ['old:1', 'kept']) await cluster.ok('put', key, '1');
  writeFileSync(cluster.path('keys.csv'), 'key,value\ncsv,1\n');
  writeFileSync(cluster.path('lines'), 'put line 1\n');
});

const start = (line: string) => cluster.begin(...line.split(' '));

async function startAndIncrement(line: string, key: string) {
  const command = start(line);
  command.child.stdin.write(`incr ${key}\n`);
  await command.printed(/./);
  return command;
}

/**
 * Leaves the cluster without a leader, while its nodes still answer. A pause would not do, because a
 * command soon gives up on a cluster that has never answered it.
 */
const holdReplies = () => cluster.ok('cut', '1-2', '1-3', '2-3');

/** Heals the cluster after more than 5 s, and expects that the commands then succeed. */
async function expectToOutlast(commands: readonly RunningCommand[]): Promise<void> {
  // This command starts last, so the others have waited about as long. It also shows that --timeout holds.
  const { status: timedOut, error } = await cluster.json('usage', '--timeout', '8s');
  await cluster.ok('heal');
  expect(timedOut).toBe(69);
  expect(error?.code).not.toBe('OMNIKV_UNREACHABLE');
  for (const command of commands) {
    const line = command.child.spawnargs.slice(2).join(' ');
    expect(await command.status, `${line}: ${command.stderr}`).toBe(0);
    expect(command.stderr).not.toMatch(/compared nothing|cannot tell/);
  }
}

it('a batch and a script outlast a slow reply, and apply its write once', async () => {
  const batch = await startAndIncrement('batch', 'a');
  const script = await startAndIncrement('shell', 'b');
  await holdReplies();
  batch.child.stdin.end('incr a\n');
  script.child.stdin.end('incr b\n');
  await expectToOutlast([batch, script]);
  expect([await cluster.ok('get', 'a'), await cluster.ok('get', 'b')]).toEqual(['2', '2']);
});

// The commands of a row run together. A busy machine could not start all of them within their minute.
it.for([
  [
    'import keys.csv',
    'import keys.csv --dry-run',
    'import keys.csv --prefix new/ --replace --only new/ --yes',
    'import lines',
  ],
  ['del --prefix old:', 'scan', 'scan --db 0', 'get kept --db 0', 'replaced'],
  ['usage', 'queues', 'export', 'backup slow.omnikv'],
])('long commands outlast a slow reply (%#)', async (lines) => {
  await holdReplies();
  await expectToOutlast(lines.map(start));
});

it('a batch outlasts the restart of the cluster, and applies each write once', async () => {
  const batch = await startAndIncrement('batch', 'c');
  batch.child.stdin.write('incr c\n'.repeat(100));
  await cluster.ok('crash', 'all');
  batch.child.stdin.end('incr c\n'.repeat(100));
  await cluster.ok('recover');
  expect(await batch.status, batch.stderr).toBe(0);
  expect(await cluster.ok('get', 'c')).toBe('201');
});
