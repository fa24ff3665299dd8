/** Reads the program's version from package.json. */

import { readFileSync } from 'node:fs';

import { packagePath } from '../package-path.js';

export function readVersion(): string {
  const manifest = JSON.parse(readFileSync(packagePath('package.json'), 'utf8')) as {
    version: string;
  };
  return manifest.version;
}
