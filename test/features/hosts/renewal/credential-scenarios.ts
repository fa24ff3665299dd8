/** Runs the loop that owns a client's credential, for ten minutes of virtual time. */

import { OmnikvError, type ErrorId } from '../../../../src/core/base/errors.ts';
import {
  keepCredential,
  type Contact,
  type Step,
} from '../../../../src/features/hosts/renewal/credential-keeper.ts';

export const QUORUM = { kind: 'quorum', phaseIdx: 0, isAwaited: false } as const;
export const NO_QUORUM = { kind: 'noQuorum' } as const;

export interface Scenario {
  readonly contactAt: (nowMs: number) => Contact;
  /** How long a poll without a quorum takes. */
  readonly timeoutMs?: number;
  readonly hasLeft?: boolean;
  readonly hasToken?: boolean;
  /** Every step fails until then, as it does for a read-only file. The file is then replaced. */
  readonly failsUntilMs?: number;
  readonly failure?: ErrorId;
}

/** `movedAtMs` is undefined if the client has stayed. `steps` has each attempt with its second. */
export async function keepIn(scenario: Scenario) {
  const {
    contactAt,
    hasLeft = false,
    hasToken = false,
    failsUntilMs = 0,
    failure = 'OMNIKV_IO',
  } = scenario;
  let nowMs = 0;
  const [steps, problems]: [string[], string[]] = [[], []];
  const attempt = (step: Step) => () => {
    steps.push(`${step} ${nowMs / 1_000}`);
    if (nowMs < failsUntilMs) return Promise.reject(new OmnikvError(failure, 'it fails'));
    return Promise.resolve(step === 'follow' ? nowMs : undefined);
  };
  const movedAtMs = await keepCredential({
    hasToken,
    poll: () => {
      const contact = contactAt(nowMs);
      if (contact.kind !== 'quorum') nowMs += scenario.timeoutMs ?? 0;
      return Promise.resolve(contact);
    },
    hasLeft: () => hasLeft,
    fileVersion: () => String(nowMs < failsUntilMs),
    steps: { renew: attempt('renew'), follow: attempt('follow'), enrol: attempt('enrol') },
    onProblem: (step) => void problems.push(step),
    nowMs: () => nowMs,
    sleep: (durationMs) => Promise.resolve(void (nowMs += durationMs)),
    hasEnded: () => nowMs > 600_000,
  });
  return { movedAtMs, steps, problems };
}
