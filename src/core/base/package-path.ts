/** Locates the files that ship with omnikv, whether this code runs from src/ or from a bundle. */

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { assert } from './assert.js';

let root: string | undefined;

/** Returns the absolute form of a path that is relative to omnikv's package.json. */
export function packagePath(path: string): string {
  root ??= findRoot(dirname(fileURLToPath(import.meta.url)));
  return join(root, path);
}

/** Reads omnikv's version from package.json. */
export function readVersion(): string {
  const manifest = readFileSync(packagePath('package.json'), 'utf8');
  return (JSON.parse(manifest) as { version: string }).version;
}

function findRoot(directory: string): string {
  if (existsSync(join(directory, 'package.json'))) return directory;
  const parent = dirname(directory);
  assert(parent !== directory, "cannot find omnikv's package.json");
  return findRoot(parent);
}
