/**
 * The files of a cluster at feature level 6 keep opening.
 *
 * The log creates the keys that begin with `a:`, replaces a prefix, and then replaces all keys by a
 * backup of them. The snapshot is from just after that exchange. The rest of the log creates the same
 * keys with `b:`.
 */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { scrypt } from '../../../../src/features/redis/client/scrypt.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import {
  decodeCommand,
  encodeCommand,
} from '../../../../src/core/store/kv/operations/command-codec.ts';
import { readEffects } from '../../../../src/core/store/kv/redis/effect-codec.ts';
import type { Edit } from '../../../../src/core/store/kv/redis/model/effect.ts';
import { itemsOfEntry } from '../../../../src/core/store/kv/redis/stream/entry.ts';
import { backupSource } from '../../../../src/features/backup/snapshots/index.ts';
import { Input } from '../../../../src/core/files/index.ts';
import { stageImport, writeExport } from '../../../../src/features/transfer/formats/index.ts';
import { countSavedKeys } from '../../../../src/features/transfer/import/replaced-file.ts';
import { parsePlan } from '../../../../src/features/transfer/import/replacement-client.ts';
import { encodeEffects } from '../../../core/store/kv/redis/redis-state.ts';
import { valueOf } from '../../../core/store/wire/frames.ts';
import { ROOT } from '../../../style/sources.ts';
import { load, logEntries, recordedFiles, snapshotOf } from './recorded-state.ts';

const FIXTURE = join(ROOT, 'test/fixtures/level-6');
const SNAPSHOT = 'node1/snap/000000000000002f.snap';
const BACKUP = 'state.backup';
const REPLACED_ALL = 'replaced-all.backup';
const REPLACED_PREFIX = 'replaced-prefix.backup';
const STATE_FILES = [SNAPSHOT, BACKUP, REPLACED_ALL, REPLACED_PREFIX];
const DEADLINE_MS = Date.parse('2100-01-01T00:00:00Z');

const { root, stateOf, loggedCommands } = recordedFiles('level-6');

function editsIn(state: KvStateMachine, db: number, key: string): Edit[] {
  const value = state.store.redis.database(db).get(key)?.value;
  return typeof value === 'object' && 'rebuild' in value ? [...value.rebuild()] : [];
}

function codeOf(library: string): string {
  return `#!lua name=${library}\nredis.register_function('${library}_Get', function() return 1 end)`;
}

function hashOf(algorithm: string, content: string | Uint8Array): string {
  return createHash(algorithm).update(content).digest('hex');
}

describe.each([
  [SNAPSHOT, 'a', 18, 'e301a4a743410a1a'],
  ['node1', 'b', 18, 'cdb000428425037a'],
  [BACKUP, 'b', 18, 'cdb000428425037a'],
  [REPLACED_ALL, 'a', 36, '7bb3130d1e464fdd'],
])('the state of %s', (file, letter, libraryDb, digest) => {
  let state: KvStateMachine;
  beforeAll(async () => {
    state = await stateOf(file);
  });
  const entryOf = (name: string) => state.store.redis.database(1).get(`${letter}:${name}`);
  const editsOf = (name: string) => editsIn(state, 1, `${letter}:${name}`);
  const pairs = [
    { field: 'f', value: '1' },
    { field: 'g', value: '2' },
  ];

  it('has the recorded level and digest', () => {
    expect([state.level, state.digest()]).toEqual([6, digest]);
  });

  it('has the net results of a transaction, and the TTL that one of them kept', () => {
    expect(editsOf('hash')).toMatchObject(pairs);
    expect(entryOf('hash')?.unixMs).toBe(DEADLINE_MS);
    expect(editsOf('list')).toMatchObject([{ value: 'y' }, { value: 'z' }]);
    expect(editsOf('set')).toMatchObject([{ member: 'x' }, { member: 'y' }]);
    expect(editsOf('zset')).toMatchObject([
      { member: 'y', score: -1 },
      { member: 'x', score: 2.5 },
    ]);
    const entries = editsOf('stream').filter((edit) => edit.kind === 'streamAdd');
    expect(entries.map(({ entry }) => itemsOfEntry(entry))).toEqual([
      ['f', '1'],
      ['f', '2'],
    ]);
    expect(entryOf('emptied')).toBeUndefined();
  });

  it('has the imported keys and the copied string', () => {
    expect(editsOf('imported-hash')).toMatchObject(pairs);
    expect(editsOf('imported-list')).toMatchObject([{ value: 'x' }, { value: 'y' }]);
    expect(state.store.get(`${letter}:text`)?.value).toEqual({ kind: 'text', value: '42' });
    expect(entryOf('copy')?.value).toBe(''.padEnd(17_000, '0123456789'));
  });

  it('has the TTLs of hash fields, and lacks the field that expired', () => {
    const inAboutAnHour = expect.closeTo(state.nowMs + 3_600_000, -6) as number;
    expect(editsOf('fields')).toMatchObject([
      { kind: 'hashPut', field: 'plain', value: '1' },
      { kind: 'hashPutExpiring', field: 'later', value: '2', expiry: inAboutAnHour },
      { kind: 'hashPutExpiring', field: 'at', value: '3', unixMs: DEADLINE_MS },
      { kind: 'hashPut', field: 'persisted', value: '4' },
    ]);
  });

  it.each([
    [`${letter}_shared`, ''],
    [`${letter}_private`, `${letter} 1 no-flush ${letter}:`],
  ])('has the library %s and its function', (name, owner) => {
    const code = codeOf(name);
    expect(editsIn(state, libraryDb, `libraries ${owner}`).at(-1)).toMatchObject({
      field: name,
      value: code,
    });
    expect(editsIn(state, libraryDb, `functions ${owner}`).at(-1)).toMatchObject({
      field: `${name}_get`,
      value: `${hashOf('sha1', code)} ${name}`,
    });
  });
});

