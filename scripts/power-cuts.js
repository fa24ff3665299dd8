/**
 * Cuts the power of a cluster on a real file system, again and again, and counts the acknowledged
 * writes that it loses. It needs root, loop devices, xfsprogs and the file system's mkfs.
 *
 * npm run soak -- power --file-system btrfs --cuts 100 --seed 7
 *
 * The rounds run in mount and process namespaces of their own. However this script ends, the kernel
 * then kills their processes, unmounts their file systems and frees their loop devices.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';

import { inRoot } from './build/files.js';
import { readOptions } from './support/options.js';

const USAGE = 64;
const UNAVAILABLE = 69;
const CHOICES = { 'file-system': ['ext4', 'xfs', 'btrfs'], sync: ['always', 'never'] };
const NAMESPACES = ['--mount', '--pid', '--mount-proc', '--fork', '--kill-child'];
/** The shell stays as process 1, because Node would not reap the nodes that commands leave behind. */
const INIT = ['bash', '-c', '"$@"; exit $?', 'init'];

function exit(status, message) {
  process.stderr.write(`${message}\n`);
  process.exit(status);
}

const seed = String(Date.now() % 1_000_000);
const options = readOptions({ 'file-system': 'ext4', cuts: 100, sync: 'always', seed });
for (const [flag, values] of Object.entries(CHOICES)) {
  if (!values.includes(options[flag]))
    exit(USAGE, `--${flag} must be one of ${values.join(', ')}.`);
}
if (options.cuts === 0) exit(USAGE, '--cuts must be at least 1.');
if (process.getuid?.() !== 0) exit(UNAVAILABLE, 'Power cuts need root on Linux, for loop devices.');

const directory = mkdtempSync(join(tmpdir(), 'omnikv-power-'));
const rounds = [process.execPath, inRoot('scripts/power-cuts/rounds.js'), JSON.stringify(options)];
const child = execa('setpriv', ['--pdeathsig=KILL', 'unshare', ...NAMESPACES, ...INIT, ...rounds], {
  env: { TMPDIR: directory },
  stdio: ['ignore', 'inherit', 'inherit'],
  reject: false,
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
  process.on(signal, () => child.kill('SIGKILL'));
const { exitCode, code, shortMessage } = await child;
rmSync(directory, { recursive: true });
if (code !== undefined) exit(UNAVAILABLE, shortMessage);
process.exitCode = exitCode ?? 130;
