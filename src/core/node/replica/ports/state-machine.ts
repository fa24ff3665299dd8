import type { KvStateMachine } from '../../../store/kv/kv-state-machine.ts';

/**
 * The public members of the state machine, without its private fields, so that tests can wrap it.
 */
export type StateMachine = Pick<KvStateMachine, keyof KvStateMachine>;
