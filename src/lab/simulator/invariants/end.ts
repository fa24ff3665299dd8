/**
 * The checks on why a process exited (invariant 13), and the checks at the end of a run (10, 11).
 * The numbers are those of invariant-violation.ts.
 */

import { AssertionError, type AssertionCounter } from '../../../core/base/assert.ts';
import type { Verdict } from '../../checker/index.ts';
import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { areBytesEqual } from './entry-bytes.ts';
import { InvariantViolation } from './invariant-violation.ts';

/** A process may exit only because of an injected fault, never because of a bug (13). */
export function checkExit(pid: number, error: unknown, isExpected: boolean): void {
  const bug = error === undefined ? undefined : bugIn(error);
  if (bug !== undefined) {
    throw new InvariantViolation(13, `node ${pid} ended by a bug: ${bug}`, { cause: error });
  }
  if (isExpected) return;
  const what = `node ${pid} ended, nothing was wrong with it: ${reasonOf(error)}`;
  throw new InvariantViolation(13, what, { cause: error });
}

/**
 * Describes the first error in the chain of causes that is not an OmnikvError. Returns undefined if
 * there is none, or if it is a disk error.
 */
function bugIn(error: unknown): string | undefined {
  for (let cause: unknown = error; cause !== undefined;) {
    if (cause instanceof AssertionError) return `assertion failed: ${cause.message}`;
    if (cause instanceof OmnikvError) {
      cause = cause.cause;
      continue;
    }
    if (!(cause instanceof Error)) return JSON.stringify(cause);
    // Disk errors have an errno name as their code.
    const isFromDisk = 'code' in cause && /^E(?!RR_)/.test(String(cause.code));
    return isFromDisk ? undefined : String(cause);
  }
  return undefined;
}

/** A failed assertion is a bug even if it has only discarded a command or closed a connection (59). */
export function checkAssertions({ last }: Pick<AssertionCounter, 'last'>): void {
  if (last === undefined) return;
  throw new InvariantViolation(59, `assertion failed: ${last.message}`, { cause: last });
}

/** Fails on a non-linearizable history (10). A check that ran out of steps is not a failure. */
export function checkVerdict(verdict: Verdict): void {
  if (verdict.kind !== 'invalid') return;
  const { window, key } = verdict;
  const what = `${window.length} operations of key ${key} have no order that explains them`;
  throw new InvariantViolation(10, what);
}

export interface EndOfLog {
  readonly decided: readonly Uint8Array[];
  /** The index after the last entry that was acknowledged to a client. */
  readonly acknowledgedIdx: number;
  readonly acceptQuorumSize: number;
}

/**
 * Checks that an accept quorum holds every acknowledged entry (11). `logs` has one log per member.
 */
export function checkAcknowledged(
  { decided, acknowledgedIdx, acceptQuorumSize }: EndOfLog,
  logs: readonly (readonly Uint8Array[])[],
): void {
  const isHolder = (entries: readonly Uint8Array[]): boolean => {
    for (let idx = 0; idx < acknowledgedIdx; idx++) {
      if (!areBytesEqual(entries[idx], decided[idx])) return false;
    }
    return true;
  };
  const holders = logs.filter(isHolder).length;
  if (holders >= acceptQuorumSize) return;
  throw new InvariantViolation(
    11,
    `only ${holders} disks hold the ${acknowledgedIdx} entries that were acknowledged`,
  );
}
