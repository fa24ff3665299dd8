/**
 * Returns a value of the given size that starts with the sequence number, so that values differ.
 */
export function valueOf(sizeBytes: number, sequence: number): Buffer {
  const value = Buffer.alloc(sizeBytes);
  if (sizeBytes >= 4) value.writeUInt32LE(sequence >>> 0);
  return value;
}
