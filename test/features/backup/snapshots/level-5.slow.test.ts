/**
 * The files of a cluster at feature level 5 keep opening.
 *
 * The snapshot holds the keys that begin with `a:`. The log after it flushes database 0, and then
 * creates the same keys with `b:`. The backup has the state at the end of the log.
 */

import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';

import { backupSource, nodeSource } from '../../../../src/features/backup/snapshots/index.ts';
import { memorySource } from '../../../../src/features/backup/snapshots/state-source.ts';
import { nextStepOf } from '../../../../src/features/redis/engine/batch/results.ts';
import type { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import {
  decodeCommand,
  encodeCommand,
} from '../../../../src/core/store/kv/operations/command-codec.ts';
import { readEffects } from '../../../../src/core/store/kv/redis/effect-codec.ts';
import type { Edit } from '../../../../src/core/store/kv/redis/model/effect.ts';
import { evictedKeyCountOf, policiesOf } from '../../../../src/core/store/kv/redis/eviction.ts';
import { storedSetting } from '../../../../src/core/store/kv/redis/settings.ts';
import { itemsOfEntry } from '../../../../src/core/store/kv/redis/stream/entry.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { scrypt } from '../../../../src/features/redis/client/scrypt.ts';
import { ClockFile } from '../../../../src/core/node/replica/time/clock-file.ts';
import { encodeEffects } from '../../../core/store/kv/redis/redis-state.ts';
import { ROOT } from '../../../style/sources.ts';
import { CLUSTER_ID } from '../../../support/state-files.ts';
import { valueOf } from '../../../core/store/wire/frames.ts';
import { load, logEntries, recordedFiles, snapshotOf } from './recorded-state.ts';

const FIXTURE = join(ROOT, 'test/fixtures/level-5');
const SNAPSHOT = 'node1/snap/0000000000000021.snap';
const BACKUP = 'state.backup';

const MiB = 2 ** 20;
const CENTURY_MS = 36_500 * 86_400_000;
/** The Unix time at log time 0. */
const WALL_MS = 1_800_000_000_000;

const AT_SNAPSHOT = {
  file: SNAPSHOT,
  prefix: 'a:',
  digest: '666cc0286fdeb567',
  /** The reply to `setQuota` holds this sum, so an old log must give the same one (O3). */
  usedBytes: 7_498_078,
  nowMs: 1_000,
  quotaBytes: 2 ** 30,
  policies: range(16).map((db) => (db === 1 ? 'volatile-ttl' : 'allkeys-random')),
  evictedCount: 2,
  events: 'AKE',
};
const AT_END = {
  file: BACKUP,
  prefix: 'b:',
  digest: '2c8df63a7b55fc46',
  usedBytes: 11_849_900,
  nowMs: 2_000,
  quotaBytes: 2 ** 31,
  policies: ['allkeys-lru', 'allkeys-random', 'volatile-lru', 'volatile-random', 'volatile-ttl'],
  evictedCount: 4,
  events: 'AK',
};

const { root, loggedCommands } = recordedFiles('level-5');

function range(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i);
}

function digits(length: number): string {
  return ''.padEnd(length, '0123456789');
}

/** Large values are compared by this hash, which keeps the report of a failure short. */
function sha256(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}

