/** Finds and runs the programs of flows in other languages. Each reads its server from REDIS_URL. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { execa, execaSync } from 'execa';

export const OMNIKV = [process.execPath, join(import.meta.dirname, '../../bin/run.js')];

export const succeeds = (program, ...args) => !execaSync(program, args, { reject: false }).failed;

export const HAS_REDIS_CLI = succeeds('redis-cli', '--version');
/** Debian's package installs the library for the system's Python only. */
export const PYTHON = ['/usr/bin/python3', 'python3'].find((name) =>
  succeeds(name, '-c', 'import redis'),
);

/** scripts/redis-clients.js creates this virtual environment. */
const VENV = join(import.meta.dirname, 'node_modules/.venv');
export const VENV_PYTHON = join(VENV, 'bin/python');
export const LACKS_VENV = !existsSync(join(VENV, 'installed')) && 'Python 3.15 with venv';

const REPORTED_CHARACTERS = 4_000;

function start(clients, [program, ...args], env) {
  return execa(program, args, {
    cwd: import.meta.dirname,
    env: { REDIS_URL: clients.url, PYTHONPATH: 'python', PYTHONDONTWRITEBYTECODE: '1', ...env },
    all: true,
    reject: false,
    // SIGKILL would leave the children of a worker running.
    forceKillAfterDelay: 60_000,
  });
}

const errorOf = ({ shortMessage = 'A program exited early', all }) =>
  new Error(`${shortMessage}\n${all.slice(-REPORTED_CHARACTERS)}`);

/** Starts a program that must keep running until the clients close. */
export function startService(clients, command, env) {
  const child = start(clients, command, env);
  let isClosing = false;
  const exited = child.then((result) => isClosing || clients.errors.push(errorOf(result)));
  clients.onClose(async () => {
    isClosing = true;
    child.kill();
    await exited;
  });
}

/**
 * Starts a program that runs one round for each line of its input, and then prints that line.
 * Returns a function that runs a round. The program must exit with status 0 when its input ends.
 */
export function startRounds(clients, command, env) {
  const child = start(clients, command, env);
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  clients.onClose(async () => {
    child.stdin.end();
    const result = await child;
    if (result.failed) throw errorOf(result);
  });
  return async (line) => {
    child.stdin.write(`${line}\n`);
    if ((await lines.next()).value === line) return;
    child.stdin.end();
    throw errorOf(await child);
  };
}
