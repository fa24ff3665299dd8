/**
 * Ends a job if omnikv dies while the job runs, as it does after SIGKILL.
 *
 * A shell reads from a pipe that only omnikv holds. If the pipe closes before omnikv has dismissed
 * the shell, the shell suspends the command at once, and executes kill-job.ts, which finds and kills
 * all processes of the job. The lock then expires by its TTL. The shell has a session of its own,
 * so that a signal to omnikv's process group does not reach it.
 */

import { once } from 'node:events';

import { spawn } from '../../core/base/platform/node/without-execa.ts';
import { deferredProgram, EXEC_PROGRAM } from '../../core/base/platform/programs/own-programs.ts';
import type { Job } from './job-processes.ts';

/** The paths are variables, so that `pkill -f omnikv` does not match the shell. */
const SCRIPT = `trap '' HUP INT TERM
if read -r target described; then
  read -r dismissal && exit
  JOB=$described
  kill -s STOP -- "$target"
fi
${EXEC_PROGRAM} "$JOB"`;

const INHERITED = /^(?:PATH|LD_LIBRARY_PATH|OMNIKV_.*)$/;

export interface JobGuard {
  /** `target` is the command's pid, or its negated process group. */
  watch(job: Job, target: number): void;
  /** Makes the guard exit without touching the job. */
  dismiss(): void;
}

/** Call this before the command starts. Rejects if the guard cannot be started. */
export async function spawnGuard(unstarted: Job): Promise<JobGuard> {
  const inherited = Object.entries(process.env).filter(([name]) => INHERITED.test(name));
  const shell = spawn('/bin/sh', ['-c', SCRIPT], {
    cwd: '/',
    detached: true,
    env: {
      ...Object.fromEntries(inherited),
      ...(await deferredProgram('dist/esm/kill-job.js')),
      JOB: JSON.stringify(unstarted),
    },
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  await once(shell, 'spawn');
  shell.stdin.on('error', () => undefined);
  return {
    watch: (job, target) => void shell.stdin.write(`${target} ${JSON.stringify(job)}\n`),
    // If the command never started, the shell expects two more lines.
    dismiss: () => void shell.stdin.end('\n\n'),
  };
}
