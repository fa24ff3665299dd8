/** Up to this length, a loop is faster than creating a view for `set`. */
const SHORT_LENGTH = 48;

/** Copies `source[from, to)` to an offset of another array. The caller ensures that it fits. */
export function copyBytes(
  source: Uint8Array,
  from: number,
  to: number,
  target: Uint8Array,
  offset: number,
): void {
  if (to - from > SHORT_LENGTH) {
    target.set(new Uint8Array(source.buffer, source.byteOffset + from, to - from), offset);
  } else for (let at = from; at < to; at++) target[offset + at - from] = source[at]!;
}
