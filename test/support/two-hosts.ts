/** A cluster of two nodes in two directories, which tests turn into two clusters. */

import { freePorts } from '../../bench/ports.ts';
import { TempCluster } from './temp-cluster.ts';
import { until } from './until.ts';

export class TwoHosts {
  readonly db1 = new TempCluster();
  readonly db2 = new TempCluster();
  addresses: readonly string[] = [];

  /**
   * `host` is a loopback address that no other test uses, so none can take a port between two steps.
   * `omnikv` runs a command and returns its output, and may use another release.
   */
  async form(
    host: string,
    omnikv = (on: TempCluster, ...words: string[]) => on.ok(...words),
  ): Promise<void> {
    const { db1, db2 } = this;
    this.addresses = (await freePorts(2)).map((port) => `${host}:${port}`);
    await omnikv(db1, 'init', '--nodes', '1', '--listen', this.addresses[0]!);
    await omnikv(db1, 'start');
    const answer = await omnikv(db1, 'invite', 'node', '--json');
    const { invitation } = JSON.parse(answer) as { invitation: string };
    await omnikv(db2, 'join', invitation, '--listen', this.addresses[1]!);
    await omnikv(db2, 'start');
  }

  /** Stops both nodes, and replaces their cluster by one at db2. Returns its id, and the restore's notes. */
  async restoreSecond(authority = 'tls') {
    const { db1, db2 } = this;
    await db2.ok('stop');
    await db1.ok('stop');
    const flags = ['--nodes', '1', '--listen', this.addresses[1]!, '--keep-authority', authority];
    const { stderr } = await db2.run([
      'restore',
      '--from',
      'data',
      '--force',
      '--replace-cluster',
      ...flags,
    ]);
    await db2.ok('start');
    return { notes: stderr, clusterId: String((await db2.json('status')).clusterId) };
  }

  /** Waits until both hosts have the finding, and a sample for its alert. */
  async bothWarn(): Promise<void> {
    for (const host of [this.db1, this.db2]) {
      await until(
        async () =>
          JSON.stringify((await host.json('status')).findings ?? []).includes('twoClusters'),
        'the finding',
      );
      await until(
        async () =>
          /^omnikv_(?:successor|rival)_running\{.*\} 1$/m.test(
            (await host.run(['metrics'])).stdout,
          ),
        'the metric',
      );
    }
  }

  async dispose(): Promise<void> {
    await Promise.all([this.db1.dispose(), this.db2.dispose()]);
  }
}

/** Returns what the switch has said. */
export async function rotate(host: TempCluster): Promise<string> {
  await host.ok('authority', 'rotate');
  const { stderr } = await host.run(['authority', 'switch', '--yes']);
  await host.ok('authority', 'finish');
  return stderr;
}
