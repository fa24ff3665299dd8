/**
 * Runs the files of deploy/ under a real Docker, Kubernetes and systemd, in the lab that
 * scripts/kubernetes/README.md describes.
 *
 * npm run check:kubernetes [-- [--keep] [--build] DRILL...]
 *
 * --keep leaves the lab running. The next run then uses its images, unless it has --build.
 */

import { rmSync } from 'node:fs';
import { execa } from 'execa';

import { inRoot } from './build/files.js';
import { DRILLS, HOST_DRILLS } from './kubernetes/drills/index.js';
import { PACKAGES } from './kubernetes/hosts.js';

const USAGE = 64;
const UNAVAILABLE = 69;

const attempt = execa({ stdio: ['ignore', 'inherit', 'inherit'], reject: false });
const lab = (...words) => attempt(inRoot('scripts/kubernetes/lab/lab'), words);

/** The packages never leave this machine, so the fastest compression is enough. */
function buildPackages() {
  rmSync(PACKAGES, { recursive: true, force: true });
  const flags = ['--out', PACKAGES, '--compression', '1'];
  return attempt(process.execPath, [inRoot('scripts/package/main.ts'), ...flags]);
}

function exit(status, line) {
  process.stderr.write(`${line}\n`);
  process.exit(status);
}

const words = process.argv.slice(2);
const known = Object.keys(DRILLS);
const named = words.filter((word) => !['--keep', '--build'].includes(word));
const unknown = named.find((name) => !known.includes(name));
if (unknown !== undefined) exit(USAGE, `${unknown} is no drill. The drills: ${known.join(', ')}`);
if (process.getuid?.() !== 0) exit(UNAVAILABLE, 'The drills need root on Linux.');

// Ctrl-C ends the running step, and the lab must still be taken down after that.
process.on('SIGINT', () => undefined);
const chosen = named.length > 0 ? named : known;
const needsImages = chosen.some((name) => !(name in HOST_DRILLS));
const isNew = (await lab('is-up')).failed;
const lacksDocker = needsImages && (isNew || (await lab('is-on', 'docker')).failed);
const build = lacksDocker || (needsImages && words.includes('--build')) ? ['--build'] : [];
const steps = [
  chosen.some((name) => name in HOST_DRILLS) && buildPackages,
  (isNew || lacksDocker) && (() => lab('install', ...(needsImages ? [] : ['hosts']))),
  isNew && (() => lab('up')),
  lacksDocker && (() => lab('docker')),
  () => lab('run', 'node', inRoot('scripts/kubernetes/run-drills.js'), ...build, ...chosen),
];
for (const step of steps.filter(Boolean)) {
  if (!(await step()).failed) continue;
  process.exitCode = 1;
  break;
}
if (!words.includes('--keep')) await lab('down');
