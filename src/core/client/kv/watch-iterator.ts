/** A watch as an async iterator. It buffers at most one response. */

import type { OmnikvError } from '../../base/errors.ts';
import type { WatchEvent, WatchHandlers, WatchStream } from '../coordination/watch-stream.ts';
import type { Watch } from './kv.ts';
import { throwForProgram } from './program-error.ts';

const DONE: IteratorReturnResult<undefined> = Object.freeze({ done: true, value: undefined });

export class WatchIterator<T> implements Watch<T> {
  readonly ready: Promise<void>;
  readonly #convert: (event: WatchEvent) => T | Promise<T>;
  #stream: WatchStream | undefined;
  #events: readonly WatchEvent[] = [];
  #readCount = 0;
  #isEnded = false;
  /** The error that the next call of `next` throws. */
  #error: OmnikvError | undefined;
  #wake: (() => void) | undefined;
  /** Overlapping calls of `next` are served in order. */
  #lastCall: Promise<unknown> = Promise.resolve();

  /** An error that `open` throws is reported like any other error of the watch. */
  constructor(
    open: (handlers: WatchHandlers) => WatchStream,
    convert: (event: WatchEvent) => T | Promise<T>,
  ) {
    this.#convert = convert;
    this.ready = new Promise<void>((resolve, reject) => {
      const ended = (error: OmnikvError | undefined): void => {
        this.#isEnded = true;
        this.#error = error;
        this.#events = [];
        this.#wake?.();
        if (error === undefined) resolve();
        else reject(error);
      };
      const events = (batch: readonly WatchEvent[]): void => {
        this.#events = batch;
        this.#readCount = 0;
        this.#wake?.();
      };
      try {
        this.#stream = open({ started: resolve, events, ended });
      } catch (error) {
        ended(error as OmnikvError);
      }
    }).catch(throwForProgram);
    // Avoid an unhandled rejection: most programs ignore `ready` and get the error from `next`.
    this.ready.catch(() => undefined);
  }

  next(): Promise<IteratorResult<T, undefined>> {
    const take = () => this.#take();
    const call = this.#lastCall.then(take, take);
    this.#lastCall = call;
    return call;
  }

  return(): Promise<IteratorResult<T, undefined>> {
    this.#stream?.stop();
    this.#error = undefined;
    return Promise.resolve(DONE);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  async #take(): Promise<IteratorResult<T, undefined>> {
    while (!this.#isEnded && this.#readCount >= this.#events.length) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (this.#isEnded) {
      const error = this.#error;
      this.#error = undefined;
      return error === undefined ? DONE : throwForProgram(error);
    }
    const event = this.#events[this.#readCount++]!;
    if (this.#readCount === this.#events.length) {
      this.#events = [];
      this.#stream?.resume();
    }
    try {
      return { done: false, value: await this.#convert(event) };
    } catch (error) {
      // `for await` does not call `return` after an error.
      await this.return();
      throw error;
    }
  }
}
