/** Moving data in and out through files, pipes and gzip, with one real node. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

const cluster = new TempCluster();

function bash(script: string) {
  const prelude = `set -eo pipefail; omnikv() { "${process.execPath}" "${RUN_JS}" "$@"; }`;
  const options = { cwd: cluster.directory, env: cliEnvironment(), encoding: 'utf8' } as const;
  return spawnSync('bash', ['-c', `${prelude}\n${script}`], options);
}

function start(...args: readonly string[]) {
  return spawn(process.execPath, [RUN_JS, ...args], {
    cwd: cluster.directory,
    env: cliEnvironment(),
  });
}

const partialFiles = () => readdirSync(cluster.directory).filter((name) => name.endsWith('.tmp'));

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start');
  // More than a pipe holds.
  await cluster.run(['put', 'large', '-'], { input: Buffer.alloc(500_000, 7) });
  await cluster.ok('backup', 'saved.omnikv');
  await cluster.ok('export', '--output', 'saved.ndjson');
});
afterAll(async () => {
  await cluster.run(['destroy', '--yes', '--dir', 'copy']);
  await cluster.dispose();
});

describe('omnikv import', () => {
  it('writes nothing in a dry run or from an invalid file, and everything from a valid one', async () => {
    const run = (input: string, ...flags: string[]) =>
      cluster.run(['import', '--prefix', 't/', ...flags], { input });
    expect((await run('key,value\na,1\n', '--dry-run')).stdout).toBe('would import 1 key (csv)\n');
    expect((await run('key,value\na,1\nb,"2\n')).status).toBe(64);
    expect(await cluster.ok('scan', 't/')).toBe('');
    const { stdout } = await run('key,value\na,1\nb,x\na,2\n', '--json');
    expect(JSON.parse(stdout)).toMatchObject({ ok: true, keys: 2, imported: 2, duplicates: 1 });
    expect(await cluster.ok('scan', 't/')).toBe('t/a\t2\nt/b\t"x"');
  });

  it('answers an operation before the next one is written', async () => {
    const child = start('import');
    child.stdin.write('incr counted\n');
    const [answer] = (await once(child.stdout, 'data')) as [Buffer];
    expect(JSON.parse(answer.toString())).toMatchObject({ line: 1, ok: true });
    child.stdin.end();
    expect(await once(child, 'close')).toEqual([0, null]);
  });
});

describe('pipes and gzip', () => {
  it.each([
    'omnikv backup - | gzip | omnikv export -',
    'omnikv export <(omnikv backup /dev/stdout)',
    'omnikv backup b.gz >&2; gzip -t b.gz; omnikv export b.gz',
    'mkfifo fifo; omnikv backup fifo >&2 & omnikv export fifo; wait $!',
    'omnikv export --output e.csv.gz >&2; omnikv import e.csv.gz >&2; omnikv export',
    'omnikv export | gzip | omnikv batch /dev/stdin >/dev/null; omnikv export --output >(cat) >&2',
  ])('carry the whole state: %s', async (script) => {
    const { status, stdout, stderr } = bash(script);
    expect(status, stderr).toBe(0);
    expect(stdout.trimEnd()).toBe(await cluster.ok('export'));
    expect(existsSync(cluster.path('-'))).toBe(false);
  });

  it('leave the value of put --file compressed', () => {
    const script = 'omnikv put zipped --file <(echo a | gzip); omnikv get zipped | gunzip';
    expect(bash(script).stdout).toBe('a\n');
  });

  it.each(['backup - | true', 'export --output - | true', 'backup /dev/full'])(
    'fail if bytes are lost: %s',
    (line) => {
      const { status, stderr } = bash(`omnikv ${line}`);
      expect(status, stderr).toBe(74);
      expect(stderr).toMatch(/closed the pipe|no space left/);
    },
  );
});

it('rejects a stale version after the same backup is restored again', async () => {
  const input = gzipSync(readFileSync(cluster.path('saved.omnikv')));
  const restoreAndPut = async (): Promise<number> => {
    const restore = ['restore', '-', '--force', '--nodes', '1', '--dir', 'copy'];
    expect((await cluster.run(restore, { input })).status).toBe(0);
    await cluster.ok('start', '--dir', 'copy');
    return (await cluster.json('put', 'doc', 'x', '--dir', 'copy')).version as number;
  };
  const putIf = async (version: number) =>
    (await cluster.run(['put', 'doc', 'y', '--if-version', `${version}`, '--dir', 'copy'])).status;
  const stale = await restoreAndPut();
  await cluster.ok('stop', '--dir', 'copy');
  const current = await restoreAndPut();
  expect([await putIf(stale), await putIf(current)]).toEqual([5, 0]);
});

it.each([
  ['batch history', /omnikv check history/],
  ['check saved.ndjson', /omnikv import saved.ndjson/],
  ['export saved.ndjson', /omnikv import saved.ndjson/],
  ['restore data/node1/IDENTITY --dir none', /restore --from/],
  ['restore data --dir none', /restore --from \S*data\n/],
  ['restore --from saved.omnikv --dir none', /omnikv restore \S*saved.omnikv --dir none/],
  ['import archive', /Unpack it first/],
])('names the right command for %s', async (line, advice) => {
  writeFileSync(cluster.path('history'), '{"format":"omnikv-history","version":1}\n');
  writeFileSync(cluster.path('archive'), gzipSync(`${'name'.padEnd(257, '\0')}ustar\0`));
  const { status, stderr } = await cluster.run(line.split(' '));
  expect(status).not.toBe(0);
  expect(stderr.replaceAll(/--dir none /g, '')).toMatch(advice);
});

it('removes the partial file of a killed backup with the next one', async () => {
  await cluster.ok('pause', '1');
  const child = start('backup', 'killed.omnikv');
  await until(() => partialFiles().length > 0, 'the partial file');
  child.kill('SIGKILL');
  await once(child, 'close');
  await cluster.ok('resume');
  expect((await cluster.run(['backup', 'next.omnikv'])).stderr).toMatch(/removed .*killed\.omnikv/);
  expect(partialFiles()).toEqual([]);
});
