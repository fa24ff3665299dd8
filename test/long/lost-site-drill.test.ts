/**
 * Hosts are lost while BullMQ and Celery run, and an operator types what omnikv prints. Each drill
 * reports its commands, its pause and the jobs and sessions that it has cost.
 */

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { RUN_JS } from '../support/cli.ts';
import { codeBlocks } from '../support/console-examples.ts';
import { lacksHosts, type Host, type HostOptions } from '../support/hosts.ts';
import { afterRestore, IN_FLIGHT, lacksLibraries, type JobCounter } from '../support/job-load.ts';
import { advised } from '../support/rescue-hosts.ts';
import { BUCKET, startS3OnHost } from '../support/s3-server.ts';
import { clusterIdOf, commandsIn, PATIENCE_MS, SiteDrill } from '../support/site-drill.ts';
import { during, pace, until, wallClockMs } from '../support/until.ts';

const ARCHIVE = `s3://${BUCKET}/shop`;
const KEY = ['--key-file', 'backup.key'];

/** Starts an encrypted bucket and its archiver in a third place. */
async function startArchive(drill: SiteDrill): Promise<Host> {
  const host = await drill.hosts.add('backup');
  await startS3OnHost(host);
  const { invitation } = await drill.db(1).json('invite', 'admin', 'archive');
  await host.ok('join', String(invitation));
  await host.ok('keygen', 'backup.key');
  const archiver = host.spawn([process.execPath, RUN_JS, 'backup', ARCHIVE, '--follow', ...KEY]);
  for (const stream of [archiver.child.stdout, archiver.child.stderr]) stream?.resume();
  return host;
}

/** Starts an archiver that writes into a directory of its own host, as in the manual. */
async function startDirectoryArchive(drill: SiteDrill): Promise<Host> {
  const host = await drill.hosts.add('backup');
  const { invitation } = await drill.db(1).json('invite', 'admin', 'archive');
  await host.ok('join', String(invitation));
  const archiver = host.spawn([process.execPath, RUN_JS, 'backup', 'archive', '--follow']);
  for (const stream of [archiver.child.stdout, archiver.child.stderr]) stream?.resume();
  return host;
}

/** Runs `ssh -- HOST COMMAND | COMMAND`, although no host has an SSH server. */
async function pipeThroughSsh(drill: SiteDrill, here: Host, line: string): Promise<void> {
  const [, name, remote, local] = /^ssh -- (\w+) (.*) \| (.*)$/.exec(line)!;
  const { stdoutBytes } = await drill.hosts.get(name!).exec(['sh', '-c', `sh -c ${remote}`]);
  expect(await drill.type(here, local!, { input: stdoutBytes })).toMatchObject({ status: 0 });
}

/** Waits until the node has been told of the archive, and the archive has every write so far. */
async function untilArchived(node: Host, backup: Host, archive = [ARCHIVE, ...KEY]): Promise<void> {
  const data = join(node.disk, 'data');
  const reports = () => readdirSync(data).map((name) => join(data, name, 'backups.json'));
  const isKnown = (path: string) =>
    existsSync(path) && /(?=.*"location")(?=.*"archive")/.test(readFileSync(path, 'utf8'));
  await until(() => reports().some(isKnown), `${node.name} to know of the archive`, PATIENCE_MS);
  const marker = `marker-${wallClockMs()}`;
  await node.ok('put', marker, '1');
  const words = ['export', ...archive, '--native-only', '--cluster', clusterIdOf(node)];
  await until(async () => (await backup.run(words)).stdout.includes(marker), marker, PATIENCE_MS);
}

/** The node's host has no keys for the bucket. They arrive on standard input, with the archive's key. */
function secretsOf(backup: Host, ...files: readonly string[]): HostOptions {
  const names = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'];
  const texts = [...files, join(backup.disk, 'backup.key')].map((path) =>
    readFileSync(path, 'utf8'),
  );
  return {
    input: [...texts, ...names.map((name) => `${name}='${process.env[name]}'\n`)].join(''),
    environment: Object.fromEntries(names.map((name) => [name, ''])),
  };
}

