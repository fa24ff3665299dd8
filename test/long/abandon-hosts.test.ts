/**
 * A cluster on hosts in two sites loses one site while BullMQ runs, and an operator types what
 * `omnikv why` prints. Every acknowledged job must run exactly once.
 */

import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';

import { Hosts, lacksHosts, type Host, type HostProcess } from '../support/hosts.ts';
import { LONG_LOCKS, startLoad, urlBeside, type JobCounter } from '../support/job-load.ts';
import { PATIENT } from '../support/patient-timeout.ts';
import { OMNIKV } from '../support/run-process.ts';
import { until } from '../support/until.ts';

const WAIT_MS = 180_000;

function linesOf({ child }: HostProcess): string[] {
  const lines: string[] = [];
  for (const stream of [child.stdout!, child.stderr!])
    createInterface(stream).on('line', (line) => lines.push(line));
  return lines;
}

/** Node N runs on the host `dbN`. The host `app` has a gateway, BullMQ and an admin's credentials. */
class Sites {
  readonly hosts: Hosts;
  readonly nodes = new Map<number, HostProcess>();
  jobs!: JobCounter;

  private constructor(hosts: Hosts) {
    this.hosts = hosts;
  }

  static async create(nodeCount: number): Promise<Sites> {
    const sites = new Sites(await Hosts.create(['app', 'db1']));
    onTestFinished(() => sites.hosts.close());
    const [app, first] = [sites.app, sites.db(1)];
    await first.ok('init', '--nodes', '1', '--listen', 'db1:16664');
    await sites.start(1);
    await first.ok('wait', '--for', 'leader');
    // Both clients join first, so that their only seed is lost later.
    await app.ok('join', await sites.invite(1, 'admin', 'ada'));
    const invitation = await sites.invite(1, 'writer', 'shop');
    await app.ok('join', invitation, '--redis', '6379', '--dir', 'gateway');
    for (let pid = 2; pid <= nodeCount; pid++) await sites.add(pid, 1);
    // The admin's directory learns the other addresses through this command.
    await app.ok('leader', 'move', '1');
    const variables = { REDIS_URL: urlBeside(join(app.disk, 'gateway')), ...LONG_LOCKS };
    sites.jobs = await startLoad(app, ['bullmq:beside'], variables);
    return sites;
  }

  get app(): Host {
    return this.hosts.get('app');
  }

  db(pid: number): Host {
    return this.hosts.get(`db${pid}`);
  }

  async invite(at: number, ...offer: readonly string[]): Promise<string> {
    return String((await this.db(at).json('invite', ...offer)).invitation);
  }

  async add(pid: number, inviter: number): Promise<void> {
    const host = await this.hosts.add(`db${pid}`);
    const invitation = await this.invite(inviter, 'node');
    await host.ok('join', invitation, '--listen', `${host.name}:16664`);
    await this.start(pid);
    const isMember = async () => (await this.membersAt(inviter)).includes(pid);
    await until(isMember, `node ${pid} to become a member`, WAIT_MS);
  }

  async start(pid: number): Promise<void> {
    const node = this.db(pid).spawn([...OMNIKV, 'run']);
    this.nodes.set(pid, node);
    const lines = linesOf(node);
    const hasStarted = () => lines.some((line) => line.includes('"started"'));
    await until(hasStarted, () => lines.join('\n'), WAIT_MS);
  }

  async kill(pid: number): Promise<void> {
    const node = this.nodes.get(pid)!;
    const exited = once(node.child, 'exit');
    node.kill('SIGKILL');
    await exited;
  }

  /** Begins to abandon the nodes 1 and 2, and holds the command at the step. */
  async abandonUntil(step: string) {
    const script = fileURLToPath(new URL('../support/stepwise-abandon.js', import.meta.url));
    const run = this.app.spawn([process.execPath, script, step, '1', '2'], { input: '' });
    const [lines, closed] = [linesOf(run), once(run.child, 'close')];
    await until(() => lines.length > 0, `the step ${step}`, WAIT_MS);
    expect(lines).toEqual(['reached']);
    return {
      async kill(): Promise<void> {
        run.kill('SIGKILL');
        await closed;
      },
      async resume(): Promise<string> {
        run.child.stdin!.end();
        await closed;
        return lines.slice(1).join();
      },
    };
  }

  async membersAt(pid: number): Promise<readonly number[]> {
    return ((await this.db(pid).json('status', '--timeout', '2s')).members ?? []) as number[];
  }

  /** The nodes of the lost site keep running, and reach only each other. */
  cutOff(lost: readonly number[]): void {
    const others = [...this.nodes.keys()].filter((pid) => !lost.includes(pid));
    for (const pid of lost) {
      for (const name of ['app', ...others.map((other) => `db${other}`)])
        this.hosts.cut(`db${pid}`, name);
    }
  }

  /** Waits as long as `why` says, and returns the arguments of the command that it prints. */
  async advice(host: Host): Promise<string[]> {
    let printed = '';
    const ask = async () => {
      printed = (await host.run(['why', '--timeout', '2s'])).stdout;
      const [, seconds] = /accepted in (\d+) s/.exec(printed) ?? [];
      if (seconds !== undefined) await host.exec(['sleep', seconds]);
      const isReady = seconds === undefined && !printed.includes(' first.');
      return isReady && /^ {2}omnikv (member abandon .*)$/m.exec(printed)?.[1];
    };
    const command = await until(ask, () => printed, WAIT_MS);
    expect(printed).not.toContain('omnikv rescue');
    return command.split(' ');
  }
}

function report(drill: string, counts: string): void {
  process.stderr.write(`${drill} ${counts}\n`);
}

