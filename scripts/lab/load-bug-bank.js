/** Loads the bug bank outside Vitest, together with every source or test file that it imports. */

import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';

const BANK = resolve(import.meta.dirname, '../../test/bugbank');
const MODULES = ['mutants', 'mutant-plugin', 'seeds'];

/** A bundled module must still find the files beside its source. */
const keepLocation = {
  name: 'keep-location',
  transform: (code, path) =>
    code
      .replaceAll('import.meta.dirname', JSON.stringify(dirname(path)))
      .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(path).href)),
};

/** Bundles the bank into `directory`, which must be inside the repository to find its packages. */
export async function loadBugBank(directory) {
  await build({
    input: MODULES.map((name) => join(BANK, `${name}.ts`)),
    platform: 'node',
    external: /^[^./]/,
    plugins: [keepLocation],
    output: { dir: directory, entryFileNames: '[name].mjs', chunkFileNames: '[name]-[hash].mjs' },
  });
  const [{ MUTANTS }, { applyEdits }, { SEEDS }] = await Promise.all(
    MODULES.map((name) => import(pathToFileURL(join(directory, `${name}.mjs`)).href)),
  );
  return { MUTANTS, applyEdits, SEEDS };
}
