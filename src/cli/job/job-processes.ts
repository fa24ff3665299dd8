/**
 * Finds and signals the processes of a job: the command of `lock` or `dev`, and all that it started.
 *
 * Usually the command leads a session, and the job is that session. At a terminal it must stay in
 * omnikv's session and process group, which it shares with processes that are not its own, such as
 * the rest of a pipeline. The job is then the command's descendants. One whose parent has exited is
 * recognised by a token in its environment.
 *
 * `ps`, which lists the processes on macOS, shows no sessions and no exact start times. An orphan
 * is then considered only if it has appeared in omnikv's process group since the command started.
 *
 * A process that starts a session of its own has detached itself, and is left alone.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { machine } from '../../core/base/platform/machine.ts';
import type { ListedProcess } from '../../core/base/platform/ports/processes.ts';

/** Lists the tokens of the jobs that a process belongs to. There are several if locks are nested. */
export const JOBS_VARIABLE = 'OMNIKV_LOCK_JOBS';

const MIN_POLL_MS = 5;
const MAX_POLL_MS = 100;

/** What identifies a job. The guard gets it as JSON. */
export interface Job {
  readonly token: string;
  /** The command. Undefined if omnikv died before it could tell the guard. */
  readonly command: ListedProcess | undefined;
  /** A variable that omnikv's neighbours have too, unless their environment was cleared. */
  readonly usualVariable: string;
  readonly sharedGroup?: SharedGroup | undefined;
}

/** omnikv's process group, and its members before the command started. */
interface SharedGroup {
  readonly id: number;
  readonly neighbours: readonly number[];
}

/** Returns undefined if the system reports start times, which make the description unnecessary. */
export function describeSharedGroup(): SharedGroup | undefined {
  if (machine.processList.hasStartTimes) return undefined;
  const all = machine.processList.list();
  const id = all.find(({ osPid }) => osPid === process.pid)?.group;
  if (id === undefined) return undefined;
  return { id, neighbours: all.filter(({ group }) => group === id).map(({ osPid }) => osPid) };
}

export class JobProcesses {
  readonly #job: Job;
  /** The start time of each process that was found before. Its parent may have exited since. */
  readonly #known = new Map<number, number | undefined>();

  constructor(job: Job) {
    this.#job = job;
    if (job.command !== undefined) this.#known.set(job.command.osPid, job.command.startTime);
  }

  /** Sends the signals to each process once. Returns how many processes there are. */
  signal(...signals: readonly NodeJS.Signals[]): number {
    const found = this.#find();
    const group = this.#ownGroup;
    // A signal to a group also reaches a process that was forked after the list was read.
    const others = found.filter((one) => one.group !== group).map(({ osPid }) => osPid);
    const targets = group === undefined ? others : [-group, ...others];
    for (const signal of signals) for (const target of targets) sendSignal(target, signal);
    return found.length;
  }

  /** Resolves when no process is left. While `isOverdue` returns true, all are killed. */
  async ended(isOverdue: () => boolean): Promise<void> {
    // One list can miss a process whose parent forks it and exits while the list is read.
    for (let emptyCount = 0, pollMs = MIN_POLL_MS; emptyCount < 2;) {
      const count = isOverdue() ? this.signal('SIGKILL') : this.signal();
      emptyCount = count === 0 ? emptyCount + 1 : 0;
      if (count === 0) continue;
      await sleep(pollMs);
      pollMs = Math.min(2 * pollMs, MAX_POLL_MS);
    }
  }

  /** The command's process group, unless it shares that of omnikv. */
  get #ownGroup(): number | undefined {
    const { command } = this.#job;
    return command !== undefined && command.group === command.osPid ? command.group : undefined;
  }

  #find(): readonly ListedProcess[] {
    const { command, sharedGroup } = this.#job;
    const all = machine.processList.list();
    const attached = all.filter(({ osPid, session }) => {
      return command === undefined || session === command.session || osPid === command.osPid;
    });
    const relatives = sharedGroup ? all.filter(({ group }) => group === sharedGroup.id) : attached;
    const relativePids = new Set(relatives.map(({ osPid }) => osPid));
    const found = attached.filter((one) => this.#belongs(one, !relativePids.has(one.parent)));
    const foundPids = new Set(found.map(({ osPid }) => osPid));
    // The loop also visits the children that it appends.
    for (const { osPid, startTime } of found) {
      this.#known.set(osPid, startTime);
      found.push(...attached.filter((one) => one.parent === osPid && !foundPids.has(one.osPid)));
    }
    return found;
  }

  #belongs({ osPid, group, session, startTime }: ListedProcess, isOrphan: boolean): boolean {
    const { command, token, usualVariable, sharedGroup } = this.#job;
    if (this.#known.has(osPid) && this.#known.get(osPid) === startTime) return true;
    if (this.#ownGroup !== undefined) return session !== undefined || group === this.#ownGroup;
    const isOrphanInGroup = isOrphan && group === (sharedGroup?.id ?? command?.group);
    const isCandidate = sharedGroup
      ? isOrphanInGroup && !sharedGroup.neighbours.includes(osPid)
      : startTime !== undefined && startTime >= (command?.startTime ?? 0);
    if (!isCandidate) return false;
    const environment = machine.processList.environmentOf(osPid);
    const jobs = environment.find((entry) => entry.startsWith(`${JOBS_VARIABLE}=`));
    if (jobs !== undefined) return jobs.includes(token);
    // `env -i` and a program that sets its title erase the token, and macOS hides the environment of
    // its own programs. A new orphan in the job's group without the usual environment is therefore
    // taken to be part of the job.
    return isOrphanInGroup && !environment.includes(usualVariable);
  }
}

/** A negative target is a process group. */
export function sendSignal(target: number, signal: NodeJS.Signals): void {
  try {
    process.kill(target, signal);
  } catch {
    // The process has exited, or belongs to another user. In that case it is still waited for.
  }
}
