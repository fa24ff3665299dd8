/**
 * Answers an archive's request for decided entries, after a quorum has confirmed the leader.
 *
 * The node keeps nothing for the archive, so a slow one cannot hold back compaction (Y2).
 */

import { LARGE_DATA_LEVEL } from '../../../logic/kv/model/format-constants.js';
import { LOG_PAGE_BYTES } from '../../../base/limits.js';
import type { DiskRoom } from '../../../io/storage/directory/disk-reserve.js';
import type { ServerReplyBody } from '../../../logic/wire/client-messages.js';
import { packEntries } from '../../../logic/wire/packed-entries.js';
import type { RequestOf } from '../../../logic/wire/requests.js';
import type { Consensus } from '../ports/consensus.js';
import type { StateMachine } from '../ports/state-machine.js';
import type { Stamps } from '../time/stamps.js';
import type { FeatureLevels } from './feature-levels.js';
import { DISK_FULL } from './proposer.js';
import type { Refusal } from './request.js';

export interface LogReadOptions {
  readonly consensus: Consensus;
  readonly stateMachine: StateMachine;
  readonly levels: Pick<FeatureLevels, 'admit'>;
  readonly stamps: Pick<Stamps, 'begin'>;
  readonly diskRoom: () => DiskRoom;
  readonly wallMs: () => number;
}

const NOT_STAMPED_YET: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'the leader is beginning to record times in its log',
  leader: 0,
};
const NOT_THE_STORE: Refusal = {
  code: 'OMNIKV_WRONG_MACHINE',
  message: 'only the key-value store can be archived',
  leader: 0,
};

export function readLog(
  options: LogReadOptions,
  request: RequestOf<'decidedLog' | 'logPage'>,
): ServerReplyBody {
  const { consensus, stateMachine, wallMs } = options;
  const { fromIdx } = request;
  const isConfirmed = request.kind === 'decidedLog';
  if (isConfirmed && stateMachine.stampMs === 0)
    return { kind: 'refused', ...beginStamps(options) };
  const compactedIdx = consensus.getCompactedIdx();
  const entries = fromIdx < compactedIdx ? [] : consensus.readDecided(fromIdx, LOG_PAGE_BYTES);
  return {
    kind: 'decidedLog',
    compactedIdx,
    decidedIdx: consensus.getDecidedIdx(),
    wallMs: isConfirmed ? Math.max(0, Math.floor(wallMs())) : 0,
    entries: packEntries(
      isConfirmed ? entries : entries.slice(0, Math.max(0, request.toIdx - fromIdx)),
    ),
  };
}

/** The client repeats its request until the first stamp is applied. */
function beginStamps({ stateMachine, levels, stamps, diskRoom }: LogReadOptions): Refusal {
  if (stateMachine.machineName !== undefined) return NOT_THE_STORE;
  if (diskRoom() === 'none') return DISK_FULL;
  const admission = levels.admit(LARGE_DATA_LEVEL);
  if (admission === 'admitted') stamps.begin();
  return typeof admission === 'string' ? NOT_STAMPED_YET : admission;
}
