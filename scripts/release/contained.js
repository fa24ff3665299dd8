/**
 * Runs a command, and then ends every process that the command has left behind.
 *
 * node contained.js RESET PROGRAM ARGUMENT...
 *
 * Start it in a session of its own, with a pipe as its input. When that pipe closes, as it does even
 * if the release check is killed, the command is interrupted. If RESET is not empty, the command's
 * processes may outlive it, and RESET is the shell command that removes them after an interruption.
 */

import { spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 100;
/** Scripts get this long to remove their own files and mounts. */
const GRACE_MS = 10_000;
const INTERRUPTED = 130;
/** The name is unique, not the value, so that a nested run keeps the outer mark. */
const MARK = `OMNIKV_CHECK_${randomBytes(8).toString('hex')}`;

/** Neither sign is enough: a node leaves the session, and Redis overwrites its environment. */
function isOurs(pid) {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    const [state, , , session] = stat.split(') ').at(-1).split(' ');
    if (state === 'Z' || pid === process.pid) return false;
    if (Number(session) === process.pid) return true;
    return readFileSync(`/proc/${pid}/environ`, 'latin1').includes(MARK);
  } catch {
    // The process has exited, or belongs to another user.
    return false;
  }
}

/** Returns whether there was a process to signal. */
function signalAll(signal) {
  const pids = readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid > 0 && isOurs(pid));
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch (error) {
      if (error.code !== 'ESRCH') throw error;
    }
  }
  return pids.length > 0;
}

async function endAll() {
  // As with Ctrl-C, only this process group gets the signal, so the reapers of test clusters can still work.
  process.kill(-process.pid, 'SIGINT');
  const deadlineMs = performance.now() + GRACE_MS;
  while (signalAll(performance.now() < deadlineMs ? 0 : 'SIGKILL')) await sleep(POLL_MS);
}

const [reset, program, ...words] = process.argv.slice(2);
const interruption = new Promise((resolve) => {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => resolve());
  process.stdin.on('close', () => resolve()).resume();
});
const env = { ...process.env, [MARK]: '1' };
const child = spawn(program, words, { env, stdio: ['ignore', 'inherit', 'inherit'] });
const exit = once(child, 'exit').then(([status]) => status ?? 1);
const status = await Promise.race([exit, interruption]);
if (status === undefined || reset === '') await endAll();
if (status === undefined && reset !== '') spawnSync(reset, { shell: true, stdio: 'ignore' });
process.exit(status ?? INTERRUPTED);
