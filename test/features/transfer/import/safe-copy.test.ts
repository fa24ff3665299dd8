/** A copy is one state of its source (G100), and mixes with no other data (G101). */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { Input } from '../../../../src/core/files/index.ts';
import { stageImport } from '../../../../src/features/transfer/formats/index.ts';
import {
  checkStore,
  compareCopy,
  importKeys,
  narrow,
  type ImportData,
  type ImportMode,
  type ImportOptions,
} from '../../../../src/features/transfer/import/index.ts';
import {
  RdbSource,
  RedisSource,
  type Exchange,
  type Writes,
} from '../../../../src/features/redis/key-readers/index.ts';
import { exchangeOf, fileOf } from '../../redis/rdb/local-files.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { LocalRedis } from '../../redis/engine/local-redis.ts';
import { localClient } from '../../redis/key-readers/local-client.ts';

const DATABASES = [0, 1, 2];
const FILL = `
SET plan gold; SET session ada PX 60000; RPUSH jobs a b; SADD tags a b; ZADD due 1.5 a; HSET user name ada
HSET cart book 1 pen 2; HPEXPIRE cart 30000 FIELDS 1 pen; HSETEX brief PX 30000 FIELDS 1 f v
XADD events 1-0 f v; XADD events 2-0 f v; XGROUP CREATE events g 0; XREADGROUP GROUP g w COUNT 1 STREAMS events >`;
/** Each makes one key different. */
const CHANGES = [
  'SET plan tin',
  'PEXPIRE plan 60000',
  'PERSIST session',
  'PEXPIRE session 30000',
  'LMOVE jobs jobs LEFT RIGHT',
  'RPUSH jobs a',
  'DEL tags; RPUSH tags a b',
  'ZADD due 2 a',
  'HDEL user name; HSET user nam eada',
  'HPEXPIRE user 60000 FIELDS 1 name',
  'HPERSIST cart FIELDS 1 pen',
  'HPEXPIRE cart 50000 FIELDS 1 pen',
  'HDEL cart pen',
  'XACK events g 1-0',
  'XDEL events 2-0',
];
const { signal } = new AbortController();

let server: LocalRedis;
let target: LocalRedis;
let writes: Writes | 'stopped';
let readCount: number;

beforeEach(() => {
  [server, target, writes, readCount] = [new LocalRedis(), new LocalRedis(), 'none', 0];
  run(server, FILL);
});

function run(redis: LocalRedis, script: string, db = 0): void {
  redis.db = db;
  for (const line of script.trim().split(/; |\n/))
    expect(redis.run(...line.split(' '))).not.toMatch(/^-/);
}

function advance(ms: number): void {
  for (const each of [server, target]) each.advance(ms);
}

const clock = () => target.wallMs;

async function open(prefix = ''): Promise<ImportData> {
  const exchange: Exchange = async (db, commands) =>
    commands[0]![0] === 'INFO'
      ? ['db0:keys=1,subexpiry=1']
      : await exchangeOf(server)(db, commands);
  const redis = new RedisSource(exchange, { db: undefined, name: 'source' }, clock);
  await redis.overview();
  const source = {
    databases: DATABASES,
    checkedShare: undefined,
    read: () => (readCount++, redis.read(DATABASES)),
    writes: () =>
      writes === 'stopped'
        ? Promise.reject(new OmnikvError('OMNIKV_UNREACHABLE', 'stopped'))
        : Promise.resolve(writes),
    close: () => undefined,
  };
  return await checkStore(source, {
    format: 'redis',
    prefix,
    clock,
    signal,
    note: () => undefined,
  });
}

interface CopyOptions extends Pick<ImportOptions, 'save'> {
  readonly mode?: ImportMode;
  readonly prefix?: string;
  readonly onImport?: () => void;
  readonly data?: ImportData;
}

async function copy(options: CopyOptions = {}) {
  return await importKeys(localClient(target), options.data ?? (await open(options.prefix)), {
    mode: options.mode ?? 'copy',
    isDryRun: false,
    skipsUnsupported: false,
    concurrency: 1,
    clock,
    signal,
    onExisting: () => undefined,
    save: options.save,
    refuse: () => new OmnikvError('OMNIKV_DATA_DIFFERS', 'refused'),
    step: (step, work) => {
      if (step === 'importing') options.onImport?.();
      return work();
    },
    report: () => undefined,
  });
}

async function compare(data?: ImportData): Promise<number[]> {
  const found = await compareCopy(exchangeOf(target), data ?? (await open()), clock);
  return [found.equalCount, found.different.count, found.missing.count, found.extra.count];
}

