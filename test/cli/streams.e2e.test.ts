/**
 * Standard streams, signals, and what a command loads.
 */

import { spawnSync } from 'node:child_process';
import { readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { RUN_JS, cliEnvironment, runCli, withoutProgress } from '../support/cli.ts';
import { runningCluster } from '../support/temp-cluster.ts';
import { testDirectory } from '../support/temporary-directory.ts';

const cluster = runningCluster(1);
beforeAll(async () => {
  await cluster.ok('put', 'key', '5');
  await cluster.ok('put', 'n', '1');
});

/** Runs a shell script in which `omnikv` is the CLI. */
function shell(script: string) {
  const omnikv = `omnikv() { "${process.execPath}" "${RUN_JS}" "$@"; }`;
  const { status, stdout, stderr } = spawnSync('bash', ['-c', `${omnikv}\n${script}`], {
    cwd: cluster.directory,
    env: cliEnvironment(),
    encoding: 'utf8',
  });
  expect(stderr).not.toMatch(/^ +at /m);
  return { status, stdout, stderr };
}

describe('standard streams', () => {
  it('standard input is not read unless - asks for it', async () => {
    // The pipe stays open: a command that read it would hang, or take the line for an argument.
    const put = cluster.begin('put', 'key');
    put.child.stdin.write('7\n');
    expect(await put.status).toBe(64);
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

// Completed work must never look as if it had failed (U10).
describe('when the output cannot be written', () => {
  it.each([
    ['in its plain form', 'omnikv incr n'],
    ['under --json', 'omnikv incr n --json'],
    ['with other flags', 'omnikv incr n --timeout 20s'],
    ['from a shell', "omnikv shell -c 'incr n'"],
    ['when standard error is full as well', 'omnikv incr n 2>/dev/full'],
  ])('a write %s exits with 75, because it took effect', async (_how, command) => {
    const before = BigInt(await cluster.ok('get', 'n'));
    const { status, stderr } = shell(`${command} >/dev/full`);
    expect(status).toBe(75);
    if (!command.includes('2>')) expect(stderr).toContain('OMNIKV_ANSWER_LOST');
    expect(BigInt(await cluster.ok('get', 'n'))).toBe(before + 1n);
  });

  it('a cluster command completes its work, and exits with 75', async () => {
    expect(shell('omnikv crash 1 >/dev/full').status).toBe(75);
    await cluster.statusOnce(69);
    const { status, stderr } = shell('omnikv recover >/dev/full');
    expect([status, stderr]).toEqual([75, expect.stringContaining('omnikv status')]);
    await cluster.statusOnce(0);
  });

  it.each(['get n', 'get n --json', 'get n --meta', 'scan', 'status', 'explain', 'put --help'])(
    '%s only reads, and exits with 74',
    (command) => {
      const { status, stderr } = shell(`omnikv ${command} >/dev/full`);
      expect([status, stderr]).toEqual([74, expect.stringContaining('OMNIKV_OUTPUT')]);
    },
  );

  it('a batch stops between operations, and says what was done', () => {
    writeFileSync(cluster.path('long.txt'), 'get n\n'.repeat(50_000));
    const { status, stderr } = shell('omnikv batch long.txt >/dev/full');
    expect(status).toBe(130);
    expect(stderr).toMatch(/OMNIKV_INTERRUPTED \d+ of \d+ operations done.*cannot be written/);
  });

  it('an error keeps its own status', () => {
    expect(shell('omnikv cas n 0 1 --json >/dev/full').status).toBe(5);
    expect(shell('omnikv get none 2>/dev/full').status).toBe(4);
    expect(shell('omnikv get none >&- 2>&-').status).toBe(4);
  });

  // The short run hits the error when it closes the file, and the long one while it is recording.
  it.each(['100ms', '1h'])(
    'a history that cannot be recorded ends a run of %s with 74 and no stack',
    (duration) => {
      const { status, stderr } = shell(`omnikv bench --duration ${duration} --record /dev/full`);
      expect([status, stderr]).toEqual([74, expect.stringContaining('Free space')]);
    },
  );

  it('a partial write to the output file is reported as a failure', async () => {
    writeFileSync(cluster.path('large'), Buffer.alloc(1_000_000, 'x'));
    await cluster.ok('put', 'large', '--file', 'large');
    const { status, stderr } = shell('ulimit -f 100; omnikv get large >part');
    expect(statSync(cluster.path('part')).size).toBeLessThan(1_000_000);
    expect([status, stderr]).toEqual([74, expect.stringContaining('EFBIG')]);
    expect(shell('omnikv get large >whole').status).toBe(0);
    expect(readFileSync(cluster.path('whole')).equals(readFileSync(cluster.path('large')))).toBe(
      true,
    );
  });
});

it('a removed working directory does not hide the cluster above it', async () => {
  const { status, stdout } = shell('mkdir gone; cd gone; rmdir ../gone; omnikv get n');
  expect([status, stdout.trim()]).toEqual([0, await cluster.ok('get', 'n')]);
});

describe('a closed output pipe', () => {
  it('is not an error for a command that only reads', () => {
    const { stdout, stderr } = shell('omnikv get large | head -c 1; echo " ${PIPESTATUS[0]}"');
    expect([stdout, withoutProgress(stderr)]).toEqual(['x 0\n', '']);
    expect(shell('omnikv explain | head -1').stderr).toBe('');
  });

  it('does not stop a command from completing its change, even if progress goes to that pipe', async () => {
    await cluster.ok('crash', '1');
    const { stdout } = shell('omnikv recover 2>&1 | true; echo "${PIPESTATUS[0]}"');
    expect(stdout).toBe('0\n');
    await cluster.statusOnce(0);
  });
});

describe('Ctrl-C', () => {
  it('ends a waiting command with 130', async () => {
    const wait = cluster.begin('wait', '--for', 'node=1:down', '--timeout', '30s');
    await wait.printed('waiting', 'output');
    expect(await wait.stop('SIGINT')).toBe(130);
    expect(wait.output).toContain('OMNIKV_INTERRUPTED');
  });

  it('ends logs -f with 0, because that is the normal way to stop it', async () => {
    const logs = cluster.begin('logs', '-f');
    await logs.printed('node1');
    expect(await logs.stop('SIGINT')).toBe(0);
  });
});

describe('start-up', () => {
  /** What the command loaded, as V8 reports it. */
  async function loadedBy(args: readonly string[]): Promise<string> {
    const directory = testDirectory();
    const result = await cluster.run(args, { environment: { NODE_V8_COVERAGE: directory } });
    expect(result.status).toBe(0);
    const files = readdirSync(directory).map((name) => readFileSync(join(directory, name)));
    return Buffer.concat(files).toString();
  }

  it('does not look for TypeScript under the NODE_ENV=test that test runners set', async () => {
    const environment = { NODE_ENV: 'test', DEBUG: 'oclif:*:ts-path' };
    const { status, stderr } = await runCli(['completion', 'bash'], { environment });
    expect(status).toBe(0);
    expect(stderr).toContain('enableAutoTranspile is explicitly set to false');
  });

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
