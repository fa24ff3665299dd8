/**
 * Long work on the disk beside the log, call by call: snapshots, and what is removed.
 *
 * A piece of work is a generator of calls, so that it reads from top to bottom and the next call is
 * made only when the one before has ended well. Once `end` was called, no call follows.
 */

import type { FileSystem, FileSystemError, Scheduler } from '../../platform/ports/index.js';

export type Done = (error: Error | undefined) => void;

/** Starts something that calls `done` later, once. */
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

  /** `done` gets the first error, or why everything has ended meanwhile. Never calls it inline. */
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

  /** What is under way ends, and nothing follows it. */
  end(reason: Error): void {
    this.#end ??= reason;
  }

  /** Calls back when nothing is under way. Only after `end`. */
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

/** Removes a file. That it is gone already is as good: two may want to be rid of one snapshot. */
export function removing(fileSystem: FileSystem, path: string): DiskCall {
  return (done) => {
    fileSystem.startRemove(path, (error) => {
      done((error as FileSystemError | undefined)?.code === 'ENOENT' ? undefined : error);
    });
  };
}
