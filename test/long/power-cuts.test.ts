/** A cluster keeps every acknowledged write through power cuts on real file systems (P8). */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, describe, expect, it } from 'vitest';

import { ROOT } from '../style/sources.ts';
import { cliEnvironment } from '../support/cli.ts';
import { IS_WHOLE_SWEEP, SHORT_TURN } from '../support/sweep.ts';
import { until } from '../support/until.ts';

const FILE_SYSTEMS = ['ext4', 'xfs', 'btrfs'];
/** Each wait of the script has a deadline of its own. */
const TIMEOUT_MS = 4 * 3_600_000;

const directory = mkdtempSync(join(tmpdir(), 'omnikv-test-'));
afterAll(() => rmSync(directory, { recursive: true }));

function startCuts(fileSystem: string, cuts: number, ...flags: readonly string[]) {
  const words = [
    '--file-system',
    fileSystem,
    '--cuts',
    String(cuts),
    '--seed',
    fileSystem,
    ...flags,
  ];
  const options = {
    env: cliEnvironment({ TMPDIR: directory }),
    extendEnv: false,
    reject: false,
    timeout: TIMEOUT_MS,
  };
  return execa(process.execPath, [join(ROOT, 'scripts/power-cuts.js'), ...words], options);
}

async function cutPower(...args: Parameters<typeof startCuts>) {
  const { stdout, stderr, exitCode } = await startCuts(...args);
  expect(stdout, stderr).not.toBe('');
  return { summary: JSON.parse(stdout) as Record<string, number>, stderr, exitCode };
}

describe.skipIf(process.getuid?.() !== 0)('power cuts', { timeout: TIMEOUT_MS }, () => {
  describe.each(FILE_SYSTEMS)('on %s', (fileSystem) => {
    const isWhole =
      SHORT_TURN === undefined
        ? IS_WHOLE_SWEEP
        : fileSystem === FILE_SYSTEMS[SHORT_TURN % FILE_SYSTEMS.length];
    const cuts = isWhole ? 100 : 8;

    it('lose no acknowledged write, amid snapshots, compaction and changes of members', async () => {
      const { summary, stderr, exitCode } = await cutPower(fileSystem, cuts);
      expect(exitCode, stderr).toBe(0);
      process.stdout.write(`${fileSystem}: ${JSON.stringify(summary)}\n`);
      expect(summary.cuts).toBeGreaterThanOrEqual(cuts);
      // A few cuts may all miss a snapshot or a command.
      const aims = isWhole ? ['cutsInSnapshots', 'cutsInChanges', 'cutsInStarts'] : [];
      for (const name of [...aims, 'changes', 'compactedIdx']) {
        expect(summary[name], name).toBeGreaterThan(0);
      }
    });

    it('lose writes if the nodes do not sync', async () => {
      const { summary, stderr, exitCode } = await cutPower(fileSystem, 20, '--sync', 'never');
      expect(summary.lostKeys, stderr).toBeGreaterThan(0);
      expect(exitCode).toBe(1);
    });
  });

  it('leave no loop device behind, even if their script is killed', async () => {
    const script = startCuts('ext4', 1_000);
    let hasCut = false;
    script.stderr.on('data', () => (hasCut = true));
    await until(() => hasCut, 'the first cut', 600_000);
    const isAttached = async () => (await execa`losetup --list`).stdout.includes(directory);
    expect(await isAttached()).toBe(true);
    script.kill('SIGKILL');
    await script;
    await until(async () => !(await isAttached()), 'the release of the loop devices');
  });
});
