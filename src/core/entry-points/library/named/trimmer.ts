/**
 * Discards entries that no other server needs any more (Z13). A trim is local, so it never removes
 * what the program on another server has not read. The log records it as a snapshot with fixed
 * bytes, which tells a later joiner where the log begins, and in which configuration.
 */

import { OmnikvError } from '../../../base/errors.js';
import { infoOf } from '../../../io/storage/own-snapshots.js';
import type { LogIndex } from '../../../logic/omnipaxos/model/ballot.js';
import { storedStateOf } from '../../../logic/omnipaxos/model/storage-port.js';
import type { Handshake } from './handshake.js';
import type { ServerContext } from './server-context.js';
import { TRIM_BYTES, type StoredSnapshot } from './stored-snapshot.js';

interface Parts<T> {
  readonly handshake: Handshake<T>;
  readonly stored: StoredSnapshot<T>;
}

export class Trimmer<T> {
  readonly #context: ServerContext<T>;
  readonly #parts: Parts<T>;
  #trimIdx: LogIndex = 0;

  constructor(context: ServerContext<T>, parts: Parts<T>) {
    this.#context = context;
    this.#parts = parts;
  }

  /** Whether the log refers to a snapshot that the program has passed to `compact`. */
  get hasProgramSnapshot(): boolean {
    const { stored } = this.#parts;
    return stored.isOpen && storedStateOf(this.#context.storage).snapshotIdx > stored.idx;
  }

  /** `ownIdx` is the number of entries that this server's program has read. */
  trim(idx: LogIndex | undefined, ownIdx: LogIndex): LogIndex {
    const { server, pid } = this.#context;
    const { stored, handshake } = this.#parts;
    stored.requireSupport();
    if (this.hasProgramSnapshot)
      throw new OmnikvError('OMNIKV_INVALID_INPUT', 'trim would discard the snapshot of this log');
    if (server.getConfiguration()?.members.includes(pid) !== true)
      throw new OmnikvError(
        'OMNIKV_NOT_LEADER',
        'this server is not a member: nothing was trimmed',
      );
    const servers = [{ pid, durableIdx: stored.isOpen ? ownIdx : 0 }, ...handshake.dependants];
    const doneIdx = Math.max(this.#trimIdx, server.getCompactedIdx());
    const safeIdx = Math.max(doneIdx, Math.min(...servers.map(({ durableIdx }) => durableIdx)));
    if (idx !== undefined && idx > safeIdx) {
      const behind = servers
        .filter(({ durableIdx }) => durableIdx < idx)
        .map(
          (each) =>
            `server ${each.pid} has ${each.pid === pid ? 'read' : 'confirmed'} ${each.durableIdx}`,
        );
      throw new OmnikvError(
        'OMNIKV_MEMBERS_BEHIND',
        `cannot trim ${idx} entries: ${behind.join(', ')}`,
        {
          suggestions: [
            'Try again once these servers have caught up, or remove a lost one with reconfigure.',
          ],
        },
      );
    }
    this.#trimIdx = Math.max(doneIdx, idx ?? safeIdx);
    this.tick();
    return this.#trimIdx;
  }

  tick(): void {
    const { server, compact } = this.#context;
    const { stored } = this.#parts;
    const trimIdx = this.#trimIdx;
    const isDue = trimIdx > server.getCompactedIdx() || stored.configuration === 'unknown';
    if (!isDue || !stored.canSave || this.hasProgramSnapshot) return;
    // Only the current configuration is known, so the record must lie within it (Z12).
    const idx = Math.max(trimIdx, server.getConfiguration()?.sinceIdx ?? 0);
    if (stored.info !== undefined && idx <= stored.idx) {
      compact(stored.info, trimIdx);
      return;
    }
    const info = infoOf(idx, TRIM_BYTES);
    stored.save({ info, bytes: TRIM_BYTES }, stored.configurationAt(idx), () => {
      compact(info, trimIdx);
      return true;
    });
  }
}