describe.each([
  ['the snapshot of a node', () => backupSource(join(root, SNAPSHOT)), AT_SNAPSHOT],
  ['the snapshot and log of a node', () => nodeSource(join(root, 'node1')), AT_END],
  ['a backup', () => backupSource(join(root, BACKUP)), AT_END],
  ['a compressed backup', () => backupSource(join(FIXTURE, `${BACKUP}.gz`)), AT_END],
])('the state from %s', (_name, open, recorded) => {
  const { prefix, nowMs } = recorded;
  let state: KvStateMachine;
  let loggedBytes: number;
  beforeAll(async () => {
    const source = await open();
    const [head] = source.parts();
    loggedBytes = head?.kind === 'head' ? head.loggedBytes : 0;
    state = load(source);
  });

  const entryOf = (name: string, db = 1) => state.store.redis.database(db).get(prefix + name);
  const editsOf = <Kind extends Edit['kind']>(kind: Kind, name: string, db = 1) => {
    const value = entryOf(name, db)?.value;
    const edits: Edit[] =
      typeof value === 'object' && 'rebuild' in value ? [...value.rebuild()] : [];
    return edits.filter((edit): edit is Extract<Edit, { kind: Kind }> => edit.kind === kind);
  };

  it('has the recorded digest, size and stamp', () => {
    expect([state.digest(), state.level, state.store.usedBytes]).toEqual([
      recorded.digest,
      5,
      recorded.usedBytes,
    ]);
    expect([state.nowMs, state.stampMs]).toEqual([nowMs, WALL_MS + nowMs - 500]);
  });

  it('is written as a snapshot with the recorded bytes', () => {
    const file = readFileSync(join(root, recorded.file));
    expect(sha256(snapshotOf(state, loggedBytes, CLUSTER_ID))).toBe(sha256(file));
  });

  it('has the large values of committed parts, and nothing of a part without a commit', () => {
    const large = sha256(digits(3 * MiB + 1));
    expect(sha256(entryOf('large', 0)?.value as string)).toBe(large);
    const entries = editsOf('streamAdd', 'large-entry').map(({ entry }) => itemsOfEntry(entry));
    expect(entries.map((items) => items.map(sha256))).toEqual([[sha256('f'), large]]);
    expect(entryOf('uncommitted')).toBeUndefined();
  });

  it('has every element of the large collections, in the recorded order', () => {
    const hash = editsOf('hashPut', 'hash');
    expect(hash.map(({ field, value }) => `${field}=${value}`).sort()).toEqual(
      range(200)
        .map((i) => `f${i}=v${i}`)
        .sort(),
    );
    expect(hash.slice(0, 4).map(({ field }) => field)).toEqual(['f182', 'f20', 'f4', 'f28']);

    const members = editsOf('setAdd', 'set').map(({ member }) => member);
    expect(members.toSorted()).toEqual(range(600).map(String).sort());
    expect(members.slice(0, 4)).toEqual(['437', '438', '404', '561']);

    expect(editsOf('zsetPut', 'zset')).toMatchObject(
      range(200)
        .map((i) => ({ member: `m${i}`, score: 50 - i / 2 }))
        .reverse(),
    );
    expect(editsOf('listInsert', 'list')).toMatchObject(
      range(700).map((i) => ({ value: `e${i}` })),
    );
  });

  it('has a field name of more than 1 MiB at the recorded rank', () => {
    const fields = editsOf('hashPut', 'long-field').map(({ field }) => field);
    expect([fields.length, fields.indexOf(digits(MiB + 1))]).toEqual([201, 177]);
  });

  it('has the absolute expiry times and the long TTLs of native and Redis keys', () => {
    const { store } = state;
    const lifetimes = {
      at: [nowMs + 60_000, WALL_MS + 60_000],
      long: [nowMs + CENTURY_MS, undefined],
      unstarted: [-CENTURY_MS, WALL_MS + CENTURY_MS],
    };
    for (const [name, lifetime] of Object.entries(lifetimes)) {
      const key = prefix + name;
      expect([store.expiryOf(key), store.unixTimeOf(key)], key).toEqual(lifetime);
      expect([entryOf(name)?.expiry, entryOf(name)?.unixMs], key).toEqual(lifetime);
    }
    expect(entryOf('set')).toMatchObject({ expiry: nowMs + 70_000, unixMs: WALL_MS + 70_000 });
  });

  it('has the strings that splices lengthened and shortened', () => {
    expect(state.store.get(`${prefix}spliced`)?.value).toEqual({ kind: 'text', value: 'aXYZc-f' });
    expect(entryOf('spliced')?.value).toBe('aXYZc-f');
  });

  it('has the quota, the eviction policies and the settings, and lacks the evicted keys', () => {
    const { redis, quotaBytes } = state.store;
    expect(quotaBytes).toBe(recorded.quotaBytes);
    expect([...policiesOf(redis)]).toEqual([...recorded.policies.entries()]);
    expect(evictedKeyCountOf(redis)).toBe(recorded.evictedCount);
    expect(storedSetting(redis, 'notify-keyspace-events')).toBe(recorded.events);
    expect(state.store.get(`${prefix}evicted`)).toBeUndefined();
    expect(entryOf('evicted')).toBeUndefined();
  });

  it('has both times of each stream consumer', () => {
    expect(editsOf('consumerSeen', 'stream')).toMatchObject([
      { group: 'g', consumer: 'active', seenMs: WALL_MS + 20, activeMs: WALL_MS + 10 },
      { group: 'g', consumer: 'idle', seenMs: WALL_MS + 30, activeMs: undefined },
    ]);
  });

  it('has a held reply, and the session that refers to it', () => {
    const parts = [...memorySource(state, { clusterId: CLUSTER_ID, loggedBytes }).parts()];
    const [session] = parts.flatMap((part) => (part.kind === 'sessions' ? part.sessions : []));
    const reply = session?.lastReply?.kind === 'executed' ? session.lastReply.reply : undefined;
    expect(reply?.kind === 'redisResults' && nextStepOf(reply.results)).toMatchObject({
      name: `${prefix}reply`,
      pieceCount: 2,
    });
    expect(editsOf('listInsert', 'reply', 17)).toMatchObject([
      { value: 'first' },
      { value: 'second' },
    ]);
  });

  it('has the hashes of a random and a chosen password', async () => {
    const letter = prefix[0]!;
    const salt = letter.repeat(32);
    const [random, chosen] = state.access.users!.slice(-2);
    expect([random?.name, random?.passwordHash, random?.salt]).toEqual([
      `${letter}-random`,
      sha256('random password'),
      undefined,
    ]);
    expect(chosen).toMatchObject({
      name: `${letter}-chosen`,
      role: 'writer',
      prefix,
      db: 1,
      salt,
      passwordHash: await scrypt(sha256('a chosen password'), salt),
    });
  });
});

