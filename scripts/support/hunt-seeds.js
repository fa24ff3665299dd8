/**
 * A worker of scripts/bugbank.js. It simulates one mutant until a run fails, and prints the result as
 * one line of JSON.
 *
 * The argument is JSON with the bundle of the mutant, its features, the seed to try first, and the
 * most seeds and minutes to spend.
 */

import { pathToFileURL } from 'node:url';

const { file, features, recorded, cap, minutes } = JSON.parse(process.argv[2]);
const { simulateSeed } = await import(pathToFileURL(file).href);

/** Returns the violation that the run found, or undefined if it passed. */
async function violationOf(seed) {
  try {
    const { verdict } = await simulateSeed({ seed: BigInt(seed), features });
    return verdict.kind === 'passed' ? undefined : verdict;
  } catch (error) {
    return { name: String(error?.name), message: String(error?.message) };
  }
}

async function hunt() {
  const endsAtMs = Date.now() + minutes * 60_000;
  let tried = 0;
  for (const seed of new Set([recorded, ...Array.from({ length: cap }, (_, at) => at + 1)])) {
    if (Date.now() >= endsAtMs) break;
    tried += 1;
    const violation = await violationOf(seed);
    if (violation === undefined) continue;
    return { kind: 'killed', seed, name: violation.name, message: violation.message };
  }
  return { kind: 'survived', tried };
}

process.stdout.write(`${JSON.stringify(await hunt())}\n`);
