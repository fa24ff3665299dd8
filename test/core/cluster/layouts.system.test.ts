/**
 * S17 and S18 in drawn layouts. The commands run in this process, and no node does: a start is the step that
 * admits a directory and renews its record. Without the right to mount, each mount becomes a link.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, relative } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';

import { errorIdOf } from '../../../src/core/base/errors.ts';
import { machine } from '../../../src/core/base/platform/machine.ts';
import { silentLogger } from '../../../src/core/base/platform/node/file-logger.ts';
import type { FileSystem } from '../../../src/core/base/platform/ports/index.ts';
import { storeBackupConfig } from '../../../src/features/backup/cluster/backup-setup.ts';
import {
  identifyCluster,
  isForeignArchive,
  renewIdentity,
} from '../../../src/core/cluster/directory/cluster-identity.ts';
import { planDisks, reserveDisks } from '../../../src/core/cluster/directory/node-disks.ts';
import { commitSwap } from '../../../src/features/backup/rescue/rescue-swap.ts';
import {
  adoptCluster,
  destroyCluster,
  findCluster,
  initCluster,
  localProvisioner,
} from '../../../src/core/cluster/index.ts';
import {
  awaitRescue,
  requireSwappable,
  RescueHold,
} from '../../../src/features/backup/rescue/rescue-hold.ts';
import { requireReplaceable } from '../../../src/core/cluster/init-cluster.ts';
import { requireOwnArchive } from '../../../src/features/backup/archive/inherit-archive.ts';
import '../../support/seed-properties.ts';
import { sweep } from '../../support/sweep.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';
import { placeAt } from '../../../src/core/cluster/directory/find-cluster.ts';

const open = (directory: string) => findCluster({ features: CLUSTER_FEATURES, directory });
const init = (directory: string, mode: 'new' | 'replace' = 'new', nodeCount = 3) =>
  initCluster({ features: CLUSTER_FEATURES, directory, nodeCount, mode });
const start = (directory: string) => renewIdentity(open(directory));

const COMMANDS = {
  start,
  destroy: (directory: string) => destroyCluster(open(directory)),
  force: (directory: string) => init(directory, 'replace'),
  async replace(directory: string) {
    const { pids } = open(directory);
    const provisioner = localProvisioner(open(directory));
    const lock = await provisioner.lock();
    try {
      await provisioner.create([Math.max(...pids) + 1], pids, [pids[1]!]);
      await provisioner.retire([pids[1]!]);
    } finally {
      await lock.release();
    }
  },
  async rescue(directory: string) {
    requireSwappable(placeAt(directory, CLUSTER_FEATURES), { nodeCount: 3, sources: [] });
    const hold = await RescueHold.take(placeAt(directory, CLUSTER_FEATURES));
    try {
      await hold.reserveDisks(3);
      await init(hold.staged.directory);
      await hold.swap(() => undefined);
    } finally {
      await hold.release();
    }
  },
};

/** A temporary folder, in which each `disk*` stands for another disk. */
class Site {
  #hasMounted = false;
  readonly root = realpathSync(mkdtempSync(join(tmpdir(), 'omnikv-layout-')));
  #diskCount = 0;

  /** Moves a folder's content to a new disk, which gives it new inodes. */
  separate(path: string, how: 'link' | 'relativeLink' | 'mount'): void {
    const disk = join(this.root, `disk${++this.#diskCount}`);
    const target = join(disk, basename(path));
    mkdirSync(disk);
    execFileSync('cp', ['-a', path, target]);
    rmSync(path, { recursive: true });
    if (how === 'mount') {
      mkdirSync(path);
      if (spawnSync('mount', ['-t', 'tmpfs', 'none', path]).status === 0) {
        this.#hasMounted = true;
        execFileSync('cp', ['-a', `${target}/.`, path]);
        rmSync(disk, { recursive: true });
        return;
      }
      rmSync(path, { recursive: true });
    }
    const parent = realpathSync(join(path, '..'));
    symlinkSync(how === 'relativeLink' ? relative(parent, target) : target, path);
  }