describe.skipIf(lacksHosts())('a lost site', { timeout: 1_200_000 }, () => {
  it.each([
    { lost: [1], survivors: [2], added: [3] },
    { lost: [1, 2], survivors: [3, 4], added: [5, 6] },
  ])('costs $survivors no job, lock or archive', async ({ lost, survivors, added }) => {
    const sites = await Sites.create(2 * lost.length);
    const [app, here] = [sites.app, sites.db(survivors[0]!)];
    const archiver = linesOf(app.spawn([...OMNIKV, 'backup', 'archive', '--follow']));
    await until(
      () => archiver.join().includes('is up to date'),
      () => archiver.join('\n'),
      WAIT_MS,
    );
    const holder = app.spawn([
      ...OMNIKV,
      'lock',
      'job',
      '--ttl',
      '30m',
      '--',
      'sh',
      '-c',
      'echo held; sleep 3600',
    ]);
    const holderLines = linesOf(holder);
    await until(
      () => holderLines.includes('held'),
      () => holderLines.join('\n'),
      WAIT_MS,
    );
    const fences = async () => /"fence":"?\d+/.exec(await app.ok('lock', 'list', '--json'))![0];
    const before = { fence: await fences(), id: (await here.json('status')).clusterId };
    const words = ['member', 'abandon', ...lost.map(String), '--yes'];
    expect((await here.run(words)).stderr).toMatch(/NOT_ABANDONED nothing was changed/);

    sites.cutOff(lost);
    // A survivor's own host advises `rescue`, which test/long/lost-site-drill.test.ts types.
    const command = await sites.advice(app);
    expect(await here.run(command)).toMatchObject({
      status: 64,
      stderr: expect.stringMatching(/say --yes/),
    });
    const asWriter = await app.run([...command, '--yes', '--dir', 'gateway']);
    expect(asWriter.stderr).toMatch(/OMNIKV_NOT_ALLOWED nothing was changed/);
    expect((await here.run(['put', 'k', 'early', '--timeout', '2s'])).status).not.toBe(0);
    const { status, stdout, stderr } = await here.run([...command, '--yes']);
    expect(status, stderr).toBe(0);
    expect(stdout).toContain(`the members are ${survivors.join(', ')}`);
    expect(stderr).toMatch(/omnikv invite node/);
    await sites.jobs.check();
    expect({ fence: await fences(), id: (await here.json('status')).clusterId }).toEqual(before);
    expect(await app.run(words)).toMatchObject({
      status: 0,
      stderr: expect.stringMatching(/had already left/),
    });

    sites.hosts.heal();
    const exitCodes = () => lost.map((pid) => sites.nodes.get(pid)!.child.exitCode);
    await until(() => !exitCodes().includes(null), 'the old nodes to exit', WAIT_MS);
    expect(exitCodes()).toEqual(lost.map(() => 78));
    for (const pid of added) await sites.add(pid, survivors[0]!);
    expect(await sites.membersAt(survivors[0]!)).toEqual([...survivors, ...added]);
    report(`${lost.length} and ${lost.length} hosts`, await sites.jobs.check());

    await app.ok('put', 'last', 'archived');
    const isArchived = async () => {
      return (await app.run(['export', 'archive', '--native-only'])).stdout.includes('archived');
    };
    await until(isArchived, () => archiver.join('\n'), WAIT_MS);
    expect((await here.json('status', ...PATIENT)).archive).toMatchObject({ gapCount: 0 });
    expect(holder.child.exitCode).toBeNull();
  });

  it('is abandoned although the command and each survivor die at every step', async () => {
    const sites = await Sites.create(4);
    const { app } = sites;
    sites.cutOff([1, 2]);
    const command = [...(await sites.advice(app)), '--yes'];
    for (const step of ['checked', 'halfNarrowed', 'narrowed']) {
      await (await sites.abandonUntil(step)).kill();
      expect((await app.run(['put', 'k', step, '--timeout', '2s'])).status).not.toBe(0);
      for (const victim of [3, 4]) {
        const run = await sites.abandonUntil(step);
        await sites.kill(victim);
        // A command that went on could append its stop sign, and so skip the remaining steps.
        if (step === 'narrowed') await run.kill();
        else expect(await run.resume()).toMatch(/^OMNIKV_UNKNOWN_OUTCOME/);
        await sites.start(victim);
        await sites.advice(app);
      }
    }
    const last = await sites.abandonUntil('proposed');
    await Promise.all([last.kill(), sites.kill(3), sites.kill(4)]);
    await Promise.all([sites.start(3), sites.start(4)]);
    const finish = async () => (await app.run(command)).status === 0;
    await until(finish, 'the same command to finish the change', WAIT_MS);
    expect(await sites.membersAt(3)).toEqual([3, 4]);
    report('kills at every step', await sites.jobs.check());
  });

  it('is not abandoned by one survivor of three, and the cluster goes on when it returns', async () => {
    const sites = await Sites.create(3);
    const here = sites.db(3);
    sites.cutOff([1, 2]);
    const why = async () => (await here.run(['why', '--timeout', '2s'])).stdout;
    await until(async () => (await why()).includes('omnikv rescue'), 'advice to rescue', WAIT_MS);
    expect(await why()).not.toContain('member abandon');
    expect(await here.run(['member', 'abandon', '1', '2', '--yes'])).toMatchObject({
      status: 69,
      stderr: expect.stringMatching(/nothing was changed: only 1 of 3 members.*omnikv rescue/s),
    });
    sites.hosts.heal();
    report('one survivor of three', await sites.jobs.check());
    expect(await sites.membersAt(3)).toEqual([1, 2, 3]);
  });
});
