/** BullMQ and Celery find three hosts through Sentinel discovery, with TLS, and outlive their failures. */

import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it, onTestFinished } from 'vitest';

import { HostCluster } from '../support/host-cluster.ts';
import { lacksHosts, type Host } from '../support/hosts.ts';
import { IN_FLIGHT, lacksLibraries, startLoad } from '../support/job-load.ts';

/** Celery's worker has one BRPOP open at a time, whose reply a lost host may never send. */
const LOST_GATEWAY = { lost: { celery: 1 }, repeated: IN_FLIGHT };

async function startGateway(host: Host): Promise<void> {
  writeFileSync(join(host.disk, 'config/redis.toml'), `listen = "${host.name}:6379"\n`);
  await host.ok('start', 'redis');
}

describe.skipIf(lacksHosts() || lacksLibraries())('BullMQ and Celery on a fourth host', () => {
  it(
    "go on while the leader's host is cut off, and later destroyed and replaced",
    { timeout: 900_000 },
    async () => {
      const cluster = await HostCluster.create(3);
      const { hosts, app } = cluster;
      onTestFinished(() => hosts.close());
      // The oldest gateway is the master, so that the applications use the host that will fail.
      const { leader: first } = await cluster.healthy();
      const [second, third] = [1, 2, 3].filter((pid) => pid !== first) as [number, number];
      for (const pid of [first, second, third]) await startGateway(cluster.db(pid));
      const { password } = await app.json('access', 'password', 'jobs', '--role', 'writer');
      copyFileSync(join(cluster.db(1).disk, 'tls/ca.pem'), join(app.disk, 'redis-ca.pem'));
      const jobs = await startLoad(app, ['bullmq:sentinel', 'celery:sentinel'], {
        SEEDS: 'db1,db2,db3',
        REDIS_USER: 'jobs',
        REDIS_PASSWORD: String(password),
        CA_FILE: 'redis-ca.pem',
      });

      for (const name of ['app', `db${second}`, `db${third}`]) hosts.cut(`db${first}`, name);
      await jobs.untilWorking();
      hosts.heal();
      await cluster.healthy();
      await jobs.check(LOST_GATEWAY);

      await app.ok('leader', 'move', String(second));
      await hosts.destroy(`db${second}`);
      await jobs.untilWorking();
      await cluster.addNode(4, cluster.db(third), '--replace', String(second));
      await startGateway(cluster.db(4));
      await jobs.check(LOST_GATEWAY);
    },
  );
});
