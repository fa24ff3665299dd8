/** Loads the bug bank outside Vitest. */

import { bundleTests } from './bundle-tests.js';

const MODULES = ['bugbank/mutants', 'bugbank/mutant-plugin', 'bugbank/seeds'];

/** Bundles the bank into `directory`, which must be inside the repository to find its packages. */
export async function loadBugBank(directory) {
  const urls = await bundleTests(MODULES, directory);
  const [{ MUTANTS }, { applyEdits }, { SEEDS, isWorthRecording }] = await Promise.all(
    urls.map((url) => import(url)),
  );
  return { MUTANTS, applyEdits, SEEDS, isWorthRecording };
}
