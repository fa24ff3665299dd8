import { defineMachine, replicate } from 'omnikv';

const shop = defineMachine({
  name: 'shop/1',
  initial: () => ({ stock: new Map([['lamp', 5n]]), orders: [], buyers: new Set() }),
  apply(state, { buyer, count, note }, { index }) {
    state.buyers.add(buyer);
    if (state.stock.get('lamp') < count) throw new Error('sold out');
    state.stock.set('lamp', state.stock.get('lamp') - count);
    state.orders.push({ buyer, note });
    return index;
  },
});

export function startShop(node, ids) {
  const peers = Object.fromEntries(ids.map((id) => [id, `machine/${id}.sock`]));
  return replicate(shop, { dir: `machine/${node}`, node, peers });
}
