/**
 * Runs another program, the job, for as long as it has a lease: the lock of `omnikv lock`, or the
 * server of `omnikv dev`.
 *
 * Invariant: unless the command ends by itself, no process of the job is left when the lease is
 * released or can expire. This file covers a lost lease and a signal to stop, and job-guard.ts covers
 * the death of omnikv.
 */

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { constants } from 'node:os';

import { spawn, type ChildProcess } from '../../core/base/platform/node/without-execa.ts';
import { Alarm } from '../../core/client/coordination/alarm.ts';
import { realPorts } from '../../core/client/real-ports.ts';
import { machine } from '../../core/base/platform/machine.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { systemError } from '../../core/base/system-error.ts';
import { quoteForMessage } from '../terminal/output.ts';
import { GroupWitness } from './group-witness.ts';
import { spawnGuard, type JobGuard } from './job-guard.ts';
import {
  describeSharedGroup,
  JobProcesses,
  JOBS_VARIABLE,
  sendSignal,
  type Job,
} from './job-processes.ts';

const STOPPING = ['SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGHUP'] as const;
const INFORMING = ['SIGUSR1', 'SIGUSR2'] as const;
/** A terminal sends these to its whole foreground process group. */
const FROM_KEYBOARD: readonly string[] = ['SIGINT', 'SIGQUIT'];
/** The exit statuses that a shell uses for a command that is not found or not executable. */
const NOT_FOUND_STATUS = 127;
const NOT_EXECUTABLE_STATUS = 126;

export interface JobOptions {
  /** How long the job has to stop once its lease is lost. */
  readonly graceMs: number;
  /** How long other processes may outlive a command that was stopped, while the lease is held. */
  readonly killAfterMs: number;
  /** What happens to the other processes of a command that ends by itself. */
  readonly leftovers: 'stay' | 'end';
}

interface Lease {
  /** Aborts when the lease is lost. */
  readonly signal: AbortSignal;
  readonly isHeld: boolean;
}

/** `status` is what a shell reports, such as 128 plus the number of a fatal signal. */
export type ProcessEnd =
  | { readonly kind: 'exited'; readonly status: number; readonly signal: NodeJS.Signals | null }
  | { readonly kind: 'notStarted'; readonly status: number; readonly message: string };

/** Starts the guard of a job. The caller must close the result. */
export async function prepareJob(options: JobOptions): Promise<SupervisedJob> {
  const job = {
    token: randomUUID(),
    command: undefined,
    usualVariable: `HOME=${process.env.HOME ?? ''}`,
  };
  const guard = await spawnGuard(job).catch((error: unknown) => {
    if (error instanceof OmnikvError) throw error;
    throw systemError(error, 'starting /bin/sh, which ends the command if omnikv is killed');
  });
  return new SupervisedJob(job, guard, options);
}

export class SupervisedJob {
  readonly #job: Job;
  readonly #guard: JobGuard;
  readonly #options: JobOptions;
  /**
   * A command in a session of its own would lose the terminal. Within another job, it would also
   * leave that job.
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

  /** Resolves when the lease may be released. The signal handlers are installed before this returns. */
  async run(
    lease: Lease,
    command: readonly string[],
    variables: NodeJS.ProcessEnv,
  ): Promise<ProcessEnd> {
    for (const signal of STOPPING) process.on(signal, this.#onStopSignal);
    for (const signal of INFORMING) process.on(signal, this.#onOtherSignal);
    // Ctrl-Z would suspend this process, which keeps the lease, but not a job in another session.
    if (this.#hasOwnSession) process.on('SIGTSTP', ignore);
    else this.#witness = new GroupWitness();
    try {
      const child = this.#spawn(command, variables);
      if (child.pid === undefined) {
        const [error] = (await once(child, 'error')) as [NodeJS.ErrnoException];
        return notStarted(command[0]!, error);
      }
      lease.signal.addEventListener('abort', this.#onLost);
      if (lease.signal.aborted) this.#onLost();
      const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
      if (!lease.isHeld) this.#onLost();
      if (this.#isStopping || signal !== null || this.#options.leftovers === 'end')
        await this.#endRest();
      return { kind: 'exited', status: code ?? 128 + constants.signals[signal!], signal };
    } finally {
      lease.signal.removeEventListener('abort', this.#onLost);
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

  #spawn([file = '', ...args]: readonly string[], variables: NodeJS.ProcessEnv): ChildProcess {
    const env = {
      ...process.env,
      ...variables,
      [JOBS_VARIABLE]: `${process.env[JOBS_VARIABLE] ?? ''} ${this.#job.token}`.trim(),
    };
    const sharedGroup = this.#hasOwnSession ? undefined : describeSharedGroup();
    const child = spawn(file, args, { env, stdio: 'inherit', detached: this.#hasOwnSession });
    if (child.pid === undefined) return child;
    this.#target = this.#hasOwnSession ? -child.pid : child.pid;
    const job = {
      ...this.#job,
      sharedGroup,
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
    this.#killWithin(this.#options.graceMs);
    if (!this.#isTerminated) this.#terminate();
  };

  /** Ends the processes that have outlived the command. */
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

function notStarted(file: string, error: NodeJS.ErrnoException): ProcessEnd {
  const isMissing = error.code === 'ENOENT';
  const reason = isMissing ? 'not found' : (error.code ?? error.message);
  return {
    kind: 'notStarted',
    status: isMissing ? NOT_FOUND_STATUS : NOT_EXECUTABLE_STATUS,
    message: `cannot run ${quoteForMessage(file)}: ${reason}`,
  };
}

function ignore(): void {
  // A listener replaces the default action of the signal.
}
