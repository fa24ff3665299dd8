/** Writes the declarations of the public API to dist/types/, once for each module format. */

import { execa } from 'execa';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { LIBRARY } from './bundles.js';
import { inRoot, writeOutput } from './files.js';

export const TSC = inRoot('node_modules/typescript-native/bin/tsc');
const RELATIVE_IMPORT = /(?:from |import\()['"](\.[^'"]+)\.js['"]/g;

export async function writeDeclarations() {
  await execa(process.execPath, [TSC, '--project', inRoot('tsconfig.build.json'), '--noCheck']);
  const entries = Object.values(LIBRARY).map((path) => path.replace(/^src\/(.*)ts$/, '$1d.ts'));
  // The set grows during the loop, until it holds every declaration that an entry point needs.
  const paths = new Set(entries);
  for (const path of paths) {
    const text = readFileSync(inRoot('build/types', path), 'utf8');
    writeOutput(`dist/types/esm/${path}`, text);
    writeOutput(`dist/types/cjs/${path}`, text);
    for (const [, from] of text.matchAll(RELATIVE_IMPORT)) {
      paths.add(join(dirname(path), `${from}.d.ts`));
    }
  }
  // TypeScript reads a declaration's module format from the nearest package.json.
  writeOutput('dist/types/cjs/package.json', '{ "type": "commonjs" }\n');
}
