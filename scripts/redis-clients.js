/** Installs the Redis libraries in test/redis-clients/, unless they are up to date. */

import { statSync } from 'node:fs';
import { execa } from 'execa';

import { inRoot } from './build/files.js';

const cwd = inRoot('test/redis-clients');
const changedAt = (path) => statSync(`${cwd}/${path}`, { throwIfNoEntry: false })?.mtimeMs ?? 0;

if (changedAt('node_modules/.package-lock.json') < changedAt('package-lock.json')) {
  const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline'];
  // Standard output belongs to the command that needs the libraries.
  await execa('npm', ['ci', ...flags], { cwd, stdio: ['ignore', 2, 2] });
}
