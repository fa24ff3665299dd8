import { AssertionError } from '../../../base/assert.js';
import { decodeCommand } from '../../../logic/kv/operations/command-codec.js';
import type { Command } from '../../../logic/kv/operations/command.js';

/** Throws if the entry cannot be decoded, because skipping it would make the state diverge (D4). */
export function decodeEntry(entry: Uint8Array, idx: number): Command {
  const decoded = decodeCommand(entry);
  if (decoded.ok) return decoded.value;
  throw new AssertionError(`cannot decode decided entry ${idx}: ${decoded.error.reason}`);
}
