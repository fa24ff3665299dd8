/** With their defaults, `import` and `export` lose nothing, or refuse and name a way on that works. */

import { spawnSync } from 'node:child_process';
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';

import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';
import { HAS_REDIS, SourceRedis } from '../redis/key-readers/source-redis.ts';

const cluster = new TempCluster();
let fileCount = 0;

function fileOf(text: string | Buffer, extension = 'jsonl'): string {
  const name = `${(fileCount += 1)}.${extension}`;
  writeFileSync(cluster.path(name), text);
  return name;
}

const keys = async () => (await cluster.ok('export')).match(/(?<="key":")[^"]+/g) ?? [];

beforeAll(() => cluster.startWithSteadyLeader(1));
beforeEach(async () => {
  const list = fileOf('{"op":"redis","db":0,"key":"k","type":"string","value":"v"}');
  await cluster.ok('import', list, '--replace', '--yes');
  await cluster.ok('del', 'k');
});
afterAll(() => cluster.dispose());

describe.skipIf(!HAS_REDIS)('a Redis', () => {
  const redis = new SourceRedis();
  beforeAll(() => redis.start());
  beforeEach(async () => {
    redis.onRequest = () => true;
    await redis.run([
      ['FLUSHALL'],
      ['RPUSH', 'jobs', 'a', 'b'],
      ['SET', 'plan', 'gold', 'EX', '999'],
    ]);
  });
  afterAll(() => redis.dispose());

  /** The write is sent before the request that follows a scan is passed on. */
  function writeDuringEachScan(...commands: string[][]): void {
    redis.onRequest = (bytes) => {
      if (/\r\nscan\r\n/i.test(String(bytes))) void redis.run(commands);
      return true;
    };
  }

  it('does not overwrite a key that a client has changed since the first import', async () => {
    await cluster.ok('import', redis.url);
    await cluster.ok('put', 'plan', 'tin');
    const { status } = await cluster.run(['import', redis.url]);
    expect([await cluster.ok('get', 'plan'), status]).toEqual(['tin', 1]);
  });

  it('is compared, and copied again only in the way that the user names', async () => {
    const compare = () => cluster.json('import', redis.url, '--compare');
    expect(await compare()).toMatchObject({ status: 1, equal: 0, missing: 2 });
    await cluster.ok('import', redis.url);
    expect(await compare()).toMatchObject({ status: 0, equal: 2 });
    expect(await cluster.ok('import', redis.url)).toBe('imported 0 keys (redis, 2 already equal)');
    await cluster.ok('put', 'plan', 'tin');
    await cluster.ok('put', 'mine', '1');
    const { status, stderr } = await cluster.run(['import', redis.url]);
    expect(status).toBe(1);
    expect(stderr).toMatch(/"plan".*"mine"[^]*--replace\n[^]*--keep-existing\n[^]*--merge\n/);
    expect(await compare()).toMatchObject({ status: 1, equal: 1, different: 1, extra: 1 });
    for (const flags of [[], ['--merge'], ['--replace']]) {
      const rehearsal = await cluster.json('import', redis.url, '--dry-run', ...flags);
      const status = flags.length === 0 ? 1 : 0;
      expect(rehearsal).toMatchObject({ status, replaced: 1, unchanged: 1 });
    }
    await cluster.ok('import', redis.url, '--compare', '--only', 'jobs');
    await cluster.ok('import', redis.url, '--replace', '--yes');
    expect((await compare()).status).toBe(0);
  });

  it('is refused while it changes, except by a dry run or with --allow-changes', async () => {
    writeDuringEachScan(['RPUSH', 'jobs', 'c']);
    for (const words of [[redis.url], [`${redis.url}/0`], [redis.url, '--replace', '--yes']])
      expect((await cluster.json('import', ...words)).error?.code).toBe('OMNIKV_SOURCE_CHANGED');
    await cluster.ok('import', redis.url, '--dry-run');
    await cluster.ok('import', redis.url, '--replace', '--dry-run');
    expect(await keys()).toEqual([]);
    await cluster.ok('import', redis.url, '--allow-changes');
    expect(await keys()).toEqual(['jobs', 'plan']);
  });

  it('is copied while only another database changes', async () => {
    writeDuringEachScan(['SELECT', '1'], ['INCR', 'hits'], ['SELECT', '0']);
    await cluster.ok('import', `${redis.url}/0`);
    await cluster.ok('import', redis.url, '--replace', '--yes', '--db', '0');
  });

  it('is not reported as imported if the cluster has evicted a part of it', async () => {
    await redis.run([['EVAL', "for i = 1, 3000 do redis.call('SET', i, ('v'):rep(999)) end", '0']]);
    await cluster.ok('quota', '1MiB', '--evict', 'allkeys-lru', '--db', '0');
    const { error } = await cluster.json('import', redis.url);
    await cluster.ok('quota', 'none', '--evict', 'noeviction', '--db', '0');
    expect(error?.message).toMatch(/has evicted \d+ of them/);
  });
});