  diskOf(path: string): string {
    const top = relative(this.root, realpathSync(path)).split('/')[0]!;
    return `${statSync(path).dev} ${top.startsWith('disk') ? top : ''}`;
  }

  remove(): void {
    const table = this.#hasMounted ? execFileSync('mount', { encoding: 'utf8' }) : '';
    const mounts = table.split('\n').map((line) => line.split(' ')[2] ?? '');
    for (const path of mounts.filter((each) => each.startsWith(`${this.root}/`)).reverse())
      execFileSync('umount', [path]);
    rmSync(this.root, { recursive: true, force: true });
  }
}

function logsOf(directory: string): string[] {
  return open(directory).pids.map((pid) => realpathSync(join(directory, `data/node${pid}/log`)));
}

/** Each file below `path` with its content. Links are not followed. */
function filesIn(path: string, except = ''): string[] {
  return readdirSync(path, { withFileTypes: true }).flatMap((entry) => {
    const inner = join(path, entry.name);
    if (inner === except) return [];
    if (entry.isDirectory()) return filesIn(inner, except);
    return entry.isFile() ? `${inner} ${readFileSync(inner, 'hex')}` : [];
  });
}

async function mayWrite(directory: string, location: string): Promise<boolean> {
  const options = { location, signal: new AbortController().signal };
  return (
    (await refusalOf(() => requireOwnArchive(open(directory), options, (list) => list()))) ===
    undefined
  );
}

async function refusalOf(command: () => unknown): Promise<string | undefined> {
  try {
    await command();
    return undefined;
  } catch (error) {
    if (errorIdOf(error) === undefined) throw error;
    return `${errorIdOf(error)} ${(error as Error).message}`;
  }
}

const way = fc.constantFrom('link', 'relativeLink', 'mount');
const FOLDERS = ['config', 'logs', 'run', 'data', 'data/node1', 'data/node2', 'data/node3'];
const DRAW = fc.record({
  apart: fc.subarray([...FOLDERS, 'data/node3/log']),
  ways: fc.array(way, { minLength: 8, maxLength: 8 }),
  renames: fc.constantFrom('never', 'beforeCopy', 'afterCopy'),
  second: fc.constantFrom('none', 'cp -a', 'cp -a', 'cp -aL', 'release'),
  commands: fc.array(fc.constantFrom(...(Object.keys(COMMANDS) as (keyof typeof COMMANDS)[])), {
    minLength: 1,
    maxLength: 3,
  }),
});
type Draw = typeof DRAW extends fc.Arbitrary<infer Value> ? Value : never;

async function arrange(site: Site, { apart, ways, renames, second }: Draw) {
  let first = join(site.root, 'first');
  const archive = join(site.root, 'archive');
  await init(first);
  storeBackupConfig(open(first), { location: archive });
  for (const [at, name] of apart.entries()) {
    // A successor stays on the mount point, even if the old log was elsewhere.
    const isOnMount =
      name.endsWith('/log') && apart[at - 1] === 'data/node3' && ways[at - 1] === 'mount';
    if (!isOnMount) site.separate(join(first, name), ways[at]!);
  }
  start(first);
  const rename = () => renameSync(first, (first = join(site.root, 'renamed')));
  if (renames === 'beforeCopy') rename();
  const other = join(site.root, 'second');
  if (second.startsWith('cp')) execFileSync('cp', [second.slice(3), first, other]);
  if (renames === 'afterCopy') rename();
  if (second === 'release') {
    execFileSync('cp', ['-aL', first, other]);
    for (const name of ['data', 'logs', 'run']) {
      rmSync(join(other, name), { recursive: true });
      symlinkSync(realpathSync(join(first, name)), join(other, name));
    }
  }
  return { first, acting: second === 'none' ? first : other, archive };
}

/** The expected answer, from the real paths of both directories. */
function relationOf(first: string, acting: string) {
  const isShared = (name: string) =>
    realpathSync(join(first, name)) === realpathSync(join(acting, name));
  const shared = [1, 2, 3]
    .flatMap((pid) => [`data/node${pid}`, `data/node${pid}/log`])
    .map(isShared);
  if (shared.every(Boolean)) return 'same';
  if (shared.includes(true) || isShared('run')) return 'partial';
  return isShared('config') ? 'copyWithSharedSettings' : 'copy';
}

