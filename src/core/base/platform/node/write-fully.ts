/**
 * Continues after short writes until all bytes are written, or reports an error (D14).
 *
 * A short write is not an error, but a write of zero bytes is, because the loop would never end.
 * Success is never reported for a partial write.
 */

export type WriteDone = (error: Error | undefined) => void;

/** One system call: writes a prefix of `bytes[from..]` at `position`. */
export type WriteOnce = (
  bytes: Uint8Array,
  from: number,
  position: number,
  done: (error: Error | null | undefined, written: number) => void,
) => void;

function noProgress(): Error {
  return Object.assign(new Error('EIO: a write made no progress'), { code: 'EIO' });
}

export function writeFully(
  writeOnce: WriteOnce,
  bytes: Uint8Array,
  position: number,
  done: WriteDone,
): void {
  const writeFrom = (from: number): void => {
    writeOnce(bytes, from, position + from, (error, written) => {
      if (error) {
        done(error);
        return;
      }
      if (from + written >= bytes.length) {
        done(undefined);
        return;
      }
      if (written <= 0) {
        done(noProgress());
        return;
      }
      writeFrom(from + written);
    });
  };
  writeFrom(0);
}

/** The synchronous form of `writeFully`. `writeOnce` returns the bytes written, or throws. */
export function writeFullySync(
  writeOnce: (bytes: Uint8Array, from: number, position: number) => number,
  bytes: Uint8Array,
  position: number,
): void {
  let from = 0;
  while (from < bytes.length) {
    const written = writeOnce(bytes, from, position + from);
    if (written <= 0) throw noProgress();
    from += written;
  }
}
