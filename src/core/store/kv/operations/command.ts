/**
 * The entries of the log.
 *
 * A command is decided first and evaluated afterwards. Only the state machine says that a request
 * is stale or has expired, because a server may still have entries to apply (C2).
 */

import type { Configuration } from '../../../base/membership.ts';
import type { Operation } from './index.ts';
import type { OutcomeRecord } from './machine.ts';

export type { CommandReply, OperationReply } from './replies.ts';

/**
 * The only commands that a client may send. A client that sent `clock` could expire every lock
 * (O9).
 */
export type ClientCommand =
  /** The session remembers the 16 random bytes of `nonce`, so that a retry finds it. */
  | { readonly kind: 'register'; readonly nonce: Uint8Array }
  | {
      readonly kind: 'request';
      readonly sessionId: number;
      readonly sequence: number;
      readonly operation: Operation;
    }
  /**
   * A request with an idempotency key (`nonce`) instead of a session. `floorIdx` is the applied
   * index that a server reported before the first attempt. It lets the state machine tell whether
   * it would still remember the nonce.
   */
  | {
      readonly kind: 'oneShot';
      readonly nonce: Uint8Array;
      readonly floorIdx: number;
      readonly operation: Operation;
    };

export type Command =
  | ClientCommand
  /**
   * The first entry of every log sets how many sessions and idempotency keys are remembered. These
   * limits are replicated state (C3). In the log of a user's machine, it also names that machine.
   */
  | {
      readonly kind: 'configure';
      readonly sessionLimit: number;
      readonly oneShotLimit: number;
      readonly machineName?: string | undefined;
    }
  /** Ends a configuration and names the next one. */
  | { readonly kind: 'stopSign'; readonly ends: number; readonly next: Configuration }
  /**
   * Advances log time, the replicated clock by which keys and locks expire. `wallMs` is the
   * leader's Unix time, which a restore uses (D41) and a user's machine may read.
   */
  | { readonly kind: 'clock'; readonly logMs: number; readonly wallMs: number }
  /** The leader's Unix time when it appended the writes that follow. Only an archive uses it (Y1). */
  | { readonly kind: 'stamp'; readonly wallMs: number }
  | EffectsCommand
  | PartCommand
  | ({ readonly kind: 'outcomes' } & OutcomeRecord)
  /** Raises the feature level, which says which operations all nodes support. */
  | { readonly kind: 'level'; readonly level: number };

/**
 * What a batch of Redis commands has changed, as the leader computed it from the entries below
 * `index`. At any other index the entry changes nothing, not even its session (G7).
 */
export interface EffectsCommand {
  readonly kind: 'effects';
  readonly index: number;
  readonly sessionId: number;
  readonly sequence: number;
  /** See kv/redis/effect-codec.ts. */
  readonly effects: Uint8Array;
  /** The replies, which the session stores for a retry. */
  readonly results: Uint8Array;
  /** If present, the effects are this many bytes in the preceding parts, and `effects` is empty. */
  readonly partBytes?: number;
}

/** A slice of effects that are too large for one entry. An `EffectsCommand` commits them (G20). */
export interface PartCommand {
  readonly kind: 'part';
  readonly index: number;
  /** An upper bound for the size of all parts, so that a node can collect them in one buffer. */
  readonly maxTotalBytes: number;
  /** The size of the preceding parts. */
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** The entry of effects that the leader has created for no client, from feature level 5 on (G38). */
export function ownEffects(index: number, effects: Uint8Array): EffectsCommand {
  return { kind: 'effects', index, sessionId: 0, sequence: 0, effects, results: new Uint8Array(0) };
}

/** No session has the id 0, and the entry of a client that names it has results. */
export function isOwnEffects({ sessionId, results }: EffectsCommand): boolean {
  return sessionId === 0 && results.length === 0;
}

export function isClientCommand(command: Command): command is ClientCommand {
  return command.kind === 'request' || command.kind === 'oneShot' || command.kind === 'register';
}

/** An entry that may change so much that a node applies it over several turns (G21). */
export type SlicedCommand = Extract<Command, { kind: 'effects' | 'clock' }>;
