/**
 * Writes and reads a few keys, and sends the steps of `import --replace` for them in any order, as
 * competing and interrupted commands would. `ReplacementCheck` checks the replies and the data.
 */

import { keptNoteOf, PHASES } from '../../../logic/kv/redis/replacement.js';
import type { Unit } from '../../../logic/redis-commands/batch/batch.js';
import { REPLACEMENT } from '../../../logic/redis-commands/commands/replacement.js';
import type { Arguments } from '../../../logic/redis-commands/model/command.js';
import { REPLACED_DATABASES, REPLACED_KEYS } from '../invariants/replacement.js';
import { sendRead, sendWrite, unitOf, type RedisActorOptions } from './redis-calls.js';
import type { Actor } from './simulated-client.js';

export class RedisReplacer implements Actor {
  readonly #options: RedisActorOptions;
  #isTakingNew = false;
  #isCalling = false;
  #count = 0;
  /** The last replacement of which this actor has heard, which may be another actor's. */
  #id = 'none';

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
      if (prng.chance(0.2)) this.#read();
      else if (prng.chance(0.3)) this.#begin();
      else sendWrite(this.#options, [...this.#steps(), this.#unit(this.#write())], this.#think);
    });
  };

  #read(): void {
    const commands = ['STRLEN', 'LLEN'].flatMap((name) => REPLACED_KEYS.map((key) => [name, key]));
    sendRead(this.#options, [this.#unit(...commands)], this.#think);
  }

  #begin(): void {
    const { name, prng } = this.#options;
    const end = [REPLACEMENT.end, this.#id, prng.pick(PHASES)];
    const begin = [REPLACEMENT.begin, `${name}-${++this.#count}`, 'plan'];
    sendWrite(this.#options, [this.#unit(end), this.#unit(begin)], (answer) => {
      const result = answer?.results[1];
      if (result?.kind === 'reply') this.#id = result.reply.split('\r\n')[4]!;
      this.#think();
    });
  }

  #steps(): Unit[] {
    const { prng } = this.#options;
    const stage = [REPLACEMENT.stage, this.#id];
    const steps = Array.from({ length: prng.int(0, 3) }, () => this.#unit(stage, this.#write()));
    if (prng.chance(0.15)) {
      const keep = ['SADD', keptNoteOf(prng.pick(REPLACED_DATABASES)), prng.pick(REPLACED_KEYS)];
      steps.push(this.#unit([...stage, 'notes'], keep));
    }
    if (prng.chance(0.6)) return steps;
    const [shared, own] = REPLACED_DATABASES.map(String) as [string, string];
    const selection = prng.pick([
      ['x/', 'all', shared, own],
      ['x/a', 'all', shared, own],
      ['x/', 'native', shared],
      ['', 'all', own],
    ]);
    return [...steps, this.#unit([REPLACEMENT.exchange, this.#id, ...selection])];
  }

  #write(): Arguments {
    const { name, prng } = this.#options;
    const key = prng.pick(REPLACED_KEYS);
    if (prng.chance(0.1)) return ['DEL', key];
    return [prng.pick(['APPEND', 'RPUSH']), key, `${name}.${++this.#count}`];
  }

  #unit(...commands: Arguments[]): Unit {
    return { ...unitOf(commands), db: this.#options.prng.pick(REPLACED_DATABASES) };
  }
}