describe('a copy of a queue', () => {
  const queueOf = (...jobs: string[]) =>
    fileOf(JSON.stringify({ op: 'redis', db: 0, key: 'jobs', type: 'list', value: jobs }));

  it.each([[[]], [['--replace', '--yes']]])(
    'does not return to a cluster that clients have emptied since an import with %j',
    async (flags) => {
      const file = queueOf('a', 'b');
      await cluster.ok('import', file, ...flags);
      await cluster.ok('del', 'jobs');
      const { status, stderr } = await cluster.run(['import', file]);
      expect([status, await keys()]).toEqual([1, []]);
      expect(stderr).toMatch(/lacks 1 key: "jobs"[^]*resume[^]*--keep-existing\n/);
      await cluster.ok('import', file, '--keep-existing');
      expect(await keys()).toEqual(['jobs']);
    },
  );

  it('names the command that resumes it after a failure', async () => {
    const records = Array.from({ length: 3 }, (_, at) =>
      JSON.stringify({ op: 'redis', db: 0, key: `${at}`, type: 'list', value: ['v'.repeat(4e5)] }),
    );
    const file = fileOf(records.join('\n'));
    await cluster.ok('quota', '1MiB');
    const { stderr } = await cluster.run(['import', file]);
    await cluster.ok('quota', 'none');
    expect(stderr).toMatch(new RegExp(`2 of 3 keys[^]*omnikv import ${file} .*--keep-existing\n`));
    await cluster.ok('import', file, '--keep-existing');
    await cluster.ok('import', file, '--compare');
  });

  it('is saved by --merge, in a file that brings every value and kind back', async () => {
    const large = (letter: string) => ({ key: letter, value: letter.repeat(900_000) });
    const natives = [{ key: 'digits', value: '5' }, ...['x', 'y', 'z'].map(large)];
    await cluster.ok('import', queueOf('new'));
    await cluster.ok('import', fileOf(JSON.stringify(natives), 'json'));
    const before = await cluster.ok('export');
    const old = await cluster.json('import', queueOf('old'), '--merge');
    const list = fileOf(natives.map(({ key }) => `put ${key} 1\n`).join(''));
    const puts = await cluster.json('import', list, '--merge', '--save', 'puts.jsonl.gz');
    const text = fileOf('{"op":"redis","db":0,"key":"digits","type":"set","value":["a"]}');
    const retyped = await cluster.json('import', text, '--merge');
    expect([old.saved, puts.saved, retyped.saved]).toEqual([1, 4, 1]);
    const blocked = await cluster.run(['import', queueOf('lost'), '--merge', '--save', 'no/dir']);
    expect(blocked.stderr).toMatch(/0 of 1 key imported: cannot save[^]*--save PLACE/);
    expect(await cluster.ok('export')).toContain('["old"]');
    for (const { file } of [retyped, old, puts])
      await cluster.ok('import', file as string, '--merge');
    expect((await cluster.ok('export')) === before).toBe(true);
  });
});

describe('an export', () => {
  it('does not revive a key that has expired since, unless the deadlines are kept', async () => {
    await cluster.ok('put', 'plan', 'gold');
    await cluster.ok('put', 'session', 'ada', '--ttl', '1h');
    const files: string[] = [];
    for (const format of ['jsonl', 'csv']) {
      const text = await cluster.ok('export', '--format', format);
      // Only the date is moved, so that no test has to wait or hurry.
      files.push(fileOf(`${text.replace(/\d{4}(?=-\d\d-\d\dT)/, '2020')}\n`, format));
    }
    await cluster.ok('put', 'session', 'renewed');
    for (const words of [['batch', files[0]!], ...files.map((file) => ['import', file])]) {
      const { stderr } = await cluster.run(words);
      expect(await cluster.ok('get', 'session')).toBe('renewed');
      expect(stderr).toContain('left out 1 key that has expired');
    }
    await cluster.ok('import', files[0]!, '--keep-deadlines');
    expect(await cluster.ok('get', 'session')).toBe('ada');
  });

  it('states the moment at which the cluster removes a key', async () => {
    await cluster.ok('put', 'session', 'ada', '--ttl', '1h');
    const file = fileOf(await cluster.ok('export'));
    await cluster.ok('import', file, '--compare');
    await cluster.ok('expire', 'session', '1ms');
    await until(async () => (await keys()).length === 0, 'the expiry');
    await cluster.ok('import', file);
    expect((await cluster.json('get', 'session', '--meta')).ttlMs).toBeLessThan(3_600_000);
  });

  it.each(['jsonl', 'csv'])('as %s replaces nothing if it was cut short', async (format) => {
    for (const key of ['a', 'b']) await cluster.ok('put', key, '1');
    const whole = `${await cluster.ok('export', '--format', format)}\n`;
    const cut = fileOf(whole.replace(/.*\n$/, ''), format);
    const { error } = await cluster.json('import', cut, '--replace', '--yes');
    expect(error?.message).toContain('only 1 of its 2 records');
    await cluster.ok('import', fileOf(whole, format), '--replace', '--yes');
    expect(await keys()).toEqual(['a', 'b']);
  });
});

