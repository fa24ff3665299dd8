/**
 * Sends batches of Redis commands through the real client, one at a time, as a gateway does for one
 * connection. Some of its calls are native writes of the same keys. `RedisCheck` checks every reply.
 */

import type { Sender } from '../../client/client.js';
import type { Settle } from '../../client/exchanges/exchange.js';
import { UnknownOutcomeError, type OmnikvError } from '../../errors.js';
import { encodeBatch, type Unit, type Watch } from '../../keyspace/batch/batch.js';
import { decodeResults } from '../../keyspace/batch/results.js';
import type { Arguments } from '../../keyspace/model/command.js';
import type { Operation } from '../../kv/operations/index.js';
import type { MarkCounter } from '../base/marks.js';
import type { RedisPlan } from '../base/plan.js';
import type { Prng } from '../base/prng.js';
import { InvariantViolation } from '../invariants/invariant-violation.js';
import type { Invariants } from '../invariants/invariants.js';
import { FOREIGN_KEYS, REDIS_KEYS } from '../invariants/redis.js';
import { FAILING_SCRIPT, GREEDY_SCRIPT, TAKE_SCRIPT } from '../invariants/redis-model.js';
import { assertNoBug } from './caller.js';
import type { Actor, ClientProcess } from './simulated-client.js';

export interface RedisUserOptions {
  /** Distinguishes this user's values from those of all others. */
  readonly name: string;
  readonly process: ClientProcess;
  readonly plan: RedisPlan;
  readonly prng: Prng;
  readonly invariants: Pick<Invariants, 'redis' | 'coordination'>;
  readonly marks: MarkCounter;
}

const { counter, lock, list, hash } = REDIS_KEYS;
const OWN_KEYS = [counter, lock, list, hash];
const READS: readonly Arguments[] = [
  ...[counter, lock, ...FOREIGN_KEYS].map((key) => ['GET', key]),
  ['LRANGE', list, '0', '-1'],
  ['HGETALL', hash],
];

export class RedisUser implements Actor {
  readonly #options: RedisUserOptions;
  #isTakingNew = false;
  #isCalling = false;
  #valueCount = 0;
  /** The keys that the next EXEC depends on. */
  #watches: readonly Watch[] = [];

  constructor(options: RedisUserOptions) {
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

  get #sender(): Sender {
    return this.#options.process.handle();
  }

