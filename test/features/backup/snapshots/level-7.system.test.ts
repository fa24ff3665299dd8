/**
 * The files of a cluster at feature level 7 keep opening.
 *
 * A restore created the cluster in place of another, and kept that one's authority. The log flushes
 * two databases, admits two clients, and rotates the authority. The snapshot is from just before the
 * rotation finished.
 */

import { chmodSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { replicate } from '../../../../src/index.ts';
import { AuthorityDirectory } from '../../../../src/features/hosts/certificates/authority-directory.ts';
import {
  isOwnAuthority,
  keyIdOf,
} from '../../../../src/features/hosts/certificates/authority-names.ts';
import {
  formatBackupsFile,
  readBackupsFile,
} from '../../../../src/features/backup/cluster/backups-file.ts';
import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { readRedisConfig } from '../../../../src/features/redis/cluster/redis-config.ts';
import {
  encodeSuccessorsFile,
  readSuccessorsFile,
} from '../../../../src/features/hosts/cluster/successors-file.ts';
import { nodeFileSystem as fileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { encodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import { predecessorsOf } from '../../../../src/core/store/kv/predecessors.ts';
import { readEffects } from '../../../../src/core/store/kv/redis/effect-codec.ts';
import { flusherOf } from '../../../../src/core/store/kv/redis/flush-note.ts';
import { listDamagedCopies } from '../../../../src/features/hosts/cluster/damaged-copies.ts';
import {
  ZoneWatch,
  type ZoneWatchOptions,
} from '../../../../src/features/monitor/node/zone-watch.ts';
import { backupSource } from '../../../../src/features/backup/snapshots/index.ts';
import { notes } from '../../machine/state/machines.ts';
import { load, logEntries, recordedFiles, snapshotOf } from './recorded-state.ts';

const DATA_DIRECTORIES = ['node1', 'machine/data'];
const RESTORED = 'restored.snap';
const BACKUP = 'switched.backup';
const FIRST_IDX = 1_841_731_021_340_672;
const CLUSTER_ID = '528d1350426c5891bba69ce415f81d5a';
const PREDECESSOR_ID = '29a7799b22518da6c870dd92c45e2764';
const OLD = {
  id: '20b2d3f5365d425ba89823dffdb0da7b847228d5327cdfb783c5036c0f4976d7',
  name: `omnikv ${PREDECESSOR_ID}`,
};
const NEW = {
  id: '28c1b2ce751dd1a89be3d6f978d753c9af4751cf7f926c05b0cbe148266ae79a',
  name: `omnikv ${CLUSTER_ID} c9802f7b5762`,
};
const SHOP = { serial: FIRST_IDX + 10, name: 'shop', role: 'writer', prefixes: ['shop/', 'cart/'] };
const SWITCHED = { idx: FIRST_IDX + 24, name: 'switched', current: OLD, next: NEW };

const { root, stateOf, loggedCommands } = recordedFiles('level-7');

it.each([
  [RESTORED, 0, 'b2e5fee9c437f8f0'],
  [BACKUP, 26, '442ca191a72afc92'],
  ['node1', 28, 'ae1f5bf668325fd2'],
])('%s has the recorded level, digest and predecessor', async (name, entryCount, digest) => {
  const state = await stateOf(name);
  expect([state.level, state.appliedIdx - FIRST_IDX, state.digest()]).toEqual([
    7,
    entryCount,
    digest,
  ]);
  expect(predecessorsOf(state.store.redis)).toEqual([
    { clusterId: PREDECESSOR_ID, replacedAtMs: 1_798_565_450_528 },
  ]);
});

it('the restored state has the old key, and names the authority that was kept', async () => {
  const { store, access } = await stateOf(RESTORED);
  expect(store.get('before')?.value).toEqual({ kind: 'text', value: 'restore' });
  expect(access.authority?.phase).toBeUndefined();
  expect(access.authority?.inheritedId).toBe(OLD.id);
});

it('the backup has an open rotation, in which one of two clients has renewed', async () => {
  expect((await stateOf(BACKUP)).access).toMatchObject({
    grants: [SHOP, { name: 'late', role: 'reader', prefix: '' }],
    authority: {
      phase: SWITCHED,
      confirmed: [1],
      rotation: {
        startedAtMs: 1_798_565_477_118,
        isReady: true,
        renewals: [{ serial: SHOP.serial, status: 'renewed', idx: FIRST_IDX + 16 }],
        nextKeyHolders: { pids: [1], abovePid: 1 },
      },
      retired: [],
    },
  });
});

it('the log after the snapshot retires the old authority and the client that did not renew', async () => {
  const { store, access } = await stateOf('node1');
  expect(access).toMatchObject({
    grants: [SHOP],
    authority: {
      phase: { idx: FIRST_IDX + 26, name: 'finished', current: NEW },
      keyHolders: { pids: [1], abovePid: 1 },
      retired: [OLD.id],
    },
  });
  expect(store.get('before')).toBeUndefined();
  expect(store.get('after')?.value).toEqual({ kind: 'text', value: 'rotation' });
});

it('the backup is written again with the recorded bytes', async () => {
  const source = await backupSource(join(root, BACKUP));
  const { loggedBytes, clusterId } = [...source.parts()].find((part) => part.kind === 'head')!;
  const written = snapshotOf(load(source), loggedBytes, clusterId);
  expect(Buffer.compare(written, readFileSync(join(root, BACKUP)))).toBe(0);
});

it('the whole log leads from the restored state to the recorded digest', async () => {
  const state = await stateOf(RESTORED);
  for (const command of loggedCommands('node1')) state.apply(state.appliedIdx, command);
  expect(state.digest()).toBe('ae1f5bf668325fd2');
});

it.each(DATA_DIRECTORIES)('the log of %s encodes to the recorded bytes', (directory) => {
  const entries = logEntries(join(root, directory)).map((entry) => Buffer.from(entry));
  expect(entries).not.toEqual([]);
  expect(loggedCommands(directory).map((each) => Buffer.from(encodeCommand(each)))).toEqual(
    entries,
  );
});

it('the log has every step of a rotation, and a redemption during it', () => {
  const changes = loggedCommands('node1').flatMap((command) =>
    'operation' in command && command.operation.kind === 'access' ? [command.operation.change] : [],
  );
  const steps = changes.flatMap((change) => (change.kind === 'authority' ? change.step.kind : []));
  expect(steps.join(' ')).toBe(
    'rotate confirm issue renewed lapsed renewed switch confirm back confirm switch confirm finish confirm',
  );
  expect(changes.find(({ kind }) => kind === 'redeemUnder')).toMatchObject({ authorityId: OLD.id });
});

it('each flush in the log names the credential of its gateway', () => {
  const flushers = loggedCommands('node1')
    .flatMap((command) => (command.kind === 'effects' ? [...readEffects(command.effects)] : []))
    .flatMap((effect) => flusherOf(effect) ?? []);
  expect(flushers).toEqual([{ credential: 'local' }, { credential: 'local' }]);
});

describe('the directory of replicate', () => {
  it('records the one command that failed', () => {
    expect(loggedCommands('machine/data').filter(({ kind }) => kind === 'outcomes')).toEqual([
      { kind: 'outcomes', untilIdx: 6, failures: [] },
      { kind: 'outcomes', untilIdx: 9, failures: [{ index: 8, message: 'half done' }] },
      { kind: 'outcomes', untilIdx: 12, failures: [] },
    ]);
  });

  it('opens without that command, even for code in which it would succeed (F6)', async () => {
    const lenient: typeof notes = {
      ...notes,
      apply: (state, command, context) =>
        notes.apply(state, 'add' in command ? command : { add: 'unwanted' }, context),
    };
    const dir = join(root, 'running');
    cpSync(join(root, 'machine'), dir, { recursive: true });
    chmodSync(join(dir, 'data'), 0o700);
    const peers = { 1: join(root, '1.sock') };
    const node = await replicate(lenient, { dir, node: 1, peers, deadlineMs: 60_000 });
    onTestFinished(() => node.close());
    expect(await node.read((state) => state)).toEqual({ items: ['first', 'second'], count: 2 });
  });

  it('opens from a snapshot, and replays only the log after it', async () => {
    const dir = join(root, 'machine-snapshot');
    chmodSync(join(dir, 'data'), 0o700);
    const marking: typeof notes = {
      ...notes,
      apply: (state, command, context) =>
        notes.apply(
          state,
          { add: ['replayed', 'add' in command ? command.add : 'failed'] },
          context,
        ),
    };
    const peers = { 1: join(root, 'snapshot.sock') };
    const node = await replicate(marking, { dir, node: 1, peers, deadlineMs: 60_000 });
    onTestFinished(() => node.close());
    const items = [new Set(['é']), 0, 1, 2, 3, 4, 5, 6, 7, 8, ['replayed', 'last']];
    expect(await node.read((state) => state)).toEqual({ items, count: 11 });
  });
});

it('the key of an open rotation is found under its recorded name', () => {
  // The fixture has no private key, so the file holds the id in place of one.
  writeFileSync(join(root, 'tls', `ca-1841731021340683-${NEW.id}.key`), NEW.id);
  const layout = new ClusterLayout({ directory: root, fileSystem });
  const options = { layout, clusterId: CLUSTER_ID, fileSystem, isOwnAuthority };
  const directory = new AuthorityDirectory({ ...options, keyIdOf: (key) => key });
  expect(directory.keyOf(NEW.id)).toBe(NEW.id);
});

it('redis.toml turns the cluster mode on', () => {
  const layout = new ClusterLayout({ directory: root, fileSystem });
  expect(readRedisConfig({ layout, fileSystem })).toEqual({ clusterMode: true });
});

describe('the JSON files', () => {
  const WALL_MS = 1_800_000_000_000;
  const OTHER_CLUSTER_ID = '0123456789abcdef0123456789abcdef';

  it('phase.json has the phase, with the certificates of both authorities', () => {
    const layout = new ClusterLayout({ directory: root, fileSystem });
    const options = { layout, clusterId: CLUSTER_ID, fileSystem, keyIdOf, isOwnAuthority };
    const phase = new AuthorityDirectory(options).readPhase()!;
    expect(phase).toMatchObject(SWITCHED);
    expect(keyIdOf(phase.current.certificate)).toBe(OLD.id);
    expect(keyIdOf(phase.next!.certificate)).toBe(NEW.id);
  });

  it('backups.json has two archives, and is written with the same fields', () => {
    const healthy = {
      id: '0a1b2c3d',
      archive: WALL_MS - 250,
      reportedAtMs: WALL_MS,
      windowStartMs: WALL_MS - 86_400_000,
      gapCount: 0,
      keepFromIdx: 900,
      protocol: 13,
      holder: 'archiver',
      location: { path: 's3://backups/shop', host: 'db1.example', isEncrypted: true },
      histories: ['e7626845'],
    };
    const worst = {
      id: 'unnamed',
      archive: WALL_MS - 600_000,
      reportedAtMs: WALL_MS - 1_000,
      windowStartMs: WALL_MS - 3_600_000,
      gapCount: 2,
      error: 'the disk is full',
      protocol: 12,
    };
    const reports = { file: WALL_MS - 5_000, archives: [healthy, worst] };
    const path = join(root, 'backups.json');
    expect(readBackupsFile(fileSystem, path)).toEqual(reports);
    expect(JSON.parse(readFileSync(path, 'utf8'))).toMatchObject(
      JSON.parse(formatBackupsFile(reports)) as object,
    );
  });

  it('successors.json has a retirement and an ignored successor, and is written with the same bytes', () => {
    const stored = {
      retiredFor: { clusterId: OTHER_CLUSTER_ID, address: 'db1.example:16664' },
      ignored: ['f'.repeat(32)],
    };
    const path = join(root, 'successors.json');
    expect(readSuccessorsFile(fileSystem, path)).toEqual(stored);
    expect(Buffer.compare(encodeSuccessorsFile(stored), readFileSync(path))).toBe(0);
  });

  it('damaged.json marks the data of its node', () => {
    const layout = new ClusterLayout({ directory: root, fileSystem });
    const path = layout.nodeDataDirectory(2);
    cpSync(join(root, 'damaged.json'), join(path, 'damaged.json'));
    const damage = 'a record has a wrong checksum';
    expect(listDamagedCopies({ layout, fileSystem })).toEqual([
      { clusterId: OTHER_CLUSTER_ID, pid: 2, atMs: WALL_MS, damage, path },
    ]);
  });

  it('zones.json has the zone of a peer', () => {
    const options: Partial<ZoneWatchOptions> = {
      pid: 2,
      path: join(root, 'zones.json'),
      fileSystem,
    };
    expect(new ZoneWatch(options as ZoneWatchOptions).zoneOf(1)).toBe('east');
  });
});
