/**
 * Runs the files of deploy/ under a real Docker, Kubernetes and systemd, in the lab that
 * scripts/kubernetes/README.md describes.
 *
 * npm run check:kubernetes [-- [--keep] [--build] DRILL...]
 *
 * --keep leaves the lab running. The next run then uses its images, unless it has --build.
 */

import { execa } from 'execa';

import { inRoot } from './build/files.js';
import { DRILLS } from './kubernetes/drills/index.js';

const USAGE = 64;
const UNAVAILABLE = 69;

const lab = (...words) =>
  execa(inRoot('scripts/kubernetes/lab/lab'), words, {
    stdio: ['ignore', 'inherit', 'inherit'],
    reject: false,
  });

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
const isNew = (await lab('is-up')).failed;
const build = isNew || words.includes('--build') ? ['--build'] : [];
const drills = [
  inRoot('scripts/kubernetes/run-drills.js'),
  ...build,
  ...(named.length > 0 ? named : known),
];
for (const step of [
  ...(isNew ? [['install'], ['up'], ['docker']] : []),
  ['run', 'node', ...drills],
]) {
  if (!(await lab(...step)).failed) continue;
  process.exitCode = 1;
  break;
}
if (!words.includes('--keep')) await lab('down');
