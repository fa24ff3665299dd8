/** Incidents after a lost site: a restore of older data, and two clusters or none afterwards. */

import { deepStrictEqual, strictEqual, throws } from 'node:assert';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';

import type * as Logs from '../../../src/core/base/platform/node/file-logger.ts';
import type * as Files from '../../../src/core/base/platform/node/node-file-system.ts';
import type * as Tls from '../../../src/features/hosts/tls/tls-context.ts';
import type * as ArchiveState from '../../../src/core/store/kv/archive-state.ts';
import type * as Kv from '../../../src/core/store/kv/kv-state-machine.ts';
import type * as Overview from '../../../src/core/admin/status/cluster-overview.ts';
import type * as Retired from '../../../src/features/backup/succession/retirement.ts';
import type * as Successions from '../../../src/features/backup/succession/succession.ts';
import type * as Compare from '../../../src/features/backup/archive/model/compare-survivor.ts';
import type * as Restored from '../../../src/features/backup/snapshots/restored-state.ts';
import type * as Worlds from '../../features/backup/succession/succession-world.ts';
import type * as Lab from '../../support/lab-status.ts';
import type { Load, Mutant } from '../mutant.ts';

const COMPARE = 'src/features/backup/archive/model/compare-survivor.ts';
const OVERVIEW = 'src/core/admin/status/cluster-overview.ts';
const ARCHIVE_STATE = 'src/core/store/kv/archive-state.ts';
const SUCCESSION = 'src/features/backup/succession/succession.ts';
const RETIREMENT = 'src/features/backup/succession/retirement.ts';
const TLS = 'src/features/hosts/tls/tls-context.ts';
const RESTORED = 'src/features/backup/snapshots/restored-state.ts';
const unseenBySimulator =
  'the simulator runs one cluster, without successors, TLS or status reports';

/** The archive has the entries 1, 2 and 3, and the survivor knows only the first to be decided. */
async function expectArchiveToWin(load: Load, checksums: readonly number[]): Promise<void> {
  const { compareSurvivor } = await load<typeof Compare>(COMPARE);
  const archived = { fromIdx: 0, checksums: [1, 2, 3].slice(0, checksums.length) };
  const { kind } = compareSurvivor({ fromIdx: 0, decidedIdx: 1, checksums }, archived, 3);
  strictEqual(kind, 'archive');
}

async function newWorld(load: Load): Promise<Worlds.SuccessionWorld> {
  const { Succession } = await load<typeof Successions>(SUCCESSION);
  const { SuccessionWorld } = await load<typeof Worlds>(
    'test/features/backup/succession/succession-world.ts',
  );
  return new SuccessionWorld(Succession);
}

/** Starts an old node beside a successor, and returns whether it may serve. */
async function servesBeside(
  load: Load,
  successor: Partial<Successions.SuccessionOptions>,
  old: Partial<Successions.SuccessionOptions>,
): Promise<boolean> {
  const world = await newWorld(load);
  world.successor(successor);
  return await world.oldNode(1, old).start();
}

