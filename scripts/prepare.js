/**
 * npm runs this script after it installs a clone, before it packs or links one, and during an installation
 * from a git URL. The script builds the package.
 */

import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '..');
const has = (path) => existsSync(join(root, path));

/** Writes to standard error only, because standard output belongs to `npm pack --json`. */
function run(command, args) {
  execFileSync(command, args, { cwd: root, stdio: ['ignore', 2, 2] });
}

async function needsBuild() {
  // An unpacked tarball is already built, and lacks the build's scripts.
  if (!has('scripts/build')) return false;
  // A build first deletes dist/, from which the commands of a running cluster load their modules.
  // npm also runs this script when a project installs the clone by its path.
  if (!['link', 'install'].includes(process.env.npm_command)) return true;
  return (await import('./build/staleness.js')).isStale();
}

if (await needsBuild()) {
  // In a global installation from git, npm's inner `npm install` inherits --global and therefore
  // skips the build tools. These flags override whatever the outer command left in the environment.
  if (!has('node_modules/rolldown')) {
    const overrides = ['--global=false', '--location=project', '--dry-run=false', '--include=dev'];
    run('npm', ['ci', ...overrides, '--include=optional', '--ignore-scripts', '--no-audit']);
  }
  run(process.execPath, ['scripts/build/main.js']);
}
