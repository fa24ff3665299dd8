import { expect, it } from 'vitest';

import { inClusterApi } from '../../../../src/features/hosts/kubernetes/in-cluster-api.ts';

const evict = (status: number, content: string) =>
  inClusterApi('shop', async () => ({ status, content })).evict('kv-0', 'uid');

it('an eviction is refused by the disruption budget, or for a pod that has been replaced', async () => {
  const budget = JSON.stringify({ details: { causes: [{ reason: 'DisruptionBudget' }] } });
  const results = [evict(429, budget), evict(404, '{}'), evict(409, '{}'), evict(201, '{}')];
  expect(await Promise.all(results)).toEqual([false, false, false, true]);
});

it.each([
  'Too many requests, please try again later.\n',
  JSON.stringify({ reason: 'TooManyRequests', details: { retryAfterSeconds: 1 } }),
])('a throttled eviction is not blamed on the budget: %j', async (content) => {
  await expect(evict(429, content)).rejects.toThrow('kv-0/eviction is throttled');
});
