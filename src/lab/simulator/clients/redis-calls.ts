/** Sends Redis requests through the real client, and shows every answer to `RedisCheck`. */

import { persistentPoll } from '../../../core/client/coordination/persistent.ts';
import type { Settle } from '../../../core/client/exchanges/exchange.ts';
import { UnknownOutcomeError, type OmnikvError } from '../../../core/base/errors.ts';
import { encodeBatch, type Unit } from '../../../features/redis/engine/batch/batch.ts';
import { decodeEvents, type RedisEvent } from '../../../features/redis/engine/batch/events.ts';
import { decodeResults, type BatchResult } from '../../../features/redis/engine/batch/results.ts';
import type { Arguments } from '../../../features/redis/engine/model/command.ts';
import type { MarkCounter } from '../base/marks.ts';
import type { RedisPlan } from '../base/plan.ts';
import type { Prng } from '../base/prng.ts';
import type { Invariants } from '../invariants/invariants.ts';
import { assertNoBug } from './caller.ts';
import type { ClientProcess } from './simulated-client.ts';

export interface RedisActorOptions {
  /** Distinguishes this actor's values and its consumer from those of all others. */
  readonly name: string;
  readonly process: ClientProcess;
  readonly plan: RedisPlan;
  readonly prng: Prng;
  readonly invariants: Pick<Invariants, 'redis' | 'coordination'>;
  readonly marks: MarkCounter;
}

/** Receives undefined if the call has failed. */
type OnEnd = (answer: BatchResult | undefined) => void;

export interface EventReader {
  /** `events` are those of the entries from the cursor up to `nextIdx`. */
  onEvents(events: readonly RedisEvent[], nextIdx: number): void;
  /** The node no longer has the events at the cursor. */
  onGap(): void;
}

/** A node holds a poll for at most this long, which is short so that many polls end empty. */
const POLL_MS = 300;

export function unitOf(commands: readonly Arguments[]): Unit {
  const isTransaction = commands.length > 1;
  return { commands, isTransaction, isRetry: false, protocol: 2, db: 0, user: 0, watches: [] };
}

/** Sends a batch that may write. The answer has no result for the ECHO that identifies the batch. */
export function sendWrite(options: RedisActorOptions, units: readonly Unit[], onEnd: OnEnd): void {
  const { redis } = options.invariants;
  const batch = redis.announce((name) => [unitOf([['ECHO', name]]), ...units]);
  options.process.handle().send(
    { kind: 'redis', batch: encodeBatch(batch.units) },
    {},
    settleWith(
      ({ results }) => {
        redis.onAcknowledged(batch.id, results);
        const answer = decodeResults(results);
        onEnd({ ...answer, results: answer.results.slice(1) });
      },
      (error) => {
        const isUnknown = error instanceof UnknownOutcomeError;
        if (isUnknown) options.marks.hit('outcome of a Redis batch unknown');
        else redis.onRejected(batch.id);
        onEnd(undefined);
      },
    ),
  );
}

export function sendRead(options: RedisActorOptions, units: readonly Unit[], onEnd: OnEnd): void {
  const { redis, coordination } = options.invariants;
  const floorIdx = coordination.appliedIdx;
  options.process.handle().send(
    { kind: 'redisRead', batch: encodeBatch(units) },
    {},
    settleWith(
      ({ bytes }) => {
        redis.onRead(units, floorIdx, bytes);
        onEnd(decodeResults(bytes));
      },
      () => onEnd(undefined),
    ),
  );
}

/** Sends one long poll for the events from index `since` on, and retries it through any outage. */
export function pollEvents(
  { process }: RedisActorOptions,
  wants: 'keys' | 'messages',
  since: number,
  reader: EventReader,
): void {
  const wantsKeys = wants === 'keys';
  process.sender.send(
    { kind: 'redisEvents', since, waitMs: POLL_MS, wantsKeys, wantsMessages: !wantsKeys },
    persistentPoll(new AbortController().signal, POLL_MS),
    {
      resolve: ({ changes, next }) => {
        const events = decodeEvents(changes);
        if (!events.ok) throw new RangeError(`cannot decode events: ${events.error.reason}`);
        // Simulated messages are small, so every response ends with a whole entry.
        reader.onEvents(
          events.value.filter((event) => event.kind !== 'more'),
          next,
        );
      },
      reject: (error) => {
        if (error.code !== 'OMNIKV_HISTORY_GONE') throw error;
        reader.onGap();
      },
    },
  );
}

export function settleWith<Response>(
  resolve: (response: Response) => void,
  onError: (error: OmnikvError) => void,
): Settle<Response> {
  return {
    resolve,
    reject: (error) => {
      assertNoBug('call of a Redis client', error);
      onError(error);
    },
  };
}
