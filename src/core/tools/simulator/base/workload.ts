import { KvStateMachine } from '../../../logic/kv/kv-state-machine.js';
import type { Prng } from './prng.js';

/** Creates a replica's state machine. `replica` names the replica in a report. */
export type NewStateMachine = (replica: string) => KvStateMachine;

/** The name of the reference replicas, against which the invariants check the nodes. */
export const REPLAYING = 'a replica that replays the log';

export const newStore: NewStateMachine = () => new KvStateMachine();

/** A user's machine that a run uses instead of the key-value store. */
export interface Workload {
  readonly newStateMachine: NewStateMachine;
  /** Returns an encoded command. */
  readonly drawCommand: (prng: Prng) => string;
}
