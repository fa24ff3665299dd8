/**
 * A worker of scripts/bugbank.js. It simulates one mutant with consecutive seeds until a run fails
 * that passes without the mutation, and prints the result as one line of JSON.
 *
 * Arguments: the directories of the mutant and of the unchanged source, the most seeds and the most
 * minutes to spend, and the first seed.
 */

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const [mutantPlace, sourcePlace, capText, minutesText, firstSeedText] = process.argv.slice(2);

async function simulatorAt(place) {
  const file = join(place, 'src/core/services/gateway-simulator/index.js');
  const { simulateSeed } = await import(pathToFileURL(file).href);
  return simulateSeed;
}

/** Returns the violation that the run found, or undefined if it passed. */
async function violationOf(simulate, seed) {
  try {
    const { verdict } = await simulate({ seed });
    return verdict.kind === 'passed' ? undefined : verdict;
  } catch (error) {
    return { name: String(error?.name), message: String(error?.message) };
  }
}

const mutated = await simulatorAt(mutantPlace);
const source = await simulatorAt(sourcePlace);
const endsAtMs = Date.now() + Number(minutesText) * 60_000;

async function hunt() {
  let tried = 0;
  for (let seed = BigInt(firstSeedText); tried < Number(capText) && Date.now() < endsAtMs; seed++) {
    tried += 1;
    const violation = await violationOf(mutated, seed);
    if (violation === undefined || (await violationOf(source, seed)) !== undefined) continue;
    const { name, message } = violation;
    return { kind: 'killed', tried, seed: String(seed), name, message };
  }
  return { kind: 'survived', tried };
}

process.stdout.write(`${JSON.stringify(await hunt())}\n`);