async function check(draw: Draw, spoil?: (directory: string) => void): Promise<void> {
  const site = new Site();
  try {
    const { first, acting, archive } = await arrange(site, draw);
    spoil?.(acting);
    const relation = relationOf(first, acting);
    expect(await mayWrite(acting, archive), 'may write the archive').toBe(relation === 'same');
    const originalFiles = () =>
      [...logsOf(first), realpathSync(join(first, 'config'))].flatMap((path) => filesIn(path));
    const original = originalFiles();
    for (const name of draw.commands) {
      const disks = () => new Set(logsOf(acting).map((path) => site.diskOf(path)));
      const segments = () => filesIn(site.root).filter((line) => line.includes('.seg ')).length;
      const [before, segmentCount, outside] = [disks(), segments(), filesIn(site.root, acting)];
      const refusal = await refusalOf(() => COMMANDS[name](acting));
      if (relation !== 'same') expect(originalFiles(), name).toEqual(original);
      if (
        relation === 'partial' ||
        (relation === 'copyWithSharedSettings' && !/start|destroy/.test(name))
      )
        expect(refusal, name).toMatch(/^OMNIKV_IDENTITY_MISMATCH/);
      else if (refusal !== undefined)
        expect(refusal, name).toMatch(/mount point.*(?:rescue|old node)/);
      if (refusal === undefined && name === 'destroy') {
        expect(filesIn(site.root, acting)).toEqual(outside);
        return;
      }
      expect(segments(), name).toBeGreaterThanOrEqual(segmentCount);
      expect([open(acting).pids.length, disks()], name).toEqual([3, before]);
    }
    if (relation !== 'same') expect(await mayWrite(first, archive)).toBe(true);
    if (relation !== 'same') start(first);
  } finally {
    site.remove();
  }
}

it("no command changes another cluster's data or archive, nodes keep their disks, and only a partial copy does not start", async () => {
  const property = fc.property(DRAW, (draw) => check(draw));
  await fc.assert(property, { numRuns: sweep({ part: 15, whole: 400 }), endOnFailure: true });
}, 600_000);

it('a node on a mount point, whose log is behind a link, has its successor on that mount point', async () => {
  const { site, first } = newSite();
  await init(first);
  const path = join(first, 'data/node2');
  site.separate(path, 'mount');
  site.separate(join(path, 'log'), 'link');
  await COMMANDS.force(first);
  expect(site.diskOf(join(path, 'log'))).not.toBe(site.diskOf(join(first, 'data/node1')));
});

it('that check notices a partial copy without its records', async () => {
  const draw = {
    apart: ['data/node2'],
    ways: ['link'],
    renames: 'never',
    second: 'cp -a',
    commands: ['start'],
  } satisfies Draw;
  const spoil = (directory: string) => {
    for (const pid of [1, 2, 3]) rmSync(join(directory, `data/node${pid}/home.json`));
  };
  await check(draw);
  await expect(check(draw, spoil)).rejects.toThrow('may write the archive');
});

function newSite() {
  const site = new Site();
  onTestFinished(() => site.remove());
  return { site, first: join(site.root, 'first'), second: join(site.root, 'second') };
}

it('the record of 0.11.0 is read, and data that came with it is a copy', async () => {
  const { first } = newSite();
  await init(first, 'new', 1);
  const fixture = readFileSync(new URL('../../fixtures/home.json', import.meta.url));
  writeFileSync(join(first, 'data/node1/home.json'), fixture);
  expect(await mayWrite(first, 's3://acme/shop')).toBe(false);
  expect(await adoptCluster(open(first))).toEqual({ from: '/srv/staging', former: 'absent' });
  expect(await mayWrite(first, 's3://acme/shop')).toBe(true);
});

/** Gives the recorded folders below `prefix` other inodes, which is how a renumbering remount looks. */
function renumber(directory: string, prefix = ''): void {
  for (const pid of open(directory).pids) {
    const path = join(directory, `data/node${pid}/home.json`);
    const stamps = new RegExp(`("${prefix}[^"]*":")(\\d+:\\d+")`, 'g');
    writeFileSync(path, readFileSync(path, 'utf8').replace(stamps, '$19$2'));
  }
}

