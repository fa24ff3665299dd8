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

/**
 * Alternates between the sides, and returns the mean rate of each. The slices have equal lengths, so a
 * slice in which a side stalls counts with its true weight.
 */
export async function measureSlices(
  rateOf: Readonly<Record<Side, () => Promise<number>>>,
  pairCount: number,
): Promise<Rates> {
  const means = { base: 0, head: 0 };
  for (let turn = 0; turn < pairCount; turn++) {
    const { base, head } = await measurePair(rateOf, turn);
    means.base += base / pairCount;
    means.head += head / pairCount;
  }
  return means;
}