async function staysRetired(load: Load): Promise<void> {
  const { Retirement } = await load<typeof Retired>(RETIREMENT);
  const files = await load<typeof Files>('src/core/base/platform/node/node-file-system.ts');
  const logs = await load<typeof Logs>('src/core/base/platform/node/file-logger.ts');
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-retired-'));
  const start = () =>
    new Retirement({
      fileSystem: files.nodeFileSystem,
      layout: { successorsFile: () => join(directory, 'file'), nodeDataDirectory: () => directory },
      pid: 1,
      logger: logs.silentLogger,
    });
  try {
    start().store({ clusterId: 'b'.repeat(32), address: 'db3:1' });
    throws(start, /has retired/);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

export const RESTORE_MUTANTS: readonly Mutant[] = [
  {
    id: 255,
    title: 'a restore prefers a survivor that was cut off to the newer archive',
    takenFrom: 'rule Y17',
    edits: [
      { file: COMPARE, find: "hasLastEntry ? 'survivor' : 'archive'", replace: "'survivor'" },
    ],
    features: ['archiver'],
    kill: (load) => expectArchiveToWin(load, [1, 2]),
  },
  {
    id: 256,
    title: "a deposed leader's longer log wins, although its end was never chosen",
    takenFrom: 'rule Y17',
    edits: [{ file: COMPARE, find: 'if (at >= 0) {', replace: 'if (at === 0) {' }],
    features: ['archiver'],
    kill: (load) => expectArchiveToWin(load, [1, 7, 8, 9]),
  },
  {
    id: 257,
    title: 'a node that is cut off shows a lag of 0',
    takenFrom: 'repmgr #519; rule Y18',
    edits: [{ file: OVERVIEW, find: ' || facts.isStale ?', replace: ' ?' }],
    unseenBySimulator,
    async kill(load) {
      const { overviewOf } = await load<typeof Overview>(OVERVIEW);
      const { labStatus } = await load<typeof Lab>('test/support/lab-status.ts');
      const says = { 3: { withoutQuorum: { forMs: 60_000, isSinceStart: false } } };
      strictEqual(overviewOf(labStatus({ nodes: 3, down: [1, 2], says })).nodes[2]!.lag, undefined);
    },
  },
  {
    id: 258,
    title: 'a survivor forgets the archive when it restarts before its first stamp is decided',
    takenFrom: 'rule Y19',
    edits: [{ file: ARCHIVE_STATE, find: 'if (isReported || ', replace: 'if (' }],
    unseenBySimulator,
    async kill(load) {
      const { archiveStateOf } = await load<typeof ArchiveState>(ARCHIVE_STATE);
      const { KvStateMachine } = await load<typeof Kv>('src/core/store/kv/kv-state-machine.ts');
      strictEqual(archiveStateOf(new KvStateMachine(), true), 'archived');
    },
  },
  {
    id: 259,
    title: 'a node retires for a cluster that only happens to answer at the address of a member',
    takenFrom: 'rule N34',
    edits: [{ file: SUCCESSION, find: ' || claim.address !== address', replace: '' }],
    unseenBySimulator,
    kill: async (load) => strictEqual(await servesBeside(load, { address: 'other:1' }, {}), true),
  },
  {
    id: 260,
    title: 'a certificate of another authority can retire a node',
    takenFrom: 'rule N34',
    edits: [{ file: TLS, find: '!socket.authorized && ', replace: 'false && ' }],
    unseenBySimulator,
    async kill(load) {
      const { nodeOfAuthority } = await load<typeof Tls>(TLS);
      const subjectaltname = `URI:omnikv://${'b'.repeat(32)}/node/1`;
      const getPeerCertificate = () => ({ subjectaltname, serialNumber: '01' });
      const pids = [true, false].map((authorized) => {
        return nodeOfAuthority({ authorized, getPeerCertificate } as unknown as TLSSocket)?.pid;
      });
      deepStrictEqual(pids, [1, undefined]);
    },
  },
  {
    id: 261,
    title: 'the restore of a host that was only cut off stops the working cluster',
    takenFrom: 'rule N35',
    edits: [{ file: SUCCESSION, find: 'steadyForMs() > ageMs', replace: 'false' }],
    unseenBySimulator,
    async kill(load) {
      strictEqual(await servesBeside(load, {}, { steadyForMs: () => 3_600_000 }), true);
    },
  },
  {
    id: 262,
    title: 'the hosts of a dark site serve before they have looked for a successor',
    takenFrom: 'rule N36',
    edits: [
      { file: SUCCESSION, find: 'await Promise.all(remote.', replace: 'void Promise.all(remote.' },
    ],
    unseenBySimulator,
    kill: async (load) => strictEqual(await servesBeside(load, {}, {}), false),
  },
  {
    id: 263,
    title: 'a trial restore inherits the predecessors of its source',
    takenFrom: 'rule D47',
    edits: [{ file: RESTORED, find: '? withoutClusterSettings(part) :', replace: '? part :' }],
    unseenBySimulator,
    async kill(load) {
      const { RestoredState } = await load<typeof Restored>(RESTORED);
      const state = new RestoredState({ clusterId: 'c', wallMs: 0, keepsDeadlines: true });
      const [part] = new RestoredState({
        clusterId: 'b',
        wallMs: 0,
        keepsDeadlines: true,
        predecessors: [{ clusterId: 'a'.repeat(32), replacedAtMs: 1 }],
      }).addedParts();
      strictEqual(state.convert(part!), undefined);
    },
  },
  {
    id: 264,
    title: 'a retired node serves again when it restarts while its successor is unreachable',
    takenFrom: 'rule D48',
    edits: [{ file: RETIREMENT, find: 'throw this.errorFor(retiredFor);', replace: 'return;' }],
    unseenBySimulator,
    kill: staysRetired,
  },
  {
    id: 390,
    title:
      'a node that has slept through the replacement of the restored host stops a healthy cluster',
    takenFrom: 'rule N34',
    edits: [{ file: SUCCESSION, find: 'isAtMember && ', replace: '' }],
    unseenBySimulator,
    async kill(load) {
      const world = await newWorld(load);
      world.successor();
      world.oldNode(2, { members: () => [{ pid: 1, address: 'db1:1' }] });
      await world.oldNode(1).start();
      deepStrictEqual(world.retiring, [1]);
    },
  },
  {
    id: 391,
    title: 'the key of a retired authority can stop a node of the new cluster',
    takenFrom: 'rule N63',
    edits: [{ file: SUCCESSION, find: '!isTrusted && replaced === undefined', replace: 'false' }],
    unseenBySimulator,
    async kill(load) {
      const node = (await newWorld(load)).oldNode(2);
      const identity = { clusterId: 'a'.repeat(32), role: 'node', pid: 1, serial: 0 } as const;
      const report = { clusterId: 'b'.repeat(32), address: 'db3:1', ageMs: 0 };
      throws(() => node.handle(report, { identity, isTrusted: false }), /no longer uses/);
    },
  },
  {
    id: 392,
    title: 'a node retires for a claim that it cannot verify',
    takenFrom: 'rule N64',
    edits: [{ file: SUCCESSION, find: 'if (answer!.isTrusted)', replace: 'if (true)' }],
    unseenBySimulator,
    async kill(load) {
      const world = await newWorld(load);
      world.isEstranged = true;
      world.successor();
      strictEqual(await world.oldNode(1).start(), true);
    },
  },
];