it('the flush in the log removes all keys of database 0, and no others', async () => {
  const { store } = load(await nodeSource(join(root, 'node1')));
  expect(store.listRows({ fromRow: 0, limit: 100, prefix: '' }).keys.toSorted()).toEqual([
    'b:at',
    'b:long',
    'b:spliced',
    'b:unstarted',
  ]);
  expect(store.redis.database(0).get('a:large')).toBeUndefined();
  expect(store.redis.database(1).get('a:spliced')?.value).toBe('aXYZc-f');
});

it('every entry of the log, and its effects, encode to the recorded bytes', () => {
  const entries = logEntries(join(root, 'node1'));
  expect(entries).toHaveLength(68);
  for (const entry of entries) {
    const command = valueOf(decodeCommand(entry));
    expect(sha256(encodeCommand(command))).toBe(sha256(entry));
    if (command.kind !== 'effects') continue;
    expect(sha256(encodeEffects([...readEffects(command.effects)]))).toBe(sha256(command.effects));
  }
});

it('the log has the recorded key-space events', () => {
  const effects = loggedCommands('node1').flatMap((command) =>
    command.kind === 'effects' ? [...readEffects(command.effects)] : [],
  );
  expect(effects.filter(({ kind }) => kind === 'notify')).toEqual(
    ['a:spliced', 'b:spliced'].flatMap((key) =>
      [0, 1].map((db) => ({ kind: 'notify', db, key, event: 'pfadd' })),
    ),
  );
});

it('both slots of the CLOCK file have the recorded readings', () => {
  const ballot = { configurationId: 1, n: 2, priority: 0, pid: 1 };
  const stampIn = (path: string) => new ClockFile(nodeFileSystem, path, silentLogger).load();
  expect(stampIn(join(root, 'node1'))).toEqual({
    reading: { ballot, logMs: 2_500 },
    cover: { decidedIdx: 33, lastEntry: { logMs: 2_000, wallMs: WALL_MS + 2_000 } },
    host: {
      wallMs: WALL_MS + 2_500,
      bootId: '01234567-89ab-cdef-0123-456789abcdef',
      uptimeMs: 9_500,
    },
  });

  // The older slot counts only in a copy that lacks the newer one.
  writeFileSync(join(root, 'CLOCK'), readFileSync(join(root, 'node1/CLOCK')).subarray(0, 4_096));
  expect(stampIn(root)).toEqual({
    reading: { ballot, logMs: 1_500 },
    cover: { decidedIdx: 33, lastEntry: undefined },
    host: { wallMs: WALL_MS + 1_500, bootId: undefined, uptimeMs: 8_500 },
  });
});
