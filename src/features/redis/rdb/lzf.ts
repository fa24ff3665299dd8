/** Decompresses LZF, with which Redis stores strings of more than 20 bytes. */

import { check, type Meter } from './format.ts';

/** Three bytes of input yield at most 264 bytes. */
const MAX_RATIO = 88;
const DAMAGED = 'a compressed string is damaged';

export function decompress(input: Uint8Array, sizeBytes: number, meter: Meter): Uint8Array {
  check(sizeBytes <= MAX_RATIO * input.length, DAMAGED);
  meter.allocate(sizeBytes);
  meter.charge(sizeBytes >> 2);
  const output = new Uint8Array(sizeBytes);
  let from = 0;
  let to = 0;
  while (from < input.length) {
    const control = input[from++]!;
    if (control < 32) {
      const end = from + control + 1;
      check(end <= input.length && to + control < sizeBytes, DAMAGED);
      while (from < end) output[to++] = input[from++]!;
      continue;
    }
    const isLong = control >= 0xe0;
    check(from + Number(isLong) < input.length, DAMAGED);
    const end = to + 2 + (control >> 5) + (isLong ? input[from++]! : 0);
    let earlier = to - 1 - ((control & 31) << 8) - input[from++]!;
    check(earlier >= 0 && end <= sizeBytes, DAMAGED);
    // The ranges may overlap, which repeats their bytes.
    while (to < end) output[to++] = output[earlier++]!;
  }
  check(to === sizeBytes, DAMAGED);
  return output;
}
