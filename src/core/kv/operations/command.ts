/**
 * What a log entry says to the state machine, and what the state machine answers.
 *
 * A command is decided first and judged afterwards. "Stale", "gap" and "expired" are answers of the
 * state machine, never of a server that may still have entries to apply (C2).
 */

import type { Configuration } from '../../membership.js';
import type { Operation } from './index.js';
import type { VersionedValue } from '../model/value.js';

export type Command =
  /** The first entry of every log: the limits are replicated state (C3). */
  | { readonly kind: 'configure'; readonly sessionLimit: number; readonly oneShotLimit: number }
  /** Ends a configuration and names the next one: see omnipaxos/stop-sign.ts. */
  | { readonly kind: 'stopSign'; readonly ends: number; readonly next: Configuration }
  /** `nonce`: 16 random bytes, remembered with the session, so that a repeat finds it. */
  | { readonly kind: 'register'; readonly nonce: Uint8Array }
  | {
      readonly kind: 'request';
      readonly sessionId: number;
      readonly sequence: number;
      readonly operation: Operation;
    }
  /** `floorIdx`: the applied index that the server named before the first sending. */
  | {
      readonly kind: 'oneShot';
      readonly nonce: Uint8Array;
      readonly floorIdx: number;
      readonly operation: Operation;
    };

export type OperationReply =
  /** `version`: the key's version after the put. */
  | { readonly kind: 'stored'; readonly version: number }
  | { readonly kind: 'deleted'; readonly count: number }
  | { readonly kind: 'number'; readonly value: bigint; readonly version: number }
  | { readonly kind: 'swapped'; readonly version: number }
  /** Nothing changed. `actual` is what the key holds; undefined if it has no value. */
  | { readonly kind: 'conditionFailed'; readonly actual: VersionedValue | undefined }
  | { readonly kind: 'notANumber' }
  | { readonly kind: 'overflow' };

export type CommandReply =
  | { readonly kind: 'configured' }
  | { readonly kind: 'registered'; readonly sessionId: number }
  | { readonly kind: 'executed'; readonly reply: OperationReply }
  | { readonly kind: 'stale' }
  | { readonly kind: 'gap' }
  | { readonly kind: 'sessionExpired' }
  | { readonly kind: 'requestExpired' };
