/**
 * Chooses a simulated client's operations from feature level 2, the set beyond basic reads and
 * writes: conditions, TTLs, transactions and the quota on a few keys, and transfers between
 * accounts, whose sum must never change. Some runs add operations of level 3: changes of
 * invitations and credentials, or the statements of the Redis gateway.
 */

import type { Value, VersionedValue } from '../../../core/store/kv/model/value.ts';
import type { GuardTest } from '../../../core/store/kv/old-logs/guard.ts';
import type {
  Condition,
  KeyOperation,
  Operation,
  Statement,
} from '../../../core/store/kv/operations/index.ts';
import type { CoordinationPlan } from '../base/plan.ts';
import type { Prng } from '../base/prng.ts';
import { InvariantViolation } from '../invariants/invariant-violation.ts';
import { nextAccessChange } from './access-mix.ts';
import { read, type ClientOperation, type ClientResponse, type Mix } from './operation-mix.ts';

export const COORDINATION_KEYS = ['c/0', 'c/1', 'c/2'];
export const ACCOUNTS = ['account/0', 'account/1', 'account/2'];
const OPENING_BALANCE = 10n;

export class CoordinationMix implements Mix {
  readonly #callerId: number;
  readonly #plan: CoordinationPlan;
  readonly #prng: Prng;
  readonly #accessPrng: Prng;
  readonly #lastSeen = new Map<string, VersionedValue | undefined>();
  #hasAccounts = false;
  #valueCount = 0;

  constructor(callerId: number, plan: CoordinationPlan, prng: Prng) {
    this.#callerId = callerId;
    this.#plan = plan;
    this.#prng = prng;
    this.#accessPrng = prng.split('access');
  }

