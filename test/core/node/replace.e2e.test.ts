/** `import --replace` makes a selection equal to its source, and loses nothing that it replaces. */

import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { commandLine } from '../../../src/core/base/text.ts';
import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { holdAt } from '../../support/held-command.ts';
import { PATIENT } from '../../support/patient-timeout.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { firstDifference } from '../../features/redis/key-readers/sample-data.ts';
import { SourceRedis } from '../../features/redis/key-readers/source-redis.ts';

const REPLACE = ['--replace', '--yes'];

const cluster = new TempCluster();
const redis = new SourceRedis();

const replace = (...args: string[]) => cluster.json('import', ...args, ...REPLACE);
const dump = () => redis.dumpCluster(cluster.directory);
/** Writes a source with one native key, and returns the arguments that replace only its prefix. */
function sourceOf(value: string): string[] {
  writeFileSync(cluster.path(`${value}.json`), JSON.stringify({ mode: value }));
  return [`${value}.json`, '--prefix', 'app/'];
}

beforeAll(async () => {
  await Promise.all([redis.start(), cluster.startWithSteadyLeader(1)]);
  await redis.run([
    ['SET', 'session', 'x', 'EX', '9999'],
    ['SET', 'binary\xff', '\xfe'],
    ['XADD', 'events', '*', 'a', '1'],
    ['XGROUP', 'CREATE', 'events', 'group', '0'],
    ['XREADGROUP', 'GROUP', 'group', 'worker', 'STREAMS', 'events', '>'],
    ['HSET', 'far', 'a', '1'],
    ['MOVE', 'far', '15'],
  ]);
});
afterAll(() => Promise.all([redis.dispose(), cluster.dispose()]));

describe('a replacement', () => {
  it('changes nothing without --yes, in a dry run, or with a doubtful selection or place', async () => {
    await cluster.ok('put', 'mine', 'x');
    const unasked = await cluster.run(['import', redis.url, '--replace']);
    expect(unasked.status).toBe(64);
    expect(unasked.stderr).toContain('to remove: 1 key: "mine"');
    expect(await replace(redis.url, '--dry-run')).toMatchObject({ ok: true, removed: 1 });
    for (const flags of [
      ['--only', ''],
      ['--only', 'absent'],
      ['--db', '9'],
      ['--save', 'config/node1.toml'],
      ['--save', 'config/node1.toml/file'],
    ])
      expect((await replace(redis.url, ...flags)).ok, flags.join(' ')).toBe(false);
    expect((await cluster.run(['import', redis.url, '--db', '0'])).status).toBe(64);
    expect(await dump()).toHaveLength(1);
  });

  it('keeps the kinds of native values, in the saved file and on the way back', async () => {
    writeFileSync(cluster.path('kinds.json'), '{"text":"5","number":5}');
    await cluster.ok('import', 'kinds.json');
    const before = await cluster.ok('export');
    expect(await replace(redis.url, '--save', 'kinds.omnikv')).toMatchObject({
      removed: 3,
      saved: 3,
    });
    expect(await replace('kinds.omnikv')).toMatchObject({ ok: true, added: 3 });
    expect(await cluster.ok('export')).toBe(before);
  });

  it('makes a second copy of a Redis exact, and its encrypted file brings the first one back', async () => {
    await redis.run([
      ['RPUSH', 'jobs', 'a'],
      ['SETRANGE', 'large', String(4 * 2 ** 20), 'x'],
    ]);
    await replace(redis.url);
    const first = await redis.dump();
    await redis.run([['DEL', 'jobs', 'large']]);
    await cluster.ok('keygen', 'key');
    const { file } = await replace(redis.url, '--key-file', 'key');
    const second = await redis.dump();
    expect(firstDifference(await dump(), second)).toBeUndefined();
    expect(readFileSync(String(file), 'latin1')).toMatch(/^age-encryption/);
    await replace(String(file), '--key-file', 'key');
    expect(firstDifference(await dump(), first)).toBeUndefined();
  });

  it('and its saved file leave skipped keys, other prefixes and other types alone', async () => {
    await cluster.ok('put', 'part:odd', 'kept');
    // The last import gave this key a Unix time, which a saved file keeps. Its PTTL exceeds that by the
    // duration of the write, so it would seem to shrink. A relative TTL has only one deadline.
    await cluster.ok('expire', 'session', '9999s');
    const before = await dump();
    await redis.run([
      ['SETRANGE', 'part:odd', String(2 ** 26), 'x'],
      ['SET', 'part:new', '1'],
    ]);
    const part = await replace(redis.url, '--only', 'part:', '--skip-unsupported');
    expect(part).toMatchObject({ added: 1, replaced: 0, removed: 0, saved: 0 });
    expect(await replace(String(part.file))).toMatchObject({ removed: 1, saved: 1 });
    const native = await replace('kinds.json');
    expect(native.saved).toBe(native.removed);
    expect((await dump()).filter(({ line }) => line.includes('jobs'))).not.toEqual([]);
    await replace(String(native.file));
    expect(firstDifference(await dump(), before)).toBeUndefined();
  });

  it('asks on a terminal', async () => {
    const command = commandLine([
      process.execPath,
      RUN_JS,
      'import',
      ...sourceOf('asked'),
      '--replace',
      ...PATIENT,
    ]);
    const options = { cwd: cluster.directory, env: cliEnvironment() };
    const answer = (input: string) =>
      spawnSync('script', ['-qec', command, '/dev/null'], { ...options, input });
    expect(String(answer('\n').stdout)).toContain('nothing was replaced');
    expect(await cluster.json('replaced')).toMatchObject({ phase: null });
    expect(answer('y\n').status).toBe(0);
    expect(await cluster.ok('get', 'app/mode')).toBe('asked');
  });
});

