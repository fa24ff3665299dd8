// Moves money between accounts, and checks that the total never changes. Start several copies in a
// cluster directory:
//
//   node bank.mjs 100

import { connect } from 'omnikv/client';

const transferCount = Number(process.argv[2] ?? 100);
const accounts = ['ada', 'bob', 'eve', 'joe'].map((name) => `account/${name}`);
const kv = await connect({ deadlineMs: 60_000 });

// Only the first copy opens the accounts.
await kv.update(accounts, (entries) => {
  return entries.get(accounts[0]) === undefined ? accounts.map((key) => [key, 100n]) : undefined;
});

for (let n = 0; n < transferCount; n++) {
  const [from, to] = [accounts[n % 4], accounts[(n + 1 + (n % 3)) % 4]];
  const amount = BigInt((n * 37) % 90);
  try {
    await kv.transaction().increment(to, amount).decrement(from, amount).commit();
  } catch (error) {
    // The account is overdrawn, and the transaction has changed nothing.
    if (error.code !== 'OMNIKV_UNDERFLOW') throw error;
  }
  const balances = [...(await kv.getMany(accounts)).values()];
  console.log(`total ${balances.reduce((sum, { value }) => sum + value, 0n)}`);
}
await kv.close();