  next(): ClientOperation {
    const prng = this.#prng;
    const { quotaShare, bankShare } = this.#plan;
    if (this.#accessPrng.chance(this.#plan.accessShare)) {
      return { kind: 'access', change: nextAccessChange(this.#accessPrng) };
    }
    if (prng.chance(quotaShare)) {
      return { kind: 'setQuota', quotaBytes: prng.chance(0.4) ? undefined : prng.int(500, 2_500) };
    }
    if (prng.chance(bankShare)) {
      if (!this.#hasAccounts) return OPEN_ACCOUNTS;
      return prng.chance(0.4) ? readMany(ACCOUNTS) : this.#transfer();
    }
    if (this.#plan.guardedShare > 0 && prng.chance(this.#plan.guardedShare))
      return this.#guardedTransaction();
    if (prng.chance(0.3)) {
      return prng.chance(0.5) ? readMany(COORDINATION_KEYS) : read(prng.pick(COORDINATION_KEYS));
    }
    return prng.chance(0.3) ? this.#transaction() : this.#write();
  }

  saw(operation: ClientOperation, response: ClientResponse): void {
    if (operation.kind === 'get' && response.kind === 'value') {
      this.#lastSeen.set(operation.key, response.found);
    } else if (operation.kind === 'getMany' && response.kind === 'values') {
      operation.keys.forEach((key, at) => this.#lastSeen.set(key, response.found[at]));
      if (operation.keys === ACCOUNTS) checkSum(response.found);
    } else if (operation === OPEN_ACCOUNTS) this.#hasAccounts = response.kind !== 'quotaExceeded';
  }

  /** The credit comes first, so that a failed debit leaves a change that must be rolled back. */
  #transfer(): Operation {
    const [from, to] = this.#prng.shuffle(ACCOUNTS) as [string, string];
    const by = BigInt(this.#prng.int(1, 12));
    const statements: Statement[] = [
      { kind: 'increment', key: to, by },
      { kind: 'decrement', key: from, by },
    ];
    return { kind: 'transaction', checks: [], statements, onError: 'abort' };
  }

  #transaction(): Operation {
    const prng = this.#prng;
    const key = prng.pick(COORDINATION_KEYS);
    return {
      kind: 'transaction',
      checks: prng.chance(0.4) ? [{ kind: 'key', key, condition: this.#condition(key) }] : [],
      statements: Array.from({ length: prng.int(1, 4) }, () =>
        prng.chance(0.25) ? { kind: 'read', key } : this.#write(),
      ),
      onError: prng.pick(['abort', 'continue'] as const),
    };
  }

  /** A batch like those of the Redis gateway, whose statements need feature level 3. */
  #guardedTransaction(): Operation {
    const prng = this.#prng;
    const statements = Array.from({ length: prng.int(1, 5) }, () =>
      prng.chance(0.3) ? this.#write() : this.#redisStatement(),
    );
    return {
      kind: 'transaction',
      checks: [],
      statements,
      onError: prng.chance(0.8) ? 'continue' : 'abort',
    };
  }

  #redisStatement(): Statement {
    const prng = this.#prng;
    const key = prng.pick(COORDINATION_KEYS);
    const skips = prng.int(0, 2);
    const ms = prng.int(0, this.#plan.maxTtlMs);
    const value = this.#lastSeen.get(key)?.value ?? this.#newValue();
    const test = prng.pick<GuardTest>([
      { kind: 'present' },
      { kind: 'sameBytes', value },
      { kind: 'expiresWithin', ms },
    ]);
    const guard: Statement = { kind: 'guard', key, test, isNegated: prng.chance(0.5), skips };
    return prng.pick<Statement>([
      guard,
      guard,
      { kind: 'add', key, by: BigInt(prng.int(0, 4) - 2), skips },
      { kind: 'copy', from: prng.pick(COORDINATION_KEYS), key },
      { kind: 'prolong', key, byMs: ms },
      { kind: 'read', key, isRequired: true },
    ]);
  }

  #write(): KeyOperation {
    const prng = this.#prng;
    const key = prng.pick(COORDINATION_KEYS);
    const condition = prng.chance(0.3) ? this.#condition(key) : undefined;
    const ttlMs = prng.chance(0.8) ? prng.int(1, this.#plan.maxTtlMs) : undefined;
    const kind = prng.pick([
      'put',
      'put',
      'put',
      'touch',
      'touch',
      'delete',
      'increment',
      'decrement',
    ] as const);
    switch (kind) {
      case 'put':
        return {
          kind,
          key,
          value: this.#newValue(),
          condition,
          ttlMs: prng.chance(0.1) ? 'keep' : ttlMs,
        };
      case 'touch':
        return { kind, key, ttlMs, condition };
      case 'delete':
        return { kind, keys: [key], condition };
      case 'increment':
      case 'decrement':
        return { kind, key, by: 1n };
    }
  }

  #condition(key: string): Condition {
    const seen = this.#lastSeen.get(key);
    if (seen === undefined || this.#prng.chance(0.3)) {
      return { kind: this.#prng.pick(['absent', 'present'] as const) };
    }
    return this.#prng.chance(0.5)
      ? { kind: 'version', version: seen.version }
      : { kind: 'equal', value: seen.value };
  }

  /**
   * No value is written twice. Some strings are long, to exercise the separate buffer in which a
   * node keeps large values for watches.
   */
  #newValue(): Value {
    this.#valueCount += 1;
    const number = (this.#callerId * 1e6 + this.#valueCount) * 1e3;
    if (this.#prng.chance(0.6)) return { kind: 'u64', value: BigInt(number) };
    return { kind: 'text', value: String(number).padEnd(this.#prng.pick([0, 100, 400]), '.') };
  }
}

const OPEN_ACCOUNTS: Operation = {
  kind: 'transaction',
  checks: ACCOUNTS.map((key) => ({ kind: 'key', key, condition: { kind: 'absent' } })),
  statements: ACCOUNTS.map((key) => ({ kind: 'increment', key, by: OPENING_BALANCE })),
  onError: 'abort',
};

function readMany(keys: readonly string[]): ClientOperation {
  return { kind: 'getMany', keys, consistency: 'linearizable', omitsValues: false };
}

function checkSum(accounts: readonly (VersionedValue | undefined)[]): void {
  const balances = accounts.map((found) => (found?.value.kind === 'u64' ? found.value.value : 0n));
  const sum = balances.reduce((total, balance) => total + balance);
  if (sum === OPENING_BALANCE * BigInt(ACCOUNTS.length)) return;
  throw new InvariantViolation(27, `a client read the balances ${balances.join(', ')}`);
}
