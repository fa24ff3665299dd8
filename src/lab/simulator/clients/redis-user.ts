/**
 * Sends batches of Redis commands through the real client, one at a time, as a gateway does for one
 * connection. Some of its calls are native writes of the same keys. `RedisCheck` checks every reply.
 */

import { encodeBatch, type Unit, type Watch } from '../../../features/redis/engine/batch/batch.ts';
import { decodeResults, type UnitResult } from '../../../features/redis/engine/batch/results.ts';
import type { Arguments } from '../../../features/redis/engine/model/command.ts';
import type { Operation } from '../../../core/store/kv/operations/index.ts';
import { InvariantViolation } from '../invariants/invariant-violation.ts';
import { FOREIGN_KEYS, REDIS_KEYS } from '../invariants/redis.ts';
import {
  FAILING_SCRIPT,
  GREEDY_SCRIPT,
  PROMOTE_SCRIPT,
  TAKE_SCRIPT,
} from '../invariants/redis-model.ts';
import { STREAM_COMMANDS } from '../invariants/redis-stream.ts';
import { sendRead, sendWrite, settleWith, unitOf, type RedisActorOptions } from './redis-calls.ts';
import type { Actor } from './simulated-client.ts';

const { counter, lock, list, hash, set, sortedSet, stream } = REDIS_KEYS;
const BASIC_KEYS = [counter, lock, list, hash];
const OTHER_KEYS = [set, sortedSet, stream];
const READS: readonly Arguments[] = [
  ...[counter, lock, ...FOREIGN_KEYS].map((key) => ['GET', key]),
  ['LRANGE', list, '0', '-1'],
  ['HGETALL', hash],
  ['SCARD', set],
  ['ZRANGE', sortedSet, '0', '-1', 'WITHSCORES'],
  STREAM_COMMANDS.range(stream),
];

