import { expect, it } from 'vitest';

import { MemoryStorage } from '../../../../src/index.ts';
import { Network, THREE } from './network.ts';

const SHARED = expect.objectContaining({ code: 'OMNIKV_CONFIG_CHANGED' });

it('a second pid cannot use a storage, and its first server goes on', () => {
  const network = new Network();
  const storage = new MemoryStorage();
  network.start(1, { storage });
  expect(() => network.start(2, { storage })).toThrow(SHARED);
  for (const pid of [2, 3]) network.start(pid);
  expect(network.run().write(1, 'a').logOf(1)).toEqual(['a']);
});

it('a server restarts on its storage, and the earlier one can no longer write to it', () => {
  const network = Network.of(THREE).write(1, 'a');
  const earlier = network.at(1);
  network.start(1);
  expect(() => earlier.append('stale')).toThrow(SHARED);
  expect(() => earlier.tick()).toThrow(SHARED);
  expect(network.run().write(1, 'b').logOf(1)).toEqual(['a', 'b']);
});

it('a build that throws neither claims a storage nor stops its server', () => {
  const network = new Network();
  const storage = new MemoryStorage();
  expect(() => network.start(2, { storage, clusterName: '' })).toThrow('clusterName');
  network.start(1, { storage, members: [1] });
  expect(() => network.start(1, { clusterName: '' })).toThrow('clusterName');
  expect(network.run().write(1, 'a').logOf(1)).toEqual(['a']);
});
