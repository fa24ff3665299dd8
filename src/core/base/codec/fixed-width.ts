/** Reads and writes the little-endian integers of 32 and 64 bits that frames, values and files use. */

/**
 * A bigint passes through typed arrays, because V8 compiles their accesses inline, while
 * `DataView`'s bigint methods are calls.
 */
const wide = new BigUint64Array(1);
const halves = new Uint32Array(wide.buffer);
/** Which half holds the low bits depends on the byte order of the machine. */
const LOW = new Uint32Array(BigUint64Array.of(1n).buffer).indexOf(1);
const HIGH = 1 - LOW;

export function readU64(source: Uint8Array, offset: number): bigint {
  halves[LOW] = readU32(source, offset);
  halves[HIGH] = readU32(source, offset + 4);
  return wide[0]!;
}

/** The caller must have checked that the value fits. */
export function writeU64(target: Uint8Array, offset: number, value: bigint): void {
  wide[0] = value;
  writeU32(target, offset, halves[LOW]!);
  writeU32(target, offset + 4, halves[HIGH]!);
}

export function readU32(source: Uint8Array, offset: number): number {
  return (
    (source[offset]! |
      (source[offset + 1]! << 8) |
      (source[offset + 2]! << 16) |
      (source[offset + 3]! << 24)) >>>
    0
  );
}

export function writeU32(target: Uint8Array, offset: number, value: number): void {
  target[offset] = value;
  target[offset + 1] = value >>> 8;
  target[offset + 2] = value >>> 16;
  target[offset + 3] = value >>> 24;
}
