/** The cluster clients of four libraries find three hosts, with TLS, and outlive their failures. */

import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, it, onTestFinished } from 'vitest';

import { packagePath } from '../../src/core/base/package-path.ts';
import { HostCluster } from '../support/host-cluster.ts';
import { lacksHosts, type Host } from '../support/hosts.ts';
import { IN_FLIGHT, lacksLibraries, PYTHON, startLists, startLoad } from '../support/job-load.ts';
import { until } from '../support/until.ts';

const APPS = packagePath('test/redis-clients/cluster');

/** Returns the command of each application. */
async function buildApplications(app: Host): Promise<Record<string, string[]>> {
  const [program, classPath] = [join(app.disk, 'go-redis'), join(app.disk, 'class-path')];
  await execa({ cwd: join(APPS, '../go') })`go build -buildvcs=false -o ${program} ./cluster`;
  await execa({
    cwd: APPS,
  })`mvn -q -B validate dependency:build-classpath -Dmdep.outputFile=${classPath}`;
  const java = ['java', '-XX:TieredStopAtLevel=1', '-cp', readFileSync(classPath, 'utf8')];
  return {
    ioredis: [process.execPath, join(APPS, 'ioredis-app.js')],
    'redis-py': [PYTHON, join(APPS, 'redis_py_app.py')],
    'go-redis': [join(app.directory, 'go-redis')],
    lettuce: [...java, join(APPS, 'LettuceApp.java')],
  };
}

describe.skipIf(lacksHosts() || lacksLibraries())('cluster clients on a fourth host', () => {
  it(
    'go on while the only host that they were given is cut off, and when the next one is destroyed',
    { timeout: 900_000 },
    async () => {
      const cluster = await HostCluster.create(3);
      const { hosts, app } = cluster;
      onTestFinished(() => hosts.close());
      const commands = await buildApplications(app);
      // The oldest gateway is the primary, so that the applications use the host that will fail.
      const { leader: first } = await cluster.healthy();
      const [second, third] = [1, 2, 3].filter((pid) => pid !== first) as [number, number];
      for (const pid of [first, second, third])
        await cluster.db(pid).ok('start', '--redis', `db${pid}:6379`, '--cluster-mode');
      const { password } = await app.json('access', 'password', 'jobs', '--role', 'writer');
      copyFileSync(join(cluster.db(1).disk, 'tls/ca.pem'), join(app.disk, 'redis-ca.pem'));
      const ask = ['redis-cli', '-s', 'run/redis.sock', 'cluster', 'info'];
      const knowsAll = async () => (await cluster.db(first).exec(ask)).stdout.includes('nodes:3');
      await until(knowsAll, 'the announcements of all gateways');

      const login = {
        REDIS_USER: 'jobs',
        REDIS_PASSWORD: String(password),
        CA_FILE: 'redis-ca.pem',
        SSL_CERT_FILE: 'redis-ca.pem',
      };
      const [lists, jobs] = await Promise.all([
        startLists(app, commands, { ...login, SEEDS: `db${first}` }),
        // A BullMQ worker sometimes starts anew from the addresses that it was given.
        startLoad(app, ['bullmq:cluster'], { ...login, SEEDS: 'db1,db2,db3' }),
      ]);

      for (const name of ['app', `db${second}`, `db${third}`]) hosts.cut(`db${first}`, name);
      await Promise.all([lists.untilWorking(), jobs.untilWorking()]);
      hosts.heal();
      await cluster.healthy();
      await until(knowsAll, 'the return of the first gateway');

      await app.ok('leader', 'move', String(second));
      await hosts.destroy(`db${second}`);
      // In each of the two failures, a cluster client may send its open write again.
      await Promise.all([
        lists.check({ repeated: 2 }),
        jobs.check({ repeated: 2 * (1 + IN_FLIGHT) }),
      ]);

      // Every gateway has all keys, so an import needs only one of them.
      const url = `rediss://jobs:${String(password)}@db${third}:6379`;
      const flags = ['--redis-ca', 'redis-ca.pem', '--dry-run', '--merge'];
      const dryRun = await app.run(['import', url, ...flags]);
      expect(dryRun).toMatchObject({ status: 0 });
    },
  );
});
