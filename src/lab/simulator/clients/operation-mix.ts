/**
 * Chooses a simulated caller's next operation. No value is written twice, by any caller.
 *
 * A compare-and-set expects the value that this caller saw last, so that some succeed. Written
 * numbers are so far apart that increments never lead from one to the next.
 */

import { unreachable } from '../../../core/base/assert.ts';
import type { OperationReply } from '../../../core/store/kv/operations/command.ts';
import type { Value } from '../../../core/store/kv/index.ts';
import type { KeyOperation, Operation } from '../../../core/store/kv/operations/index.ts';
import type { AnswerTo, RequestOf } from '../../../core/store/wire/requests.ts';
import type { Prng } from '../base/prng.ts';
import type { Call, ClientPlan } from './client-plan.ts';

export type ClientOperation = Operation | RequestOf<'get' | 'getMany'>;
export type ClientResponse = OperationReply | AnswerTo<'get' | 'getMany'>;

const COUNTER_INDEX = 0;
const NUMBERS_PER_CLIENT = 10n ** 12n;
const NUMBER_DISTANCE = 10n ** 6n;

export function keyName(index: number): string {
  return `k${index}`;
}

export function read(key: string): ClientOperation {
  return { kind: 'get', key, consistency: 'linearizable' };
}

/** Chooses a caller's operations. */
export interface Mix {
  next(): ClientOperation;
  /** Tells the mix the response to the last operation. */
  saw(operation: ClientOperation, response: ClientResponse): void;
}

export class OperationMix implements Mix {
  readonly #clientId: number;
  readonly #plan: ClientPlan;
  readonly #prng: Prng;
  readonly #lastSeen = new Map<string, Value>();
  #valueCount = 0;

  constructor(clientId: number, plan: ClientPlan, prng: Prng) {
    this.#clientId = clientId;
    this.#plan = plan;
    this.#prng = prng;
  }

  next(): ClientOperation {
    const index = this.#prng.int(0, this.#plan.keyCount - 1);
    const key = keyName(index);
    const call = this.#drawCall();
    if (index === COUNTER_INDEX && call !== 'get') return this.#increment(key);
    switch (call) {
      case 'get':
        return read(key);
      case 'put':
        return { kind: 'put', key, value: this.#newValue(), condition: undefined };
      case 'putIfAbsent':
        return { kind: 'put', key, value: this.#newValue(), condition: { kind: 'absent' } };
      case 'delete':
        return this.#delete(key);
      case 'increment':
        return this.#increment(key);
      case 'compareAndSet': {
        const expected = this.#lastSeen.get(key) ?? this.#newValue();
        return { kind: 'compareAndSet', key, expected, replacement: this.#newValue() };
      }
      default:
        return unreachable(call);
    }
  }

  /** Tells the mix the response to the last operation. */
  saw(operation: ClientOperation, result: ClientResponse): void {
    if (!('key' in operation)) return;
    const value = valueAfter(operation, result);
    if (value !== undefined) this.#lastSeen.set(operation.key, value);
  }

  #drawCall(): Call {
    const weights = Object.entries(this.#plan.weights) as [Call, number][];
    let left = this.#prng.fraction() * weights.reduce((sum, [, weight]) => sum + weight, 0);
    for (const [call, weight] of weights) {
      left -= weight;
      if (left < 0) return call;
    }
    return 'get';
  }

  #increment(key: string): KeyOperation {
    return { kind: 'increment', key, by: BigInt(this.#prng.int(1, 3)) };
  }

  #delete(key: string): KeyOperation {
    const { keyCount } = this.#plan;
    if (keyCount < 3 || !this.#prng.chance(0.2)) return { kind: 'delete', keys: [key] };
    const other = keyName(this.#prng.int(COUNTER_INDEX + 1, keyCount - 1));
    return { kind: 'delete', keys: key === other ? [key] : [key, other] };
  }

  #newValue(): Value {
    this.#valueCount += 1;
    const name = `c${this.#clientId}-${this.#valueCount}`;
    if (this.#prng.chance(this.#plan.largeShare)) {
      return { kind: 'text', value: name.padEnd(this.#plan.largeSizeBytes, '.') };
    }
    if (this.#prng.chance(0.2)) return { kind: 'text', value: name };
    const first = BigInt(this.#clientId) * NUMBERS_PER_CLIENT;
    return { kind: 'u64', value: first + BigInt(this.#valueCount) * NUMBER_DISTANCE };
  }
}

function valueAfter(operation: ClientOperation, result: ClientResponse): Value | undefined {
  switch (result.kind) {
    case 'value':
      return result.found?.value;
    case 'number':
      return { kind: 'u64', value: result.value };
    case 'conditionFailed':
      return result.actual?.value;
    case 'stored':
      return operation.kind === 'put' ? operation.value : undefined;
    case 'swapped':
      return operation.kind === 'compareAndSet' ? operation.replacement : undefined;
    default:
      return undefined;
  }
}
