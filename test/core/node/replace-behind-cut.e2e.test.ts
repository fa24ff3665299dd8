import { expect, it, onTestFinished } from 'vitest';

import { TempCluster } from '../../support/temp-cluster.ts';

it('replaces a node that died behind a cut, and does not take it for an older release (M6)', async () => {
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
  await cluster.ok('put', 'order', 'paid');
  // The other nodes lose the connection, but report that only when the cut ends.
  await cluster.ok('cut', '3-others');
  await cluster.ok('crash', '3');
  await cluster.ok('member', 'replace', '3');
  expect(await cluster.ok('get', 'order')).toBe('paid');
});