describe('a copy', () => {
  beforeEach(async () => void expect(await copy()).toMatchObject({ imported: 9, equalCount: 0 }));

  it.each([0, 29_000, 45_000, 90_000])(
    'equals its source after %i ms, and needs no flag to be repeated',
    async (ms) => {
      const earlier = await open();
      advance(ms);
      expect(await compare(earlier)).toEqual([9, 0, 0, 0]);
      expect(await copy()).toMatchObject({ imported: 0, refusal: undefined });
    },
  );

  it.each(CHANGES)('writes nothing after %s in the cluster', async (change) => {
    run(target, `${change}; DEL brief`);
    const { index } = target;
    expect((await copy()).refusal).toBeDefined();
    expect(target.index).toBe(index);
    expect(await compare()).toEqual([7, 1, 1, 0]);
  });

  it('writes nothing if a database that is empty in the source has a key', async () => {
    run(target, 'SET mine 1', 2);
    expect((await copy()).refusal).toBeDefined();
    expect(await compare()).toEqual([9, 0, 0, 1]);
  });

  it('compares only the keys under its prefix', async () => {
    expect(await copy({ prefix: 'old:' })).toMatchObject({ imported: 9 });
    run(target, 'SET old:mine 1');
    expect((await copy({ prefix: 'old:' })).refusal).toBeDefined();
  });

  it('looks only at the keys of a user who is confined to prefixes', async () => {
    run(server, 'FLUSHALL; SET shop:a 1');
    target.rights = { ...target.rights, prefixes: ['shop:', 'mail:'] };
    expect(await copy()).toMatchObject({ imported: 1 });
    run(target, 'SET mail:mine 1');
    expect((await copy()).extra?.count).toBe(1);
  });

  it('is resumed beside the draft of a killed import, and overwrites nothing that clients write meanwhile', async () => {
    run(target, 'DEL tags; SET omnikv-import:0123456789abcdef x PX 90000');
    expect(await copy()).toMatchObject({ refusal: expect.anything(), extra: { count: 0 } });
    const outcome = await copy({ mode: 'keep', onImport: () => run(target, 'RPUSH jobs c') });
    expect(outcome).toMatchObject({ imported: 1, existing: { count: 8 } });
    expect(target.run('LLEN', 'jobs')).toBe(':3\r\n');
  });

  it.each([
    ['merge', ':2\r\n'],
    ['keep', ':3\r\n'],
  ] as const)('mixes in the mode %s', async (mode, length) => {
    run(target, 'RPUSH jobs c; SET mine 1');
    expect((await copy({ mode })).extra?.count).toBe(1);
    expect(target.run('LLEN', 'jobs')).toBe(length);
  });
});

describe('a repeated copy', () => {
  const DELETE_ALL = 'DEL plan session jobs tags due user cart brief events';

  async function expectRefusal(): Promise<void> {
    const { index } = target;
    expect((await copy()).refusal).toBeDefined();
    expect(target.index).toBe(index);
  }

  it.each(['LPOP jobs', 'LPOP jobs 2', 'DEL plan tags', DELETE_ALL])(
    'revives nothing after %s, unless the missing keys are asked for',
    async (change) => {
      await copy();
      run(target, change);
      await expectRefusal();
      await copy({ mode: 'keep' });
      expect((await compare())[2]).toBe(0);
    },
  );

  it.each(['copy', 'keep', 'merge'] as const)(
    'revives no queue that is drained after the mode %s, when all other keys have expired',
    async (mode) => {
      run(server, 'FLUSHALL; SET a 1 PX 9000; SET z 1 PX 9000; RPUSH jobs a b');
      await copy({ mode });
      run(target, 'LPOP jobs 2');
      advance(60_000);
      await expectRefusal();
    },
  );

  it('knows of an import that died, and of each of several imports', async () => {
    const onImport = () => {
      throw new Error('killed');
    };
    expect((await copy({ onImport })).failure).toBeDefined();
    expect(await copy({ prefix: 'other:' })).toMatchObject({ imported: 9 });
    run(target, DELETE_ALL.replaceAll(' ', ' other:'));
    await expectRefusal();
    expect((await copy({ prefix: 'other:' })).refusal).toBeDefined();
  });

  it.each(['FLUSHALL', 'FLUSHDB', `${DELETE_ALL}; FLUSHALL`, `${DELETE_ALL}; SWAPDB 0 1`])(
    'starts afresh after %s',
    async (change) => {
      await copy();
      run(target, change);
      expect(await copy()).toMatchObject({ imported: 9 });
    },
  );

  it('writes no key again if a key of an RDB file expires during the comparison', async () => {
    const deadline = Buffer.alloc(8);
    deadline.writeBigUInt64LE(BigInt(clock() + 60_000));
    const session = `\xfc${deadline.toString('latin1')}\0\x07session\x03ada`;
    const file = fileOf('REDIS0009', '\xfe\0', '\0\x04plan\x04gold', session);
    const read = (position: number, length: number) => file.subarray(position, position + length);
    const dump = { sizeBytes: file.length, read, close: () => undefined };
    const options = { format: 'rdb', prefix: '', signal, note: () => undefined };
    const openDump = () => checkStore(new RdbSource(dump, 'dump.rdb', clock), options);
    expect(await copy({ data: await openDump() })).toMatchObject({ imported: 2 });
    const data = await openDump();
    advance(61_000);
    expect(await copy({ data })).toMatchObject({ imported: 0, equalCount: 1, refusal: undefined });
  });

  it('stays refused after a flush of another database', async () => {
    await copy();
    run(target, DELETE_ALL);
    run(target, 'FLUSHDB', 1);
    await expectRefusal();
  });

  it('does not stop a source with other keys', async () => {
    await copy();
    run(target, DELETE_ALL);
    run(server, 'FLUSHALL; SET other 1');
    expect(await copy()).toMatchObject({ imported: 1 });
  });

  it('is refused for a user who is no admin while one key is left', async () => {
    target.rights = { ...target.rights, isAdmin: false };
    expect(await copy()).toMatchObject({ imported: 9 });
    run(target, DELETE_ALL.replace(' plan', ''));
    await expectRefusal();
  });
});

