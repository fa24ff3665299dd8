/** The first mistakes with a second host get an explanation. Each directory stands for one host. */

import { expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

it("join names an address that a member has, and recover says that it starts only its host's nodes", async () => {
  const [first, wrong, second] = [new TempCluster(), new TempCluster(), new TempCluster()];
  onTestFinished(
    async () => void (await Promise.all([first.dispose(), wrong.dispose(), second.dispose()])),
  );
  const [taken, free] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  await first.ok('init', '--nodes', '1', '--listen', taken!);
  await first.ok('start');
  const join = async (host: TempCluster, address: string) => {
    const { invitation } = await first.json('invite', 'node');
    return await host.run(['join', String(invitation), '--listen', address]);
  };
  expect((await join(wrong, taken!)).stderr).toMatch(/another member already has[^]*node2\.toml/);
  expect((await join(second, free!)).stderr).not.toContain('another member');

  await second.ok('start');
  await first.ok('crash', '1');
  expect((await second.run(['recover'])).stderr).toContain('no node of this host is down');
});
