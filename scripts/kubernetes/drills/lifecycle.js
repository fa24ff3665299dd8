/** The life of a release that is installed as the guide says, with an encrypted archive. */

import assert from 'node:assert/strict';

import { startShop } from '../application.js';
import { until } from '../lab.js';
import { startPrometheus } from '../prometheus.js';
import { isReady, Release } from '../release.js';

const zoneOf = ({ metadata }) => metadata.labels['topology.kubernetes.io/zone'];

export async function* lifecycle() {
  const release = await Release.create('jobs', 'lifecycle');
  const values = [await release.createKey(), 'leaderZone=b'];
  const output = await release.installAsInGuide(values);
  assert.match(output, /rediss:\/\/default:PASSWORD@jobs-redis.lifecycle.svc:6379/);
  assert.match(output, /wrote and read a key at jobs-redis/);
  const zones = await release.ofNodes(zoneOf);
  assert.deepEqual(zones.toSorted(), ['a', 'b', 'c']);
  await release.untilArchived();
  await until('the leader to be in its zone', async () => {
    const { status } = await release.pod(zones.indexOf('b'));
    const metrics = await fetch(`http://${status.podIP}:16680/metrics`);
    return /^omnikv_is_leader 1$/m.test(await metrics.text());
  });
  yield 'helm install spreads the pods over three zones, the leader is in its zone, and helm test passes';

  const jobs = await startShop(release, ['bullmq:beside']);
  const prometheus = await startPrometheus(release);
  // One of the dashboard's series exists only with a quota.
  await release.omnikv(0, 'quota 100MiB');
  yield `each of the ${await prometheus.checkDashboard()} queries of the Grafana dashboard returns a number`;
  await release.freeze(1);
  await prometheus.checkAlert('OmnikvNodeDown');
  prometheus.stop();
  await until('the liveness probe', async () => {
    const pod = await release.pod(1);
    return pod.status.containerStatuses[0].restartCount > 0 && isReady(pod);
  });
  yield "the chart's rules report a frozen node and ignore another release, and its liveness probe restarts it";

  await release.type(
    'helm uninstall jobs; kubectl wait --for=delete pod/jobs-{0,1,2,backup-0} --timeout=3m',
  );
  await release.install([
    ...values,
    `archive.url=${release.archive}`,
    'archive.secret=jobs-bucket',
  ]);
  await release.untilArchived();
  yield `helm uninstall and helm install keep the data ${await jobs.check()}`;
  for (const ordinal of [0, 1, 2])
    assert.doesNotMatch(await release.logOf(`jobs-${ordinal}`), /founder/);
  const entries = `entries ${release.archive} --check`;
  const { ranges, problems } = await release.omnikv(
    'backup-0',
    `${entries} --key-file /etc/omnikv/backup.key`,
  );
  assert.deepEqual([ranges.length, problems], [1, []]);
  await assert.rejects(release.omnikv('backup-0', entries), /encrypted/);
  const access = await release.exec('backup-0', 'omnikv access list');
  assert.equal(access.match(/archiver-/g).length, 1, access);
  yield 'the archive is encrypted and has no gap, and the cluster has one credential for its writer';
  yield `as a control, an emptied store fails the count ${await jobs.checkControl(() => release.redis('flushall'))}`;
  await release.close();
}