describe('the replaced keys', () => {
  it('include late writes, and stay through a restart if they cannot be saved', async () => {
    mkdirSync(cluster.path('out'));
    const held = await holdAt(cluster, 'to replace', [
      'import',
      ...sourceOf('one'),
      '--save',
      'out/file',
      ...REPLACE,
    ]);
    await cluster.ok('put', 'app/late', 'x');
    writeFileSync(cluster.path('out/file'), 'not a backup');
    expect((await held.finish()).stderr).toContain('OMNIKV_PARTLY_DONE the keys are replaced');
    expect(readFileSync(cluster.path('out/file'), 'utf8')).toBe('not a backup');
    await cluster.ok('restart');
    expect((await replace(...sourceOf('two'))).error?.code).toBe('OMNIKV_CLUSTER_BUSY');
    const { stdout, stderr } = await cluster.run(['status']);
    expect(stdout + stderr).toContain('the cluster holds 2 keys');
    await cluster.ok('replaced', '--save', 'late.omnikv');
    expect(await cluster.ok('export', 'late.omnikv')).toContain('app/late');
    expect(await cluster.json('replaced')).toMatchObject({ phase: null });
  });

  it('are not saved or replaced again when an import is repeated after it has saved them', async () => {
    mkdirSync(cluster.path('once'));
    const args = [...sourceOf('three'), '--save', 'once'];
    await (await holdAt(cluster, 'saved the', ['import', ...args, ...REPLACE])).kill();
    await cluster.ok('put', 'app/mode', 'newer');
    rmSync(cluster.path('three.json'));
    expect((await replace(...args, '--format', 'csv')).error?.code).toBe('OMNIKV_CLUSTER_BUSY');
    expect(await replace(...args)).toMatchObject({ resumed: true, saved: 1 });
    const saved = readdirSync(cluster.path('once')).filter((name) => name !== '.gitignore');
    expect(saved).toHaveLength(1);
    expect(await cluster.ok('get', 'app/mode')).toBe('newer');
  });

  it('do not arise if an admin discards the staged ones first', async () => {
    const held = await holdAt(cluster, 'to replace', ['import', ...sourceOf('four'), ...REPLACE]);
    await cluster.ok('replaced', '--discard', '--yes');
    expect((await held.finish()).stderr).toContain('nothing was replaced');
    expect(await cluster.ok('get', 'app/mode')).toBe('newer');
  });
});
