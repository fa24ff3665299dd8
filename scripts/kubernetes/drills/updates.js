/** Updates with Helm, and with the plain manifests. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { startShop } from '../application.js';
import {
  BROKEN,
  IMAGE,
  lab,
  linesOfManual,
  MISSING,
  NEXT,
  PREVIOUS,
  SHARED,
  until,
} from '../lab.js';
import { Release, WAIT } from '../release.js';

const BULLMQ = ['bullmq:beside'];
const PREVIOUS_DEPLOY = join(SHARED, 'previous/deploy');
/** Long enough for a controller or the Job to replace a pod, if it were going to. */
const SETTLING_MS = 15_000;

const thrice = (value) => [value, value, value];

/** Applies a plain manifest with the edits that its header asks for. */
function apply(release, path, image) {
  const input = readFileSync(path, 'utf8')
    .replaceAll(/registry\.example\/omnikv:[\d.]+/g, image)
    .replace('s3://BUCKET/omnikv', `s3://acme-backups/omnikv-${Date.now()}`);
  return release.type('kubectl apply --filename=-', { input });
}

export async function* updates() {
  const release = await Release.create('jobs', 'updates');
  await release.createSecret();
  await release.install([`image=${MISSING}`], '');
  await until('three pending pods', async () => (await release.machines()).every(Boolean));
  await release.upgrade([`image=${IMAGE}`]);
  yield 'helm upgrade repairs an installation whose image could not be pulled';

  const jobs = await startShop(release, BULLMQ);
  const deletions = await release.watchDeletions();
  await release.freeze(2);
  const upgraded = release.upgrade([`image=${NEXT}`]);
  const killed = until('the Job to evict a pod', async () => {
    const pod = (await release.pods('jobs-update')).find(
      ({ status }) => status.phase === 'Running',
    );
    if (!(await release.logOf(pod.metadata.name)).includes('evicted')) return false;
    await release.signal(pod, 'SIGKILL');
    return true;
  });
  await Promise.all([upgraded, killed]);
  assert.deepEqual(deletions.take(), ['jobs-2', 'jobs-0', 'jobs-1']);
  assert.deepEqual(await release.images(), thrice(NEXT));
  yield 'an update begins with the pod that is down, and ends although its Job is killed';

  await release.upgrade([`image=${MISSING}`], '');
  await sleep(SETTLING_MS);
  assert.deepEqual(deletions.take(), []);
  await assert.rejects(
    release.upgrade([`toolsImage=${NEXT}`, `image=${BROKEN}`, 'update.timeoutSeconds=30']),
  );
  assert.deepEqual([deletions.take(), await release.images()], [['jobs-0'], [BROKEN, NEXT, NEXT]]);
  await assert.rejects(release.test(), /jobs-1 and jobs-2 have an outdated template/);
  yield 'a missing image replaces no pod, and a broken one fails helm upgrade and helm test after one pod';

  await release.type(`helm rollback jobs 3 ${WAIT}`);
  assert.deepEqual([deletions.take(), await release.images()], [['jobs-0'], thrice(NEXT)]);
  await assert.rejects(release.upgrade([`image=${BROKEN}`, 'update.timeoutSeconds=30']));
  await release.type('helm rollback jobs');
  assert.deepEqual(
    [deletions.take(), await release.images()],
    [['jobs-0', 'jobs-0'], thrice(NEXT)],
  );
  yield `helm rollback repairs that, and waits for the pod also without --wait ${await jobs.check()}`;

  const account = '--as=system:serviceaccount:updates:jobs-update';
  for (const words of [
    'get secrets',
    'delete pods/jobs-0',
    'list pods',
    'create pods/other --subresource=eviction',
  ])
    assert.equal(await release.type(`kubectl auth can-i ${account} ${words} || true`), 'no');
  await release.close();
}

