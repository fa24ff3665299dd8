/** S16: a command acts on the cluster that the user meant, and not on a parent's or on a copy's original. */

import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../bench/ports.js';
import { CHANGING_COMMANDS, COMMAND_PLACES } from '../../src/core/base/advice/command-places.js';
import { envelopeOf } from '../support/cli.js';
import { TempCluster } from '../support/temp-cluster.js';

async function started(name: string, ...flags: string[]): Promise<TempCluster> {
  const cluster = new TempCluster(name);
  onTestFinished(() => cluster.dispose());
  await cluster.ok('init', '--nodes', '1', ...flags);
  await cluster.ok('start');
  await cluster.ok('put', 'key', '5');
  return cluster;
}

function folderIn(cluster: TempCluster, name: string): { readonly cwd: string } {
  mkdirSync(cluster.path(name), { recursive: true });
  return { cwd: cluster.path(name) };
}

describe('in a folder below a cluster', () => {
  it('a command that changes the cluster names it first, and the others stay quiet', async () => {
    const cluster = await started('home');
    const below = folderIn(cluster, 'project');
    const note = `this is the cluster of ${cluster.directory}`;
    writeFileSync(join(below.cwd, 'keys.jsonl'), await cluster.ok('export'));
    for (const line of ['put a 1', 'get a', 'del a', 'status', 'scan', `pause 1 --dir ..`])
      expect((await cluster.run(line.split(' '), below)).stderr, line).not.toContain(note);
    const changing = [
      'resume',
      'import keys.jsonl --replace',
      'undo',
      'backup --no-archive',
    ].concat('member remove 1', 'restart', 'crash 1', 'recover', 'stop', 'start', 'destroy');
    for (const line of changing) {
      const { stderr } = await cluster.run(line.split(' '), below);
      expect(stderr.slice(0, note.length), line).toBe(note);
    }
  });

  it('every command that needs the nodes of the host names the cluster, unless it only reads', () => {
    const local = [...COMMAND_PLACES.nodeHost, ...COMMAND_PLACES.oneHost];
    const quiet = local.filter((name) => !CHANGING_COMMANDS.includes(name));
    expect(quiet).toEqual(['config', 'entries', 'logs']);
  });

  it('destroy moves everything aside, and the printed command brings the same cluster back', async () => {
    const [port, redis] = await freePorts(2);
    const cluster = await started("ada's home", '--listen', `127.0.0.1:${port}`);
    await cluster.ok('start', '--redis', String(redis), '--backup', 'archive');
    await cluster.ok('access', 'password', 'shop', '--role', 'writer');
    const secrets = ['config/gateway.password', 'config/redis.toml', 'config/backup.toml'].concat(
      'config/cluster.toml',
      'tls/ca.key',
    );
    const read = () => secrets.map((name) => readFileSync(cluster.path(name), 'utf8'));
    const before = read();
    const below = folderIn(cluster, 'project');

    const { stderr, status } = await cluster.run(['destroy', '--yes'], below);
    expect(status, stderr).toBe(0);
    expect(['config', 'data', 'tls'].flatMap((name) => readdirSync(cluster.path(name)))).toEqual(
      [],
    );
    expect(cluster.livingProcesses()).toEqual([]);
    const command = stderr.split('\n').find((line) => line.includes(' mv '))!;
    execFileSync('sh', ['-c', command], { cwd: '/' });
    expect(read()).toEqual(before);
    await cluster.ok('start');
    expect(await cluster.ok('get', 'key')).toBe('5');
    expect(await cluster.ok('access', 'list')).toContain('shop');
  });

  it('the printed command does not touch a cluster that has been created since', async () => {
    const cluster = await started('home');
    const result = await cluster.run(['destroy', '--yes', '--json'], folderIn(cluster, 'project'));
    const { to, undoCommand } = envelopeOf(result).moved as Record<string, string>;
    await cluster.ok('init', '--nodes', '1');
    expect(() => execFileSync('sh', ['-c', undoCommand!])).toThrow();
    expect(readdirSync(to!).sort()).toEqual(['config', 'node1']);
  });

  it('destroy refuses a cluster outside the git repository, unless the user names it', async () => {
    const cluster = await started('home');
    const below = folderIn(cluster, 'project/src');
    // A worktree has a file with this name.
    writeFileSync(cluster.path('project/.git'), 'gitdir: elsewhere\n');
    const { status, stderr } = await cluster.run(['destroy', '--yes'], below);
    expect([status, stderr]).toEqual([64, expect.stringContaining(`--dir ${cluster.directory}`)]);
    expect((await cluster.run(['get', 'key'], below)).stdout).toBe('5\n');
    const environment = { OMNIKV_DIR: cluster.directory };
    expect((await cluster.run(['destroy', '--yes'], { ...below, environment })).status).toBe(0);
    expect(readdirSync(cluster.directory)).toEqual(['project']);
  });
});

