/**
 * Mirrors src/ and bench/ into build/ with the types removed. Scripts, benchmarks and the tests'
 * child processes import internal modules from there. The package does not contain build/.
 */

import { readFile } from 'node:fs/promises';
import { transformSync } from 'rolldown/utils';

import { inRoot, sourcesIn, writeOutput } from './files.js';

const OPTIONS = { tsconfig: false, target: 'es2023', typescript: { onlyRemoveTypeImports: true } };

export async function writeModules() {
  for (const path of ['src/core', 'src/cli', 'bench'].flatMap(sourcesIn)) {
    const { code, errors } = transformSync(path, await readFile(inRoot(path), 'utf8'), OPTIONS);
    if (errors.length > 0) throw new AggregateError(errors, `cannot compile ${path}`);
    writeOutput(`build/${path.replace(/ts$/, 'js')}`, code);
  }
}
