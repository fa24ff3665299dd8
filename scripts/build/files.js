/** File helpers for the build. Every path is relative to the repository's root. */

import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

export const inRoot = (...paths) => resolve(import.meta.dirname, '../..', ...paths);

/** The TypeScript files in a folder and its subfolders, without installed packages. */
export function sourcesIn(folder) {
  return readdirSync(inRoot(folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : sourcesIn(path);
    return /(?<!\.d)\.ts$/.test(path) ? [path] : [];
  });
}

export function writeOutput(path, text) {
  mkdirSync(dirname(inRoot(path)), { recursive: true });
  writeFileSync(inRoot(path), text);
}

export function removeOutputs() {
  for (const path of ['oclif.manifest.json', 'dist']) {
    rmSync(inRoot(path), { recursive: true, force: true });
  }
}