export class RedisUser implements Actor {
  readonly #options: RedisActorOptions;
  #isTakingNew = false;
  #isCalling = false;
  #valueCount = 0;
  /** The keys that the next EXEC depends on. */
  #watches: readonly Watch[] = [];
  /** The id of the stream entry that this user has seen last, which it will acknowledge. */
  #entryId = '0-1';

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
      else if (prng.chance(0.35)) this.#read();
      else this.#write();
    });
  }

  #write(): void {
    const units = this.#several(() => this.#unit(this.#someCommands()));
    const watches = this.#watches;
    this.#watches = [];
    // The EXEC comes last, so that the earlier units of its round may change a watched key.
    if (watches.length > 0) units.push({ ...units.pop()!, isTransaction: true, watches });
    sendWrite(this.#options, units, (answer) => {
      for (const result of answer?.results ?? [])
        this.#entryId = entryIdIn(result) ?? this.#entryId;
      this.#think();
    });
  }

  /** Only the first unit of a batch gets the full budget. As a later one, the script ends its batch. */
  #exceedBudget(): void {
    const batch = encodeBatch([unitOf([['EVAL', GREEDY_SCRIPT, '1', counter]])]);
    const check = (answer: { readonly results: Uint8Array }): void => {
      const [result] = decodeResults(answer.results).results;
      const { redis } = this.#options.invariants;
      const isDiscarded =
        result?.kind === 'discarded' &&
        (result.error.includes('work_limit') || redis.lacksMemory(result));
      if (!isDiscarded) {
        throw new InvariantViolation(
          32,
          `a script beyond its budget got ${JSON.stringify(result)}`,
        );
      }
      this.#options.marks.hit('Redis script discarded');
      this.#think();
    };
    const settle = settleWith(check, () => this.#think());
    this.#options.process.handle().send({ kind: 'redis', batch }, {}, settle);
  }

  #read(): void {
    const units = this.#several(() => this.#unit(READS));
    sendRead(this.#options, units, () => this.#think());
  }

  #watch(): void {
    const key = this.#options.prng.pick([...this.#someKeys(), ...FOREIGN_KEYS]);
    sendRead(this.#options, [unitOf([['EXISTS', key]])], (answer) => {
      if (answer !== undefined) {
        const { results, sinceIdx } = answer;
        const existed = results[0]?.kind === 'reply' && results[0].reply === ':1\r\n';
        this.#watches = [{ db: 0, key, sinceIdx, existed }];
      }
      this.#think();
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
      { kind: 'delete', keys: [prng.pick(this.#someKeys())] },
      ...(plan.hasQuota ? [{ kind: 'setQuota', quotaBytes } as const] : []),
    ]);
    const think = (): void => this.#think();
    this.#options.process.handle().send(operation, {}, settleWith(think, think));
  }

  #several(draw: () => Unit): Unit[] {
    return Array.from({ length: this.#options.prng.int(1, 4) }, draw);
  }

  /** Returns one of the commands, or an EXEC of several. */
  #unit(commands: readonly Arguments[]): Unit {
    const { prng } = this.#options;
    return unitOf(prng.shuffle(commands).slice(0, prng.chance(0.25) ? prng.int(2, 3) : 1));
  }

  #someKeys(): readonly string[] {
    return this.#options.prng.chance(0.75) ? BASIC_KEYS : OTHER_KEYS;
  }

  #someCommands(): readonly Arguments[] {
    const { prng } = this.#options;
    if (prng.chance(0.15)) return READS;
    if (this.#options.plan.hasFieldTtls && prng.chance(0.3)) return this.#fieldWrites();
    return prng.chance(0.5) ? this.#basicWrites() : this.#otherWrites();
  }

  /** No value is written twice, so a lost or repeated write shows in later replies. */
  #basicWrites(): readonly Arguments[] {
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
      ['PEXPIRE', prng.pick(BASIC_KEYS), ttl],
      ['PEXPIRE', prng.pick([list, hash]), ttl],
      ['DEL', prng.pick(BASIC_KEYS)],
      ['EVAL', TAKE_SCRIPT, '2', list, hash, field],
      ['EVAL', prng.chance(plan.greedyShare) ? GREEDY_SCRIPT : FAILING_SCRIPT, '1', counter],
    ];
  }

  #fieldWrites(): readonly Arguments[] {
    const { prng, plan } = this.#options;
    const ttl = String(prng.int(1, plan.maxTtlMs));
    const fields = ['FIELDS', '1', `f${prng.int(1, 3)}`];
    return [
      ['HSETEX', hash, 'PX', ttl, ...fields, this.#newValue()],
      ['HSETEX', hash, 'KEEPTTL', ...fields, this.#newValue()],
      ['HPEXPIRE', hash, ttl, ...fields],
    ];
  }

  /** Writes of the set, the sorted set and the stream, and messages. */
  #otherWrites(): readonly Arguments[] {
    const { prng, plan, name } = this.#options;
    const member = (): string => (prng.chance(0.5) ? `m${prng.int(1, 3)}` : this.#newValue());
    const score = (): string => String(prng.int(0, 8) / 2);
    const key = prng.pick(OTHER_KEYS);
    return [
      ['SADD', set, member()],
      prng.chance(0.7) ? ['SPOP', set] : ['SREM', set, member()],
      ['ZADD', sortedSet, score(), member()],
      ['ZADD', sortedSet, 'GT', score(), member()],
      prng.chance(0.5) ? ['ZPOPMIN', sortedSet] : ['EVAL', PROMOTE_SCRIPT, '2', sortedSet, list],
      STREAM_COMMANDS.add(stream, this.#newValue()),
      STREAM_COMMANDS.add(stream, this.#newValue()),
      STREAM_COMMANDS.readGroup(stream, name),
      STREAM_COMMANDS.acknowledge(stream, this.#entryId),
      prng.chance(0.6) ? STREAM_COMMANDS.claim(stream, name) : STREAM_COMMANDS.createGroup(stream),
      ['PUBLISH', `r/news-${prng.int(1, 2)}`, this.#newValue()],
      ['PUBLISH', 'r/news-1', this.#newValue()],
      prng.chance(0.7) ? ['PEXPIRE', key, String(prng.int(1, plan.maxTtlMs))] : ['DEL', key],
    ];
  }

  #newValue(): string {
    this.#valueCount += 1;
    return `${this.#options.name}-${this.#valueCount}`;
  }
}

/** Returns the id of the first stream entry in a reply. */
function entryIdIn(result: UnitResult): string | undefined {
  if (result.kind !== 'reply') return undefined;
  return /\n(\d+-\d+)\r\n\*2\r/.exec(result.reply)?.[1];
}
