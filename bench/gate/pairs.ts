/** Measures two sides in pairs, in an order that favours neither. */

export type Side = 'base' | 'head';
export type Rates = Readonly<Record<Side, number>>;

/** The sides take turns to go first, so that a drift of the machine cancels out. */
export function orderOf(turn: number): readonly [Side, Side] {
  return turn % 2 === 0 ? ['base', 'head'] : ['head', 'base'];
}

export async function measurePair(
  rateOf: Readonly<Record<Side, () => Promise<number>>>,
  turn: number,
): Promise<Rates> {
  const rates = { base: NaN, head: NaN };
  for (const side of orderOf(turn)) rates[side] = await rateOf[side]();
  return rates;
}

/** The geometric mean of head ÷ base. */
export function meanRatioOf(pairs: readonly Rates[]): number {
  const product = pairs.reduce((all, { base, head }) => all * (head / base), 1);
  return product ** (1 / pairs.length);
}
