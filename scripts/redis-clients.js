/**
 * Installs Jest and the Redis libraries in test/redis-clients/, unless they are up to date: those for
 * Node, and with `--python` also those for Python, in a virtual environment.
 */

import { rmSync, statSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';

import { inRoot } from './build/files.js';

const cwd = inRoot('test/redis-clients');
/** Every tool of the repository ignores node_modules. */
const VENV = 'node_modules/.venv';
const REQUIREMENTS = 'python/requirements.txt';
const HAS_VENV = 'import ensurepip, sys; assert sys.version_info >= (3, 15)';

const changedAt = (path) => statSync(`${cwd}/${path}`, { throwIfNoEntry: false })?.mtimeMs ?? 0;
// Standard output belongs to the command that needs the libraries.
const run = execa({ cwd, stdio: ['ignore', 2, 2] });

async function installPythonLibraries() {
  if ((await execa('python3', ['-c', HAS_VENV], { reject: false })).failed) {
    process.stderr.write('Python 3.15 with venv is missing, so its libraries are not tested.\n');
    return;
  }
  rmSync(`${cwd}/${VENV}`, { recursive: true, force: true });
  await run('python3', ['-m', 'venv', VENV]);
  const flags = ['--quiet', '--disable-pip-version-check', '--no-deps', '--only-binary', ':all:'];
  await run(`${VENV}/bin/python`, ['-m', 'pip', 'install', ...flags, '-r', REQUIREMENTS]);
  writeFileSync(`${cwd}/${VENV}/installed`, '');
}

if (changedAt('node_modules/.package-lock.json') < changedAt('package-lock.json')) {
  await run('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline']);
  // Vitest's cached modules contain the paths of the libraries' entry points, which an update can
  // change. Vitest itself watches only the lock file at the root.
  await run('vitest', ['--clearCache'], { cwd: inRoot('.'), preferLocal: true });
}
if (process.argv.includes('--python') && changedAt(`${VENV}/installed`) < changedAt(REQUIREMENTS)) {
  await installPythonLibraries();
}
