/**
 * Writes and reads a few keys, and sends the steps of `import --replace` for them in any order, as
 * competing and interrupted commands would. `ReplacementCheck` checks the replies and the data.
 */

import { keptNoteOf, PHASES } from '../../../core/store/kv/redis/replacement.ts';
import type { Unit } from '../../../features/redis/engine/batch/batch.ts';
import { HIDDEN } from '../../../features/redis/engine/batch/hidden-commands.ts';
import type { Arguments } from '../../../features/redis/engine/model/command.ts';
import { REPLACED_DATABASES, REPLACED_KEYS } from '../invariants/replacement.ts';
import { sendRead, sendWrite, unitOf, type RedisActorOptions } from './redis-calls.ts';
import type { Actor } from './simulated-client.ts';

const NO_ID = 'none';

export class RedisReplacer implements Actor {
  readonly #options: RedisActorOptions;
  #isTakingNew = false;
  #isCalling = false;
  #count = 0;
  /** The last replacement of which this actor has heard, which may be another actor's. */
  #id = NO_ID;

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
      else if (this.#id === NO_ID || prng.chance(plan.swapsTables ? 0.8 : 0.3)) this.#begin();
      else if (prng.chance(0.3)) this.#fill();
      else this.#send([...this.#steps(), this.#unit(this.#write())]);
    });
  };

  #read(): void {
    const commands = ['STRLEN', 'LLEN'].flatMap((name) => REPLACED_KEYS.map((key) => [name, key]));
    sendRead(this.#options, [this.#unit(...commands)], this.#think);
  }

  #fill(): void {
    const units = Array.from({ length: 6 }, () => this.#unit(this.#write()));
    sendWrite(this.#options, units, this.#think);
  }

  #begin(): void {
    const { name, prng, plan } = this.#options;
    // Ending a replacement in either phase lets more of them reach their exchange.
    const phases = plan.swapsTables ? PHASES : [prng.pick(PHASES)];
    const ends = phases.map((phase) => this.#unit([HIDDEN.endReplacement.name, this.#id, phase]));
    this.#id = `${name}-${++this.#count}`;
    const begin = [HIDDEN.beginReplacement.name, this.#id, 'plan'];
    this.#send([...ends, this.#unit(begin), ...this.#steps()]);
  }

  /** An exchange has an entry of its own, so the leader often answers only a part of a batch. */
  #send(units: readonly Unit[]): void {
    // A swap must raise the versions of keys that an earlier entry has staged.
    const holdsBack = this.#options.plan.swapsTables && units.length > 1;
    sendWrite(this.#options, holdsBack ? units.slice(0, -1) : units, (answer) => {
      const { results = [] } = answer ?? {};
      const begun =
        results[
          units.findIndex(({ commands }) => commands[0]![0] === HIDDEN.beginReplacement.name)
        ];
      if (begun?.kind === 'reply') this.#id = begun.reply.split('\r\n')[4]!;
      if (results.length > 0 && results.length < units.length)
        this.#send(units.slice(results.length));
      else this.#think();
    });
  }

  #steps(): Unit[] {
    const { prng } = this.#options;
    const stage = [HIDDEN.stage.name, this.#id];
    const steps = Array.from({ length: prng.int(0, 3) }, () => this.#unit(stage, this.#write()));
    if (this.#options.plan.swapsTables)
      steps.push(unitOf([stage, ['APPEND', prng.pick(REPLACED_KEYS), 's']]));
    if (prng.chance(0.4)) {
      const keep = ['SADD', keptNoteOf(prng.pick(REPLACED_DATABASES)), prng.pick(REPLACED_KEYS)];
      steps.push(this.#unit([...stage, 'notes'], keep));
    }
    if (prng.chance(0.4)) return steps;
    const [shared, own] = REPLACED_DATABASES.map(String) as [string, string];
    const swaps = [
      ['', 'all', shared, own],
      ['', 'all', shared],
      ['', 'native', shared],
    ];
    const selection = prng.pick([
      ['x/', 'all', shared, own],
      ['x/a', 'all', shared, own],
      ['x/', 'native', shared],
      ['', 'all', own],
      ...(this.#options.plan.swapsTables ? swaps : []),
    ]);
    return [...steps, this.#unit([HIDDEN.exchange.name, this.#id, ...selection])];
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
