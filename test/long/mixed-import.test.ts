/** A cluster in the middle of its upgrade imports and undoes, whichever release leads or asks. */

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { readVersion } from '../../src/core/base/package-path.js';
import { ROOT } from '../style/sources.js';
import { cliEnvironment, RUN_JS } from '../support/cli.js';
import { TempCluster } from '../support/temp-cluster.js';
import { until } from '../support/until.js';

const RELEASES = Object.entries({ '0.6.0': '22742a1d', '0.7.0': '0a76e47e' });
/** This many small keys need several runs. */
const KEY_COUNT = 6_000;

const FILL = `for n = 1, ${KEY_COUNT} do
  local key = 'key:' .. n
  for item = 1, n % 500 == 0 and 200 or n % 3 + 1 do
    local text = n .. string.char(item)
    local commands = {{'SET', key, text}, {'HSET', key, text, n}, {'RPUSH', key, text}, {'SADD', key, text}, {'ZADD', key, -item, text}}
    redis.call(unpack(commands[(n + math.floor(n / 500)) % 5 + 1]))
  end
  if n % 4 == 0 then redis.call('EXPIREAT', key, string.format('%d', 4000000000 + n)) end
end`;
const DIGEST = `local keys, digest = redis.call('KEYS', '*'), ''
table.sort(keys)
for _, key in ipairs(keys) do
  digest = redis.sha1hex(digest .. key .. redis.call('DUMP', key) .. redis.call('EXPIRETIME', key))
end
return #keys .. ' ' .. digest`;

it.each(RELEASES)(
  '%s and this release import and undo the same keys',
  async (oldVersion, commit) => {
    const script = pathToFileURL(join(ROOT, 'scripts/support/built-commit.js')).href;
    const { builtCommit } = (await import(script)) as { builtCommit: (commit: string) => string };
    const programs = { old: join(builtCommit(commit), 'bin/run.js'), new: RUN_JS };
    const cluster = new TempCluster('c');
    onTestFinished(() => cluster.dispose());
    const options = { cwd: cluster.directory, env: cliEnvironment(), extendEnv: false };
    const run = (program: string, ...words: string[]) =>
      execa(process.execPath, [program, ...words, '--timeout', '90s'], options);
    const redis = async (...words: string[]) =>
      (await execa('redis-cli', ['-e', '-s', cluster.path('run/redis.sock'), ...words])).stdout;
    await execa(process.execPath, [programs.old, 'init', '--nodes', '3', '--redis'], options);
    await run(programs.old, 'start');
    const archiver = run(programs.old, 'backup', '../archive', '--follow');
    const ended = archiver.catch(() => undefined);
    onTestFinished(async () => {
      archiver.kill('SIGKILL');
      await ended;
    });
    await redis('EVAL', FILL, '0');
    const expected = await redis('EVAL', DIGEST, '0');
    expect(expected).toMatch(`${KEY_COUNT} `);
    await cluster.ok('backup', 'keys.omnikv');
    await until(
      async () => (await cluster.run(['export', '../archive'])).status === 0,
      'an archive',
    );
    await cluster.ok('restart', '1');

    for (const leader of ['1', '2']) {
      for (const [release, program] of Object.entries(programs)) {
        const expectAllKeys = async (step: string) =>
          expect(await redis('EVAL', DIGEST, '0'), `${release} ${step} at ${leader}`).toBe(
            expected,
          );
        await cluster.ok('leader', 'move', leader);
        await redis('FLUSHALL');
        await run(program, 'import', 'keys.omnikv');
        await expectAllKeys('import');

        await redis('SET', 'late', '1');
        await redis('DEL', 'key:1', 'key:2');
        await run(program, 'import', 'keys.omnikv', '--replace', '--yes');
        await expectAllKeys('replacement');

        const { version } = await cluster.json('put', 'late', '1');
        await redis('FLUSHALL');
        await cluster.ok('put', 'after', `${String(version)} archived`);
        await until(async () => {
          const { stdout } = await cluster.run(['export', '../archive']);
          return stdout.includes(`${String(version)} archived`);
        }, 'the flush in the archive');
        await run(program, 'undo', '../archive', '--before', String(version), '--yes');
        await expectAllKeys('undo');
        await cluster.ok('verify');
      }
    }
    const versions = (await cluster.ok('upgrade')).match(/(?<=^node \d +)[\d.]+$/gm);
    expect(versions).toEqual([readVersion(), oldVersion, oldVersion]);
  },
  1_200_000,
);