describe('after a remount that renumbers inodes', () => {
  async function arrangeArchived() {
    const { site, first, second } = newSite();
    const archive = join(site.root, 'archive');
    await init(first);
    storeBackupConfig(open(first), { location: archive });
    return { site, first, second, archive };
  }

  it('the original writes its archive, and a copy does not, even at its path', async () => {
    const { first, second, archive } = await arrangeArchived();
    renumber(first);
    execFileSync('cp', ['-a', first, second]);
    expect([await mayWrite(first, archive), await mayWrite(second, archive)]).toEqual([
      true,
      false,
    ]);
    rmSync(first, { recursive: true });
    renameSync(second, first);
    expect(await mayWrite(first, archive)).toBe(false);
  });

  it('a cluster with a node on a stable disk starts, and its partial copy does not', async () => {
    const { site, first, second, archive } = await arrangeArchived();
    site.separate(join(first, 'data/node2'), 'link');
    start(first);
    renumber(first, '(?!data/node2)');
    execFileSync('cp', ['-a', first, second]);
    expect(() => start(second)).toThrow('shares data/node2');
    start(first);
    expect(await mayWrite(first, archive)).toBe(true);
  });

  it("a copy keeps its own archive, and stays away from its original's archive and settings", async () => {
    const { site, first, second, archive } = await arrangeArchived();
    site.separate(join(first, 'config'), 'link');
    execFileSync('cp', ['-a', first, second]);
    const own = join(site.root, 'own');
    expect(await mayWrite(second, own)).toBe(true);
    renumber(second);
    expect(isForeignArchive(open(second), own)).toBe(false);
    expect(await mayWrite(second, archive)).toBe(false);
    await expect(COMMANDS.force(second)).rejects.toThrow('shares config');
  });
});

describe('adopt beside the former original', () => {
  /** A copy whose process gets `code` when it writes to one of these nodes of the original. */
  async function adoptBeside(code: string, pids: readonly number[]) {
    const { first, second } = newSite();
    await init(first);
    execFileSync('cp', ['-a', first, second]);
    const cluster = open(second);
    const fileSystem: FileSystem = {
      ...cluster.fileSystem,
      rename(from, to) {
        if (pids.some((pid) => to.startsWith(`${first}/data/node${pid}/`)))
          throw Object.assign(new Error(code), { code });
        cluster.fileSystem.rename(from, to);
      },
    };
    const adoption = await adoptCluster({ ...cluster, fileSystem }).catch(errorIdOf);
    const isCopy = [first, second].map((each) => identifyCluster(open(each)).copy !== undefined);
    return { adoption, isCopy };
  }

  it.each(['EROFS', 'EIO'])('succeeds if that disk fails with %s, and says so', async (code) => {
    expect(await adoptBeside(code, [1, 2, 3])).toMatchObject({
      adoption: { former: 'unmarked' },
      isCopy: [false, false],
    });
  });

  it('marks it as a copy if any of its nodes can be written', async () => {
    expect(await adoptBeside('EROFS', [1])).toMatchObject({
      adoption: { former: 'marked' },
      isCopy: [true, false],
    });
  });

  it('changes nothing if it could still run, but cannot be marked', async () => {
    expect(await adoptBeside('EACCES', [1, 2, 3])).toEqual({
      adoption: 'OMNIKV_IO',
      isCopy: [false, true],
    });
  });
});

