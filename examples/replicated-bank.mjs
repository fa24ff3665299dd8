// A bank that is replicated between its own processes. Start it in three terminals:
//
//   node replicated-bank.mjs 1 1,2,3      (then 2 and 3)
//
// Type `deposit ann 100`, `transfer ann bob 30` or `balances` into any of them. If node 3 loses its
// disk, start `node replicated-bank.mjs 4 1,2,4` and type `members 1,2,4`.

import { createInterface } from 'node:readline';
import { defineMachine, replicate } from 'omnikv';

const bank = defineMachine({
  name: 'bank/1',
  initial: () => new Map(),
  apply(accounts, { from, to, amount }) {
    if (amount <= 0n) return 'the amount must be positive';
    if (from !== undefined) {
      if ((accounts.get(from) ?? 0n) < amount) return 'insufficient funds';
      accounts.set(from, accounts.get(from) - amount);
    }
    accounts.set(to, (accounts.get(to) ?? 0n) + amount);
    return 'ok';
  },
});

const [id, ids = '1,2,3'] = process.argv.slice(2);
const peers = Object.fromEntries(ids.split(',').map((each) => [each, `bank/${each}.sock`]));
const node = await replicate(bank, { dir: `bank/${id}`, node: Number(id), peers });
console.log('ready');

const actions = {
  deposit: (to, amount) => node.submit({ to, amount: BigInt(amount) }),
  transfer: (from, to, amount) => node.submit({ from, to, amount: BigInt(amount) }),
  balances: () => node.read((accounts) => [...accounts].map((pair) => pair.join('=')).join(' ')),
  members: (next) => node.reconfigure(next.split(',').map(Number)).then(() => 'ok'),
};
for await (const line of createInterface(process.stdin)) {
  const [name, ...words] = line.trim().split(/\s+/);
  try {
    console.log(Object.hasOwn(actions, name) ? await actions[name](...words) : 'unknown command');
  } catch (error) {
    console.log(`${error.code ?? error.name}: ${error.message}`);
  }
}
await node.close();
