import { OmnikvError } from '../../../base/errors.ts';
import { decodeCommand } from '../../../store/kv/operations/command-codec.ts';
import type { Command } from '../../../store/kv/operations/command.ts';

/**
 * Throws if the entry cannot be decoded, because skipping it would make the state diverge (D4). Its
 * checksum was right, so the cause is a format that this version does not know, and not damage.
 */
export function decodeEntry(entry: Uint8Array, idx: number): Command {
  const decoded = decodeCommand(entry);
  if (decoded.ok) return decoded.value;
  const message = `cannot decode decided entry ${idx}: ${decoded.error.reason}`;
  throw new OmnikvError('OMNIKV_UNSUPPORTED_FORMAT', message);
}
