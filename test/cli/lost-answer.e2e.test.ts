/**
 * The exit status when the output cannot be delivered (U10): completed work must never look as if
 * it had failed.
 */

import { spawnSync } from 'node:child_process';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RUN_JS, cliEnvironment, withoutProgress } from '../support/cli.ts';
import { TempCluster } from '../support/temp-cluster.ts';

const cluster = new TempCluster();
afterAll(async () => await cluster.dispose());
beforeAll(async () => {
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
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
    expect(shell('omnikv crash 2 >/dev/full').status).toBe(75);
    await cluster.statusOnce(3);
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
  });

  it('does not stop a command from completing its change, even if progress goes to that pipe', async () => {
    await cluster.ok('crash', '2,3');
    const { stdout } = shell('omnikv recover 2>&1 | true; echo "${PIPESTATUS[0]}"');
    expect(stdout).toBe('0\n');
    await cluster.statusOnce(0);
  });
});
