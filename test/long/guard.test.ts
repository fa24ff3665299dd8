/**
 * The guard of a data directory under contention (D36): twenty seconds, six processes, both adapters,
 * and many that die while they hold it.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';

import { fightForGuard } from '../support/guard-fight.ts';

it('a data directory never has two holders', async () => {
  const directory = mkdtempSync(`${tmpdir()}/omnikv-guard-`);
  try {
    const report = await fightForGuard({
      directory,
      adapters: ['named', 'named', 'named', 'named', 'linux', 'linux'],
      durationMs: 20_000,
    });
    expect(report).toMatchObject({ twoAtOnce: 0, errors: '' });
    expect(report.killed).toBeGreaterThan(0);
  } finally {
    rmSync(directory, { recursive: true });
  }
});