describe('an export that has lost records', () => {
  const CUT = 'only 2 of its 3 records, and lacks the last one';
  const withoutLast = (text: string) => text.replace(/.*\n$/, '');

  /** Returns an export of the keys a, b and c, and leaves the cluster empty. */
  async function exportOfThree(format = 'jsonl'): Promise<string> {
    for (const key of ['a', 'b', 'c']) await cluster.ok('put', key, '1');
    const text = `${await cluster.ok('export', '--format', format)}\n`;
    await cluster.ok('del', 'a', 'b', 'c');
    return text;
  }

  it('is refused before any write if it is a file that lacks its end', async () => {
    const whole = await exportOfThree();
    const cut = withoutLast(whole);
    const files = [
      fileOf(cut),
      fileOf(whole.slice(0, -30)),
      fileOf(gzipSync(cut), 'gz'),
      fileOf(Buffer.from(`\ufeff${cut}`, 'utf16le')),
    ];
    for (const words of [
      ...files.flatMap((file) => [
        ['import', file],
        ['batch', file],
      ]),
      ...['--dry-run', '--keep-existing', '--merge'].map((flag) => ['import', files[0]!, flag]),
      ['import', files[0]!, '--format', 'jsonl'],
      ['import', fileOf(withoutLast(await exportOfThree('csv')), 'csv')],
    ]) {
      const { status, error } = await cluster.json(...words);
      expect([status, error?.message], words.join(' ')).toEqual([64, expect.stringContaining(CUT)]);
    }
    const input = openSync(cluster.path(files[0]!), 'r');
    const redirected = spawnSync(process.execPath, [RUN_JS, 'import'], {
      cwd: cluster.directory,
      env: cliEnvironment(),
      stdio: [input, 'pipe', 'pipe'],
    });
    closeSync(input);
    expect(String(redirected.stderr)).toContain(CUT);
    expect(await keys()).toEqual([]);
  });

  it.each(['import', 'batch'])('makes %s fail at the end of a pipe', async (command) => {
    const input = withoutLast(await exportOfThree());
    const { status, stderr } = await cluster.run([command], { input });
    expect([status, stderr]).toEqual([64, expect.stringContaining(`${CUT}; 2 of 2 operations`)]);
  });

  it.each(['jsonl', 'csv'])('is imported as %s if a filter has removed them', async (format) => {
    const whole = await exportOfThree(format);
    const without = (key: string) =>
      whole.replace(new RegExp(`^(${key},|.*"${key}").*\n`, 'm'), '');
    for (const [text, expected] of [
      [without('a'), ['b', 'c']],
      [without('b'), ['a', 'c']],
      // This is the edit that the refusal advises.
      [without('c').replace(/,"exportedRecords":3|3$/m, ''), ['a', 'b']],
    ] as const) {
      await cluster.ok('import', fileOf(text, format));
      expect(await keys()).toEqual(expected);
      await cluster.ok('del', ...expected);
    }
  });
});

it("leaves out etcd's leased keys only on request, and then leaves the cluster's alone", async () => {
  const kvs = '[{"key":"YQ==","value":"eA=="},{"key":"Yg==","value":"eA==","lease":7}]';
  const file = fileOf(`{"header":{"revision":1},"kvs":${kvs}}`, 'json');
  await cluster.ok('put', 'b', 'mine');
  expect((await cluster.run(['import', file])).status).toBe(64);
  expect(await keys()).toEqual(['b']);
  await cluster.ok('import', file, '--skip-unsupported', '--replace', '--yes');
  expect(await cluster.ok('scan')).toBe('a\t"x"\nb\t"mine"');
});

it('fails for a dump or a backup that is empty, and says that an empty text has no keys', async () => {
  for (const file of [fileOf('', 'rdb'), fileOf('', 'omnikv'), fileOf('RED', 'rdb')])
    expect((await cluster.run(['import', file])).status, file).toBe(65);
  expect(await cluster.ok('import', fileOf(''))).toMatch(/^imported 0 keys/);
});
