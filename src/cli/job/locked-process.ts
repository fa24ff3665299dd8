/**
 * Runs another program, the job, for as long as a lock is held.
 *
 * Invariant: unless the command ends by itself, no process of the job is left when the lock is
 * released or can expire. This file covers a lost lock and a signal to stop, and job-guard.ts covers
 * the death of omnikv.
 */

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { constants } from 'node:os';

import { spawn, type ChildProcess } from '../../core/io/platform/node/without-execa.js';
import { Alarm } from '../../core/runtime/client/coordination/alarm.js';
import type { Lock } from '../../core/runtime/client/kv/kv.js';
import { realPorts } from '../../core/runtime/client/real-ports.js';
import { machine } from '../../core/io/platform/machine.js';
import { OmnikvError } from '../../core/base/errors.js';
import { systemError } from '../../core/base/system-error.js';
import { GroupWitness } from './group-witness.js';
import { spawnGuard, type JobGuard } from './job-guard.js';
import { JobProcesses, JOBS_VARIABLE, sendSignal, type Job } from './job-processes.js';

const STOPPING = ['SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGHUP'] as const;
const INFORMING = ['SIGUSR1', 'SIGUSR2'] as const;
/** A terminal sends these to its whole foreground process group. */
const FROM_KEYBOARD: readonly string[] = ['SIGINT', 'SIGQUIT'];
/**
 * A lost lock is reported a tenth of the TTL before it can expire. The job may use half of that to
 * stop, and the other half is for killing it.
 */
const GRACE_SHARE = 0.05;

export interface JobOptions {
  readonly ttlMs: number;
  /** How long other processes may outlive a command that was stopped, while the lock is held. */
  readonly killAfterMs: number;
}

export type ProcessEnd =
  /** `status` is what a shell reports: 128 plus the number of a fatal signal. */
  | { readonly kind: 'exited'; readonly status: number }
  | { readonly kind: 'notStarted'; readonly error: NodeJS.ErrnoException };

/** Starts the guard of a job. The caller must close the result. */
export async function prepareJob(options: JobOptions): Promise<LockedJob> {
  const job = {
    token: randomUUID(),
    command: undefined,
    usualVariable: `HOME=${process.env.HOME ?? ''}`,
  };
  const guard = await spawnGuard(job).catch((error: unknown) => {
    if (error instanceof OmnikvError) throw error;
    throw systemError(error, 'starting /bin/sh, which ends the command if omnikv is killed');
  });
  return new LockedJob(job, guard, options);
}

export class LockedJob {
  readonly #job: Job;
  readonly #guard: JobGuard;
  readonly #options: JobOptions;
  /**
   * A command in a session of its own would lose the terminal. Under another `omnikv lock`, it would
   * also leave the job of that lock.
   */
  readonly #hasOwnSession = !process.stdin.isTTY && process.env[JOBS_VARIABLE] === undefined;
  readonly #killAlarm = new Alarm(realPorts, () => this.#kill());
  #witness: GroupWitness | undefined;
  #processes: JobProcesses | undefined;
  /** The command's pid, or its negated process group. */
  #target: number | undefined;
  #isStopping = false;
  #isTerminated = false;
  #isOverdue = false;

  constructor(job: Job, guard: JobGuard, options: JobOptions) {
    this.#job = job;
    this.#guard = guard;
    this.#options = options;
  }

  /** Resolves when the lock may be released. The signal handlers are installed before this returns. */
  async run(lock: Lock, command: readonly string[]): Promise<ProcessEnd> {
    for (const signal of STOPPING) process.on(signal, this.#onStopSignal);
    for (const signal of INFORMING) process.on(signal, this.#onOtherSignal);
    // Ctrl-Z would suspend this process, which renews the lock, but not a job in another session.
    if (this.#hasOwnSession) process.on('SIGTSTP', ignore);
    else this.#witness = new GroupWitness();
    try {
      const child = this.#spawn(lock, command);
      if (child.pid === undefined) {
        const [error] = (await once(child, 'error')) as [NodeJS.ErrnoException];
        return { kind: 'notStarted', error };
      }
      lock.signal.addEventListener('abort', this.#onLost);
      if (lock.signal.aborted) this.#onLost();
      const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
      if (!lock.isHeld) this.#onLost();
      if (this.#isStopping || signal !== null) await this.#endRest();
      return { kind: 'exited', status: code ?? 128 + constants.signals[signal!] };
    } finally {
      lock.signal.removeEventListener('abort', this.#onLost);
      for (const signal of STOPPING) process.removeListener(signal, this.#onStopSignal);
      for (const signal of INFORMING) process.removeListener(signal, this.#onOtherSignal);
      process.removeListener('SIGTSTP', ignore);
      this.#killAlarm.clear();
      this.#witness?.close();
    }
  }

  /** Dismisses the guard, so that processes which a finished command has left behind stay alive. */
  close(): void {
    this.#guard.dismiss();
  }

  #spawn(lock: Lock, [file = '', ...args]: readonly string[]): ChildProcess {
    const env = {
      ...process.env,
      OMNIKV_LOCK_NAME: lock.name,
      OMNIKV_LOCK_FENCE: String(lock.fence),
      [JOBS_VARIABLE]: `${process.env[JOBS_VARIABLE] ?? ''} ${this.#job.token}`.trim(),
    };
    const child = spawn(file, args, { env, stdio: 'inherit', detached: this.#hasOwnSession });
    if (child.pid === undefined) return child;
    this.#target = this.#hasOwnSession ? -child.pid : child.pid;
    const job = {
      ...this.#job,
      command: machine.processList.describeChild(child.pid, this.#hasOwnSession),
    };
    this.#guard.watch(job, this.#target);
    this.#processes = new JobProcesses(job);
    return child;
  }

  readonly #onStopSignal = (signal: NodeJS.Signals): void => {
    this.#isStopping = true;
    if (signal === 'SIGTERM') this.#terminate();
    else if (this.#witness === undefined || !FROM_KEYBOARD.includes(signal))
      this.#processes?.signal(signal);
    else {
      void this.#witness.wasGroupSignalled().then((hasArrived) => {
        if (!hasArrived) this.#processes?.signal(signal);
      });
    }
  };

  readonly #onOtherSignal = (signal: NodeJS.Signals): void => {
    if (this.#target !== undefined) sendSignal(this.#target, signal);
  };

  readonly #onLost = (): void => {
    this.#isStopping = true;
    this.#killWithin(GRACE_SHARE * this.#options.ttlMs);
    if (!this.#isTerminated) this.#terminate();
  };

  /** Ends the processes that have outlived a command that was stopped or killed. */
  async #endRest(): Promise<void> {
    this.#killWithin(this.#options.killAfterMs);
    // A shell starts its background processes with SIGINT and SIGQUIT ignored.
    if (!this.#isTerminated) this.#terminate();
    await this.#processes?.ended(() => this.#isOverdue);
  }

  #terminate(): void {
    this.#isTerminated = true;
    // A suspended process could not handle SIGTERM.
    this.#processes?.signal('SIGTERM', 'SIGCONT');
  }

  #killWithin(delayMs: number): void {
    this.#killAlarm.set(Math.min(this.#killAlarm.atMs, realPorts.clock.nowMs() + delayMs));
  }

  #kill(): void {
    this.#isOverdue = true;
    // The second pass finds the children that were forked during the first.
    for (let pass = 0; pass < 2; pass++) this.#processes?.signal('SIGKILL');
  }
}

function ignore(): void {
  // A listener replaces the default action of the signal.
}
