/**
 * RDB files and payloads pass between omnikv and real servers. `OMNIKV_REDIS_SERVERS` lists further
 * programs like a PATH, and `OMNIKV_RECORD=1` stores the file of each as a fixture.
 */

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { delimiter } from 'node:path';

import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import type { ListpackForm } from '../../../../src/features/redis/rdb/index.ts';
import {
  parseRedisUrl,
  SourceConnection,
} from '../../../../src/features/redis/key-readers/index.ts';
import { LocalRedis } from '../engine/local-redis.ts';
import { HAS_REDIS, SourceRedis } from '../key-readers/source-redis.ts';
import { exchangeOf, exportFile, FIXTURES, importFile } from './local-files.ts';
import { EXTRA_COMMANDS, sampleCommands, summarize } from './sample.ts';

const PROGRAMS = ['redis-server', ...(process.env.OMNIKV_REDIS_SERVERS?.split(delimiter) ?? [])];

async function start(program: string, file?: Uint8Array) {
  const server = new SourceRedis();
  await server.start(program, file);
  const options = { authority: undefined, timeoutMs: 100_000 };
  const connection = await SourceConnection.open(parseRedisUrl(server.url), options);
  const [[seconds]] = (await connection.exchange(0, [['TIME']])) as [string[]];
  const nowMs = 1_000 * Number(seconds);
  const stop = async (): Promise<void> => {
    connection.close();
    await server.dispose();
  };
  return { server, exchange: connection.exchange, nowMs, stop };
}

async function recordExtras(program: string, name: string): Promise<void> {
  const { server, stop } = await start(program);
  onTestFinished(stop);
  for (const command of EXTRA_COMMANDS) await server.ask(...command);
  writeFileSync(new URL(`${name}-extras.rdb`, FIXTURES), await server.save());
}

describe.skipIf(!HAS_REDIS).each(PROGRAMS)('%s', (program) => {
  let source: Awaited<ReturnType<typeof start>>;
  let expected: Record<string, string>;
  let name: string;
  /** Redis 5 and 6 cannot read the format of 7.0. */
  let isOld: boolean;
  let form: ListpackForm;

  const newLocal = () => Object.assign(new LocalRedis(), { wallMs: source.nowMs });
  const summaryOf = (local: LocalRedis) => summarize(exchangeOf(local));

  beforeAll(async () => {
    const [, product, version] = /^(\w+).*? v=(\d+\.\d+)/.exec(
      String(execFileSync(program, ['--version'])),
    )!;
    name = `${product!.toLowerCase()}-${version}`;
    isOld = Number(version) < 7;
    form = Number(version) < 8 ? 'old' : 'new';
    source = await start(program);
    await source.server.run(sampleCommands());
    expected = await summarize(source.exchange);
  });

  afterAll(async () => await source.stop());

  it('writes a file that imports equal, and loads our export of it equal', async () => {
    const file = await source.server.save();
    if (process.env.OMNIKV_RECORD === '1') {
      writeFileSync(new URL(`${name}.rdb`, FIXTURES), file);
      writeFileSync(new URL(`${name}.json`, FIXTURES), `${JSON.stringify(expected, null, 2)}\n`);
      if (form === 'new') await recordExtras(program, name);
    }
    const local = newLocal();
    expect(await importFile(local, file)).toEqual([]);
    expect(await summaryOf(local)).toEqual(expected);

    const copy = await start(isOld ? 'redis-server' : program, await exportFile(local, form));
    onTestFinished(copy.stop);
    const loaded = await summarize(copy.exchange);
    expect(loaded).toEqual(expected);
  });

  it('exchanges every key with omnikv by DUMP and RESTORE', async () => {
    const local = newLocal();
    const copy = await start(isOld ? 'redis-server' : program);
    onTestFinished(copy.stop);
    // The server then checks every listpack in depth.
    await copy.server.run([['CONFIG', 'SET', 'sanitize-dump-payload', 'yes']]);
    for (const [from, to] of [
      [source.exchange, exchangeOf(local)],
      [exchangeOf(local), copy.exchange],
    ] as const) {
      for (const db of [0, 15]) {
        const [keys] = (await from(db, [['KEYS', '*']])) as [string[]];
        for (const key of keys) {
          // DUMP writes the old form of listpacks, which matters only for this stream.
          if (key === 'sizes' && to === copy.exchange && form === 'new') continue;
          const [payload, ttlMs] = await from(db, [
            ['DUMP', key],
            ['PTTL', key],
          ]);
          const restore = ['RESTORE', key, String(Math.max(0, ttlMs as number)), payload as string];
          expect(await to(db, [restore]), key).toEqual(['OK']);
        }
      }
    }
    expect(await summaryOf(local)).toEqual(expected);
    const copied = Object.entries(expected).filter(([key]) => form === 'old' || !/sizes/.test(key));
    expect(await summarize(copy.exchange)).toEqual(Object.fromEntries(copied));
  });
});
