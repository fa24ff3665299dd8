/** Machines are drained, lose their power, or are cut off, under every way to connect. A pod's data is damaged. */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

import { IN_FLIGHT } from '../../jobs/counter.js';
import { startDirectClients, startShop } from '../application.js';
import { lab, until } from '../lab.js';
import { Release } from '../release.js';

const DIRECT = [
  'bullmq:sentinel',
  'bullmq:cluster',
  ...['bullmq', 'celery', 'rq', 'sidekiq'].map((library) => `${library}:service`),
];
/** What the guide promises for its first recipe. */
const PROMISE = { pauseSeconds: 15 };
/**
 * Celery, RQ and Sidekiq remove a job with the command that fetches it, whose reply may be lost. A worker
 * may also exit while the Service leads to the lost pod.
 */
const LOST_GATEWAY = {
  lost: { celery: 2, rq: 2, sidekiq: 2 },
  repeated: IN_FLIGHT,
  exits: Infinity,
};
/** This outlasts the time after which Kubernetes notices a lost machine, and each timeout of the gateway. */
const OUTAGE_MS = 60_000;

async function moveLeader(release, ordinal) {
  await until('the leader to move', () => release.omnikv(ordinal, `leader move jobs-${ordinal}`));
}

/** Returns the ordinal of the pod whose gateway is the master for Sentinel and cluster clients. */
async function findMaster(release) {
  return Number(
    /jobs-(\d)/.exec(await release.redis('sentinel get-master-addr-by-name mymaster'))[1],
  );
}

/** The Service's session affinity then keeps the clients at this pod's gateway. */
async function startClientsAt(release, ordinal) {
  const select = (pod) => {
    const patch = { spec: { selector: { 'statefulset.kubernetes.io/pod-name': pod } } };
    return release.type(`kubectl patch service jobs-redis --patch '${JSON.stringify(patch)}'`);
  };
  await select(`jobs-${ordinal}`);
  const jobs = await startDirectClients(release, DIRECT);
  await select(null);
  return jobs;
}

export async function* failures() {
  const release = await Release.create('jobs', 'failures');
  await release.installAsInGuide([await release.createKey(), 'clusterMode=true']);
  await release.untilArchived();
  const machines = await release.machines();
  // The lost machine has the leader, the archiver, and the gateway of every direct client.
  const victim = await findMaster(release);
  const lost = machines[victim];
  if ((await release.pod('backup-0')).spec.nodeName !== lost) {
    const others = machines.toSpliced(victim, 1).join(' ');
    await release.type(`kubectl cordon ${others} && kubectl delete pod jobs-backup-0`);
    await release.untilArchived();
    await release.type(`kubectl uncordon ${others}`);
  }
  const [second, third] = [1, 2].map((step) => (victim + step) % 3);
  const jobs = await startShop(release);
  const direct = await startClientsAt(release, victim);
  await moveLeader(release, victim);

  await Promise.all([jobs.begin(), direct.begin()]);
  assert.equal(await findMaster(release), victim);
  await lab('power-off', lost);
  const [counts] = await Promise.all([direct.check(LOST_GATEWAY), sleep(OUTAGE_MS)]);
  yield `the leader's machine loses its power, and the recipe goes on ${await jobs.check(PROMISE)}`;
  yield `with the safe settings, so do the clients of that machine's gateway ${counts}`;
  await release.type('kubectl delete pod direct');

  const command = await until('status to name the archiver', async () => {
    return /kubectl [^(]* delete pod jobs-backup-0 --force/.exec(
      await release.report(second, 'status'),
    )?.[0];
  });
  await release.type(command);
  await release.untilArchived();
  const check = `entries ${release.archive} --check --key-file /etc/omnikv/backup.key`;
  const { ranges, problems } = await release.omnikv('backup-0', check);
  assert.deepEqual([ranges.length, problems], [1, []]);
  yield 'the command that status prints moves the archiver, whose encrypted archive has no gap';
  await lab('power-on', lost);
  await release.untilReady();

  await moveLeader(release, second);
  await jobs.check();
  await lab('unplug', machines[second]);
  await sleep(OUTAGE_MS);
  await lab('plug', machines[second]);
  await release.untilReady();
  yield `the leader's machine is cut off, keeps running, and returns ${await jobs.check(PROMISE)}`;

  for (const ordinal of [second, third]) await lab('unplug', machines[ordinal]);
  await sleep(OUTAGE_MS);
  for (const ordinal of [second, third]) await lab('plug', machines[ordinal]);
  await release.untilReady();
  yield `no write is sent twice during a minute without a quorum ${await jobs.check()}`;

  const spare = Number(machines[third].slice(1)) + 3;
  await lab('machine', String(spare));
  await moveLeader(release, third);
  await jobs.check();
  await release.type(`kubectl drain ${machines[third]} --ignore-daemonsets --delete-emptydir-data`);
  await release.untilReady();
  assert.equal((await release.machines())[third], `m${spare}`);
  yield `a drain moves the leader's pod to another machine ${await jobs.check(PROMISE)}`;

  await moveLeader(release, second);
  await jobs.check();
  await release.exec(second, "sh -c 'truncate -s 0 data/node*/log/*.seg'");
  await until('the damaged node to replace itself', async () => {
    return (await release.logOf(`jobs-${second}`)).includes('replaced-itself');
  });
  await release.untilReady();
  assert.equal(await release.memberCount(), 3);
  yield `the leader's segments are emptied, and its pod heals by itself ${await jobs.check(PROMISE)}`;

  // The kubelet sets the permissions of a pod's volumes again when it starts.
  await lab('power-off', 'm8');
  await lab('power-on', 'm8');
  await jobs.untilWorking();
  yield "the application's gateway starts again after a reboot of its machine";
  await release.close();
}
