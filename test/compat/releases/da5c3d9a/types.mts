import { defineMachine, MemoryStorage, OmniPaxosConfig, replicate } from 'omnikv';

const config = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [2, 3] });
config.build(new MemoryStorage<string>()).excuseSilence(2);

const counter = defineMachine({
  name: 'counter/1',
  initial: () => ({ count: 0 }),
  apply: (state, by: number) => (state.count += by),
});
const node = await replicate(counter, { dir: 'counter', node: 1, peers: { 1: 'counter.sock' }, countDowntime: false });
export const count: number = await node.submit(2);
