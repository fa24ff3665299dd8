import { defineMachine, issueCredentials, replicate } from 'omnikv';
import { connect, type Kv, type TransactionError } from 'omnikv/client';
import { simulate, startCluster } from 'omnikv/testing';

const counter = defineMachine({
  name: 'counter/1',
  initial: () => ({ count: 0 }),
  apply: (state, by: number, { index, wallMs, nowMs }) => (state.count += by + index + wallMs + nowMs),
});
await issueCredentials('secrets', [1]);
const node = await replicate(counter, { dir: 'one', node: 1, peers: { 1: 'db1:7001' }, credentials: 'secrets/node1.pem' });
export const sum: number = await node.submit(5, { deadlineMs: 100 });
export const count: number = await node.read((state) => state.count);
await simulate(counter, { command: (random) => random.int(1, 4), check: (state) => state.count >= 0, seeds: 1 });

const cluster = await startCluster({ redis: true });
export const redisUrl: string | undefined = cluster.redisUrl;
const kv: Kv = await connect({ dir: cluster.dir });
await kv.put('key', 1n, { ttlMs: 'keep' });
export const ttlMs: number | null | undefined = await kv.ttl('key');

const lock = await kv.lock('job', { ttlMs: 1_000, waitMs: 0, label: 'me' });
export const signal: AbortSignal = lock.signal;
await kv.transaction().ifHeld(lock).ifAbsent('a').put('a', 'x').decrement('b', 2n).commit()
  .catch((error: TransactionError) => error.step?.key);
await kv.lead('scheduler', async (term) => void term.fence, { signal });

const accounts = kv.space<number>('account:', { json: true });
await accounts.update(['ada'], (entries) => [['ada', (entries.get('ada')?.value ?? 0) + 1]]);
const copy = new Map<string, number>();
for await (const change of accounts.watch({ isFromState: true })) {
  if (change.type === 'reset') copy.clear();
  else if (change.type === 'put') copy.set(change.key, change.value);
  else if (change.type === 'delete') copy.delete(change.key);
  else break;
}
