/** Runs the commands that the refusals of `restore` print, and checks the data of the new cluster. */

import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import type { CliResult } from '../../support/cli.ts';
import { filledIn, printedIn } from '../../support/printed-command.ts';
import { discard } from '../../support/kept-backup.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { wallClockMs } from '../../support/until.ts';

const cluster = new TempCluster();
const OLD = ['--dir', 'old one'];
let target = '';
let listen = '';
let count = 0;

function copyFixture(name: string, to = `${name} ${count}`): string {
  cpSync(join(import.meta.dirname, '../../fixtures', name), cluster.path(to), { recursive: true });
  return to;
}

function restore(...words: readonly string[]): Promise<CliResult> {
  return cluster.run(['restore', ...words, '--nodes', '1', '--dir', target]);
}

async function follow(result: CliResult, line: RegExp, values = {}): Promise<string> {
  return await cluster.ok(...filledIn(printedIn(result, line), values));
}

/** The new cluster must also have the directory and the size that were asked for. */
async function expectNote(value: string): Promise<void> {
  expect(
    readdirSync(cluster.path(target, 'data')).filter((name) => name.startsWith('node')),
  ).toEqual(['node1']);
  expect(await cluster.ok('export', '--from', `${target}/data`)).toContain(`"${value}"`);
}

beforeAll(async () => {
  listen = `127.0.0.1:${(await freePorts(1))[0]}`;
  await cluster.ok('init', '--nodes', '1', '--listen', listen, ...OLD);
  await cluster.ok('start', ...OLD);
  await cluster.ok('put', 'note', 'saved', ...OLD);
  await cluster.ok('backup', 'a $backup', ...OLD);
  const archiver = new ArchiverProcess(cluster.path('archive'), ['--dir', cluster.path('old one')]);
  try {
    await archiver.upToDate();
    await cluster.ok('stop', ...OLD);
    cpSync(cluster.path('old one', 'data'), cluster.path('stale'), { recursive: true });
    await cluster.ok('start', ...OLD);
    await cluster.ok('put', 'note', 'archived', ...OLD);
    const nowMs = wallClockMs();
    await cluster.ok('put', 'tick', '1', ...OLD);
    await archiver.passed(nowMs);
  } finally {
    await archiver.stop('SIGTERM');
  }
  await cluster.ok('put', 'note', 'newest', ...OLD);
});
beforeEach(() => {
  target = `new ${++count}`;
});
afterAll(() => discard(cluster));

it('an export is imported instead', async () => {
  writeFileSync(cluster.path('keys.json'), '{"imported":"yes"}');
  await follow(await cluster.run(['restore', 'keys.json', ...OLD]), /import/);
  expect(await cluster.ok('get', 'imported', ...OLD)).toBe('yes');
});

it('a running source is saved or stopped, and not the new cluster', async () => {
  const refusal = await restore('archive', '--from', 'old one/data');
  await follow(refusal, /To save/, { FILE: 'running' });
  expect(await cluster.ok('export', 'running')).toContain('"newest"');
  await follow(refusal, /stop the node/);
  await follow(refusal, /Then/);
  await expectNote('newest');
});

it.each([
  ['a backup as --from', ['--from', 'a $backup'], /to read a backup/, 'saved'],
  ['a node without its newer archive', ['--from', 'stale'], /newer of the two/, 'archived'],
])('%s is corrected', async (_, words, line, note) => {
  await follow(await restore(...words), line);
  await expectNote(note);
});

it.each([
  ['a data directory', ['old one/data', '--from', 'stale']],
  ["a node's file", ['old one/data/node1/IDENTITY']],
])('%s in place of the file moves to --from, which then asks for the archive', async (_, words) => {
  const corrected = await cluster.run(printedIn(await restore(...words), /--from/));
  await follow(corrected, /newer of the two/);
  await expectNote('newest');
});

it('an existing cluster is stopped, and replaced from all the named sources', async () => {
  await restore('a $backup');
  const exists = await restore('archive', '--from', 'stale', '--from', 'old one');
  await follow(exists, /start$/);
  await follow(await cluster.run(printedIn(exists, /--force/)), /stop$/);
  await expectNote('saved');
  await follow(exists, /--force/);
  await expectNote('newest');
});

it('the remains of a cluster are moved aside', async () => {
  cpSync(cluster.path('stale'), cluster.path(target, 'data'), { recursive: true });
  await follow(await restore('archive'), /--force/);
  await expectNote('archived');
});

it('an impossible size is corrected', async () => {
  await follow(await cluster.run(['restore', 'archive', '--nodes', '0', '--dir', target]), /try/);
  expect(await cluster.ok('export', '--from', `${target}/data/node3`)).toContain('"archived"');
});

it.each([/is lost/, /a trial/])('kept clients need a decision: %s', async (line) => {
  const kept = ['--keep-clients', '--keep-authority', 'old one/tls', '--listen', listen];
  await follow(await restore('archive', ...kept), line);
  await expectNote('archived');
});

it('a time that a clock has passed twice becomes an index, and keeps the key file', async () => {
  const copy = copyFixture('archive-2');
  const key = ['--key-file', `${copy}/test-key.txt`];
  const refusal = await restore(`${copy}/encrypted`, ...key, '--at', '2026-01-01T00:00:21Z');
  await follow(refusal, /entries/);
  const stderr = refusal.stderr.split('\n').findLast((line) => line.includes('--before'))!;
  await follow({ ...refusal, stderr }, /--before/);
  await expectNote('at 20');
});

it("a time that the archiver's clock disputes is placed by the leader's", async () => {
  await follow(await restore(copyFixture('archive-3'), '--at', '2026-01-01T00:00:03Z'), /--clock/);
  await expectNote('at 6');
});

it('a restore from nodes changes nothing until their archive is named or skipped', async () => {
  cpSync(cluster.path('old one', 'data'), cluster.path(target, 'data'), { recursive: true });
  cpSync(cluster.path('old one', 'config'), cluster.path(target, 'config'), { recursive: true });
  const refusal = await restore('--from', `${target}/data`, '--force');
  expect([refusal.status, readdirSync(cluster.path(target))]).toEqual([64, ['config', 'data']]);
  await cluster.ok('restore', '--from', `${target}/data`, '--skip-archive', '--dir', 'skipped');
  await follow(refusal, /newer of the two/);
  await expectNote('newest');
});

it('one of several clusters is selected', async () => {
  const id = '0123456789abcdef0123456789abcdef';
  const root = copyFixture('archive-3', copyFixture('archive-pointers'));
  rmSync(cluster.path(root, id), { recursive: true });
  copyFixture('archive-1', `${root}/${id}`);
  await follow(await restore(root), new RegExp(`--cluster ${id}`));
  await expectNote('last');
});

it.each([
  ['missing', (path: string) => rmSync(path)],
  ['damaged', (path: string) => writeFileSync(path, 'x'.repeat(200))],
])('the last state before a %s object is restored', async (_, spoil) => {
  const root = `${copyFixture('archive-2')}/plain`;
  const name = readdirSync(cluster.path(root)).find((each) => /0028-0+31-/.test(each))!;
  spoil(cluster.path(root, name));
  await follow(await restore(root), /--before \d+/);
  await expectNote('at 20');
});