interface Disaster {
  readonly name: string;
  readonly lost: readonly Host[];
  readonly rescuer: Host;
  /** Default: what `why` advises, with `--yes` for the answer at a terminal. */
  readonly lines?: () => Promise<readonly string[]>;
  readonly secrets?: HostOptions;
  /** What the rescue must print. */
  readonly printed: RegExp;
  /** Waits until the jobs so far are where the disaster cannot reach them. Without it, no write may be lost. */
  readonly secure?: () => Promise<unknown>;
}

/** Runs disasters one after another, and counts the jobs after each. */
class Disasters {
  readonly drill: SiteDrill;
  readonly jobs: JobCounter;
  readonly otherHosts: readonly string[];

  constructor(drill: SiteDrill, jobs: JobCounter, otherHosts: readonly string[]) {
    this.drill = drill;
    this.jobs = jobs;
    this.otherHosts = otherHosts;
  }

  /** Loses the hosts, rescues the cluster, rotates its authority, and lets the old hosts return. */
  async survive(disaster: Disaster): Promise<void> {
    const { drill, jobs } = this;
    const { name, lost, rescuer, secrets } = disaster;
    await jobs.untilWorking();
    const [oldId, securedAtMs] = [clusterIdOf(rescuer), wallClockMs()];
    await disaster.secure?.();
    await drill.lose(lost, this.otherHosts);
    // Even if no write is lost, the lock of a running job expires in the outage.
    const allowance = disaster.secure
      ? afterRestore(securedAtMs, wallClockMs())
      : { repeated: IN_FLIGHT };
    const flags = secrets === undefined ? '--yes' : '--yes --stdin';
    const [line, ...others] = (await disaster.lines?.()) ?? [
      `${await drill.advice(rescuer)} ${flags}`,
    ];
    drill.typedCount = 0;
    if (lost.includes(rescuer)) drill.hosts.heal();
    const { status, stdout, stderr } = await drill.type(rescuer, line!, secrets);
    expect(status, stdout + stderr).toBe(0);
    expect(stdout).toMatch(disaster.printed);
    expect(stdout + stderr).not.toContain('delete');
    await drill.paste(others.map((each) => ({ host: rescuer.name, line: each })));
    const counts = await jobs.check(allowance);
    process.stderr.write(
      `${name}: jobs run again after ${drill.typedCount} command(s) ${counts}\n`,
    );
    const isSame = clusterIdOf(rescuer) === oldId;

    await drill.rotate(rescuer);
    drill.hosts.heal();
    const rebuild = commandsIn(stdout, rescuer);
    const returning = drill.nodes.filter((host) => rebuild.some((each) => each.host === host.name));
    for (const host of returning.filter((each) => each !== rescuer)) {
      // A removed node cannot learn of that through a rotation, but it has no quorum either.
      const { error } = await host.json('start', ...(isSame ? ['--timeout', '5s'] : []));
      if (!isSame) expect(error?.code, host.name).toBe('OMNIKV_CLUSTER_REPLACED');
      expect((await host.run(['put', 'late', '1', '--timeout', '2s'])).status).not.toBe(0);
      await host.ok('stop');
    }
    await drill.paste(rebuild);
    const isWhole = async () => (await rescuer.json('status')).runningCount === drill.nodes.length;
    await until(isWhole, 'all nodes', PATIENCE_MS);
    await jobs.check();
    process.stderr.write(`${name}: ${drill.typedCount} commands with the rotation and all hosts\n`);
  }
}

/** The emergency page's command for a lost cluster, as the node's user types it on this host. */
function rescueOfManual(host: Host): string {
  const blocks = codeBlocks('docs/operate/emergency.md', 'text').join('');
  const [line] = /omnikv rescue s3:.*/.exec(blocks)!;
  return line.replace(/s3:\S+/, ARCHIVE).replace('db1', host.name);
}

