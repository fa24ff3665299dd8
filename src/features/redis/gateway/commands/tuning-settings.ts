/**
 * The settings of Redis that only tune its encodings, or checks of its own file format. omnikv has
 * neither, so a gateway accepts any valid value and only remembers it.
 */

const INTEGERS = {
  'hash-max-listpack-entries': 128,
  'hash-max-listpack-value': 64,
  'hll-sparse-max-bytes': 3_000,
  'list-compress-depth': 0,
  'list-max-listpack-size': -2,
  'set-max-intset-entries': 512,
  'set-max-listpack-entries': 128,
  'set-max-listpack-value': 64,
  'stream-node-max-bytes': 4_096,
  'stream-node-max-entries': 100,
  'zset-max-listpack-entries': 128,
  'zset-max-listpack-value': 64,
};
const SANITIZE = 'sanitize-dump-payload';
/** The names that older versions of Redis had. */
const ALIASES = Object.keys(INTEGERS)
  .filter((name) => name.includes('listpack') && !name.startsWith('set'))
  .map((name) => name.replace('listpack', 'ziplist'));

export class TuningSettings {
  readonly #values = new Map([
    ...Object.entries(INTEGERS).map(([name, value]) => [name, String(value)] as const),
    [SANITIZE, 'no'],
  ]);

  all(): Record<string, string> {
    const names = [...this.#values.keys(), ...ALIASES];
    return Object.fromEntries(names.map((name) => [name, this.#values.get(modernName(name))!]));
  }

  has(name: string): boolean {
    return this.#values.has(modernName(name));
  }

  /** Returns the reason if the value is not valid for a setting that exists. */
  check(name: string, value: string): string | undefined {
    if (name === SANITIZE) {
      if (/^(?:no|yes|clients)$/i.test(value)) return undefined;
      return 'argument(s) must be one of the following: no, yes, clients';
    }
    const pattern = name.startsWith('list-max') ? /^-?\d{1,19}$/ : /^\d{1,19}(?:[kmg]?b|[kmg])?$/i;
    return pattern.test(value) ? undefined : "argument couldn't be parsed into an integer";
  }

  set(name: string, value: string): void {
    this.#values.set(modernName(name), withoutUnit(value.toLowerCase()));
  }
}

function modernName(name: string): string {
  return ALIASES.includes(name) ? name.replace('ziplist', 'listpack') : name;
}

/** Converts a size such as `4kb` to bytes, as Redis does, and leaves other values alone. */
export function withoutUnit(value: string): string {
  const [, digits, prefix, suffix] = /^(\d{1,19})([kmg]?)(b?)$/.exec(value) ?? [];
  if (digits === undefined) return value;
  const power = prefix === '' ? 0 : 1 + 'kmg'.indexOf(prefix!);
  return String(BigInt(digits) * (suffix === '' ? 1_000n : 1_024n) ** BigInt(power));
}
