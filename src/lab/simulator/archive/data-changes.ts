/**
 * Finds out whether a part of a log holds a write, by applying its entries and comparing the data. The
 * archive decides the same question from the kinds of the entries (Y23), so this must not share its code.
 */

import { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import type { Command } from '../../../core/store/kv/operations/command.ts';
import { SnapshotEncoder } from '../../../core/store/wire/snapshot-codec.ts';

/** Whether a command from `fromIdx` on changes a key or a lock. An expiry is no write. */
export function hasWriteFrom(commands: readonly Command[], fromIdx: number): boolean {
  const machine = new KvStateMachine();
  return commands.some((command, idx) => {
    const before = idx >= fromIdx && command.kind !== 'clock' ? dataOf(machine) : undefined;
    machine.apply(idx, command);
    return before !== undefined && before !== dataOf(machine);
  });
}

/** The encoded locks, and keys of the databases that clients can select. */
function dataOf(machine: KvStateMachine): string {
  const frozen = machine.freeze();
  const chunks: string[] = [];
  for (let part = frozen.next(); part !== undefined; part = frozen.next()) {
    if (part.kind === 'head' || part.kind === 'sessions' || part.kind === 'oneShots') continue;
    if (part.kind === 'stagedRows') continue;
    if (part.kind === 'redisKeys' && part.db >= REDIS_DATABASES) continue;
    chunks.push(new SnapshotEncoder(0).encode(part).join());
  }
  frozen.thaw();
  return chunks.join(' ');
}
