/**
 * Answers an archiver's requests for decided entries, and records in the log whether the cluster has
 * an archive. Compacted entries come from the kept segments, so a slow archiver delays no snapshot (Y2).
 * An undo reads the same pages, and asks here which flushes the node has kept (Y50).
 */

import { assertRule } from '../../../base/assert.ts';
import { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { LOG_PAGE_BYTES } from '../../../base/limits.ts';
import type { DiskRoom } from '../../../log/storage/directory/disk-reserve.ts';
import type { KeptLog } from '../../../log/storage/kept/kept-log.ts';
import {
  archiveStateOf,
  FORGOTTEN_FLUSHES_SETTING,
  forgottenFlushIdxOf,
  NO_ARCHIVE_SETTING,
} from '../../../store/kv/archive-state.ts';
import { SETTINGS_DATABASE } from '../../../store/kv/model/format-constants.ts';
import { ownEffects } from '../../../store/kv/operations/command.ts';
import { encodeCommand } from '../../../store/kv/operations/command-codec.ts';
import { writeEffect } from '../../../store/kv/redis/effect-codec.ts';
import type { Effect } from '../../../store/kv/redis/model/effect.ts';
import { packEntries } from '../../../store/wire/packed-entries.ts';
import type { RequestOf } from '../../../store/wire/requests.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import type { Stamps } from '../time/stamps.ts';
import type { FeatureLevels } from './feature-levels.ts';
import { DISK_FULL } from './proposer.ts';
import { refuse, type Refusal, type Waiter } from './request.ts';
import { undoFilesOf } from '../../../store/undo/undo-files.ts';

export type ArchiveRequest = RequestOf<
  'decidedLog' | 'logPage' | 'forgetArchive' | 'keptFlushes' | 'forgetFlushes'
>;

export interface LogReadsOptions {
  readonly consensus: Consensus;
  readonly stateMachine: StateMachine;
  readonly levels: Pick<FeatureLevels, 'admit'>;
  readonly stamps: Pick<Stamps, 'begin' | 'hasBegun'>;
  readonly keptLog: KeptLog | undefined;
  readonly diskRoom: () => DiskRoom;
  readonly wallMs: () => number;
  /** See `ReplicaContext.input`. */
  readonly input: (handle: () => void) => void;
}

const NOT_RECORDED_YET: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'the leader is recording the request in its log',
  leader: 0,
};
const NOT_READABLE_YET: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'the node cannot read its older entries at the moment',
  leader: 0,
};
const NOT_THE_STORE: Refusal = {
  code: 'OMNIKV_WRONG_MACHINE',
  message: 'only the key-value store can be archived',
  leader: 0,
};

const BEYOND_THE_LOG: Refusal = {
  code: 'OMNIKV_INVALID_VALUE',
  message: 'the index is beyond the end of the log',
  leader: 0,
};

const SETTING = { db: SETTINGS_DATABASE, key: NO_ARCHIVE_SETTING };
const FORGET: Effect = { kind: 'set', ...SETTING, value: '1', keepsTtl: false };
const REMEMBER: Effect = { kind: 'drop', ...SETTING, isExpired: false };

export class LogReads {
  readonly #options: LogReadsOptions;

