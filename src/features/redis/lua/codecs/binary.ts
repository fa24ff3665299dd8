/** Converts between numbers and their bytes. */

import { charge } from '../runtime/meter.ts';
import { toUnsigned } from '../runtime/numbers.ts';
import { stringOfBytes } from '../runtime/strings.ts';

const SCRATCH = new DataView(new ArrayBuffer(8));

/** Returns `size` bytes of the little-endian number in `SCRATCH`, extended with zeros. */
function scratchBytes(size: number, isLittleEndian: boolean): string {
  return stringOfBytes(size, (at) => {
    const index = isLittleEndian ? at : size - 1 - at;
    return index < 8 ? SCRATCH.getUint8(index) : 0;
  });
}

function loadScratch(bytes: string, start: number, size: number, isLittleEndian: boolean): void {
  charge(5);
  for (let i = 0; i < 8; i++) {
    SCRATCH.setUint8(
      i,
      i < size ? bytes.charCodeAt(start + (isLittleEndian ? i : size - 1 - i)) : 0,
    );
  }
}

export function encodeInteger(value: number, size: number, isLittleEndian: boolean): string {
  if (Number.isSafeInteger(value)) {
    SCRATCH.setInt32(0, value, true);
    SCRATCH.setInt32(4, Math.floor(value / 2 ** 32), true);
  } else {
    SCRATCH.setBigUint64(0, toUnsigned(value), true);
  }
  return scratchBytes(size, isLittleEndian);
}

/** Only the low 64 bits of a wider integer count. */
export function decodeInteger(
  bytes: string,
  start: number,
  size: number,
  isLittleEndian: boolean,
  isSigned: boolean,
): number {
  loadScratch(bytes, start, size, isLittleEndian);
  if (isSigned && size > 0 && size < 8 && SCRATCH.getInt8(size - 1) < 0) {
    for (let i = size; i < 8; i++) SCRATCH.setUint8(i, 255);
  }
  const high = isSigned ? SCRATCH.getInt32(4, true) : SCRATCH.getUint32(4, true);
  return high * 2 ** 32 + SCRATCH.getUint32(0, true);
}

export function encodeFloat(value: number, size: number, isLittleEndian: boolean): string {
  // The engine may write any NaN, so this writes the one that arithmetic gives on x86-64.
  if (Number.isNaN(value))
    SCRATCH.setBigUint64(0, size === 4 ? 0xffc0n << 16n : 0xfff8n << 48n, true);
  else if (size === 4) SCRATCH.setFloat32(0, value, true);
  else SCRATCH.setFloat64(0, value, true);
  return scratchBytes(size, isLittleEndian);
}

export function decodeFloat(
  bytes: string,
  start: number,
  size: number,
  isLittleEndian: boolean,
): number {
  loadScratch(bytes, start, size, isLittleEndian);
  return size === 4 ? SCRATCH.getFloat32(0, true) : SCRATCH.getFloat64(0, true);
}
