/** Continues after short reads until the buffer is full or the file ends. */

import type { ReadDone } from '../ports/index.ts';

/** One system call: reads at `position` into `bytes[from..]`. */
export type ReadOnce = (
  bytes: Uint8Array,
  from: number,
  position: number,
  done: (error: Error | null | undefined, wasRead: number) => void,
) => void;

export function readFully(
  readOnce: ReadOnce,
  bytes: Uint8Array,
  position: number,
  done: ReadDone,
): void {
  const readFrom = (from: number): void => {
    readOnce(bytes, from, position + from, (error, wasRead) => {
      if (error) {
        done(error, new Uint8Array(0));
        return;
      }
      const end = from + wasRead;
      if (wasRead === 0 || end === bytes.length) done(undefined, bytes.subarray(0, end));
      else readFrom(end);
    });
  };
  readFrom(0);
}
