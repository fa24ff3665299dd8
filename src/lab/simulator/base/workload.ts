import { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import type { Prng } from './prng.ts';

/** Creates a replica's state machine. `replica` names the replica in a report. */
export type NewStateMachine = (replica: string) => KvStateMachine;

/** The name of the reference replicas, against which the invariants check the nodes. */
export const REPLAYING = 'a replica that replays the log';

export const newStore: NewStateMachine = () => new KvStateMachine();

/** A user's machine that a run uses instead of the key-value store. */
export interface Workload {
  /** The replica's code also throws at the log indices for which `isUnknown` returns true. */
  readonly newStateMachine: (
    replica: string,
    isUnknown?: (index: number) => boolean,
  ) => KvStateMachine;
  /** Whether some nodes run older code, which throws on commands that the others accept below level 10. */
  readonly hasOlderCode?: boolean | undefined;
  /** Whether the nodes are also restarted as in a rollout, because each start can draw another release. */
  readonly hasReleases?: boolean | undefined;
  /** Returns an encoded command. */
  readonly drawCommand: (prng: Prng) => string;
}
