/** Consecutive log entries as one byte string, in which a node sends them and an archive stores them. */

import { ByteWriter } from '../../base/codec/byte-writer.ts';
import { decodeAll, type Decoded } from '../../base/codec/decoded.ts';

export function packEntries(entries: readonly Uint8Array[]): Uint8Array {
  const sizeBytes = entries.reduce((sum, entry) => sum + entry.length + 4, 0);
  const writer = new ByteWriter(new Uint8Array(sizeBytes));
  for (const entry of entries) writer.bytes(entry);
  return writer.finish();
}

/** The entries are views of `packed`. */
export function unpackEntries(packed: Uint8Array): Decoded<Uint8Array[]> {
  return decodeAll(packed, (reader) => {
    const entries: Uint8Array[] = [];
    while (reader.remainingBytes > 0) entries.push(reader.view(packed.length, 'entry'));
    return entries;
  });
}
