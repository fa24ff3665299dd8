/**
 * Measures every figure of docs/reference/benchmarks.md, and rewrites that page's results.
 *
 * npm run bench -- table --only skeleton,core --repetitions 3 --duration 2 --page docs/reference/benchmarks.md
 *
 * Each section is written as soon as it is measured. One that fails keeps its old results, and makes
 * the exit status 1. The goals are printed at the end; missing one does not affect the status.
 */

import { readFile, statfs, writeFile } from 'node:fs/promises';
import { availableParallelism, cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';

import { reasonOf } from '../../src/core/base/errors.ts';
import { readArguments } from '../harness/arguments.ts';
import { interruption, runScript } from '../harness/script.ts';
import { ETCD_SERVER } from '../peers/etcd-load.ts';
import { renderTargets, say, type Target } from '../harness/targets.ts';
import { renderSection, withResults } from './page.ts';
import { SECTIONS, type Section } from './sections.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PAGE = 'docs/reference/benchmarks.md';
const TMPFS_MAGIC = 0x01021994;

function sectionsNamed(names: readonly string[]): readonly Section[] {
  if (names.length === 0) return SECTIONS;
  return names.map((name) => {
    const section = SECTIONS.find((each) => each.name === name);
    if (section !== undefined) return section;
    const known = SECTIONS.map((each) => each.name).join(', ');
    throw new Error(`--only ${name}: the sections are ${known}`);
  });
}

/** All systems keep their data in the temporary directory, which many distributions hold in memory. */
async function requireDisk(): Promise<void> {
  if ((await statfs(tmpdir())).type !== TMPFS_MAGIC) return;
  throw new Error(`${tmpdir()} is a tmpfs, so syncs would cost nothing: set TMPDIR to a disk`);
}

async function describeCommit(): Promise<string> {
  const git = async (...args: string[]) => (await execa('git', args, { cwd: ROOT })).stdout;
  const commit = await git('rev-parse', '--short', 'HEAD');
  const changes = await git('status', '--porcelain', '--untracked-files=no', `:!${PAGE}`);
  return changes === '' ? commit : `${commit}, with uncommitted changes`;
}

async function describeMachine(): Promise<string> {
  const versions = [`Node ${process.versions.node}`];
  for (const [name, program] of Object.entries({ etcd: ETCD_SERVER, Redis: 'redis-server' })) {
    const { stdout, failed } = await execa(program, ['--version'], { reject: false });
    if (!failed) versions.push(`${name} ${/\d+(\.\d+)+/.exec(stdout)?.[0] ?? ''}`);
  }
  const cores = `${availableParallelism()} cores (${cpus()[0]?.model ?? 'unknown'})`;
  return `${cores}, with ${versions.join(', ')}`;
}

await runScript('table', async () => {
  const given = readArguments({ only: '', repetitions: '3', duration: '2', page: '' });
  const sections = sectionsNamed(given.list('only'));
  const settings = {
    repetitions: given.count('repetitions'),
    durationSeconds: given.count('duration'),
  };
  const [path = join(ROOT, PAGE)] = given.list('page');
  // Fail before measuring if the page lacks a block.
  const page = await readFile(path, 'utf8');
  for (const { name } of sections) withResults(page, name, '', '');
  await requireDisk();
  const setup = `${await describeCommit()} on ${await describeMachine()}`;
  const targets: Target[] = [];
  const failures: string[] = [];
  for (const section of sections) {
    if (interruption.aborted) throw new Error('interrupted');
    const startMs = performance.now();
    try {
      const rows = await section.measure(settings);
      const block = renderSection(section, rows);
      process.stdout.write(`${block}\n\n`);
      await writeFile(path, withResults(await readFile(path, 'utf8'), section.name, block, setup));
      targets.push(...rows.flatMap(({ target }) => target ?? []));
    } catch (error) {
      failures.push(section.name);
      say(`${section.name} failed: ${reasonOf(error)}`);
    }
    say(`${section.name} took ${Math.round((performance.now() - startMs) / 1_000)} s`);
  }
  if (targets.length > 0) process.stdout.write(`${renderTargets(targets)}\n`);
  if (failures.length > 0) throw new Error(`to retry what failed: --only ${failures.join(',')}`);
});