describe.skipIf(lacksHosts() || lacksLibraries())('a cluster', { timeout: 2_400_000 }, () => {
  it('survives a lost half, and the same count fails on an emptied store', async () => {
    const drill = await SiteDrill.create(2);
    const disasters = new Disasters(drill, await drill.startApplications(), ['app']);
    await disasters.survive({
      name: 'a lost half',
      lost: [drill.db(1)],
      rescuer: drill.db(2),
      printed: /every acknowledged write/,
    });
    const flush = ['redis-cli', '-s', 'run/redis.sock', 'flushall'];
    await disasters.jobs.checkControl(() => drill.hosts.get('app').exec(flush));
  });

  it('survives with two of five hosts', async () => {
    const drill = await SiteDrill.create(5);
    const disasters = new Disasters(drill, await drill.startApplications(), ['app']);
    const [db1, db2] = [drill.db(1), drill.db(2)];
    // The leader's log is at least as long as any other, and its id is the lower one.
    await db1.ok('leader', 'move', '1');
    await disasters.survive({
      name: 'two of five',
      lost: drill.nodes.filter((host) => host !== db1 && host !== db2),
      rescuer: db1,
      printed: /other survivors retire/,
      secure: () => db1.ok('put', 'marker', '1'),
    });
  });

  it('survives a stale survivor, a current one, and the loss of all hosts', async () => {
    const drill = await SiteDrill.create();
    const [db1, db2, db3] = [drill.db(1), drill.db(2), drill.db(3)];
    const backup = await startArchive(drill);
    const applications = await drill.startApplications();
    const disasters = new Disasters(drill, applications, ['app', 'backup']);
    const secrets = secretsOf(backup);
    await untilArchived(db3, backup);
    drill.cutSites();
    const mistake = await drill.type(db3, `${await drill.advice(db3)} --yes --stdin`, secrets);
    expect(mistake.stderr).toMatch(/nothing was changed: the archive .* still grows/);
    await disasters.survive({
      name: 'a stale survivor',
      lost: [db1, db2],
      rescuer: db3,
      secrets,
      printed: /with the data of s3:/,
      secure: () => untilArchived(db1, backup),
    });

    // The leader has every entry that the archive has.
    await db3.ok('leader', 'move', 'db3');
    await disasters.survive({
      name: 'a second disaster, with a current survivor',
      lost: [db1, db2],
      rescuer: db3,
      secrets,
      printed: /with the data of .*node1/,
      secure: () => untilArchived(db3, backup),
    });

    const tls = ['ca.pem', 'ca.key'].map((name) => join(db3.disk, 'tls', name));
    const line = rescueOfManual(db2);
    await disasters.survive({
      name: 'a lost cluster',
      lost: drill.nodes,
      rescuer: db2,
      lines: () => Promise.resolve([`rm -r config data tls run && ${line}`, 'omnikv start']),
      secrets: secretsOf(backup, ...tls),
      printed: /with the data of s3:/,
      secure: () => untilArchived(db3, backup),
    });
  });

  it('survives a partition and then a loss, with its archive in a directory on another host', async () => {
    const drill = await SiteDrill.create();
    const [db1, db2, db3] = [drill.db(1), drill.db(2), drill.db(3)];
    const backup = await startDirectoryArchive(drill);
    const disasters = new Disasters(drill, await drill.startApplications(), ['app', 'backup']);
    await untilArchived(db3, backup, ['archive']);
    drill.cutSites();
    await pipeThroughSsh(
      drill,
      db3,
      "ssh -- backup 'tar -C archive -c .' | (mkdir early-copy && tar -C early-copy -x)",
    );
    const rescue = `${await drill.advice(db3)} early-copy --yes`;
    // Neither a copy, which never grows, nor a waiver gets past the archiver's reports.
    const waived = await drill.type(db3, `${rescue} --skip-unreadable`);
    expect(waived.stderr).toMatch(/nothing was changed: the archive .* still grows/);
    const cutOff = await drill.type(db3, rescue);
    expect(clusterIdOf(db3)).toBe(clusterIdOf(db1));

    await disasters.survive({
      name: 'an archive on another host',
      lost: [db1, db2],
      rescuer: db3,
      async lines() {
        const stale = await drill.type(db3, advised(cutOff, 'rescue'));
        expect(stale.stderr).toContain('early-copy ends before that');
        await pipeThroughSsh(drill, db3, advised(stale, 'ssh'));
        return [advised(stale, '--from')];
      },
      printed: /with the data of .*archive-copy/,
      secure: () => untilArchived(db1, backup, ['archive']),
    });
    await untilArchived(db3, backup, ['archive']);
  });

  // The pause has a meaning only on an idle machine, so it is reported and not checked.
  it.each([0, 35])(
    'runs its jobs again if the rescue is typed %i s after the loss',
    async (seconds) => {
      const drill = await SiteDrill.create();
      const db3 = drill.db(3);
      const backup = await startArchive(drill);
      const jobs = await drill.startApplications();
      const securedAtMs = wallClockMs();
      await untilArchived(db3, backup);
      const lostAtMs = wallClockMs();
      await drill.lose([drill.db(1), drill.db(2)], ['app', 'backup']);
      const allowance = afterRestore(securedAtMs, wallClockMs());
      await during(seconds * 1_000, pace);
      const sinceLoss = () => `${((wallClockMs() - lostAtMs) / 1_000).toFixed(1)} s`;
      const typed = sinceLoss();
      const { status, stderr } = await drill.type(
        db3,
        'omnikv rescue --yes --stdin',
        secretsOf(backup),
      );
      expect(status, stderr).toBe(0);
      const times = `the rescue was typed ${typed} after the loss, and ended at ${sinceLoss()}`;
      process.stderr.write(`${times} ${await jobs.check(allowance)}\n`);
    },
  );

  it('keeps serving beside a trial restore, and beside a host that was only cut off', async () => {
    const drill = await SiteDrill.create();
    const [{ hosts }, db1, db2, db3] = [drill, drill.db(1), drill.db(2), drill.db(3)];
    const jobs = await drill.startJobs(db1);

    await db3.ok('stop');
    const trial = '--from data --nodes 1 --listen db3:16664 --keep-users --keep-authority tls';
    await db3.ok('restore', ...trial.split(' '), '--dir', 'trial');
    await db3.ok('start', '--dir', 'trial');
    // A node that has just started would retire if the trial named its cluster.
    await db2.ok('stop');
    await db2.ok('start');
    await during(5_000, () => jobs.untilWorking());
    await db3.ok('stop', '--dir', 'trial');
    await db3.ok('start');

    drill.cutSites();
    await drill.paste([{ host: 'db3', line: `${await drill.advice(db3)} --yes` }]);
    hosts.heal();
    const alert = `omnikv_successor_running{cluster="${clusterIdOf(db1)}",successor="${clusterIdOf(db3)}"} 1`;
    for (const [at, host] of [db1, db2].entries()) {
      const metrics = () => host.ok('metrics', String(at + 1));
      await until(async () => (await metrics()).includes(alert), alert, PATIENCE_MS);
    }
    await during(5_000, () => jobs.untilWorking());

    // A node that restarts now retires, and runs again once the operator has chosen its cluster.
    await db2.ok('stop');
    expect((await db2.json('start')).error?.code).toBe('OMNIKV_CLUSTER_REPLACED');
    await db3.ok('stop');
    const ignore = ['--ignore-successor', clusterIdOf(db3)];
    await db2.ok('start', '--no-wait', ...ignore);
    await db1.ok('start', ...ignore);
    await jobs.check();
  });
});
