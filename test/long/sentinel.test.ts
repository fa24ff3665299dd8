/** BullMQ and Celery find three hosts through Sentinel discovery, with TLS, and outlive their failures. */

import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { packagePath } from '../../src/core/base/package-path.js';
import { HostCluster } from '../support/host-cluster.js';
import { lacksHosts, type Host } from '../support/hosts.js';
import { JobApplication, lacksLibraries, PYTHON } from '../support/job-application.js';
import { until } from '../support/until.js';

const APPS = packagePath('test/redis-clients/sentinel');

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
      const environment = {
        SENTINELS: 'db1,db2,db3',
        REDIS_USER: 'jobs',
        REDIS_PASSWORD: String(password),
        CA_FILE: 'redis-ca.pem',
        PYTHONPATH: APPS,
        PYTHONDONTWRITEBYTECODE: '1',
        C_FORCE_ROOT: '1',
      };
      const start = (...command: string[]) => app.spawn(command, { environment });
      const bullmq = new JobApplication(
        'BullMQ',
        start(process.execPath, join(APPS, 'bullmq-app.js')),
      );
      const celery = new JobApplication(
        'Celery',
        start(PYTHON, '-m', 'celery_app'),
        start(PYTHON, '-m', 'celery', '-A', 'celery_app', 'worker', '--concurrency', '1'),
      );
      const progress = () => Promise.all([bullmq.progress(), celery.progress()]);
      await progress();

      for (const name of ['app', `db${second}`, `db${third}`]) hosts.cut(`db${first}`, name);
      await progress();
      hosts.heal();
      await cluster.healthy();

      await app.ok('leader', 'move', String(second));
      await hosts.destroy(`db${second}`);
      await progress();
      await cluster.addNode(4, cluster.db(third), '--replace', String(second));
      await startGateway(cluster.db(4));
      const [lastJob, lastTask] = await progress();

      await until(
        () => bullmq.missing(lastJob).length === 0,
        () => `the jobs ${bullmq.missing(lastJob).join()}`,
      );
      // The worker has one BRPOP open at a time, so each of the two failures can cost one task.
      expect(celery.missing(lastTask).length).toBeLessThanOrEqual(2);
    },
  );
});
