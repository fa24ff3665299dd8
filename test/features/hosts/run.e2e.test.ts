/** `omnikv run` is a node in one foreground process, as systemd and container runtimes expect. */

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { commandLine } from '../../../src/core/base/text.ts';
import { OMNIKV, RunProcess, type RunOptions } from '../../support/run-process.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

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

  it('starts its node while the gateway of a killed process still runs, and is ready only with a new one', async () => {
    const [port] = await freePorts(1);
    const words = ['--init', '--redis', String(port), '--no-password', '--http', '127.0.0.1:0'];
    const first = run(words);
    await first.readiness(200);
    const { osPid } = JSON.parse(readFileSync(cluster.path('run/redis.json'), 'utf8')) as {
      osPid: number;
    };
    process.kill(osPid, 'SIGSTOP');
    first.child.kill('SIGKILL');
    await once(first.child, 'exit');
    const second = run(words);
    try {
      // The event `started` would also wait for the gateway. A node listens before its first election.
      await second.logged('leader-ready');
      await cluster.ok('put', 'key', '5');
      expect((await second.fetch('/readyz')).status).toBe(503);
    } finally {
      process.kill(osPid, 'SIGCONT');
    }
    await second.readiness(200);
  });

  it('gives advice for its supervisor, also through other commands, until omnikv start runs the node', async () => {
    await cluster.ok('init', '--nodes', '1');
    const environment = { KUBERNETES_SERVICE_HOST: 'set' };
    const node = run([], { environment });
    await node.logged('started');
    await node.stop('SIGTERM');
    for (const words of [['status'], ['why'], ['get', 'key']]) {
      const { stdout, stderr } = await cluster.run(words);
      expect(stderr).toContain('try: kubectl delete pod ');
      expect(stdout + stderr).not.toMatch(/omnikv (?:start|recover)/);
    }
    await cluster.ok('start');
    await cluster.ok('stop');
    expect((await cluster.run(['status'])).stderr).toContain('try: omnikv start');

    rmSync(cluster.path('data', 'node1', 'IDENTITY'));
    const failed = run([], { environment: { NOTIFY_SOCKET: cluster.path('notify.sock') } });
    expect(await failed.ended).toBe(65);
    expect(failed.stderr).toMatch(/invite node --replace 1\n.* sudo systemctl start omnikv/);
  });

  it('names the variable that raises its heap budget, which its metrics show', async () => {
    await cluster.ok('init', '--nodes', '1');
    const budget = async (): Promise<number> => {
      return Number(/^omnikv_heap_budget_bytes (\d+)$/m.exec(await cluster.ok('metrics'))?.[1]);
    };
    const withHeap = async (megabytes: number): Promise<RunProcess> => {
      const NODE_OPTIONS = `--max-semi-space-size=8 --max-old-space-size=${megabytes}`;
      const node = run([], { environment: { NODE_OPTIONS } });
      await node.logged('leader-ready');
      return node;
    };
    const small = await withHeap(48);
    const smallBytes = await budget();
    const put = (key: string) => ['put', key, '--text', '-'];
    const input = 'x'.repeat(1_000_000);
    let last = await cluster.run(put('key'), { input });
    for (let count = 0; last.status === 0 && count < 30; count++) {
      last = await cluster.run(put(`key${count}`), { input });
    }
    expect(last.stderr).toContain(
      '(NODE_OPTIONS=--max-old-space-size=MEGABYTES in the environment',
    );
    await small.stop('SIGTERM');
    await withHeap(256);
    expect(await budget()).toBeGreaterThan(smallBytes);
    expect((await cluster.run(put('more'), { input })).status).toBe(0);
  });

  it("gets the flags of a spawned node from the unit's command or the printed one, and keeps its statuses", async () => {
    await cluster.ok('init', '--nodes', '1');
    const startOf = (osPid: unknown): string[] => {
      const words = (file: string) =>
        readFileSync(`/proc/${String(osPid)}/${file}`, 'utf8').split('\0');
      const flags = words('cmdline').slice(1);
      flags.length = flags.findIndex((word) => !word.startsWith('--'));
      return [...flags, ...words('environ').filter((word) => word.startsWith('MALLOC_'))].sort();
    };
    await cluster.ok('start');
    const [node] = (await cluster.statusOnce(0)).nodes as { osPid: number }[];
    const spawned = startOf(node!.osPid);
    await cluster.ok('stop');

    const unit = readFileSync(new URL('../../../deploy/omnikv.service', import.meta.url), 'utf8');
    expect(unit).toMatch(/^ExecStart=\/usr\/bin\/env omnikv run \$RUN_FLAGS$/m);
    // Another supervisor may run the printed command.
    const printed = `eval exec "$(${commandLine(OMNIKV)} run --print-command)" '"$@"'`;
    const byPrinted = ['/bin/sh', '-c', printed];
    for (const program of [OMNIKV, byPrinted]) {
      expect(await run(['--wrong'], { program }).ended).toBe(64);
      const node = run([], { program });
      await node.logged('started');
      expect(startOf(node.child.pid)).toEqual(spawned);
      // A rescue reads this to know whether the node returns by itself.
      const runFile = readFileSync(cluster.path('run', 'node1.json'), 'utf8');
      expect(JSON.parse(runFile)).toMatchObject({ restartsInPlace: true });
      expect(await node.stop('SIGTERM')).toBe(0);
    }
  });

  it('warns about a token that every user can read', async () => {
    writeFileSync(cluster.path('token'), 'x'.repeat(32));
    chmodSync(cluster.path('token'), 0o644);
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const node = run(['--members', address, '--advertise', address, '--token-file', 'token']);
    expect(await node.logged('token-readable-by-all')).toMatchObject({ file: 'token' });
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
  it('can be backed up and restored where only its own directory is writable', async () => {
    await cluster.ok('init', '--nodes', '1');
    await run([]).logged('leader-ready');
    await cluster.ok('put', 'key', 'kept');
    mkdirSync(cluster.path('read-only'));
    const script = `mount -t tmpfs -o ro none read-only; export TMPDIR=$PWD/read-only
      "$@" backup - | gzip > state.gz; "$@" export state.gz; "$@" restore state.gz --dir restored`;
    const words = ['--mount', 'sh', '-ec', script, 'sh', ...OMNIKV];
    const options = { cwd: cluster.directory, encoding: 'utf8', stdio: 'pipe' } as const;
    expect(execFileSync('unshare', words, options)).toContain('kept');
    expect(readdirSync(cluster.directory).filter((name) => name.startsWith('.'))).toEqual([
      '.gitignore',
    ]);
  });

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
