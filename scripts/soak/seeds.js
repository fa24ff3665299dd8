/**
 * Searches for bugs with new seeds until its time is up: in the simulator, the properties and the
 * decoders. It runs every step at least once, and finishes the one that has begun.
 * Each step prints the command that repeats it.
 *
 * npm run soak -- seeds --minutes 30
 */

import { randomInt } from 'node:crypto';
import { execa } from 'execa';

import { inRoot } from '../build/files.js';
import { readOptions } from '../support/options.js';

const PROPERTY_FILES = `$(git grep -l "from 'fast-check'" 'test/*.test.ts')`;
const STEPS = [
  (seed) => `node bin/run.js simulate --seeds 100 --first ${seed}`,
  (seed) =>
    `OMNIKV_PROPERTY_SEED=${seed} npx vitest run --project pure --project slow ${PROPERTY_FILES}`,
  (seed) => `node bin/run.js simulate --seeds 200 --for 3s --first ${seed}`,
  (seed) => `node scripts/soak/fuzz.js --frames 200000 --seed ${seed}`,
];

const { minutes } = readOptions({ minutes: 30 });
const run = execa({ cwd: inRoot('.'), stdio: 'inherit', shell: true });
await run('npm run -s build');
const endMs = performance.now() + minutes * 60_000;
let count = 0;
while (count < STEPS.length || performance.now() < endMs) {
  const command = STEPS[count++ % STEPS.length](randomInt(2 ** 31));
  process.stdout.write(`$ ${command}\n`);
  if ((await run(command, { reject: false })).failed) {
    process.stderr.write(`This step failed: ${command}\n`);
    process.exit(1);
  }
}
process.stdout.write(`${count} steps found no failure\n`);
