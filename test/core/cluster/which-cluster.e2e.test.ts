/** S16: a command acts on the cluster that the user meant, and not on a parent's or on a copy's original. */

import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { CHANGING_COMMANDS, COMMAND_PLACES } from '../../../src/core/base/advice/command-places.ts';
import { commandLine } from '../../../src/core/base/text.ts';
import { envelopeOf } from '../../support/cli.ts';
import { untilArchiver } from '../../support/kept-backup.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

function folderIn(cluster: TempCluster, name: string): { readonly cwd: string } {
  mkdirSync(cluster.path(name), { recursive: true });
  return { cwd: cluster.path(name) };
}

describe('in a folder below a cluster', () => {
  const cluster = new TempCluster("ada's home");
  beforeAll(async () => {
    await cluster.ok('init', '--nodes', '1', '--listen', `127.0.0.1:${(await freePorts(1))[0]}`);
    await cluster.ok('start');
    await cluster.ok('put', 'key', '5');
  });
  afterAll(() => cluster.dispose());

  it('a command that changes the cluster names it first, and the others stay quiet', async () => {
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
    ].concat('member remove 1', 'recover', 'start', 'stop', 'crash 1', 'restart', 'destroy');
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

  it('destroy refuses a cluster outside the git repository', async () => {
    const below = folderIn(cluster, 'repository/src');
    // A worktree has a file with this name.
    writeFileSync(cluster.path('repository/.git'), 'gitdir: elsewhere\n');
    const { status, stderr } = await cluster.run(['destroy', '--yes'], below);
    const advice = commandLine(['--dir', cluster.directory]);
    expect([status, stderr]).toEqual([64, expect.stringContaining(advice)]);
    expect((await cluster.run(['get', 'key'], below)).stdout).toBe('5\n');
  });

  it('destroy moves everything aside, and the printed command brings the same cluster back', async () => {
    const [redis] = await freePorts(1);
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
    const result = await cluster.run(['destroy', '--yes', '--json'], folderIn(cluster, 'project'));
    const { to, undoCommand } = envelopeOf(result).moved as Record<string, string>;
    await cluster.ok('init', '--nodes', '1');
    expect(() => execFileSync('sh', ['-c', undoCommand!])).toThrow();
    expect(readdirSync(to!).sort()).toEqual(['config', 'node1']);
  });

  it('destroy removes a running cluster outside the git repository if the user names it', async () => {
    const named = new TempCluster('home');
    onTestFinished(() => named.dispose());
    await named.ok('init', '--nodes', '1');
    await named.ok('start');
    const below = folderIn(named, 'project/src');
    mkdirSync(named.path('project/.git'));
    const environment = { OMNIKV_DIR: named.directory };
    expect((await named.run(['destroy', '--yes'], { ...below, environment })).status).toBe(0);
    expect(readdirSync(named.directory)).toEqual(['project']);
    expect(named.livingProcesses()).toEqual([]);
  });
});

describe('S17: a second directory', () => {
  /**
   * A stopped cluster with a gateway and an archive, whose folders `names` are behind links. It has
   * been started once, and `lines` have run.
   */
  async function linked(names: readonly string[], nodeCount: number, ...lines: string[]) {
    const cluster = new TempCluster('original');
    const [copy, archive] = [join(cluster.root, 'copy'), join(cluster.root, 'archive')];
    const inCopy = (line: string) => cluster.run([...line.split(' '), '--dir', copy]);
    onTestFinished(async () => {
      await inCopy('stop');
      await cluster.dispose();
    });
    await cluster.ok('init', '--nodes', String(nodeCount), '--redis', '--backup', archive);
    for (const name of names) {
      const disk = join(cluster.root, name.replaceAll('/', '-'));
      renameSync(cluster.path(name), disk);
      symlinkSync(disk, cluster.path(name));
    }
    for (const line of ['start 1', ...lines, 'stop']) await cluster.ok(...line.split(' '));
    const cp = (flags: string) => execFileSync('cp', [flags, cluster.directory, copy]);
    const okInCopy = async (...commands: string[]) => {
      for (const line of commands) {
        const { status, stderr } = await inCopy(line);
        expect(status, `${line}: ${stderr}`).toBe(0);
      }
    };
    return { cluster, copy, archive, cp, inCopy, okInCopy };
  }

  it.each([[['data', 'logs', 'run']], [['data']]])(
    'that links to %j restarts and stops the nodes, the gateway and the archiver',
    async (names) => {
      const { cluster, archive, cp, inCopy, okInCopy } = await linked(names, 2);
      cp('-a');
      await cluster.ok('start');
      // Only a command that names the backup waits for the archiver's first snapshot.
      await cluster.ok('start', 'backup');
      await okInCopy('restart 2', 'put key 6', 'restart', 'put key 7');
      await untilArchiver(cluster, 'running');
      expect(await cluster.ok('get', 'key')).toBe('7');
      await cluster.ok('stop');
      expect(cluster.livingProcesses()).toEqual([]);
      expect((await inCopy('status --json')).stdout).not.toMatch(/"osPid":\d/);
      expect(await cluster.ok('export', archive)).toMatch(/"value":"?7/);
    },
  );

  it('that shares the data is destroyed without it, and says where it is', async () => {
    const { cluster, copy, cp } = await linked(['data'], 1, 'start backup', 'put key 5');
    cp('-a');
    // While the original is away from its first path, that path cannot show who owns the data.
    renameSync(cluster.directory, `${cluster.directory}.moved`);
    const { stdout } = await cluster.run(['destroy', '--yes'], { cwd: copy });
    renameSync(`${cluster.directory}.moved`, cluster.directory);
    await cluster.ok('start', '1');
    expect(await cluster.ok('get', 'key')).toBe('5');
    expect(stdout).toContain(`kept its target: ${join(cluster.root, 'data')}`);
  });

  it('that is a partial copy starts, stops and destroys nothing, until it has replaced the original', async () => {
    const { cluster, cp, inCopy, okInCopy } = await linked(['data/node2'], 2);
    cp('-a');
    await cluster.ok('start');
    await cluster.ok('put', 'key', '5');
    const before = cluster.livingProcesses();
    for (const line of [
      'start',
      'stop',
      'stop redis',
      'crash 2',
      'restart',
      'run 1',
      'init --force',
      'destroy --yes',
      'adopt',
    ])
      expect((await inCopy(line)).status, line).toBe(65);
    expect(cluster.livingProcesses()).toEqual(before);
    await cluster.ok('stop');
    renameSync(cluster.directory, `${cluster.directory}.moved`);
    mkdirSync(cluster.directory);
    await okInCopy('adopt', 'start');
    expect((await inCopy('get key')).stdout).toBe('5\n');
    await okInCopy('put key 6', 'stop');
    expect((await cluster.run(['start', '--dir', `${cluster.directory}.moved`])).status).toBe(65);
  });

  it("that is a full copy runs, but writes the original's archive only after adopt", async () => {
    const { cluster, copy, archive, cp, inCopy, okInCopy } = await linked(
      ['data/node1'],
      1,
      'start backup',
      'put key 5',
    );
    cp('-aL');
    expect((await inCopy('start')).stderr).toMatch(/is a copy of .*omnikv --dir \S+ adopt/s);
    await okInCopy('put key 6');
    for (const line of [`start backup --backup ${archive}`, `backup ${archive} --follow`])
      expect((await inCopy(line)).status, line).toBe(65);
    await okInCopy(`start --backup ${copy}-archive`, 'restart backup', 'stop');
    expect(await cluster.ok('export', archive)).toMatch(/"value":"?5/);

    await okInCopy('adopt', `start --backup ${archive}`, 'stop');
    expect(await cluster.ok('export', archive)).toMatch(/"value":"?6/);
    expect((await cluster.run(['start'])).stderr).toContain(`is a copy of ${copy}`);
  });
});
