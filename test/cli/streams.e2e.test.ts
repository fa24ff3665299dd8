/**
 * Standard streams, signals, and what a command loads.
 */

import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RUN_JS, cliEnvironment, runCli } from '../support/cli.ts';
import { TempCluster } from '../support/temp-cluster.ts';

const cluster = new TempCluster('', { process: 'own' });
afterAll(async () => await cluster.dispose());
beforeAll(async () => {
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start');
  await cluster.ok('put', 'key', '5');
});

describe('standard streams', () => {
  it('a closed pipe ends a command quietly', async () => {
    const script = `"${process.execPath}" "${RUN_JS}" explain | head -1`;
    const child = spawn('sh', ['-c', script], { env: cliEnvironment() });
    let stderr = '';
    child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
    child.stdout.resume();
    await new Promise((resolve) => child.on('close', resolve));
    expect(stderr).toBe('');
  });

  it('standard input is not read unless - asks for it', async () => {
    // The pipe stays open: a command that read it would hang, or take the line for an argument.
    const child = spawn(process.execPath, [RUN_JS, 'put', 'key'], {
      cwd: cluster.directory,
      env: cliEnvironment(),
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    child.stdin.write('7\n');
    const status = await new Promise((resolve) => child.on('exit', resolve));
    child.stdin.destroy();
    expect(status).toBe(64);
    expect(await cluster.ok('get', 'key')).toBe('5');
  });

  it('there is no colour and no spinner without a terminal', async () => {
    const result = await runCli(['get', 'missing'], {
      cwd: cluster.directory,
      environment: { NO_COLOR: '' },
    });
    expect(result.stderr).not.toContain('\u001b');
  });

  it('help goes to standard output, exit 0, for -h, --help and help', async () => {
    for (const args of [
      ['put', '-h'],
      ['put', '--help'],
      ['help', 'put'],
      ['--help'],
      ['help'],
      [],
    ]) {
      const result = await runCli(args, { process: 'shared' });
      expect([result.status, result.stderr]).toEqual([0, '']);
      expect(result.stdout).toContain(args.includes('put') ? 'USAGE' : 'omnikv COMMAND --help');
    }
  });

  it('the default help fits a screen even in a pipe, and --all lists the other commands', async () => {
    const help = async (...args: string[]) => (await runCli(args, { process: 'shared' })).stdout;
    expect((await help('help')).split('\n').length).toBeLessThanOrEqual(24);
    expect(await help('help', '--all')).toContain('  member abandon  ');
    expect(await help('--help', '--all')).toContain('  member abandon  ');
  });

  it('logs are one JSON object per line under --json', async () => {
    const result = await cluster.run(['logs', '1', '--json', '-n', '3']);
    const lines = result.stdout.trimEnd().split('\n');
    expect(lines.length).toBeGreaterThan(0);
    for (const line of lines) expect(JSON.parse(line)).toMatchObject({ node: 1 });
    expect((await cluster.run(['logs'])).stdout).toMatch(/^\S+ node1 /m);
  });
});

describe('Ctrl-C', () => {
  async function interrupt(args: readonly string[], ready: RegExp) {
    const child = spawn(process.execPath, [RUN_JS, ...args], {
      cwd: cluster.directory,
      env: cliEnvironment(),
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let output = '';
    const isReady = new Promise<void>((resolve) => {
      const look = (chunk: Buffer): void => {
        output += chunk.toString();
        if (ready.test(output)) resolve();
      };
      child.stdout.on('data', look);
      child.stderr.on('data', look);
    });
    await isReady;
    child.kill('SIGINT');
    const status = await new Promise((resolve) => child.on('close', resolve));
    return { status, output };
  }

  it('ends a waiting command with 130', async () => {
    const result = await interrupt(['wait', '--for', 'node=1:down', '--timeout', '30s'], /waiting/);
    expect(result.output).toContain('OMNIKV_INTERRUPTED');
    expect(result.status).toBe(130);
  });

  it('ends logs -f with 0, because that is the normal way to stop it', async () => {
    expect((await interrupt(['logs', '-f'], /node1/)).status).toBe(0);
  });

  it('stops the nodes of start --foreground', async () => {
    await cluster.ok('stop');
    const result = await interrupt(['start', '--foreground'], /nodes run/);
    expect(result.status).toBe(0);
    expect(cluster.livingProcesses()).toEqual([]);
    await cluster.ok('start');
  });
});

describe('start-up', () => {
  /** What the command loaded, as V8 reports it. */
  async function loadedBy(args: readonly string[]): Promise<string> {
    const directory = mkdtempSync(join(tmpdir(), 'omnikv-loads-'));
    try {
      const result = await cluster.run(args, { environment: { NODE_V8_COVERAGE: directory } });
      expect(result.status).toBe(0);
      const files = readdirSync(directory).map((name) => readFileSync(join(directory, name)));
      return Buffer.concat(files).toString();
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  }

  it.each([
    ['put', 'key', '5'],
    ['get', 'key'],
    ['incr', 'n'],
    ['cas', 'key', '5', '5'],
    ['del', 'none'],
  ])(
    '%s in its plain form loads the one file of the short path, and no package or TLS',
    async (...args) => {
      // If a busy machine delays the response, the full CLI takes over, so the test retries.
      for (let tries = 1; ; tries++) {
        const report = await loadedBy(args);
        expect(report).toContain('/dist/short-path.cjs');
        if (!/node_modules|\/dist\/core\/|"node:(?:tls|dns)"/.test(report)) break;
        expect(tries).toBeLessThan(10);
      }
    },
  );
});
