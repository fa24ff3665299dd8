/** The units of times and sizes, for flags and configuration files. */

export type Units = Readonly<Record<string, number>>;

export const UNIT_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;

export const UNIT_BYTES = {
  B: 1,
  KB: 1e3,
  MB: 1e6,
  GB: 1e9,
  TB: 1e12,
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
  TiB: 2 ** 40,
} as const;

/** The number times its unit, rounded; NaN if the text is not a number and one of the units. */
export function quantityOf(text: string, units: Units): number {
  const [, amount, unit = ''] = /^(\d+(?:\.\d+)?)([A-Za-z]+)$/.exec(text) ?? [];
  return Object.hasOwn(units, unit) ? Math.round(Number(amount) * units[unit]!) : Number.NaN;
}
