/** Redis data moves from a real Redis into a cluster, and through an export into another one. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { TempCluster } from '../../support/temp-cluster.ts';
import {
  firstDifference,
  SAMPLE_KEY_COUNT,
  sampleCommands,
  type DumpedKey,
} from '../redis/key-readers/sample-data.ts';
import { HAS_REDIS, SourceRedis } from '../redis/key-readers/source-redis.ts';

const HAS_OPENSSL = spawnSync('openssl', ['version']).status === 0;
const PASSWORD = 'p@ss/wörd';

describe.skipIf(!HAS_REDIS)('Redis data', () => {
  let redis: SourceRedis;
  let first: TempCluster;
  let second: TempCluster;
  let expected: DumpedKey[];

  beforeAll(async () => {
    [redis, first, second] = [new SourceRedis(), new TempCluster(), new TempCluster()];
    await redis.start();
    await redis.run(sampleCommands(5_000));
    expected = await redis.dump();
    for (const cluster of [first, second]) await cluster.startWithSteadyLeader(1);
  });

  afterAll(async () => {
    await Promise.all([redis, first, second].map(async (each) => await each.dispose()));
  });

  it('is read from a Unix socket, by its path or its URL', async () => {
    for (const source of [redis.socketPath, `unix://${redis.socketPath}`])
      expect(await first.json('import', source, '--dry-run')).toMatchObject({
        keys: SAMPLE_KEY_COUNT,
      });
    const { stderr } = await first.run(['import', `unix://${redis.socketPath}.gone`]);
    expect(stderr).toContain('a Redis listens at this socket');
  });

  it('is not written if the connection breaks', async () => {
    redis.onRequest = (bytes) => !/select\r\n\$2\r\n15/i.test(String(bytes));
    const result = await first.json('import', redis.url, '--skip-unsupported');
    redis.onRequest = () => true;
    expect(result.error).toMatchObject({ code: 'OMNIKV_UNREACHABLE' });
    expect(result.error?.message).toMatch(/^the connection to redis:/);
    expect(await redis.dumpCluster(first.directory)).toEqual([]);
  });

  it('is not written by a dry run, or while anything cannot be copied', async () => {
    const dryRun = await first.json('import', redis.url, '--dry-run');
    expect(dryRun).toMatchObject({ ok: true, keys: SAMPLE_KEY_COUNT, imported: 0 });
    const addLarge = "redis.call('RPUSH', KEYS[1], string.rep('v', 1024):rep(65536) .. 'v')";
    await redis.run([
      ['SETRANGE', 'bad\xff\x1b', String(2 ** 26), 'v'],
      ['RPUSH', 'bad-list', ...Array.from({ length: 100 }, String)],
      ['EVAL', addLarge, '1', 'bad-list'],
      ['SET', 'b'.repeat(2 ** 16 + 1), 'v'],
      ['SELECT', '17'],
      ['SET', 'far', 'v'],
      ['SELECT', '0'],
    ]);
    const { status, stderr } = await first.run(['import', redis.url]);
    expect(status).toBe(64);
    for (const text of [
      '"bad\\xff\\u001b" in database 0: its value has 67108865 bytes, and the limit is 67108864',
      '"bad-list" in database 0: a value has 67108865 bytes',
      'b…" in database 0: its name has 65537 bytes',
      'cannot import database 17, which has 1 key',
      '4 items of the Redis cannot be imported; nothing was imported',
    ]) {
      expect(stderr).toContain(text);
    }
    expect(await redis.dumpCluster(first.directory)).toEqual([]);
  });

  it('equals its source after an import, which names what it skips', async () => {
    const result = await first.json('import', redis.url, '--skip-unsupported');
    expect(result.error).toBeUndefined();
    expect(result).toMatchObject({ ok: true, imported: SAMPLE_KEY_COUNT, skipped: 4 });
    expect(result.notes).toHaveLength(4);
    expect(firstDifference(await redis.dumpCluster(first.directory), expected)).toBeUndefined();
    expect(await first.ok('get', 'native')).toBe('41');
    const compared = await first.json('import', redis.url, '--compare', '--skip-unsupported');
    expect(compared).toMatchObject({ ok: true, equal: SAMPLE_KEY_COUNT });
  });

  it('survives an export and an import, also when they are repeated', async () => {
    const path = first.path('all.jsonl');
    expect(await first.ok('export', '--output', path)).toBe(`${path}: ${SAMPLE_KEY_COUNT} keys`);
    await second.ok('put', 'hash', 'is replaced');
    const done = `imported ${SAMPLE_KEY_COUNT} keys (json)`;
    expect((await second.json('import', path)).error?.code).toBe('OMNIKV_DATA_DIFFERS');
    expect(await second.ok('import', path, '--merge')).toBe(done);
    expect(await second.json('import', path)).toMatchObject({
      ok: true,
      unchanged: SAMPLE_KEY_COUNT,
    });
    expect(firstDifference(await redis.dumpCluster(second.directory), expected)).toBeUndefined();
    expect(readFileSync(path, 'utf8')).toContain(
      '{"op":"redis","db":15,"key":"native","type":"string","value":"other"}\n',
    );
  });

  it('goes back to Redis as an RDB file, and comes in again from a compressed one', async () => {
    const path = first.path('back.rdb');
    expect(await first.ok('export', '--output', path)).toBe(`${path}: ${SAMPLE_KEY_COUNT} keys`);
    const loaded = new SourceRedis();
    onTestFinished(() => loaded.dispose());
    await loaded.start('redis-server', readFileSync(path));
    const contents = (keys: readonly DumpedKey[]) =>
      keys.map(({ line, ttlMs }) => [line, ttlMs > 0]);
    expect(contents(await loaded.dump())).toEqual(contents(expected));

    await loaded.run([['SET', 'native', 'changed']]);
    writeFileSync(second.path('dump.gz'), gzipSync(await loaded.save()));
    expect(await second.ok('import', 'dump.gz', '--merge')).toBe(
      `imported ${SAMPLE_KEY_COUNT} keys (rdb)`,
    );
    expect(contents(await redis.dumpCluster(second.directory))).toEqual(
      contents(await loaded.dump()),
    );
  });

  it.each(['jsonl', 'csv', 'rdb'])('keeps a TTL of 500 years in the format %s', async (format) => {
    const ttlMs = 500 * 365 * 86_400_000;
    const [key, path] = [`old-${format}`, second.path(`old.${format}`)];
    const input = JSON.stringify({ key, value: 'v', ttlMs });
    expect((await second.run(['import', '--format', 'jsonl'], { input })).status).toBe(0);
    await second.ok('export', '--native-only', '--output', path);
    await second.ok('del', key);
    await second.ok('import', path, '--merge');
    const copy = (await redis.dumpCluster(second.directory)).find(({ line }) => line.includes(key));
    expect(Math.abs(copy!.ttlMs - ttlMs)).toBeLessThan(3_600_000);
  });

  it('is not read from an append-only log, and the error says what to do', async () => {
    const manifest = 'aof/appendonly.aof.manifest';
    mkdirSync(second.path('aof'));
    writeFileSync(second.path(manifest), 'file appendonly.aof.1.base.rdb seq 1 type b\n');
    for (const path of ['aof', manifest]) {
      const { status, stderr } = await second.run(['import', path]);
      expect([status, stderr]).toEqual([64, expect.stringContaining('redis-cli --rdb')]);
    }
  });

  it('is never left out of a CSV file or a list of operations silently', async () => {
    const refused = await first.run(['export', '--format', 'csv']);
    expect(refused).toMatchObject({ status: 64, stdout: '' });
    expect(refused.stderr).toContain('15 Redis keys with a type, database or name that CSV cannot');
    const native = await first.run(['export', '--format', 'csv', '--native-only']);
    expect(native.stdout).toBe('key,value,kind,ttlMs,ttlFrom,exportedRecords\nnative,41,u64,,,1\n');
    expect(native.stderr).toContain('left out 15 Redis keys');
    const input = 'put a 1\n{"op":"redis","db":1,"key":"k","type":"string","value":"v"}\n';
    const mixed = await second.run(['import'], { input });
    expect(mixed.status).not.toBe(0);
    expect(mixed.stdout).toContain('a Redis record cannot be part of a list of operations');
  });

  it.skipIf(!HAS_OPENSSL)('is read over TLS, and its password stays secret', async () => {
    const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=redis';
    const files = '-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out ca.pem';
    execFileSync('openssl', `${request} ${files}`.split(' '), {
      cwd: first.directory,
      stdio: 'ignore',
    });
    const [key, cert] = ['key.pem', 'ca.pem'].map((name) => readFileSync(first.path(name)));
    const url = `rediss://copier@127.0.0.1:${await redis.listen({ key, cert })}/15`;
    const password = Buffer.from(PASSWORD).toString('latin1');
    await redis.run([
      ['ACL', 'SETUSER', 'copier', 'on', `>${password}`, '~*', '+@read', '+info', '+select'],
    ]);
    const trusting = ['import', url, '--dry-run', '--redis-ca', 'ca.pem'];
    const withFile = await first.run([...trusting, '--password-file', '-'], {
      input: `${PASSWORD}\n`,
    });
    expect(withFile.stdout).toBe('would import 0 keys (redis, 6 already equal)\n');
    expect(withFile.stderr).toContain('the URL leaves out database 0, which has 13 keys');
    const environment = { REDISCLI_AUTH: PASSWORD };
    expect((await first.run(trusting, { environment })).status).toBe(0);
    const untrusted = await first.run(trusting.slice(0, 3), { environment });
    expect(untrusted.stderr).toContain('OMNIKV_CERTIFICATE');
    const wrong = await first.run(trusting.with(1, url.replace('@', ':secret@')));
    expect(wrong.stderr).toContain('OMNIKV_NOT_ALLOWED');
    expect(wrong.stderr).not.toContain('secret');
  });
});
