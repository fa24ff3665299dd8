/** A slow reply or an election only delays a command that sends many requests (G79). */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { cliEnvironment, RUN_JS } from '../support/cli.js';
import { TempCluster } from '../support/temp-cluster.js';
import { until } from '../support/until.js';

const cluster = new TempCluster();
afterAll(async () => await cluster.dispose());
beforeAll(async () => {
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
  await cluster.ok('put', 'old:1', '1');
  writeFileSync(cluster.path('keys.csv'), 'key,value\ncsv,1\n');
  writeFileSync(cluster.path('lines'), 'put line 1\n');
});

function start(line: string) {
  const options = { cwd: cluster.directory, env: cliEnvironment() };
  const child = spawn(process.execPath, [RUN_JS, ...line.split(' ')], options);
  const seen = { stdout: '', stderr: '' };
  child.stdout.on('data', (chunk: Buffer) => (seen.stdout += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (seen.stderr += chunk.toString()));
  const status = once(child, 'close').then(([code]) => code as number);
  return { line, child, seen, status };
}

async function startAndIncrement(line: string, key: string) {
  const command = start(line);
  command.child.stdin.write(`incr ${key}\n`);
  await until(() => command.seen.stdout !== '', `the first result of ${line}`);
  return command;
}

it('every long command outlasts replies that take longer than a short command waits', async () => {
  const batch = await startAndIncrement('batch', 'a');
  const script = await startAndIncrement('shell', 'b');
  await cluster.ok('pause', 'all');
  batch.child.stdin.end('incr a\n');
  script.child.stdin.end('incr b\n');
  const commands = [
    'import keys.csv',
    'import keys.csv --dry-run',
    'import keys.csv --prefix new/ --replace --only new/ --yes',
    'import lines',
    'del --prefix old:',
    'scan',
    'scan --db 0',
    'get a --db 0',
    'usage',
    'queues',
    'replaced',
    'export',
    'backup slow.omnikv',
  ].map(start);
  // This command starts last and waits longer than 5 s, so the others have waited that long too.
  expect(await start('usage --timeout 7s').status).toBe(69);
  await cluster.ok('resume');
  for (const { line, status, seen } of [batch, script, ...commands]) {
    expect(await status, `${line}: ${seen.stderr}`).toBe(0);
    expect(seen.stderr).not.toMatch(/compared nothing|cannot tell/);
  }
  expect(await cluster.ok('scan')).toBe('a\t2\nb\t2\ncsv\t1\nline\t1\nnew/csv\t1');
}, 180_000);

it('a batch outlasts the restart of all nodes, and applies each write once', async () => {
  const batch = await startAndIncrement('batch', 'c');
  batch.child.stdin.write('incr c\n'.repeat(100));
  await cluster.ok('crash', 'all');
  batch.child.stdin.end('incr c\n'.repeat(100));
  await cluster.ok('recover');
  expect(await batch.status, batch.seen.stderr).toBe(0);
  expect(await cluster.ok('get', 'c')).toBe('201');
}, 180_000);
