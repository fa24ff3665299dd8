/** Large writes over TLS on links that the kernel limits, whose buffers hold seconds of data (E15). */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { HostCluster } from '../support/host-cluster.ts';
import { lacksHosts } from '../support/hosts.ts';

const PIDS = [1, 2, 3];
const LIMIT = 'tc qdisc add dev eth0 root tbf rate 3mbit burst 32k latency 200ms';

describe.skipIf(lacksHosts())(
  'on links of 3 Mbit/s, the leader stays',
  { timeout: 180_000 },
  () => {
    let cluster: HostCluster;
    let leader: number;

    const fileOf = (pid: number, name: string): string => join(cluster.db(pid).disk, name);
    const electionCount = (): number =>
      PIDS.map((pid) => readFileSync(fileOf(pid, `logs/node${pid}.log`), 'utf8'))
        .join()
        .split('leader-ready').length;
    const putLarge = async (): Promise<void> => {
      const result = await cluster.app.run(['put', 'large', '-'], {
        input: 'x'.repeat(1 << 20),
        timeoutMs: 90_000,
      });
      expect(result).toMatchObject({ status: 0 });
    };

    beforeAll(async () => {
      cluster = await HostCluster.create(3);
      await cluster.statusOnce(({ members }) => members.length === 3);
      for (const pid of PIDS) {
        // A busy machine must not cause an election. One value still takes several of these rounds.
        const path = fileOf(pid, `config/node${pid}.toml`);
        writeFileSync(
          path,
          readFileSync(path, 'utf8').replace(/^# (election_tick_timeout) = .*$/m, '$1 = 100'),
        );
        await cluster.db(pid).ok('stop');
        await cluster.db(pid).ok('start');
        expect(await cluster.db(pid).exec(LIMIT.split(' '))).toMatchObject({ status: 0 });
      }
      ({ leader } = await cluster.healthy());
    }, 300_000);
    afterAll(async () => await (cluster as HostCluster | undefined)?.hosts.close());

    it('during writes of 1 MiB', async () => {
      const before = electionCount();
      await Promise.all([putLarge(), putLarge()]);
      expect(electionCount()).toBe(before);
    });

    it('while the only other node of its quorum catches up', async () => {
      const before = electionCount();
      const [late, other] = PIDS.filter((pid) => pid !== leader).map((pid) => cluster.db(pid));
      await late!.ok('stop');
      await Promise.all([putLarge(), putLarge(), putLarge()]);
      await late!.ok('start');
      await other!.ok('stop');
      await putLarge();
      expect(electionCount()).toBe(before);
    });
  },
);
