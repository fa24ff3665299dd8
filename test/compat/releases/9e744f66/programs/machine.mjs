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

export function startShop(folder) {
  const peers = Object.fromEntries([1, 2, 3].map((id) => [id, `${folder}/${id}.sock`]));
  return Promise.all([1, 2, 3].map((node) => replicate(shop, { dir: `${folder}/${node}`, node, peers, deadlineMs: 60_000 })));
}
