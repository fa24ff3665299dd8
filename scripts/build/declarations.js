/** Writes the declarations of the public API to dist/types/, once for each module format. */

import { execa } from 'execa';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { LIBRARY } from './bundles.js';
import { inRoot, writeOutput } from './files.js';

export const TSC = inRoot('node_modules/typescript-native/bin/tsc');
const RELATIVE_IMPORT = /(?<=(?:from |import\()['"])(\.[^'"]+)\.ts(?=['"])/g;

export async function writeDeclarations() {
  using all = mkdtempDisposableSync(join(tmpdir(), 'omnikv-types-'));
  const project = inRoot('tsconfig.build.json');
  await execa(process.execPath, [TSC, '--project', project, '--noCheck', '--outDir', all.path]);
  const entries = Object.values(LIBRARY).map((path) => path.replace(/^src\/(.*)ts$/, '$1d.ts'));
  // The set grows during the loop, until it holds every declaration that an entry point needs.
  const paths = new Set(entries);
  for (const path of paths) {
    const text = readFileSync(join(all.path, path), 'utf8');
    // Every version of TypeScript finds a declaration by the ending .js.
    const published = text.replace(RELATIVE_IMPORT, '$1.js');
    writeOutput(`dist/types/esm/${path}`, published);
    writeOutput(`dist/types/cjs/${path}`, published);
    for (const [, from] of text.matchAll(RELATIVE_IMPORT)) {
      paths.add(join(dirname(path), `${from}.d.ts`));
    }
  }
  // TypeScript reads a declaration's module format from the nearest package.json.
  writeOutput('dist/types/cjs/package.json', '{ "type": "commonjs" }\n');
}
