/**
 * The types of a history: which client called what, when, and with which result.
 *
 * Times come from one monotonic clock, and are in microseconds if the history has a TTL. An
 * operation that certainly had no effect is omitted, unless its response says something about a
 * key. An operation with an unknown outcome has no `return`: it may take effect at any time after
 * its call, or never (C4). Every key starts without a value.
 */

import type { Value } from '../../../core/store/kv/model/value.ts';
import type { Operation } from '../../../core/store/kv/operations/index.ts';

/**
 * The operations of format version 1, which the search for a valid order (order-search.ts) handles
 * without knowing their log indices.
 */
export type BasicOperation =
  | {
      readonly kind: 'put';
      readonly key: string;
      readonly value: Value;
      /** Writes only if the key has no value. */
      readonly ifAbsent?: boolean | undefined;
      /**
       * Writes only if the key has this version. The replay in log order (replay/) checks this; the
       * search ignores versions.
       */
      readonly ifVersion?: number | undefined;
    }
  | { readonly kind: 'get'; readonly key: string }
  /** A delete of several keys is recorded as one operation per key. */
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
  /** A signed addition. If it fails, the next `skips` statements do not run. */
  | { readonly kind: 'add'; readonly by: bigint; readonly skips: number }
  /** Writes a value and a TTL that come from another key, and that the checker does not follow. */
  | { readonly kind: 'copy' }
  /**
   * Tests that the key exists and, optionally, its bytes (`ifBytes`) or its remaining TTL
   * (`testsTtl`). `isNegated` inverts the test. If the guard is not met, the next `skips`
   * statements do not run.
   */
  | {
      readonly kind: 'guard';
      readonly ifBytes?: Value | undefined;
      readonly testsTtl?: boolean | undefined;
      readonly isNegated: boolean;
      readonly skips: number;
    }
);

export type StatementResult =
  | BasicResult
  | { readonly kind: 'underflow' }
  | { readonly kind: 'touched'; readonly wasPresent: boolean }
  | { readonly kind: 'guarded'; readonly wasPresent: boolean; readonly isMet: boolean }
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
  /** One result per key or statement. Undefined stands for a success without details. */
  | { readonly kind: 'results'; readonly results: readonly (StatementResult | undefined)[] }
  /** The transaction changed nothing, because the statement with this number (from 0) failed. */
  | { readonly kind: 'aborted'; readonly statement: number; readonly result: StatementResult };

export interface HistoryEntry {
  /** Identifies the caller for human readers. The checker orders operations by time alone. */
  readonly client: number;
  readonly call: number;
  /** The time of the response. Undefined if the outcome is unknown or the call is still pending. */
  readonly return: number | undefined;
  readonly operation: HistoryOperation;
  /**
   * If this is undefined but `return` is set, the operation executed and its result was not
   * recorded.
   */
  readonly result: HistoryResult | undefined;
  /** The log index of a write, or the applied index of a read, if the response included it. */
  readonly at?: number | undefined;
}

export interface BasicEntry extends HistoryEntry {
  readonly operation: BasicOperation;
  readonly result: BasicResult | undefined;
}

/** One event of a history that is being recorded. `id` pairs an operation's beginning and end. */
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
  /** The operation certainly had no effect, and is dropped from the history. */
  | { readonly kind: 'failed'; readonly id: number };

export type Verdict =
  /**
   * No violation was found. For a key with only basic operations, some order explains every value.
   * The replay of other keys may excuse a wrong response (replay/replay-key.ts).
   */
  | { readonly kind: 'valid' }
  /** No order explains the operations on this key. `window` holds those that conflict. */
  | { readonly kind: 'invalid'; readonly key: string; readonly window: readonly HistoryEntry[] }
  /** The check reached a limit or was stopped before it had a result. */
  | { readonly kind: 'undecided'; readonly reason: string };

export interface CheckLimits {
  /**
   * The maximum number of attempts to put an operation next in the order, summed over all keys. The
   * replay in log order has a separate budget of the same size.
   */
  readonly maxSteps?: number;
  /**
   * Polled every few thousand steps. Returning true ends the check as `undecided`, unless it has
   * already found a violation.
   */
  readonly shouldStop?: () => boolean;
}
