/**
 * The invariant of replacements (45 in invariant-violation.ts). A model replays the clients' writes
 * and the steps of `import --replace` in log order, and exchanges a selection in one step. Every
 * reply, the store and the staging area must agree with it.
 */

import type { KvApplication } from '../../../core/store/kv/kv-application.ts';
import { REPLACEMENT_DATABASE } from '../../../core/store/kv/model/format-constants.ts';
import type { Effect } from '../../../core/store/kv/redis/model/effect.ts';
import { bytesOfValue } from '../../../core/store/kv/redis/native-keys.ts';
import { keptNoteOf, stagingOf, type Phase } from '../../../core/store/kv/redis/replacement.ts';
import type { Unit } from '../../../features/redis/engine/batch/batch.ts';
import { HIDDEN } from '../../../features/redis/engine/batch/hidden-commands.ts';
import type { Arguments } from '../../../features/redis/engine/model/command.ts';
import { wrongType } from '../../../features/redis/engine/model/errors.ts';
import type { Mark } from '../base/marks.ts';
import { InvariantViolation } from './invariant-violation.ts';

/** No other client uses these keys, or the second database. */
export const REPLACED_DATABASES = [0, 4];
export const REPLACED_KEYS = ['x/a1', 'x/a2', 'x/b'];

/** Strings and lists, by their database and key. The model has the staging area's databases too. */
type Keys = Map<string, string | readonly string[]>;

const STEPS: ReadonlySet<string> = new Set(
  [
    HIDDEN.showReplacement,
    HIDDEN.beginReplacement,
    HIDDEN.stage,
    HIDDEN.exchange,
    HIDDEN.endReplacement,
  ].map(({ name }) => name),
);
const OK = '+OK\r\n';

export function isOfReplacement({ commands: [args = []] }: Unit): boolean {
  return STEPS.has(args[0]!) || REPLACED_KEYS.includes(args[1]!);
}

/** Says which types of keys the unit has taken away from all other clients, if any. */
export function typesSwappedBy({ commands: [args = []] }: Unit, reply: string): string | undefined {
  const [name, , prefix, types, ...databases] = args;
  const isSwap = name === HIDDEN.exchange.name && prefix === '' && databases.includes('0');
  return isSwap && reply === OK ? types : undefined;
}

export class ReplacementCheck {
  readonly #store: KvApplication;
  readonly #mark: (mark: Mark) => void;
  /** The model's keys, by the number of applied entries. Equal states share one map. */
  readonly #states: Keys[] = [new Map()];
  #changed: Keys | undefined;
  #current: { readonly id: string; phase: Phase; readonly kept: Set<string> } | undefined;

  constructor(store: KvApplication, mark: (mark: Mark) => void) {
    this.#store = store;
    this.#mark = mark;
  }

  get #keys(): Keys {
    return (this.#changed ??= new Map(this.#states.at(-1)));
  }

  onRead({ db, commands }: Unit, appliedIdx: number, reply: string): void {
    const expected = commands.map((args) => run(this.#states[appliedIdx]!, db, args));
    requireEqual(`the reply to a read at ${appliedIdx}`, reply, expected.join(''));
  }

  onWrite({ db, commands }: Unit, reply: string): void {
    if (/^discarded: (OOM|MISCONF)/.test(reply)) return;
    const [name, id, ...args] = commands[0]!;
    const subject = `the reply to ${commands.join(' ')}`;
    const current = this.#current;
    const phase = current?.id === id ? current?.phase : undefined;
    if (name === HIDDEN.beginReplacement.name) {
      // The leader's clock decides whether staged keys count as abandoned.
      if (!reply.includes(`\n${id}\r`) || current?.phase === 'exchanged') return;
      this.#end();
      this.#current = { id: id!, phase: 'staging', kept: new Set() };
    } else if (name === HIDDEN.endReplacement.name) {
      if (phase === args[0]) this.#end();
    } else if (!STEPS.has(name!)) {
      requireEqual(subject, reply, commands.map((each) => run(this.#keys, db, each)).join(''));
    } else if (phase !== 'staging') {
      requireEqual(subject, reply.split(' ', 2).join(' '), 'discarded: ERR');
      this.#mark('step of an ended replacement rejected');
    } else if (name === HIDDEN.exchange.name) this.#exchange(args);
    else if (args.length > 0) current!.kept.add(commands[1]!.slice(1).join(' '));
    else requireEqual(subject, reply, OK + run(this.#keys, stagingOf(db), commands[1]!));
  }

  onEffect(effect: Effect): void {
    if (effect.kind !== 'drop' || effect.db !== REPLACEMENT_DATABASE || !effect.isExpired) return;
    requireEqual('the phase of an expired replacement', this.#current?.phase, 'staging');
    this.#end();
  }

  onFolded(index: number): void {
    const keys = this.#changed ?? this.#states.at(-1)!;
    if (this.#changed !== undefined || this.#current !== undefined) {
      for (const db of [...REPLACED_DATABASES, ...REPLACED_DATABASES.map(stagingOf)]) {
        for (const key of REPLACED_KEYS) {
          const subject = `${key} in database ${db} after entry ${index}`;
          requireEqual(subject, this.#stored(db, key), keys.get(`${db} ${key}`));
        }
      }
    }
    this.#states.push(keys);
    this.#changed = undefined;
  }

  #exchange([prefix, types, ...databases]: Arguments): void {
    const [keys, current] = [this.#keys, this.#current!];
    for (const db of REPLACED_DATABASES) {
      for (const key of REPLACED_KEYS) {
        const [live, staged] = [`${db} ${key}`, `${stagingOf(db)} ${key}`];
        const [old, next] = [keys.get(live), keys.get(staged)];
        keys.delete(staged);
        const isSelected =
          databases.includes(String(db)) &&
          key.startsWith(prefix!) &&
          !current.kept.has(`${keptNoteOf(db)} ${key}`) &&
          (types === 'all' || next !== undefined || (db === 0 && typeof old === 'string'));
        if (!isSelected) continue;
        if (old !== undefined) keys.set(staged, old);
        if (next === undefined) keys.delete(live);
        else keys.set(live, next);
      }
    }
    current.phase = 'exchanged';
    this.#mark('selection exchanged');
  }

  #end(): void {
    this.#current = undefined;
    for (const db of REPLACED_DATABASES)
      for (const key of REPLACED_KEYS) this.#keys.delete(`${stagingOf(db)} ${key}`);
  }

  #stored(db: number, key: string): unknown {
    const value = this.#store.redis.database(db).get(key)?.value;
    if (typeof value === 'object' && value.type === 'list') return [...value.range(0, value.size)];
    if (db !== 0) return value;
    const native = this.#store.get(key);
    return native && bytesOfValue(native.value);
  }
}

/** Executes APPEND, RPUSH, STRLEN, LLEN or DEL. */
function run(keys: Keys, db: number, [name, key, added]: Arguments): string {
  const place = `${db} ${key}`;
  if (name === 'DEL') return `:${Number(keys.delete(place))}\r\n`;
  const isOfString = name === 'APPEND' || name === 'STRLEN';
  const old = keys.get(place) ?? (isOfString ? '' : []);
  if ((typeof old === 'string') !== isOfString) return `-${wrongType().message}\r\n`;
  if (added !== undefined) keys.set(place, old.concat(added));
  return `:${keys.get(place)?.length ?? 0}\r\n`;
}

function requireEqual(subject: string, found: unknown, expected: unknown): void {
  const [a, b] = [found, expected].map((each) => JSON.stringify(each));
  if (a !== b) throw new InvariantViolation(45, `${subject} is ${a}, not ${b}`);
}