describe('a cluster whose data is behind a link', () => {
  async function linked(name: string) {
    const cluster = await started('original');
    await cluster.ok('stop');
    const [disk, copy] = [join(cluster.root, 'disk'), join(cluster.root, 'copy')];
    renameSync(cluster.path(name), disk);
    symlinkSync(disk, cluster.path(name));
    const cp = (flags: string) => execFileSync('cp', [flags, cluster.directory, copy]);
    const inCopy = (line: string) => cluster.run([...line.split(' '), '--dir', copy]);
    return { cluster, copy, cp, inCopy };
  }

  it.each(['data', 'data/node1', 'data/node1/log'])(
    'is safe from the commands of a copy of its link %s',
    async (name) => {
      const { cluster, cp, inCopy } = await linked(name);
      cp('-a');
      for (const line of ['start', 'init --force', 'destroy --yes']) {
        const { status, stderr } = await inCopy(line);
        expect([status, stderr], line).toEqual([65, expect.stringContaining('cp -aL')]);
      }
      await cluster.ok('start');
      expect(await cluster.ok('get', 'key')).toBe('5');
    },
  );

  it.each([true, false])(
    'gets no signal from a copy while it runs; recorded: %s',
    async (isRecorded) => {
      const { cluster, cp, inCopy } = await linked('data/node1');
      await cluster.ok('start');
      // A cluster that an earlier release has started has no such file.
      if (!isRecorded) rmSync(cluster.path('config/cluster.toml.origin'));
      cp('-a');
      const before = cluster.livingProcesses();
      for (const line of ['crash 1', 'pause 1', 'resume 1', 'stop', 'restart', 'destroy --yes'])
        expect((await inCopy(line)).status, line).toBe(65);
      expect(cluster.livingProcesses()).toEqual(before);
      expect(await cluster.ok('get', 'key')).toBe('5');
    },
  );

  it('can be moved by a copy and a rename of the old directory', async () => {
    const { cluster, copy, cp, inCopy } = await linked('data/node1');
    cp('-a');
    const old = `${cluster.directory}.old`;
    renameSync(cluster.directory, old);
    mkdirSync(cluster.directory);
    expect((await inCopy('start')).status).toBe(0);
    expect((await inCopy('get key')).stdout).toBe('5\n');
    expect(readFileSync(join(copy, 'config/cluster.toml.origin'), 'utf8')).toBe(`${copy}\n`);
    expect((await inCopy('destroy --yes')).status).toBe(0);
  });

  it('has a full copy that runs and is destroyed by itself', async () => {
    const { cluster, cp, inCopy } = await linked('data/node1');
    cp('-aL');
    await cluster.ok('start');
    for (const line of ['start', 'put key 6', 'destroy --yes'])
      expect((await inCopy(line)).status, line).toBe(0);
    expect(await cluster.ok('get', 'key')).toBe('5');
  });

  it('is one cluster in all directories that link to its config/', async () => {
    const { cluster, copy, inCopy } = await linked('data/node1');
    mkdirSync(copy);
    for (const name of ['config', 'data', 'logs', 'run'])
      symlinkSync(cluster.path(name), join(copy, name));
    expect((await inCopy('start')).status).toBe(0);
    expect(await cluster.ok('get', 'key')).toBe('5');
    await cluster.ok('restart');
    expect((await inCopy('stop')).status).toBe(0);
    expect(existsSync(cluster.path('run/node1.json'))).toBe(false);
  });
});