describe('a partial copy', () => {
  it('is noticed although the node has moved since the last start', async () => {
    const { site, first, second } = newSite();
    await init(first);
    site.separate(join(first, 'data/node2'), 'link');
    execFileSync('cp', ['-a', first, second]);
    expect(() => start(second)).toThrow('shares data/node2');
    start(first);
  });

  it('is noticed by the path that release 0.10.0 has recorded', async () => {
    const { site, first, second } = newSite();
    await init(first);
    for (const pid of [1, 2, 3]) rmSync(join(first, `data/node${pid}/home.json`));
    writeFileSync(join(first, 'config/cluster.toml.origin'), `${first}\n`);
    site.separate(join(first, 'data/node2'), 'link');
    execFileSync('cp', ['-a', first, second]);
    expect(() => start(second)).toThrow('shares data/node2');
    start(first);
    expect(existsSync(join(first, 'config/cluster.toml.origin'))).toBe(false);
  });

  it('of a running cluster without any record is noticed by its run files', async () => {
    const { site, first, second } = newSite();
    await init(first);
    site.separate(join(first, 'data/node2'), 'link');
    const { layout, fileSystem } = open(first);
    mkdirSync(layout.runDirectory, { recursive: true });
    for (const pid of [1, 2, 3]) {
      const data = layout.nodeDataDirectory(pid);
      rmSync(join(data, 'home.json'));
      const dataIdentity = fileSystem.status(data)!.identity;
      const runFile = { ...machine.processes.current(), pid, dirId: '', dataIdentity };
      writeFileSync(layout.runFile(pid), JSON.stringify(runFile));
    }
    execFileSync('cp', ['-a', first, second]);
    expect(() => start(second)).toThrow('shares data/node2');
    start(first);
    expect((await adoptCluster(open(first))).from).toBeUndefined();
  });

  it('that a move across file systems has left starts after adopt', async () => {
    const { site, first, second } = newSite();
    await init(first);
    site.separate(join(first, 'data/node2'), 'link');
    start(first);
    execFileSync('cp', ['-a', first, second]);
    rmSync(first, { recursive: true });
    expect(() => start(second)).toThrow('shares data/node2');
    await adoptCluster(open(second));
    start(second);
  });
});

describe.each(['config', 'tls'])('a copy that links to the %s/ of its original', (name) => {
  async function arrangeCopy() {
    const { site, first, second } = newSite();
    await init(first);
    mkdirSync(join(first, 'tls'), { recursive: true });
    // The folder moves after the last start, so the record does not have it.
    site.separate(join(first, name), 'link');
    execFileSync('cp', ['-a', first, second]);
    return { site, first, second };
  }

  it('moves nothing aside', async () => {
    const { site, second } = await arrangeCopy();
    start(second);
    const before = filesIn(site.root);
    await expect(destroyCluster(open(second), { keepsData: true })).rejects.toThrow(
      `shares ${name}`,
    );
    await expect(COMMANDS.force(second)).rejects.toThrow(`shares ${name}`);
    const completeArchive = () =>
      Promise.resolve({ location: undefined, isComplete: () => Promise.resolve(false) });
    await expect(destroyCluster(open(second), { completeArchive })).rejects.toThrow(
      `shares ${name}`,
    );
    expect(filesIn(site.root)).toEqual(before);
  });

  it('is protected from that original after adopt', async () => {
    const { first, second } = await arrangeCopy();
    await adoptCluster(open(second));
    await expect(COMMANDS.force(first)).rejects.toThrow(`shares ${name}`);
  });
});