  #think(): void {
    const { process, prng, plan } = this.#options;
    this.#isCalling = false;
    process.ports.scheduler.after(prng.exponential(plan.thinkUs) / 1_000, () => {
      if (!this.#isTakingNew) return;
      this.#isCalling = true;
      if (this.#watches.length > 0) this.#write();
      else if (prng.chance(plan.nativeShare)) this.#writeNatively();
      else if (prng.chance(plan.greedyShare / 4)) this.#exceedBudget();
      else if (prng.chance(0.15)) this.#watch();
      else if (prng.chance(0.35)) this.#read(this.#several(() => this.#unit(READS)));
      else this.#write();
    });
  }

  #write(): void {
    const { invariants, marks, prng } = this.#options;
    const units = this.#several(() => this.#unit(prng.chance(0.15) ? READS : this.#writes()));
    const watches = this.#watches;
    this.#watches = [];
    // The EXEC comes last, so that the earlier units of its round may change a watched key.
    if (watches.length > 0) units.push({ ...units.pop()!, isTransaction: true, watches });
    const batch = invariants.redis.announce((id) => [unitOf([['ECHO', String(id)]]), ...units]);
    this.#sender.send(
      { kind: 'redis', batch: encodeBatch(batch.units) },
      {},
      this.#settle(
        ({ results }) => invariants.redis.onAcknowledged(batch.id, results),
        (error) => {
          if (error instanceof UnknownOutcomeError) marks.hit('outcome of a Redis batch unknown');
          else invariants.redis.onRejected(batch.id);
        },
      ),
    );
  }

  /** Only the first unit of a batch gets the full budget. As a later one, the script ends its batch. */
  #exceedBudget(): void {
    const batch = encodeBatch([unitOf([['EVAL', GREEDY_SCRIPT, '1', counter]])]);
    const check = (answer: { readonly results: Uint8Array }): void => {
      const [result] = decodeResults(answer.results).results;
      if (result?.kind !== 'discarded' || !result.error.includes('work_limit')) {
        throw new InvariantViolation(
          32,
          `a script beyond its budget got ${JSON.stringify(result)}`,
        );
      }
      this.#options.marks.hit('Redis script discarded');
    };
    this.#sender.send({ kind: 'redis', batch }, {}, this.#settle(check));
  }

  #read(units: readonly Unit[], onAnswer?: (answer: Uint8Array) => void): void {
    const { redis, coordination } = this.#options.invariants;
    const floorIdx = coordination.appliedIdx;
    this.#sender.send(
      { kind: 'redisRead', batch: encodeBatch(units) },
      {},
      this.#settle(({ bytes }) => {
        redis.onRead(units, floorIdx, bytes);
        onAnswer?.(bytes);
      }),
    );
  }

  #watch(): void {
    const key = this.#options.prng.pick([...OWN_KEYS, ...FOREIGN_KEYS]);
    this.#read([unitOf([['EXISTS', key]])], (answer) => {
      const { results, sinceIdx } = decodeResults(answer);
      const existed = results[0]?.kind === 'reply' && results[0].reply === ':1\r\n';
      this.#watches = [{ db: 0, key, sinceIdx, existed }];
    });
  }

  #writeNatively(): void {
    const { prng, plan } = this.#options;
    const ttlMs = prng.int(1, plan.maxTtlMs);
    const value = { kind: 'text', value: this.#newValue() } as const;
    const quotaBytes = prng.chance(0.4) ? undefined : prng.int(500, 2_500);
    const operation = prng.pick<Operation>([
      { kind: 'increment', key: counter, by: 1n },
      { kind: 'increment', key: counter, by: 2n },
      { kind: 'put', key: lock, value, condition: { kind: 'absent' }, ttlMs },
      { kind: 'touch', key: prng.pick([counter, lock]), ttlMs, condition: undefined },
      { kind: 'delete', keys: [prng.pick(OWN_KEYS)] },
      ...(plan.hasQuota ? [{ kind: 'setQuota', quotaBytes } as const] : []),
    ]);
    const ignore = (): void => undefined;
    this.#sender.send(operation, {}, this.#settle(ignore));
  }

  #several(draw: () => Unit): Unit[] {
    return Array.from({ length: this.#options.prng.int(1, 4) }, draw);
  }

  /** Returns one of the commands, or an EXEC of several. */
  #unit(commands: readonly Arguments[]): Unit {
    const { prng } = this.#options;
    return unitOf(prng.shuffle(commands).slice(0, prng.chance(0.25) ? prng.int(2, 3) : 1));
  }

  /** No value is written twice, so a lost or repeated write shows in later replies. */
  #writes(): readonly Arguments[] {
    const { prng, plan } = this.#options;
    const ttl = String(prng.int(1, plan.maxTtlMs));
    const field = `f${prng.int(1, 3)}`;
    return [
      ['INCRBY', counter, String(prng.int(1, 3))],
      ['SET', lock, this.#newValue(), 'NX', 'PX', ttl],
      ['SET', lock, this.#newValue(), ...(prng.chance(0.5) ? ['NX'] : [])],
      ['RPUSH', list, this.#newValue(), this.#newValue()],
      ['LPOP', list],
      ['HSET', hash, field, this.#newValue()],
      ['PEXPIRE', prng.pick(OWN_KEYS), ttl],
      ['PEXPIRE', prng.pick([list, hash]), ttl],
      ['DEL', prng.pick(OWN_KEYS)],
      ['EVAL', TAKE_SCRIPT, '2', list, hash, field],
      ['EVAL', prng.chance(plan.greedyShare) ? GREEDY_SCRIPT : FAILING_SCRIPT, '1', counter],
    ];
  }

  #newValue(): string {
    this.#valueCount += 1;
    return `${this.#options.name}-${this.#valueCount}`;
  }

  #settle<Response>(
    onAnswer: (response: Response) => void,
    onError?: (error: OmnikvError) => void,
  ): Settle<Response> {
    return {
      resolve: (response) => {
        onAnswer(response);
        this.#think();
      },
      reject: (error) => {
        assertNoBug('call of a Redis user', error);
        onError?.(error);
        this.#think();
      },
    };
  }
}

function unitOf(commands: readonly Arguments[]): Unit {
  const isTransaction = commands.length > 1;
  return { commands, isTransaction, isRetry: false, protocol: 2, db: 0, user: 0, watches: [] };
}
