/** Compiles modules of test/ for use outside Vitest, with every source or test file that they import. */

import { basename, dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';

const TESTS = resolve(import.meta.dirname, '../../test');

/** A bundled module must still find the files beside its source. */
const keepLocation = {
  name: 'keep-location',
  transform: (code, path) =>
    code
      .replaceAll('import.meta.dirname', JSON.stringify(dirname(path)))
      .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(path).href)),
};

/**
 * Returns the URL of each compiled module. `modules` are paths below test/ without an extension, and
 * `directory` must be inside the repository to find its packages.
 */
export async function bundleTests(modules, directory) {
  await build({
    input: modules.map((path) => join(TESTS, `${path}.ts`)),
    platform: 'node',
    external: /^[^./]/,
    plugins: [keepLocation],
    output: { dir: directory, entryFileNames: '[name].mjs', chunkFileNames: '[name]-[hash].mjs' },
  });
  return modules.map((path) => pathToFileURL(join(directory, `${basename(path)}.mjs`)).href);
}