export async function* upgrade() {
  const release = await Release.create('jobs', 'upgrade');
  await release.createSecret();
  const values = [
    `image=${PREVIOUS}`,
    'storage=1.5Gi',
    'archive.storage=50Gi',
    await release.createKey(),
  ];
  await release.install(values, WAIT, join(PREVIOUS_DEPLOY, 'helm'));
  await release.untilArchived();
  const jobs = await startShop(release, BULLMQ);
  const deletions = await release.watchDeletions();

  for (const change of [
    ['storage=2Gi'],
    ['storageClass=fast'],
    ['archive.storage=100Gi'],
    ['archive.storageClass=fast'],
    ['archive.storage=', 'archive.url=s3://a/b'],
    ['archive.podManagementPolicy=OrderedReady'],
  ])
    await assert.rejects(
      release.upgrade([`image=${IMAGE}`, ...change]),
      /Kubernetes cannot change/,
    );
  assert.equal(JSON.parse(await release.type('helm history jobs --output json')).length, 1);
  yield 'helm upgrade rejects each change of an immutable field before it applies anything';

  await release.type(linesOfManual('kubernetes.md', 'helm upgrade jobs').join('\n'));
  assert.deepEqual([deletions.take().length, await release.images()], [3, thrice(IMAGE)]);
  await release.test();
  yield `the chart and the image of the previous release are upgraded ${await jobs.check()}`;
  await release.type(`helm rollback jobs 1 ${WAIT}`);
  assert.deepEqual([deletions.take().length, await release.images()], [3, thrice(PREVIOUS)]);
  await release.untilArchived();
  const check = 'entries archive --check --key-file /etc/omnikv/backup.key';
  const { ranges, problems } = await release.omnikv('backup-0', check);
  assert.deepEqual([ranges.length, problems], [1, []]);
  yield `helm rollback takes them back, and the encrypted archive has no gap ${await jobs.check()}`;
  await release.type(linesOfManual('kubernetes.md', 'helm upgrade jobs').join('\n'));
  assert.deepEqual([deletions.take().length, await release.images()], [3, thrice(IMAGE)]);
  await release.type('kubectl exec jobs-0 -- omnikv upgrade finish --yes');
  yield `a second upgrade is finished ${await jobs.check()}`;
  await release.close();
}

export async function* manifests() {
  const release = await Release.create('omnikv', 'manifests');
  const own = (name) => join(release.directory, 'deploy', name);
  await release.createSecret({ hasPassword: false });
  await apply(release, join(PREVIOUS_DEPLOY, 'kubernetes.yaml'), PREVIOUS);
  await release.untilReady();
  const jobs = await startShop(release, BULLMQ);
  const deletions = await release.watchDeletions();
  await release.createKey();
  await release.type(`kubectl create secret generic omnikv-backup-key --from-file=backup.key
    kubectl create secret generic omnikv-backup-bucket --from-env-file=${await lab('bucket')}`);
  for (const name of ['kubernetes.yaml', 'kubernetes-backup-s3.yaml'])
    await apply(release, own(name), IMAGE);
  await release.untilArchived();
  assert.deepEqual(deletions.take(), []);
  await release.freeze(1);
  await release.type('deploy/update-pods.sh');
  assert.deepEqual(deletions.take(), ['omnikv-1', 'omnikv-0', 'omnikv-2']);
  assert.deepEqual(await release.images(), thrice(IMAGE));
  yield "applying the plain manifests over the previous release's replaces no pod, and update-pods.sh replaces one at a time";

  await release.type('kubectl delete statefulset omnikv-backup --cascade=foreground');
  await apply(release, own('kubernetes-backup.yaml'), IMAGE);
  await release.untilArchived();
  const [adopt] = linesOfManual('kubernetes.md', '--take-ownership');
  await release.type(
    `${adopt} --set archive.storage=50Gi,archive.podManagementPolicy=OrderedReady`,
  );
  assert.match(await release.test(), /on the nodes\n.* asks for a user/);
  await assert.rejects(release.upgrade(['replicas=1']), /without removing them/);
  yield `Helm adopts the manifests, and rejects fewer replicas while the members remain ${await jobs.check()}`;
  await release.close();
}