  constructor(options: LogReadsOptions) {
    const { keptLog, stateMachine } = (this.#options = options);
    keptLog?.segments.keepWhile(() => {
      if (archiveStateOf(stateMachine) === 'archived') return true;
      // A starting node knows nothing until it has loaded its snapshot.
      return stateMachine.appliedIdx === 0 ? undefined : false;
    });
  }

  /** The caller has confirmed the leadership, unless any node may answer the request. */
  answer(waiter: Waiter, request: ArchiveRequest): void {
    const { stateMachine, wallMs } = this.#options;
    const state = archiveStateOf(stateMachine);
    if (request.kind === 'logPage') this.#sendPage(waiter, request, 0);
    else if (request.kind === 'keptFlushes') this.#describeFlushes(waiter);
    else if (request.kind === 'forgetFlushes') this.#forgetFlushes(waiter, request.beforeIdx);
    else if (request.kind === 'forgetArchive') {
      if (state === 'none') waiter.sink.reply(waiter.requestId, { kind: 'pong' });
      else refuse(waiter, this.#record(FORGET));
    } else if (state === 'archived') {
      const range = { fromIdx: request.fromIdx, toIdx: Infinity };
      this.#sendPage(waiter, range, Math.max(0, Math.floor(wallMs())));
    } else refuse(waiter, this.#record(REMEMBER));
  }

  #describeFlushes(waiter: Waiter): void {
    const { keptLog } = this.#options;
    const record = keptLog && undoFilesOf(keptLog).describe();
    if (record === undefined) refuse(waiter, NOT_THE_STORE);
    else waiter.sink.reply(waiter.requestId, { kind: 'keptFlushes', record });
  }

  #forgetFlushes(waiter: Waiter, beforeIdx: number): void {
    const { stateMachine } = this.#options;
    const setting = { db: SETTINGS_DATABASE, key: FORGOTTEN_FLUSHES_SETTING, keepsTtl: false };
    if (forgottenFlushIdxOf(stateMachine) >= beforeIdx)
      waiter.sink.reply(waiter.requestId, { kind: 'pong' });
    else if (beforeIdx > stateMachine.appliedIdx) refuse(waiter, BEYOND_THE_LOG);
    // With the applied index, the setting never falls, even if two requests overlap.
    else
      refuse(
        waiter,
        this.#record({ kind: 'set', ...setting, value: String(stateMachine.appliedIdx) }),
      );
  }

  #sendPage(
    waiter: Waiter,
    { fromIdx, toIdx }: Omit<RequestOf<'logPage'>, 'kind'>,
    wallMs: number,
  ): void {
    const { consensus, keptLog, input } = this.#options;
    const [liveIdx, decidedIdx] = [consensus.getCompactedIdx(), consensus.getDecidedIdx()];
    const send = (compactedIdx: number, page: readonly Uint8Array[]): void => {
      const entries = packEntries(page);
      waiter.sink.reply(waiter.requestId, {
        kind: 'decidedLog',
        compactedIdx,
        decidedIdx,
        wallMs,
        entries,
      });
    };
    if (fromIdx >= liveIdx) {
      const page = consensus.readDecided(fromIdx, LOG_PAGE_BYTES);
      const isDecided = page.length === 0 || fromIdx + page.length <= decidedIdx;
      assertRule(isDecided, 'Y6', 'an archive gets an entry that is not decided');
      send(liveIdx, page.slice(0, Math.max(0, toIdx - fromIdx)));
    } else if (keptLog === undefined) send(liveIdx, []);
    else {
      const range = { fromIdx, toIdx: Math.min(toIdx, liveIdx), maxBytes: LOG_PAGE_BYTES };
      keptLog.reader.read(range, (page) =>
        input(() => {
          if (page.kind === 'entries') send(fromIdx, page.entries);
          else if (page.kind === 'gone') send(Math.min(page.nextIdx, liveIdx), []);
          else refuse(waiter, NOT_READABLE_YET);
        }),
      );
    }
  }

  /** Appends the next entry that is missing. The client repeats its request until all are applied. */
  #record(change: Effect): Refusal {
    const { consensus, stateMachine, levels, stamps, diskRoom } = this.#options;
    if (stateMachine.machineName !== undefined) return NOT_THE_STORE;
    if (diskRoom() === 'none') return DISK_FULL;
    const admission = levels.admit();
    if (admission !== 'admitted') return admission === 'wait' ? NOT_RECORDED_YET : admission;
    if (change === REMEMBER && !stamps.hasBegun) stamps.begin();
    // Buffered proposals must go first, because effects count only at the index that they name (G7).
    else if (consensus.appendNow([])) {
      const writer = new ByteWriter(new Uint8Array(32));
      writeEffect(writer, change);
      consensus.appendNow([encodeCommand(ownEffects(consensus.getAcceptedIdx(), writer.finish()))]);
    }
    return NOT_RECORDED_YET;
  }
}