describe('a merge', () => {
  beforeEach(() => run(target, 'RPUSH jobs new; HSETEX cart PX 9000 FIELDS 1 ink 3; SADD mine a'));

  it('saves the keys that it overwrites, with their deadlines, and no others', async () => {
    let text = '';
    const save: CopyOptions['save'] = (keys) =>
      Promise.resolve(void (text = [...keys.lines()].join('')));
    expect(await copy({ mode: 'merge', save })).toMatchObject({ imported: 9 });
    expect(
      text
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as unknown),
    ).toMatchObject([
      { key: 'cart', value: [['ink', '3', { ttlMs: 9_000 }]], exportedRecords: 2 },
      { key: 'jobs', value: ['new'], exportedRecords: 0 },
    ]);
  });

  it.each([
    [1, 400_000],
    [5, 60_000],
  ])('can bring back a list whose %i elements of %i bytes fill its pages', async (count, size) => {
    const jobs = Array.from({ length: count }, (_, at) => String(at).repeat(size));
    run(target, `DEL cart jobs; RPUSH jobs ${jobs.join(' ')}`);
    const path = join(testDirectory(), 'replaced.jsonl');
    const save: CopyOptions['save'] = (keys) =>
      Promise.resolve(writeFileSync(path, [...keys.lines()].join('')));
    expect(await copy({ mode: 'merge', save })).toMatchObject({ imported: 9 });
    const input = new Input(path, '');
    const options = { format: 'any-json', readOperation: () => [] } as const;
    const staged = await stageImport(input, options).finally(() => input.close());
    const saved = [...staged.pieces()].flatMap(({ content }) => content.value as readonly string[]);
    staged.close();
    expect(staged).toMatchObject({ keyCount: 1, shortfall: undefined });
    expect(saved.join() === jobs.join()).toBe(true);
  });

  it('saves the keys of a user who is confined to a prefix', async () => {
    run(target, 'RPUSH shop:jobs new');
    target.rights = { ...target.rights, isAdmin: false, prefixes: ['shop:'] };
    let keyCount = 0;
    const save: CopyOptions['save'] = (keys) => Promise.resolve(void ({ keyCount } = keys));
    const { imported } = await copy({ mode: 'merge', prefix: 'shop:', save });
    expect([imported, keyCount]).toEqual([9, 1]);
  });

  it('writes nothing if the keys cannot be saved', async () => {
    const { index } = target;
    const { failure } = await copy({
      mode: 'merge',
      save: () => Promise.reject(new Error('full')),
    });
    expect([failure?.isHalfDone, target.index]).toEqual([false, index]);
  });
});

describe('a source whose counters cannot tell', () => {
  beforeEach(() => void (writes = 'unknown'));

  it.each([...CHANGES, 'DEL plan', 'SET new 1', 'MOVE plan 1'])(
    'has changed after %s',
    async (change) => {
      const data = await open();
      run(server, change);
      expect(await data.hasChanged!()).toBe(true);
    },
  );

  it.each([0, 45_000, 90_000])(
    'has not changed if keys and fields have only expired for %i ms',
    async (ms) => {
      const data = await open();
      advance(ms);
      expect(await data.hasChanged!()).toBe(false);
    },
  );

  it('fails the import if it changes while the keys are written', async () => {
    const { imported, failure } = await copy({ onImport: () => run(server, 'RPUSH jobs c') });
    expect([imported, failure?.cause]).toMatchObject([9, { code: 'OMNIKV_PARTLY_DONE' }]);
  });
});

it.each([
  ['none', false],
  ['some', true],
] as const)(
  'a source that has counted %s writes is read only once',
  async (counted, hasChanged) => {
    writes = counted;
    expect([await (await open()).hasChanged!(), readCount]).toEqual([hasChanged, 1]);
  },
);

it('a source may be stopped only after it has been found unchanged', async () => {
  const [checked, unchecked] = [await open(), await open()];
  await checked.hasChanged!();
  writes = 'stopped';
  expect(await checked.hasChanged!()).toBe(false);
  await expect(unchecked.hasChanged!()).rejects.toThrow('stopped');
});

it('a write outside the selection is no change', async () => {
  const data = narrow(await open(), { databases: [0], prefix: '', isNativeOnly: false });
  writes = 'some';
  run(server, 'SET other 1', 1);
  expect(await data.hasChanged!()).toBe(false);
  run(server, 'SET plan tin');
  expect(await data.hasChanged!()).toBe(true);
});
