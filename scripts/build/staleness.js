/** Tells whether a source is newer than the last build. */

import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** The build writes this file last. */
const MANIFEST = 'oclif.manifest.json';
const OUTPUTS = [MANIFEST, 'dist'];
const SOURCES = [
  'src',
  'examples/key-value',
  'scripts/build',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'tsconfig.build.json',
  'tsconfig.page.json',
];

function newestMs(path) {
  const status = statSync(path);
  if (!status.isDirectory()) return status.mtimeMs;
  const names = readdirSync(path).filter((name) => name !== 'node_modules');
  return Math.max(status.mtimeMs, ...names.map((name) => newestMs(join(path, name))));
}

/** The working directory must be the root of the checkout. */
export function isStale() {
  if (!OUTPUTS.every((path) => existsSync(path))) return true;
  return Math.max(...SOURCES.map(newestMs)) > statSync(MANIFEST).mtimeMs;
}
