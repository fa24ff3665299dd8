/** `omnikv run` is a node in one foreground process, as systemd and container runtimes expect. */

import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { OMNIKV, RunProcess, type RunOptions } from '../support/run-process.js';
import { TempCluster } from '../support/temp-cluster.js';

const isRoot = process.getuid?.() === 0;

let cluster: TempCluster;
let processes: RunProcess[];

beforeEach(() => {
  cluster = new TempCluster();
  processes = [];
});

afterEach(async () => {
  await Promise.all(processes.map((each) => each.stop()));
  await cluster.dispose();
});

function run(words: readonly string[], options: Partial<RunOptions> = {}): RunProcess {
  const started = new RunProcess(words, { cwd: cluster.directory, ...options });
  processes.push(started);
  return started;
}

describe('omnikv run', () => {
  it('is the node itself: commands find it, it survives SIGHUP and SIGUSR1, and SIGTERM exits with 0', async () => {
    await cluster.ok('init', '--nodes', '1');
    // This stands in for systemd's program, and records how it was called.
    mkdirSync(cluster.path('bin'));
    const notify = `#!/bin/sh\necho "$NOTIFY_SOCKET $*" >> ${cluster.path('notified')}\n`;
    writeFileSync(cluster.path('bin', 'systemd-notify'), notify, { mode: 0o755 });
    const environment = { NOTIFY_SOCKET: cluster.path('notify.sock'), PATH: cluster.path('bin') };
    const node = run(['--dir', cluster.directory], { cwd: '/', environment });
    expect(await node.logged('starting')).toMatchObject({ node: 1, osPid: node.child.pid });
    await node.logged('systemd-notified');
    const notified = readFileSync(cluster.path('notified'), 'utf8');
    expect(notified).toBe(`${environment.NOTIFY_SOCKET} --ready\n`);

    node.child.kill('SIGHUP');
    node.child.kill('SIGUSR1');
    await node.logged('signal');
    await cluster.ok('put', 'key', '5');
    expect(await cluster.statusOnce(0)).toMatchObject({ nodes: [{ osPid: node.child.pid }] });
    expect((await cluster.json('restart')).error?.message).toContain('started with omnikv run');
    const second = run([]);
    expect(await second.ended).toBe(73);
    expect(second.stderr).toContain(`already running (process ${node.child.pid})`);

    expect(await node.stop('SIGTERM')).toBe(0);
    expect(node.lines.at(-1)).toMatchObject({ event: 'stopped' });
    expect(node.stderr).not.toContain('Debugger');
    expect(await cluster.ok('logs', '1')).toContain('stopped');
  });

  it('says which node to name, and exits with the status of a node that cannot start', async () => {
    await cluster.ok('init', '--nodes', '3');
    const failures = [
      [[], 64, 'holds the nodes 1, 2, 3: name the node to run'],
      [['4'], 64, 'node 4 is not one of them'],
      [['1', '--http', 'name:80'], 64, '--http is "name:80"'],
    ] as const;
    for (const [words, status, text] of failures) {
      expect(await cluster.run(['run', ...words])).toMatchObject({
        status,
        stderr: expect.stringContaining(text) as string,
      });
    }
    chmodSync(cluster.path('data', 'node2'), 0o777);
    const node = run(['2']);
    expect(await node.ended).toBe(78);
    expect(node.stderr).toMatch(/OMNIKV_INSECURE_PERMISSIONS.*\n {2}chmod 700/);
  });
});

describe.skipIf(!isRoot)('omnikv run in a container', () => {
  it('works as process 1, under a uid without a name, on a volume that an fsGroup has changed', async () => {
    const user = 54_321;
    chownSync(cluster.directory, 0, user);
    chmodSync(cluster.directory, 0o2775);
    const asUser = ['setpriv', `--reuid=${user}`, `--regid=${user}`, '--clear-groups', 'env', '-i'];
    const inCluster = (...words: readonly string[]): string => {
      const [program = '', ...rest] = words;
      return execFileSync(program, rest, {
        cwd: cluster.directory,
        encoding: 'utf8',
        stdio: 'pipe',
      });
    };
    inCluster(...asUser, ...OMNIKV, 'init', '--nodes', '1');
    inCluster('chmod', '-R', 'g+rwX', '.');

    const container = ['unshare', '--pid', '--fork', '--mount-proc', '--kill-child'];
    const node = run([], { program: [...container, ...asUser, ...OMNIKV] });
    expect(await node.logged('starting')).toMatchObject({ osPid: 1 });
    await node.logged('leader-ready');
    expect(statSync(cluster.path('data', 'node1', 'IDENTITY')).mode & 0o777).toBe(0o600);

    const unshare = node.child.pid ?? 0;
    const osPid = readFileSync(`/proc/${unshare}/task/${unshare}/children`, 'utf8').trim();
    const inside = ['nsenter', '--target', osPid, '--pid', '--mount', '--wd', ...asUser, ...OMNIKV];
    expect(inCluster(...inside, 'wait', '--for', 'leader', '--timeout', '60s')).toContain('leads');
    process.kill(Number(osPid), 'SIGTERM');
    expect(await node.ended).toBe(0);
    expect(node.lines.at(-1)).toMatchObject({ event: 'stopped' });
  });
});
