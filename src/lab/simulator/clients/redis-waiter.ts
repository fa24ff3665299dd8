/**
 * Sends blocking commands, and waits as a gateway does: it follows the changes of keys from the index
 * at which the command found nothing, and tries again once its key is named. It never times out, so
 * only a wake-up ends a wait. Half of the pops are tried as reads first (G56).
 */

import type { Unit } from '../../../features/redis/engine/batch/batch.ts';
import type { RedisEvent } from '../../../features/redis/engine/batch/events.ts';
import { wouldWrite, type BatchResult } from '../../../features/redis/engine/batch/results.ts';
import type { Arguments } from '../../../features/redis/engine/model/command.ts';
import { REDIS_KEYS } from '../invariants/redis.ts';
import { STREAM_COMMANDS } from '../invariants/redis-stream.ts';
import { pollEvents, sendRead, sendWrite, unitOf, type RedisActorOptions } from './redis-calls.ts';
import type { Actor } from './simulated-client.ts';

const { list, sortedSet, stream } = REDIS_KEYS;

export class RedisWaiter implements Actor {
  readonly #options: RedisActorOptions;
  #isTakingNew = false;
  #isCalling = false;
  /** The command that waits for a wake-up. */
  #blocked: Arguments | undefined;

  constructor(options: RedisActorOptions) {
    this.#options = options;
  }

  /** At the end of a run, a command may still wait only if there is nothing for it. */
  get isIdle(): boolean {
    if (this.#isTakingNew || this.#isCalling) return false;
    return this.#blocked === undefined || this.#options.invariants.redis.wouldBlock(this.#blocked);
  }

  start(): void {
    this.#isTakingNew = true;
    this.#think();
  }

  stopNew(): void {
    this.#isTakingNew = false;
  }

  #think(): void {
    const { process, prng, plan, name } = this.#options;
    process.ports.scheduler.after(prng.exponential(plan.thinkUs) / 1_000, () => {
      const commands = prng.pick([
        [['BLPOP', list, '0']],
        [['BZPOPMIN', sortedSet, '0']],
        [STREAM_COMMANDS.awaitNew(stream)],
        [
          STREAM_COMMANDS.createGroup(stream),
          STREAM_COMMANDS.readGroup(stream, name, 'BLOCK', '0'),
        ],
      ]);
      this.#attempt(commands.map((args) => unitOf([args])));
    });
  }

  /** The last unit is the blocking command. */
  #attempt(units: readonly Unit[]): void {
    if (!this.#isTakingNew) return;
    const { commands, isRetry } = units.at(-1)!;
    const args = commands[0]!;
    this.#isCalling = true;
    const onEnd = (answer: BatchResult | undefined): void => {
      this.#isCalling = false;
      const result = answer?.results[units.length - 1];
      if (result?.kind === 'blocked') {
        this.#wait(result.wait.retry ?? args, result.wait.keys, answer!.sinceIdx);
        return;
      }
      if (isRetry && result?.kind === 'reply') this.#options.marks.hit('blocked command served');
      this.#think();
    };
    const isPop = !args[0]!.startsWith('XREAD');
    if (args[0] === 'XREAD' || (isPop && !isRetry && this.#options.prng.chance(0.5))) {
      sendRead(this.#options, units, (answer) => {
        if (answer?.results.some(wouldWrite) === true) sendWrite(this.#options, units, onEnd);
        else onEnd(answer);
      });
    } else sendWrite(this.#options, units, onEnd);
  }

  #wait(args: Arguments, keys: readonly string[], sinceIdx: number): void {
    const retry = (): void => {
      this.#blocked = undefined;
      this.#attempt([{ ...unitOf([args]), isRetry: true }]);
    };
    const wakes = (event: RedisEvent): boolean =>
      event.kind !== 'message' &&
      event.db === 0 &&
      (event.kind !== 'key' || keys.includes(event.key));
    this.#blocked = args;
    pollEvents(this.#options, 'keys', sinceIdx, {
      onEvents: (events, nextIdx) => {
        if (events.some(wakes)) retry();
        else {
          this.#options.invariants.redis.onNotWoken(args, sinceIdx, nextIdx);
          this.#wait(args, keys, nextIdx);
        }
      },
      onGap: retry,
    });
  }
}
