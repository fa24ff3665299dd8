/**
 * Mirrors src/ and bench/ into build/ with the types removed. Scripts, benchmarks and the tests'
 * child processes import internal modules from there. The package does not contain build/.
 */

import { readFile } from 'node:fs/promises';
import { transformSync } from 'rolldown/utils';

import { inRoot, sourcesIn, writeOutput } from './files.js';

const OPTIONS = { tsconfig: false, target: 'es2025', typescript: { onlyRemoveTypeImports: true } };

async function compile(path, folder) {
  const { code, errors } = transformSync(path, await readFile(inRoot(path), 'utf8'), OPTIONS);
  if (errors.length > 0) throw new AggregateError(errors, `cannot compile ${path}`);
  writeOutput(`${folder}/${path.replace(/ts$/, 'js')}`, code);
}

export async function writeModules() {
  for (const path of ['src/core', 'src/cli', 'bench'].flatMap(sourcesIn))
    await compile(path, 'build');
  // The package has the tutorial's example compiled, because Node runs no TypeScript in node_modules.
  for (const path of sourcesIn('examples/key-value')) await compile(path, 'dist');
}
