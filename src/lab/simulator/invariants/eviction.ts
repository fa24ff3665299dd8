/**
 * The invariant of eviction (40 in invariant-violation.ts). The check follows the policies from the
 * clients' operations, and the TTLs from the effects, so it trusts neither the stored settings nor
 * the leader's pools.
 */

import { isVolatile, type EvictionPolicy } from '../../../core/store/kv/model/eviction.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import type { Operation } from '../../../core/store/kv/operations/index.ts';
import type { Effect } from '../../../core/store/kv/redis/model/effect.ts';
import type { Mark } from '../base/marks.ts';
import { InvariantViolation } from './invariant-violation.ts';

export class EvictionCheck {
  readonly #mark: (mark: Mark) => void;
  readonly #policies = new Array<EvictionPolicy>(REDIS_DATABASES).fill('noeviction');
  /** The keys with a TTL in each database. Simulated clients give database 0 no policy. */
  readonly #expiring = new Map<number, Set<string>>();

  constructor(mark: (mark: Mark) => void) {
    this.#mark = mark;
  }

  /** `operation` is that of the client whose request the entry has executed, if any. */
  onFolded(index: number, operation: Operation | undefined, effects: readonly Effect[]): void {
    if (operation?.kind === 'setQuota' && operation.eviction !== undefined) {
      const { policy, db } = operation.eviction;
      this.#policies.fill(policy, db, db === undefined ? undefined : db + 1);
    }
    // A client's entry evicts only after a command that has stored something (G37).
    let hasCause = operation === undefined;
    // The entry omits the edits of a key that it deletes later (G53), and those may be the cause.
    const lastDeleteAt = effects.findLastIndex(isDelete);
    for (const [at, effect] of effects.entries()) {
      if (effect.kind === 'drop' && effect.isEvicted === true) {
        hasCause ||= at < lastDeleteAt;
        const reason = hasCause ? this.#protectionOf(effect.db, effect.key) : 'nothing was stored';
        if (reason !== undefined) {
          const what = `evicts ${effect.key} from database ${effect.db}, although ${reason}`;
          throw new InvariantViolation(40, `entry ${index} ${what}`);
        }
        this.#mark(
          operation === undefined ? 'key evicted by the leader' : 'key evicted by a command',
        );
      } else if (effect.kind !== 'drop') hasCause = true;
      this.#followTtls(effect);
    }
  }

  #protectionOf(db: number, key: string): string | undefined {
    const policy = this.#policies[db] ?? 'noeviction';
    if (policy === 'noeviction') return 'that has no policy';
    return isVolatile(policy) && !this.#expiringIn(db).has(key) ? 'it has no TTL' : undefined;
  }

  #followTtls(effect: Effect): void {
    if (effect.kind === 'swap') {
      const [a, b] = [this.#expiringIn(effect.db), this.#expiringIn(effect.otherDb)];
      this.#expiring.set(effect.db, b).set(effect.otherDb, a);
    } else if (effect.kind === 'clear') this.#expiring.delete(effect.db);
    else if (effect.kind === 'expire' && effect.ttlMs !== undefined) {
      this.#expiringIn(effect.db).add(effect.key);
    } else if (
      effect.kind === 'expire' ||
      effect.kind === 'drop' ||
      effect.kind === 'copy' ||
      (effect.kind === 'set' && !effect.keepsTtl)
    ) {
      this.#expiringIn(effect.db).delete(effect.key);
    }
  }

  #expiringIn(db: number): Set<string> {
    if (!this.#expiring.has(db)) this.#expiring.set(db, new Set());
    return this.#expiring.get(db)!;
  }
}

function isDelete(effect: Effect): boolean {
  if (effect.kind !== 'drop' || effect.db >= REDIS_DATABASES) return false;
  return !effect.isExpired && effect.isEvicted !== true;
}
