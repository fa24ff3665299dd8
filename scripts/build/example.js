/** The package has the tutorial's example compiled, because Node runs no TypeScript in node_modules. */

import { readFile } from 'node:fs/promises';
import { transformSync } from 'rolldown/utils';

import { inRoot, sourcesIn, writeOutput } from './files.js';

const OPTIONS = { tsconfig: false, target: 'es2025', typescript: { onlyRemoveTypeImports: true } };

export async function writeExample() {
  for (const path of sourcesIn('examples/key-value')) {
    const { code, errors } = transformSync(path, await readFile(inRoot(path), 'utf8'), OPTIONS);
    if (errors.length > 0) throw new AggregateError(errors, `cannot compile ${path}`);
    writeOutput(`dist/${path.replace(/ts$/, 'js')}`, code);
  }
}