describe("a node's disk", () => {
  it('is used by init if it holds only an empty lost+found, whose files are never touched', async () => {
    const { site, first } = newSite();
    const [path, recovered] = [join(first, 'data/node2'), join(first, 'data/node2/lost+found/#12')];
    mkdirSync(join(path, 'lost+found'), { recursive: true });
    site.separate(path, 'mount');
    const disk = site.diskOf(path);
    writeFileSync(recovered, '');
    await expect(init(first)).rejects.toThrow('data/node2');
    rmSync(recovered);
    await init(first);
    expect(site.diskOf(join(path, 'log'))).toBe(disk);
    expect(readdirSync(path)).toContain('lost+found');
  });

  it('is kept by a restore that has failed, or was killed after the old data had moved', async () => {
    const { site, first } = newSite();
    await init(first);
    const path = join(first, 'data/node2');
    site.separate(path, 'link');
    const disk = site.diskOf(path);
    await reserveDisks(open(first), planDisks(open(first), [1, 2, 3]), () => rmSync(path));
    const fill = () => Promise.reject(new Error('damaged backup'));
    await expect(
      initCluster({
        features: CLUSTER_FEATURES,
        directory: first,
        nodeCount: 3,
        mode: 'replace',
        fill,
      }),
    ).rejects.toThrow('damaged backup');
    await init(first);
    expect(site.diskOf(join(path, 'log'))).toBe(disk);
  });

  it('that is not mounted stops a replacement before anything changes', async () => {
    const { site, first } = newSite();
    await init(first);
    site.separate(join(first, 'data/node2'), 'link');
    renameSync(join(site.root, 'disk1'), join(site.root, 'away'));
    const before = filesIn(site.root);
    for (const command of [COMMANDS.force, COMMANDS.replace, () => requireReplaceable(open(first))])
      expect(await refusalOf(() => command(first))).toContain('cannot take the place');
    expect(filesIn(site.root)).toEqual(before);
    rmSync(join(first, 'data/node2'));
    await COMMANDS.replace(first);
  });

  it('keeps its rescued node when a copy from the time of the rescue is run', async () => {
    const { site, first } = newSite();
    await init(first);
    site.separate(join(first, 'data/node2'), 'link');
    const [hold, copy] = [
      await RescueHold.take(placeAt(first, CLUSTER_FEATURES)),
      join(site.root, 'copy'),
    ];
    await hold.reserveDisks(3);
    await init(hold.staged.directory);
    execFileSync('cp', ['-a', first, copy]);
    await hold.swap(() => undefined).finally(() => hold.release());
    await awaitRescue(placeAt(copy, CLUSTER_FEATURES), { http: undefined, logger: silentLogger });
    expect(existsSync(join(first, 'data/node2/IDENTITY'))).toBe(true);
  });

  it('that has lost the staged node of a killed rescue blocks neither a start nor the next rescue', async () => {
    const { site, first } = newSite();
    await init(first);
    site.separate(join(first, 'data/node2'), 'link');
    const [hold, kept] = [
      await RescueHold.take(placeAt(first, CLUSTER_FEATURES)),
      join(site.root, 'kept'),
    ];
    await hold.reserveDisks(3);
    await init(hold.staged.directory);
    execFileSync('cp', ['-a', hold.staged.directory, kept]);
    await hold.release();
    const run = () =>
      awaitRescue(placeAt(first, CLUSTER_FEATURES), { http: undefined, logger: silentLogger });
    for (const command of [run, () => COMMANDS.rescue(first)]) {
      mkdirSync(join(first, 'data/rescue'));
      execFileSync('cp', ['-a', kept, hold.staged.directory]);
      await command();
      expect(existsSync(join(first, 'data/rescue'))).toBe(false);
    }
  });

  it('that is not mounted delays the rest of a committed rescue, which then has its node', async () => {
    const { site, first } = newSite();
    await init(first, 'new', 1);
    site.separate(join(first, 'data/node1'), 'link');
    const hold = await RescueHold.take(placeAt(first, CLUSTER_FEATURES));
    await hold.reserveDisks(1);
    const { clusterId } = await init(hold.staged.directory, 'new', 1);
    const [aside, files] = [join(first, 'data.old'), [join(first, 'config/node1.toml')]];
    commitSwap(open(first), { aside, data: ['node1'], files });
    await hold.release();
    const run = () =>
      awaitRescue(placeAt(first, CLUSTER_FEATURES), { http: undefined, logger: silentLogger });
    const [disk, away] = [join(site.root, 'disk1'), join(site.root, 'away')];
    renameSync(disk, away);
    await expect(run()).rejects.toThrow('whose target does not exist');
    renameSync(away, disk);
    await run();
    const identity = readFileSync(join(first, 'data/node1/IDENTITY'), 'hex');
    expect(identity).toContain(clusterId);
  });

  it('loses the staged node of a rescue that is given up', async () => {
    const { site, first } = newSite();
    await init(first);
    site.separate(join(first, 'data/node2'), 'link');
    const hold = await RescueHold.take(placeAt(first, CLUSTER_FEATURES));
    await hold.reserveDisks(3);
    await init(hold.staged.directory);
    await hold.release();
    expect(readdirSync(join(site.root, 'disk1'))).toEqual(['node2']);
    expect(existsSync(join(first, 'data/rescue'))).toBe(false);
  });
});
