/**
 * The one loop that replaces the credential of a running gateway or archiver. It has no clock and no
 * files of its own, so that tests run it in virtual time.
 */

import { AssertionError } from '../../../core/base/assert.ts';
import { errorIdOf, reasonOf } from '../../../core/base/errors.ts';
import { LastReason } from '../../../core/base/last-reason.ts';
import {
  RENEWAL_POLL_MS,
  RENEWAL_REPEAT_MS,
  SUCCESSOR_WAIT_MS,
} from '../../../core/base/limits.ts';
import { isTransient } from './error-kinds.ts';

/** What one poll of the cluster has found. */
export type Contact =
  /** `phaseIdx` is 0 unless a rotation is ready. `isAwaited` says that it waits for this credential. */
  | { readonly kind: 'quorum'; readonly phaseIdx: number; readonly isAwaited: boolean }
  | { readonly kind: 'noQuorum' | 'lockedOut' };

interface Facts {
  readonly contact: Contact;
  readonly withoutQuorumForMs: number;
  /** Whether the client's file already names another cluster, so that there is no way back. */
  readonly hasLeft: boolean;
  /** Whether the client has the token of `omnikv run --members` (N61). */
  readonly hasToken: boolean;
  readonly lastRenewal: { readonly phaseIdx: number; readonly agoMs: number };
}

export type Step = 'renew' | 'follow' | 'enrol';

function nextStep(facts: Facts): Step | 'stay' {
  const { contact, lastRenewal } = facts;
  if (contact.kind === 'lockedOut' && facts.hasToken) return 'enrol';
  // While the old cluster serves, the restored host was only cut off, and lacks its writes (N48).
  if (facts.hasLeft || facts.withoutQuorumForMs >= SUCCESSOR_WAIT_MS) return 'follow';
  if (contact.kind !== 'quorum' || contact.phaseIdx === 0) return 'stay';
  // Another copy of the file may keep the credential awaited, and each renewal disconnects it.
  const isRepeated = contact.isAwaited && lastRenewal.agoMs >= RENEWAL_REPEAT_MS;
  return contact.phaseIdx > lastRenewal.phaseIdx || isRepeated ? 'renew' : 'stay';
}

/**
 * The pause after a lasting failure, which a change of the file ends. Many processes may share a
 * read-only file, and must not keep the nodes busy.
 */
const PAUSE_MS: Readonly<Record<Step, number>> = {
  renew: RENEWAL_REPEAT_MS,
  follow: 10_000,
  enrol: 0,
};

export interface CredentialPorts<Moved> {
  readonly hasToken: boolean;
  readonly poll: () => Promise<Contact>;
  readonly hasLeft: () => boolean;
  /** Changes whenever the client's file does. */
  readonly fileVersion: () => string;
  /** Each step resolves to undefined, unless it has moved the client to another cluster. */
  readonly steps: Readonly<Record<Step, () => Promise<Moved | undefined>>>;
  /** Called when a step fails for a new reason. */
  readonly onProblem: (step: Step, problem: string) => void;
  readonly nowMs: () => number;
  readonly sleep: (durationMs: number) => Promise<void>;
  readonly hasEnded: () => boolean;
}

/**
 * Resolves to the result of a move, or to undefined once the work has ended. The work goes on whatever
 * fails here (N42), unless the cluster denies an enrolment, after which no credential can be had.
 */
export async function keepCredential<Moved>(
  ports: CredentialPorts<Moved>,
): Promise<Moved | undefined> {
  const { nowMs, hasToken } = ports;
  const problem = new LastReason();
  let lostAtMs: number | undefined;
  let renewed = { phaseIdx: 0, atMs: -Infinity };
  let paused: { step: Step; version: string; untilMs: number } | undefined;
  let polledAtMs = nowMs();
  for (;;) {
    await ports.sleep(Math.max(0, polledAtMs + RENEWAL_POLL_MS - nowMs()));
    polledAtMs = nowMs();
    const contact = await ports.poll();
    if (ports.hasEnded()) return undefined;
    lostAtMs = contact.kind === 'quorum' ? undefined : (lostAtMs ?? polledAtMs);
    const step = nextStep({
      contact,
      withoutQuorumForMs: nowMs() - (lostAtMs ?? nowMs()),
      hasLeft: ports.hasLeft(),
      hasToken,
      lastRenewal: { phaseIdx: renewed.phaseIdx, agoMs: nowMs() - renewed.atMs },
    });
    if (step === 'stay') continue;
    const version = ports.fileVersion();
    if (paused?.step === step && paused.version === version && nowMs() < paused.untilMs) continue;
    try {
      const moved = await ports.steps[step]();
      if (moved !== undefined) return moved;
      if (step === 'renew' && contact.kind === 'quorum')
        renewed = { phaseIdx: contact.phaseIdx, atMs: nowMs() };
      problem.clear();
    } catch (error) {
      const id = errorIdOf(error) ?? 'OMNIKV_INTERNAL';
      if (error instanceof AssertionError || (step === 'enrol' && id === 'OMNIKV_NOT_ALLOWED'))
        throw error;
      if (ports.hasEnded()) return undefined;
      if (!isTransient(id)) paused = { step, version, untilMs: nowMs() + PAUSE_MS[step] };
      if (problem.changesTo(reasonOf(error))) ports.onProblem(step, reasonOf(error));
    }
  }
}
