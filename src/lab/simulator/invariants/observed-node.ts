/**
 * The view of a node that the invariant checks need.
 *
 * `consensus`, `stateMachine` and `replica` may be read only if `isAlive` is true.
 */

import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import type { OmniPaxos } from '../../../core/log/omnipaxos/omnipaxos.ts';
import type { FileSystem } from '../../../core/base/platform/ports/index.ts';
import type { Replica } from '../../../core/node/replica/replica.ts';
import type { NodeShadow } from './node-shadow.ts';

export interface ObservedNode {
  readonly pid: number;
  /** How many times the node's process has been started. */
  readonly life: number;
  readonly isAlive: boolean;
  /** True if the disk was corrupted or lost on purpose, so that missing data is not a violation. */
  readonly isDamaged: boolean;
  readonly shadow: NodeShadow;
  readonly disk: {
    /** Returns a copy of the disk without any unsynced data. */
    durableCopy(): FileSystem;
  };
  readonly consensus: Pick<OmniPaxos<Uint8Array>, 'getDecidedIdx' | 'getCurrentLeader'>;
  readonly stateMachine: KvStateMachine;
  readonly replica: Pick<Replica, 'pendingCount'>;
}
