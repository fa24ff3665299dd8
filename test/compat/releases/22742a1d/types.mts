import { defineMachine, replicate } from 'omnikv';
import { startCluster } from 'omnikv/testing';

const counter = defineMachine({
  name: 'counter/1',
  initial: () => ({ count: 0 }),
  apply: (state, by: number) => (state.count += by),
});
const node = await replicate(counter, { dir: 'counter', node: 1, peers: { 1: 'counter.sock' } });
await node.finishUpgrade({ deadlineMs: 1_000 });

const cluster = await startCluster({ zones: ['a', 'b', 'c'], leaderZone: 'a' });
await cluster.crash('zone:a');
