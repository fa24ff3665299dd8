/**
 * The version of the program, from the one place that states it.
 */

import { readFileSync } from 'node:fs';

import { packagePath } from '../package-path.js';

export function readVersion(): string {
  const manifest = JSON.parse(readFileSync(packagePath('package.json'), 'utf8')) as {
    version: string;
  };
  return manifest.version;
}
