/**
 * Discards entries that no other server needs any more (Z13). A trim is local, so it never removes
 * what the program on another server has not read.
 */

import { assert } from '../../../base/assert.ts';
import { OmnikvError } from '../../../base/errors.ts';
import type { Configuration } from '../../../base/membership.ts';
import type { LogIndex } from '../../omnipaxos/model/ballot.ts';
import { storedStateOf } from '../../omnipaxos/model/storage-port.ts';
import type { Handshake } from './handshake.ts';
import type { ServerContext } from './server-context.ts';
import type { StoredSnapshot } from './stored-snapshot.ts';
import { trimRecord } from './trim-record.ts';

/** A restarted server trims nothing for this many election timeouts, so that joiners can report. */
const RESTART_TIMEOUTS = 5;
const PAGE_BYTES = 1_000_000;

interface Parts<T> {
  readonly handshake: Handshake<T>;
  readonly stored: StoredSnapshot<T>;
}

export class Trimmer<T> {
  readonly #context: ServerContext<T>;
  readonly #parts: Parts<T>;
  readonly #readyAtTick: number;
  #trimIdx: LogIndex = 0;

  constructor(context: ServerContext<T>, parts: Parts<T>) {
    this.#context = context;
    this.#parts = parts;
    this.#readyAtTick = context.storage.isUsed ? RESTART_TIMEOUTS * context.timeoutTicks : 0;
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
    const servers = [{ pid, durableIdx: ownIdx }, ...handshake.dependants];
    const doneIdx = Math.max(this.#trimIdx, server.getCompactedIdx());
    if (!stored.isOpen || this.#context.nowTicks() < this.#readyAtTick) {
      if (idx === undefined || idx <= doneIdx) return doneIdx;
      const message = `server ${pid} has just restarted, and does not know yet who needs its entries`;
      throw new OmnikvError('OMNIKV_MEMBERS_BEHIND', message, {
        suggestions: ['Try again later.'],
      });
    }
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
    if (this.#trimIdx <= server.getCompactedIdx() || !stored.canSave || this.hasProgramSnapshot)
      return;
    const configuration = this.#configurationAt(this.#trimIdx);
    const record = trimRecord(this.#trimIdx, configuration);
    stored.save(record, configuration, () => {
      compact(record.info);
      return true;
    });
  }

  /** If the members have changed since `idx`, this replays the stop signs after the last trim (Z12). */
  #configurationAt(idx: LogIndex): Configuration | undefined {
    const { server, stopSigns } = this.#context;
    const { stored } = this.#parts;
    const current = stored.configurationAt(idx);
    if (current !== 'unknown') return current;
    assert(stored.configuration !== 'unknown', 'a trim holds its configuration');
    let configuration: Configuration | undefined = stored.configuration;
    for (let at = stored.idx; at < idx;) {
      for (const entry of server.readDecided(at, PAGE_BYTES).slice(0, idx - at)) {
        at += 1;
        const stopSign = stopSigns.of(entry);
        if (stopSign === undefined) continue;
        // A stop sign of a configuration that has already ended has no effect (H23).
        if (configuration === undefined || stopSign.ends === configuration.configurationId)
          configuration = stopSign.next;
      }
    }
    return configuration;
  }
}
