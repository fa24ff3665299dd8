/**
 * Runs the tests that CI lacks, with fixed seeds. Without arguments it runs every part.
 *
 * npm run test:release -- simulator backups
 */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';

import { inRoot } from '../build/files.js';
import { PARTS } from './parts.js';
import { providePrograms } from './programs.js';

const USAGE = 64;
const UNAVAILABLE = 69;
const run = execa({ cwd: inRoot('.'), stdio: 'inherit', reject: false });

function exit(status, lines) {
  process.stderr.write(`${lines.join('\n')}\n`);
  process.exit(status);
}

/** Leaves the files that .ci/summary.js reads. */
async function runPart(name, path, results) {
  const { sweeps, words } = PARTS[name];
  const env = { PATH: path, OMNIKV_SWEEPS: sweeps, OMNIKV_PROPERTY_SEED: '1' };
  const report = `--outputFile.json=${join(results, `${name}.json`)}`;
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--reporter=default', '--reporter=json'];
  const { exitCode, signal, durationMs } = await run('node', [...vitest, report, ...words], {
    env,
  });
  writeFileSync(join(results, `${name}.step`), `${exitCode ?? signal} ${durationMs / 1_000}`);
}

const known = Object.keys(PARTS);
const names = process.argv.length > 2 ? process.argv.slice(2) : known;
const unknown = names.find((name) => !known.includes(name));
if (unknown !== undefined) exit(USAGE, [`${unknown} is no part. The parts: ${known.join(', ')}`]);

const provided = new Map();
for (const name of names) provided.set(name, await providePrograms(PARTS[name].programs));
const missing = new Set([...provided.values()].flatMap((each) => each.missing));
if (missing.size > 0) exit(UNAVAILABLE, [...missing]);
await run('node', ['scripts/redis-clients.js', '--python'], { reject: true });

const results = mkdtempSync(join(tmpdir(), 'omnikv-release-'));
for (const [name, { path }] of provided) await runPart(name, path, results);
process.exitCode = (await run('node', ['.ci/summary.js', results])).exitCode ?? 1;
rmSync(results, { recursive: true });
