/**
 * Runs long disk tasks alongside the log, such as writing a snapshot or removing files.
 *
 * A task is a generator of disk calls, so it reads from top to bottom, and each call starts only
 * after the previous one has succeeded. No call starts after `end`.
 */

import { isMissingFile } from '../../../base/system-error.ts';
import type { FileSystem, Scheduler } from '../../../base/platform/ports/index.ts';

export type Done = (error: Error | undefined) => void;

/** Starts an operation that calls `done` once, asynchronously. */
export type DiskCall = (done: Done) => void;

export class BackgroundCalls {
  readonly #scheduler: Scheduler;
  #workCount = 0;
  #end: Error | undefined;
  #settled: (() => void) | undefined;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  get hasEnded(): boolean {
    return this.#end !== undefined;
  }

  /** Runs a task. `done` is called asynchronously, with the first error or the reason of `end`. */
  run(work: Generator<DiskCall, void>, done: Done): void {
    this.#workCount += 1;
    const ended: Done = (error) => {
      this.#workCount -= 1;
      done(error);
      this.#whenSettled();
    };
    const next: Done = (error) => {
      const failure = this.#end ?? error;
      if (failure !== undefined) {
        ended(failure);
        return;
      }
      let isOver = false;
      try {
        const step = work.next();
        if (step.done === true) isOver = true;
        else step.value(next);
      } catch (thrown) {
        ended(thrown as Error);
        return;
      }
      if (isOver) ended(undefined);
    };
    this.#scheduler.defer(() => next(undefined));
  }

  /** Lets the calls in flight finish, and starts no further ones. */
  end(reason: Error): void {
    this.#end ??= reason;
  }

  /** Calls `done` when no task is running. Call `end` first. */
  settle(done: () => void): void {
    this.#settled = done;
    this.#whenSettled();
  }

  #whenSettled(): void {
    if (this.#workCount > 0) return;
    const settled = this.#settled;
    this.#settled = undefined;
    settled?.();
  }
}

/** Removes a file. A missing file is not an error, as two tasks may remove the same snapshot. */
export function removing(fileSystem: FileSystem, path: string): DiskCall {
  return (done) => {
    fileSystem.startRemove(path, (error) => {
      done(isMissingFile(error) ? undefined : error);
    });
  };
}
