/**
 * What nodes and commands inherit from their parent process, and what can vanish while they run
 * (S10, S11): variables, open files, directories, user names and signals.
 */

import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import {
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import { parseRunFile } from '../../../src/core/config/run-file.ts';
import { systemKind } from '../../../src/core/base/platform/system.ts';
import { RUN_JS } from '../../support/cli.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

const OMNIKV = [process.execPath, RUN_JS];
const WAIT = { timeout: 60_000, interval: 20 };
const isRoot = process.getuid?.() === 0;

let cluster: TempCluster;

beforeEach(async () => {
  cluster = new TempCluster();
  await cluster.ok('init', '--nodes', '3');
});

afterEach(async () => {
  await cluster.dispose();
});

function osPidOf(pid: number): number {
  const file = parseRunFile(readFileSync(cluster.path('run', `node${pid}.json`)));
  if (file === undefined) throw new Error(`node ${pid} has no run file`);
  return file.osPid;
}

/** Whether the process listens on TCP, as a debugger does. */
function isListening(osPid: number): boolean {
  const tables = ['tcp', 'tcp6'].map((name) => readFileSync(`/proc/${osPid}/net/${name}`, 'utf8'));
  const rows = tables.flatMap((table) => table.split('\n')).map((row) => row.trim().split(/\s+/));
  const listening = new Set(rows.filter((row) => row[3] === '0A').map((row) => row[9]));
  const files = `/proc/${osPid}/fd`;
  return readdirSync(files).some((name) => {
    const inode = /^socket:\[(\d+)\]$/.exec(targetOf(`${files}/${name}`))?.[1];
    return listening.has(inode);
  });
}

/** Returns an empty string if the file has been closed in the meantime. */
function targetOf(link: string): string {
  try {
    return readlinkSync(link);
  } catch {
    return '';
  }
}

describe('a node inherits nothing that was meant for the command (S10)', () => {
  it("neither Node options, nor a script's lock, nor a temporary directory", () => {
    writeFileSync(cluster.path('loaded.cjs'), 'require("fs").appendFileSync("loaded", "x");');
    mkdirSync(cluster.path('here'));
    const script = [
      'set -e',
      'exec 200>lock; flock 200',
      'NODE_OPTIONS="--require ./loaded.cjs --inspect=0" "$@" start',
      'cd here; rmdir ../here; "$@" status; "$@" put key 5 --dir "$OLDPWD"',
    ].join('\n');
    const options = { cwd: cluster.directory, stdio: 'ignore' } as const;
    execFileSync('bash', ['-c', script, 'bash', ...OMNIKV], options);
    expect(cluster.livingProcesses().map(isListening)).toEqual([false, false, false]);
    // Only the command has loaded the preload script.
    expect(readFileSync(cluster.path('loaded'), 'utf8')).toBe('x');
    // The portable adapters rely on Node, which passes on no open files on their systems.
    if (systemKind() === 'linux') {
      execFileSync('flock', ['--nonblock', cluster.path('lock'), 'true']);
    }
  });
});

describe('a log that was moved (S11)', () => {
  it('is reopened on SIGHUP, and neither SIGHUP nor SIGUSR1 stops a node or opens a port', async () => {
    await cluster.ok('start');
    const osPid = osPidOf(1);
    const log = cluster.path('logs', 'node1.log');
    for (const signal of ['SIGHUP', 'SIGUSR1'] as const) {
      renameSync(log, `${log}.old`);
      process.kill(osPid, signal);
      await vi.waitFor(() => expect(readFileSync(log, 'utf8')).toContain(signal), WAIT);
    }
    expect(isListening(osPid)).toBe(false);
    await cluster.ok('put', 'key', '5');
    expect(osPidOf(1)).toBe(osPid);
  });
});

describe.skipIf(!isRoot)('in a container', () => {
  it('every command works under a uid without a name, with and without HOME', () => {
    const nobody = 54_321;
    chownSync(cluster.root, nobody, nobody);
    const directory = cluster.path('lab');
    mkdirSync(directory);
    chownSync(directory, nobody, nobody);
    const user = [`--reuid=${nobody}`, `--regid=${nobody}`, '--clear-groups'];
    const run = (home: readonly string[], ...words: readonly string[]): string => {
      const environment = ['env', '-i', `PATH=${process.env.PATH ?? ''}`, ...home];
      const args = [...user, ...environment, ...OMNIKV, ...words];
      return execFileSync('setpriv', args, { cwd: directory, encoding: 'utf8', stdio: 'pipe' });
    };
    expect(run(['HOME=/'], '--version')).toContain('omnikv/');
    run([], 'init', '--nodes', '1');
    run([], 'start');
    run([], 'put', 'key', '5');
    expect(run([], 'scan')).toBe('key\t5\n');
    expect(run(['HOME=/'], 'shell', '-c', 'incr key')).toBe('6\n');
    run(['HOME=/'], 'destroy', '--yes');
    expect(existsSync(cluster.path('lab', 'data'))).toBe(false);
  });

  it('SIGTERM stops process 1: a foreground cluster gracefully, and other commands at once', async () => {
    const start = await inContainer('start', '--foreground');
    await vi.waitFor(() => expect(start.output()).toContain('3 of 3 nodes running'), WAIT);
    process.kill(start.osPid, 'SIGTERM');
    expect(await start.ended).toBe(0);
    for (const pid of [1, 2, 3]) {
      const log = readFileSync(cluster.path('logs', `node${pid}.log`), 'utf8');
      expect(log.trimEnd().split('\n').at(-1)).toContain('"event":"stopped"');
    }
    const watch = await inContainer('top');
    await vi.waitFor(() => expect(watch.output()).not.toBe(''), WAIT);
    process.kill(watch.osPid, 'SIGTERM');
    expect(await watch.ended).toBe(143);
  });
});

interface ProcessOne {
  /** The pid in this test's namespace. */
  readonly osPid: number;
  readonly ended: Promise<number | null>;
  readonly output: () => string;
}

/** Runs omnikv as process 1 of its own process namespace. */
async function inContainer(...words: readonly string[]): Promise<ProcessOne> {
  const args = ['--pid', '--fork', '--mount-proc', ...OMNIKV, ...words];
  const unshare = spawn('unshare', args, { cwd: cluster.directory, stdio: 'pipe' });
  const ended = endOf(unshare);
  let output = '';
  unshare.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const children = `/proc/${unshare.pid ?? 0}/task/${unshare.pid ?? 0}/children`;
  const osPid = await vi.waitFor(() => {
    const [child] = readFileSync(children, 'utf8').trim().split(' ').map(Number);
    expect(child).toBeGreaterThan(0);
    return child ?? 0;
  }, WAIT);
  return { osPid, ended, output: () => output };
}

async function endOf(child: ChildProcess): Promise<number | null> {
  return await new Promise((resolve) => child.once('exit', (status) => resolve(status)));
}
