/** Two halves abandon each other during a partition, and then do what omnikv advises (N65). */

import { expect, it, onTestFinished } from 'vitest';

import { rotate, TwoHosts } from '../support/two-hosts.ts';
import { until } from '../support/until.ts';

it('both halves warn once they reach each other, also after a rotation and a restart', async () => {
  const hosts = new TwoHosts();
  const { db1, db2 } = hosts;
  onTestFinished(() => hosts.dispose());
  await hosts.form('127.0.0.143');
  for (const [own, other, pid] of [
    [db1, db2, '2'],
    [db2, db1, '1'],
  ] as const) {
    await other.ok('stop');
    await own.run(['start', '--no-wait']);
    await until(
      async () => (await own.run(['member', 'abandon', pid, '--yes'])).status === 0,
      `node ${pid} to be abandoned`,
    );
    await own.ok('put', 'stock', pid);
  }
  await db1.ok('start');
  await hosts.bothWarn();

  for (const host of [db1, db2]) await rotate(host);
  for (const host of [db1, db2]) await host.ok('stop');
  for (const host of [db1, db2]) await host.ok('start');
  await hosts.bothWarn();
  expect((await db1.run(['status'])).stderr).toContain('the two have abandoned each other');
}, 600_000);
