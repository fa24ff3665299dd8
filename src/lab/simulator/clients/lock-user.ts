/**
 * Takes locks with the real client, holds them for a while, and sometimes dies without releasing.
 */

import type { Claim } from '../../../core/client/coordination/claim.ts';
import { Claims } from '../../../core/client/coordination/claims.ts';
import { OmnikvError, type ErrorId } from '../../../core/base/errors.ts';
import type { CoordinationPlan } from '../base/plan.ts';
import type { Prng } from '../base/prng.ts';
import { InvariantViolation } from '../invariants/invariant-violation.ts';
import type { MarkCounter } from '../base/marks.ts';
import type { Actor, ClientProcess } from './simulated-client.ts';

const LOCKS = [
  { name: 'lock', limit: 1 },
  { name: 'lock', limit: 1 },
  { name: 'semaphore', limit: 2 },
];
const IMPOSSIBLE: readonly ErrorId[] = [
  'OMNIKV_USAGE',
  'OMNIKV_PROTOCOL',
  'OMNIKV_INTERNAL',
  'OMNIKV_LOCK_LIMIT',
];
const DIED = new OmnikvError('OMNIKV_ABORTED', 'the simulated holder has died');

/**
 * Tracks which clients believe that they hold each lock, and checks the limit on holders and the
 * fences (fencing tokens, which must grow with each holder of an exclusive lock).
 */
export class Holders {
  readonly #holding = new Map<LockUser, string>();
  readonly #lastFences = new Map<string, number>();

  began(user: LockUser, { name, limit }: (typeof LOCKS)[number], fence: number): void {
    this.#holding.set(user, name);
    const count = [...this.#holding.values()].filter((each) => each === name).length;
    if (count > limit)
      throw new InvariantViolation(23, `${count} clients hold the ${name} at once`);
    const last = this.#lastFences.get(name) ?? -1;
    if (limit === 1 && fence <= last) {
      throw new InvariantViolation(23, `a client got fence ${fence} after fence ${last}`);
    }
    this.#lastFences.set(name, fence);
  }

  ended(user: LockUser): void {
    this.#holding.delete(user);
  }
}

export interface LockUserOptions {
  readonly process: ClientProcess;
  readonly plan: CoordinationPlan;
  readonly prng: Prng;
  readonly holders: Holders;
  readonly marks: MarkCounter;
}

export class LockUser implements Actor {
  readonly #options: LockUserOptions;
  readonly #claims: Claims;
  #isTakingNew = false;
  #claim: Claim | undefined;

  constructor(options: LockUserOptions) {
    this.#options = options;
    this.#claims = new Claims(options.process.sender, options.process.ports);
  }

  get isIdle(): boolean {
    return !this.#isTakingNew && this.#claim === undefined;
  }

  start(): void {
    this.#isTakingNew = true;
    this.#think();
  }

  stopNew(): void {
    this.#isTakingNew = false;
  }

  #think(): void {
    const { process, prng, plan } = this.#options;
    this.#claim = undefined;
    process.ports.scheduler.after(prng.exponential(plan.lockTtlMs / 3), () => {
      if (this.#isTakingNew) this.#acquire();
    });
  }

  #acquire(): void {
    const { process, prng, plan, holders, marks } = this.#options;
    const lock = prng.pick(LOCKS);
    const ttlMs = plan.lockTtlMs;
    const request = {
      ...lock,
      ttlMs,
      label: '',
      waits: prng.chance(0.8),
      timeoutMs: prng.pick([100, 2_000]),
      isPersistent: prng.chance(0.5),
    };
    const leave = (isDying: boolean): void => {
      if (this.#claim !== claim) return;
      holders.ended(this);
      if (isDying) claim?.lose(DIED);
      else claim?.release();
      this.#think();
    };
    let hasEnded = false as boolean;
    const end = (): void => {
      hasEnded = true;
      this.#think();
    };
    const claim = this.#claims.open(request, {
      held: (_ticket, fence) => {
        holders.began(this, lock, fence);
        process.ports.scheduler.after(prng.fraction() * 1.5 * ttlMs, () =>
          leave(prng.chance(0.25)),
        );
      },
      busy: end,
      failed: (error) => {
        if (IMPOSSIBLE.includes(error.code)) throw error;
        end();
      },
      // The ticket (the holder's entry in the lock's queue) is not released, so that only its
      // expiry lets the next holder in.
      lost: (error) => {
        holders.ended(this);
        if (error !== DIED) marks.hit('lock lost by its holder');
      },
    });
    this.#claim = hasEnded ? undefined : claim;
  }
}
