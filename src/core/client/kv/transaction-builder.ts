/**
 * Collects the checks and statements of a transaction, and turns its reply into a result or error.
 */

import { OmnikvError } from '../../base/errors.ts';
import type { StatementReply } from '../../store/kv/operations/replies.ts';
import type {
  Check,
  Condition,
  ReplyTo,
  Statement,
  Transaction as Operation,
} from '../../store/kv/operations/index.ts';
import type { Client } from '../client.ts';
import type { CallOptions, PutOptions } from '../options.ts';
import { ConditionFailedError, errorOfReply } from '../results.ts';
import {
  checkAmount,
  checkArgument,
  checkKeyType,
  checkOptions,
  nameOf,
  ttlOfTouch,
} from './call-check.ts';
import type { Committed, FailedStep, KvValue, Lock, Transaction } from './kv.ts';
import { HeldLock } from './locks.ts';
import { forProgram, throwForProgram, wrongCall } from './program-error.ts';
import { plainValue } from './value-codec.ts';

export class TransactionBuilder implements Transaction {
  readonly #client: Client;
  readonly #checks: Check[] = [];
  readonly #statements: Statement[] = [];
  readonly #locks = new Map<number, Lock>();
  /**
   * The first invalid argument. `commit` rejects with it, so that the builder methods never throw.
   */
  #mistake: OmnikvError | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  ifVersion(key: string, version: number): this {
    return this.#check(key, () => {
      checkArgument('version', version);
      return { kind: 'version', version };
    });
  }

  ifAbsent(key: string): this {
    return this.#check(key, () => ({ kind: 'absent' }));
  }

  ifValue(key: string, value: KvValue): this {
    return this.#check(key, () => ({ kind: 'equal', value: plainValue(value, key) }));
  }

  ifHeld(lock: Lock): this {
    return this.#guard(() => {
      const ticket = (lock as Partial<Lock> | null | undefined)?.ticket;
      if (typeof ticket !== 'number') {
        throw wrongCall(`ifHeld takes the lock that kv.lock() resolved to, not ${nameOf(lock)}`);
      }
      this.#checks.push({ kind: 'held', ticket });
      this.#locks.set(ticket, lock);
      if (lock instanceof HeldLock) lock.expectLoss();
    });
  }

  put(key: string, value: KvValue, options?: Pick<PutOptions, 'ttlMs'>): this {
    return this.#add(key, () => {
      checkOptions('put in a transaction', options);
      const ttlMs = options?.ttlMs;
      return { kind: 'put', key, value: plainValue(value, key), condition: undefined, ttlMs };
    });
  }

  delete(key: string): this {
    return this.#add(key, () => ({ kind: 'delete', keys: [key] }));
  }

  increment(key: string, by = 1n): this {
    return this.#add(key, () => ({ kind: 'increment', key, by: checkAmount('increment', by) }));
  }

  decrement(key: string, by = 1n): this {
    return this.#add(key, () => ({ kind: 'decrement', key, by: checkAmount('decrement', by) }));
  }

  touch(key: string, ttlMs: number | null): this {
    return this.#add(key, () => ({
      kind: 'touch',
      key,
      ttlMs: ttlOfTouch(ttlMs),
      condition: undefined,
    }));
  }

  async commit(options?: CallOptions): Promise<Committed> {
    let reply: ReplyTo<Operation>;
    try {
      if (this.#mistake !== undefined) throw this.#mistake;
      checkOptions('commit', options);
      const [checks, statements] = [[...this.#checks], [...this.#statements]];
      const operation = { kind: 'transaction', checks, statements, onError: 'abort' } as const;
      reply = await this.#client.send(operation, options);
    } catch (error) {
      throwForProgram(error);
    }
    switch (reply.kind) {
      case 'committed':
        return { version: reply.version, results: reply.replies.map(resultOf) };
      case 'checkFailed':
        throw this.#checkError(reply);
      case 'aborted': {
        const statement = this.#statements[reply.at]!;
        const key = statement.kind === 'delete' ? statement.keys[0]! : statement.key;
        const step = { kind: 'statement', index: reply.at, key } as const;
        throw errorOfStep(step, statement.kind, errorOfReply(reply.reply, key));
      }
      case 'quotaExceeded':
        return throwForProgram(transactionOverQuota());
    }
  }

  #checkError({ at: index, actual }: Extract<ReplyTo<Operation>, { kind: 'checkFailed' }>): Error {
    const check = this.#checks[index]!;
    if (check.kind === 'key') {
      const { key, condition } = check;
      const cause = errorOfReply({ kind: 'conditionFailed', actual }, key);
      return errorOfStep({ kind: 'check', index, key }, CHECK_NAMES[condition.kind], cause);
    }
    const lock = this.#locks.get(check.ticket)!;
    const cause = new OmnikvError(
      'OMNIKV_LOCK_LOST',
      `lock ${JSON.stringify(lock.name)} is no longer held`,
    );
    if (lock instanceof HeldLock) lock.lose(cause);
    return errorOfStep({ kind: 'check', index, key: lock.name }, 'ifHeld', cause);
  }

  #check(key: string, condition: () => Condition): this {
    return this.#guard(() => {
      checkKeyType(key);
      this.#checks.push({ kind: 'key', key, condition: condition() });
    });
  }

  #add(key: string, statement: () => Statement): this {
    return this.#guard(() => {
      checkKeyType(key);
      this.#statements.push(statement());
    });
  }

  #guard(step: () => void): this {
    try {
      step();
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      this.#mistake ??= error;
    }
    return this;
  }
}

const CHECK_NAMES: Record<Condition['kind'], string> = {
  version: 'ifVersion',
  absent: 'ifAbsent',
  equal: 'ifValue',
  present: 'ifPresent',
};

export function transactionOverQuota(): OmnikvError {
  return new OmnikvError('OMNIKV_QUOTA_EXCEEDED', 'the transaction would exceed the quota');
}

function errorOfStep(step: FailedStep, method: string, cause: OmnikvError): OmnikvError {
  const message = `${step.kind} ${step.index + 1} of the transaction (${method}) failed, and nothing was changed: ${cause.message}`;
  const error =
    cause instanceof ConditionFailedError
      ? new ConditionFailedError(message, cause.actual)
      : forProgram(new OmnikvError(cause.code, message));
  return Object.assign(error, { step });
}

function resultOf(reply: StatementReply): Committed['results'][number] {
  if (reply.kind === 'number') return reply.value;
  if (reply.kind === 'deleted') return reply.count > 0;
  return reply.kind === 'touched' ? reply.exists : undefined;
}