it.each(STATE_FILES)('%s is written again with the recorded bytes', async (name) => {
  const source = await backupSource(join(root, name));
  const { loggedBytes, clusterId } = [...source.parts()].find((part) => part.kind === 'head')!;
  const written = snapshotOf(load(source), loggedBytes, clusterId);
  expect(hashOf('sha256', written)).toBe(hashOf('sha256', readFileSync(join(root, name))));
});

it('users keep --no-flush and the passwords that were not revoked', async () => {
  const users = (await stateOf('node1')).access.users!;
  expect((await stateOf(BACKUP)).access.users).toEqual(users);
  expect(users).toMatchObject(
    ['a', 'a', 'b', 'b'].map((name) => ({
      name,
      role: 'writer',
      prefix: `${name}:`,
      db: 1,
      isFlushDenied: true,
    })),
  );
  // Only the older password of b is a random one.
  expect(users.map(({ salt }) => salt === undefined)).toEqual([false, false, true, false]);
  const { passwordHash, salt } = users[3]!;
  expect(passwordHash).toBe(await scrypt(hashOf('sha256', 'the second password'), salt!));
});

it('the snapshot has a replaced key in the staging area, and the log after it drops that', async () => {
  const placesIn = async (name: string) => {
    const { redis } = (await stateOf(name)).store;
    return [1, 21].filter((db) => redis.database(db).get('removed') !== undefined);
  };
  expect(await placesIn(SNAPSHOT)).toEqual([21]);
  expect(await placesIn('node1')).toEqual([]);
  expect(await placesIn(REPLACED_ALL)).toEqual([1]);
});

it.each([
  [
    REPLACED_ALL,
    13,
    'narrow/new',
    { databases: [...Array(16).keys()], prefix: '', isNativeOnly: false },
  ],
  [REPLACED_PREFIX, 1, 'narrow/old', { databases: [0], prefix: 'narrow/', isNativeOnly: true }],
])('%s has the replaced keys and their selection', async (name, keyCount, key, selection) => {
  const state = await stateOf(name);
  const [id, plan] = editsIn(state, 36, 'exchanged').filter((edit) => edit.kind === 'listInsert');
  expect(parsePlan(plan!.value).selection).toEqual(selection);
  expect(await countSavedKeys(join(root, name), id!.value, undefined)).toBe(keyCount);
  expect(state.store.get(key)).toBeDefined();
});

it('the log before the snapshot leads to its digest and replay work (D44)', async () => {
  const recorded = await stateOf(SNAPSHOT);
  const state = new KvStateMachine();
  for (const command of loggedCommands('node1').slice(0, recorded.appliedIdx))
    state.apply(state.appliedIdx, command);
  expect([state.digest(), state.replayWork]).toEqual([recorded.digest(), recorded.replayWork]);
  expect(recorded.replayWork).toBeGreaterThan(0);
});

it('the log has every new effect and edit, and encodes to the recorded bytes', () => {
  const kinds = new Set<string>();
  for (const entry of logEntries(join(root, 'node1'))) {
    const command = valueOf(decodeCommand(entry));
    expect(Buffer.compare(encodeCommand(command), entry)).toBe(0);
    if (command.kind !== 'effects') continue;
    const effects = [...readEffects(command.effects)];
    expect(Buffer.compare(encodeEffects(effects), command.effects)).toBe(0);
    for (const effect of effects) {
      if (effect.kind === 'content') kinds.add(`${effect.type} content`);
      else kinds.add(effect.kind === 'edit' ? effect.edit.kind : effect.kind);
    }
  }
  const expected = [
    'copy',
    'exchange',
    'hash content',
    'list content',
    'set content',
    'zset content',
    'hashPutAll',
    'listAppend',
    'streamAddAll',
    'hashPutExpiring',
    'hashExpire',
    'hashEnd',
  ];
  expect(expected.filter((kind) => !kinds.has(kind))).toEqual([]);
});

it('JSON Lines with libraries and expiring fields are read, and written with the same bytes', async () => {
  const path = join(FIXTURE, 'records.ndjson');
  const input = new Input(path, '');
  const options = { format: 'any-json', prefix: undefined, readOperation: () => [] } as const;
  const staged = await stageImport(input, options).finally(() => input.close());
  onTestFinished(() => staged.close());
  expect(staged.libraries).toEqual([
    { owner: '', code: codeOf('a_shared') },
    { owner: 'a 1 no-flush a:', code: codeOf('a_private') },
  ]);
  const value = [
    ['plain', '1'],
    ['later', '2', { ttlMs: 3_578_276 }],
    ['at', '3', { ttlMs: 2_303_963_813_827 }],
    ['persisted', '4'],
  ];
  expect([...staged.pieces()]).toMatchObject([{ db: 1, key: 'a:fields', content: { value } }]);
  const libraries = ['a_shared', 'a_private'].map((name, at) => ({
    ...staged.libraries[at]!,
    name,
  }));
  const content = { records: [], libraries, pieces: staged.pieces() };
  expect([...writeExport(content, 'jsonl')].join('')).toBe(readFileSync(path, 'utf8'));
});
