/** Starts, inspects and stops the processes of measured systems. Tests and scripts use this too. */

import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const READY_TIMEOUT_MS = 30_000;
const READY_POLL_MS = 20;
const STOP_TIMEOUT_MS = 5_000;

export function startProcess(
  command: string,
  args: readonly string[],
  logPath: string,
  options: SpawnOptions = {},
): ChildProcess {
  const log = openSync(logPath, 'a');
  try {
    return spawn(command, args, { ...options, stdio: ['ignore', log, log] });
  } finally {
    closeSync(log);
  }
}

export async function stopProcess(
  child: ChildProcess,
  signal: NodeJS.Signals = 'SIGTERM',
): Promise<void> {
  // Ctrl-C signals the whole process group, so the child may have exited already.
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = once(child, 'exit');
  child.kill(signal);
  const timer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
  await ended;
  clearTimeout(timer);
}

export async function stopAll(
  children: readonly ChildProcess[],
  signal?: NodeJS.Signals,
): Promise<void> {
  await Promise.all(children.map((child) => stopProcess(child, signal)));
}

/** The resident memory of a process, in MB of 10^6 bytes. */
export function residentMb(osPid: number): number {
  const status = readFileSync(`/proc/${osPid}/status`, 'utf8');
  return (Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]) * 1_024) / 1e6;
}

/** The CPU time of all threads of these processes. Linux reports it in units of 10 ms. */
export function cpuMsOf(osPids: readonly number[]): number {
  return osPids.reduce((sum, osPid) => {
    const fields = readFileSync(`/proc/${osPid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
    return sum + 10 * (Number(fields[11]) + Number(fields[12]));
  }, 0);
}

/** Repeats `attempt` until it returns true. Its last error becomes the cause of a timeout. */
export async function untilReady(
  what: string,
  attempt: () => Promise<boolean>,
  timeoutMs = READY_TIMEOUT_MS,
  pollMs = READY_POLL_MS,
): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  let cause: unknown;
  while (performance.now() < deadlineMs) {
    try {
      if (await attempt()) return;
    } catch (error) {
      cause = error;
    }
    await sleep(pollMs);
  }
  throw new Error(`${what} was not ready within ${timeoutMs / 1_000} s`, { cause });
}
