/**
 * Fills a few databases as a cache does, moves keys between them, and changes their eviction
 * policies and the quota. `EvictionCheck` checks the victims. The replies have no model.
 */

import type { Arguments } from '../../../features/redis/engine/model/command.ts';
import { EVICTION_POLICIES } from '../../../core/store/kv/model/eviction.ts';
import { sendWrite, settleWith, unitOf, type RedisActorOptions } from './redis-calls.ts';
import type { Actor } from './simulated-client.ts';

/** The models of the other clients cover database 0, and do not know eviction. */
const DATABASES = [1, 2, 3];

export class RedisCache implements Actor {
  readonly #options: RedisActorOptions;
  #isTakingNew = false;
  #isCalling = false;

  constructor(options: RedisActorOptions) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return !this.#isTakingNew && !this.#isCalling;
  }

  start(): void {
    this.#isTakingNew = true;
    this.#think();
  }

  stopNew(): void {
    this.#isTakingNew = false;
  }

  readonly #think = (): void => {
    const { process, prng, plan } = this.#options;
    this.#isCalling = false;
    process.ports.scheduler.after(prng.exponential(plan.thinkUs) / 1_000, () => {
      if (!this.#isTakingNew) return;
      this.#isCalling = true;
      // A change of the policy keeps the rounds around it from overlapping.
      if (prng.chance(plan.hasFullCaches ? 0.08 : 0.25)) this.#setPolicy();
      else this.#write();
    });
  };

  #setPolicy(): void {
    const { process, prng } = this.#options;
    const quotaBytes = prng.chance(0.5) ? undefined : prng.int(1_500, 4_000);
    const [policy, db] = [prng.pick(EVICTION_POLICIES), prng.pick(DATABASES)];
    const eviction = { policy, db, keepsQuota: quotaBytes === undefined };
    const settle = settleWith(this.#think, this.#think);
    process.handle().send({ kind: 'setQuota', quotaBytes, eviction }, {}, settle);
  }

  #write(): void {
    const { prng } = this.#options;
    const units = Array.from({ length: prng.int(1, 5) }, () => ({
      ...unitOf([this.#command()]),
      db: prng.pick(DATABASES),
    }));
    sendWrite(this.#options, units, this.#think);
  }

  #command(): Arguments {
    const { prng, plan } = this.#options;
    if (plan.hasFlushes && prng.chance(0.1)) return ['FLUSHDB'];
    const key = `page${prng.int(1, 6)}`;
    const value = 'x'.repeat(prng.chance(0.1) ? 3_000 : prng.int(1, 200));
    const otherDb = (): string => String(prng.pick(DATABASES));
    return prng.pick([
      ['SET', key, value],
      ['SET', key, value, 'PX', String(prng.int(1, 5_000))],
      ['SET', key, value, 'EX', '5'],
      prng.chance(0.5) ? ['PERSIST', key] : ['DEL', key],
      prng.chance(0.5) ? ['MOVE', key, otherDb()] : ['SWAPDB', otherDb(), otherDb()],
    ]);
  }
}
