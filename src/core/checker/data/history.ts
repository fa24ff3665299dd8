/**
 * What clients saw of the store: who called what, when, and what was answered.
 *
 * Types only. Times are of one monotonic clock, in microseconds if a TTL occurs.
 * An operation that certainly had no
 * effect is left out of a history; one whose outcome is unknown has no `return`: it may take effect
 * at any time after its call, or never (C4). Every key starts without a value.
 */

import type { Value } from '../../kv/model/value.js';
import type { Operation } from '../../kv/operations/index.js';

/** The operations of format version 1, which the search can order without the log's indices. */
export type BasicOperation =
  | {
      readonly kind: 'put';
      readonly key: string;
      readonly value: Value;
      /** Only if the key has no value. */
      readonly ifAbsent?: boolean | undefined;
      /** Only if the key has this version. The search accepts either response; the replay does not. */
      readonly ifVersion?: number | undefined;
    }
  | { readonly kind: 'get'; readonly key: string }
  /** One for each key. */
  | { readonly kind: 'delete'; readonly key: string }
  | Extract<Operation, { readonly kind: 'increment' | 'compareAndSet' }>;

export type BasicResult =
  | { readonly kind: 'stored' }
  | ({ readonly kind: 'value' } & HeldValue)
  | { readonly kind: 'deleted'; readonly wasPresent: boolean }
  | { readonly kind: 'number'; readonly value: bigint }
  | { readonly kind: 'swapped' }
  /** Nothing changed. `actual` is undefined if the response did not say what the key held. */
  | { readonly kind: 'conditionFailed'; readonly actual: HeldValue | undefined }
  | { readonly kind: 'notANumber' }
  | { readonly kind: 'overflow' };

export interface HeldValue {
  /** Undefined if the key had no value. */
  readonly value: Value | undefined;
  readonly version?: number | undefined;
}

export interface Conditions {
  readonly ifAbsent?: boolean | undefined;
  readonly ifPresent?: boolean | undefined;
  readonly ifVersion?: number | undefined;
  readonly ifEqual?: Value | undefined;
}

/** An operation on one key, alone or in a transaction. */
export type HistoryStatement = { readonly key: string } & (
  | { readonly kind: 'get' }
  | (Conditions & {
      readonly kind: 'put';
      readonly value: Value;
      readonly ttlMs?: number | 'keep' | undefined;
    })
  | (Conditions & { readonly kind: 'delete' })
  | (Conditions & { readonly kind: 'touch'; readonly ttlMs?: number | undefined })
  /** Changes nothing. If it fails, it aborts its transaction whatever `onError` says. */
  | (Conditions & { readonly kind: 'check' })
  | { readonly kind: 'increment'; readonly by: bigint }
  | { readonly kind: 'decrement'; readonly by: bigint }
  | { readonly kind: 'compareAndSet'; readonly expected: Value; readonly replacement: Value }
);

export type StatementResult =
  | BasicResult
  | { readonly kind: 'underflow' }
  | { readonly kind: 'touched'; readonly wasPresent: boolean }
  /** The statement had no effect, for a reason that does not depend on its key. */
  | { readonly kind: 'skipped' };

export type HistoryOperation =
  | HistoryStatement
  | { readonly kind: 'getMany'; readonly keys: readonly string[] }
  | {
      readonly kind: 'transaction';
      readonly statements: readonly HistoryStatement[];
      readonly onError: 'abort' | 'continue';
    };

export type HistoryResult =
  | StatementResult
  /** One for each key or statement. Undefined stands for a success without details. */
  | { readonly kind: 'results'; readonly results: readonly (StatementResult | undefined)[] }
  /** The transaction changed nothing, because the statement with this number (from 0) failed. */
  | { readonly kind: 'aborted'; readonly statement: number; readonly result: StatementResult };

export interface HistoryEntry {
  /** Tells callers apart for a reader; order comes from the times alone. */
  readonly client: number;
  readonly call: number;
  /** Undefined: the outcome is unknown, or the call was still open. */
  readonly return: number | undefined;
  readonly operation: HistoryOperation;
  /** Undefined beside a `return`: it was executed, and what it answered is not recorded. */
  readonly result: HistoryResult | undefined;
  /** The log index of a write, or the applied index of a read, if the response named it. */
  readonly at?: number | undefined;
}

export interface BasicEntry extends HistoryEntry {
  readonly operation: BasicOperation;
  readonly result: BasicResult | undefined;
}

/** A history as it happens. `id` joins the beginning and the end of one operation. */
export type HistoryEvent =
  | {
      readonly kind: 'began';
      readonly id: number;
      readonly client: number;
      readonly call: number;
      readonly operation: HistoryOperation;
    }
  | {
      readonly kind: 'ended';
      readonly id: number;
      readonly return: number;
      readonly result: HistoryResult | undefined;
      readonly at?: number | undefined;
    }
  /** Certainly without effect: as if it had never been called. */
  | { readonly kind: 'failed'; readonly id: number };

export type Verdict =
  /** There is an order of the operations that explains every answer. */
  | { readonly kind: 'valid' }
  /** No order explains the operations on this key. `window` holds those that conflict. */
  | { readonly kind: 'invalid'; readonly key: string; readonly window: readonly HistoryEntry[] }
  /** The search was ended before it knew. */
  | { readonly kind: 'undecided'; readonly reason: string };

export interface CheckLimits {
  /** Attempts to put an operation next, over all keys. */
  readonly maxSteps?: number;
  /** Asked every few thousand steps; true ends the search undecided. */
  readonly shouldStop?: () => boolean;
}
