/** Rebuilds the package before tests that run it, if a source is newer than the last build. */

import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** The build writes this file last. */
const MANIFEST = 'oclif.manifest.json';
const OUTPUTS = [MANIFEST, 'dist', 'build'];
const SOURCES = [
  'src',
  'bench',
  'scripts/build',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'tsconfig.build.json',
  'tsconfig.page.json',
];

function newestMs(path: string): number {
  const status = statSync(path);
  if (!status.isDirectory()) return status.mtimeMs;
  const names = readdirSync(path).filter((name) => name !== 'node_modules');
  return Math.max(status.mtimeMs, ...names.map((name) => newestMs(join(path, name))));
}

function isStale(): boolean {
  if (!OUTPUTS.every((path) => existsSync(path))) return true;
  return Math.max(...SOURCES.map(newestMs)) > statSync(MANIFEST).mtimeMs;
}

export function setup(): void {
  if (isStale()) execFileSync(process.execPath, ['scripts/build/main.js'], { stdio: 'inherit' });
}
