/** The drills of `npm run check:kubernetes`. Each is a generator of the things that it has shown. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { inRoot } from '../build/files.js';
import { builtCommit, resolveCommit } from '../lab/built-commit.js';
import { BUCKET, startBucket } from './bucket.js';
import { ControlPlane, until } from './control-plane.js';
import { emergencies } from './emergencies.js';
import { Machines, ZONE_LABEL } from './machines.js';
import { CHART, derivedFiles, IMAGE, render } from './manifests.js';
import { startPrometheus } from './prometheus.js';
import { Release, WAIT } from './release.js';

const [OLD, NEXT, BROKEN, MISSING] = ['0.5.0', 'next', 'broken', 'missing'].map(
  (tag) => `registry.example/omnikv:${tag}`,
);
/** Long enough for a controller, the Job or the script to replace a pod, if it were going to. */
const SETTLING_MS = 8_000;

const readManifest = (name, root = inRoot('.')) => readFileSync(join(root, 'deploy', name), 'utf8');
const apply = (release, text, ...flags) =>
  release.kubectl(['apply', '--validate=strict', '--filename=-', ...flags], text);
const thrice = (value) => [value, value, value];

async function* templates(world) {
  await world.plane.run('helm', ['lint', '--strict', CHART, `--set=image=${IMAGE},secret=a`]);
  for (const [path, text] of Object.entries(await derivedFiles()))
    assert.equal(
      readFileSync(inRoot(path), 'utf8'),
      text,
      `${path} is stale: npm run docs:manifests`,
    );
  yield 'helm lint passes, and the plain manifests are the output of the chart';

  const others = [
    ['replicas=1', 'leaderZone=fra', 'imagePullSecrets[0].name=registry', 'env.A=b'],
    ['replicas=3', 'pod.labels.team=a', 'pod.annotations.a=b', 'pod.nodeSelector.disk=ssd'],
    [
      'replicas=5',
      'pod.tolerations[0].operator=Exists',
      'storageClass=fast',
      'memory=2Gi',
      'cpu=2',
    ],
  ];
  const archives = [
    [],
    ['archive.storage=5Gi'],
    [
      'archive.url=s3://a/b',
      'archive.secret=a',
      'archive.keySecret=b',
      'archive.extraArgs={--append-only}',
      'archive.serviceAccount=c',
    ],
  ];
  const outputs = [];
  for (const [t, tls] of ['tls.enabled=true', 'tls.enabled=false', 'tls.secret=a'].entries()) {
    for (const [s, spread] of ['machines', 'zones', 'none'].entries()) {
      for (const [a, archive] of archives.entries()) {
        const values = [tls, `spread=${spread}`, ...archive, ...others[(t + s + a) % 3]];
        outputs.push(await render(`r${t}${s}${a}`, values, ['--namespace=templates']));
      }
    }
  }
  const longest = ['a'.repeat(45), ['archive.storage=5Gi']];
  outputs.push(await render(...longest));
  assert.equal(await render(...longest), outputs.at(-1));
  const release = await new Release(world, 'omnikv', 'templates').prepare();
  await until('the default account', () => release.kubectl(['get', 'serviceaccount', 'default']));
  for (const text of [
    outputs.join('\n'),
    ...['sidecar', 'backup-s3'].map((name) => readManifest(`kubernetes-${name}.yaml`)),
  ])
    await apply(release, text, '--dry-run=server');
  const privileged = outputs[0].replace('runAsNonRoot: true', 'runAsNonRoot: false');
  await assert.rejects(apply(release, privileged, '--dry-run=server'), /PodSecurity/);
  await assert.rejects(
    apply(release, outputs[0].replace('fsGroup:', 'fsGruop:'), '--dry-run=server'),
    /fsGruop/,
  );
  yield `${outputs.length} combinations of values meet the restricted pod security standard`;

  for (const [name, values, message] of [
    ['a', ['image='], /set image/],
    ['a', ['secret='], /set secret/],
    ['a', ['replicas=2'], /replicas/],
    ['a', ['archive.uri=s3://a'], /uri/],
    ['a', ['archive.url=s3://a', 'archive.storage=1Gi'], /not both/],
    ['a', ['archive.secret=a'], /archive.url/],
    ['a', ['tls.enabled=false', 'tls.secret=a'], /tls.enabled is false/],
    ['a', ['pod.labels.app\\.kubernetes\\.io/name=b'], /pod.labels cannot/],
    ['a'.repeat(46), [], /at most 45/],
    ['a.b', [], /at most 45/],
  ]) {
    await assert.rejects(render(name, values), ({ stderr }) => message.test(stderr));
  }
  yield 'wrong values are rejected';
}

async function* lifecycle(world) {
  const bucket = await startBucket(world.plane);
  const release = await new Release(world, 'jobs', 'lifecycle').prepare();
  await release.createSecret('bucket', bucket.variables);
  await world.plane.run(process.execPath, [inRoot('bin/run.js'), 'keygen', 'backup.key']);
  await release.kubectl(['create', 'secret', 'generic', 'key', '--from-file=backup.key']);
  const archive = [`s3://${BUCKET}/jobs`, '--key-file=/etc/omnikv/backup.key'];
  const values = [
    `archive.url=${archive[0]}`,
    'archive.secret=bucket',
    'archive.keySecret=key',
    'leaderZone=par',
  ];
  assert.match(
    await release.install(values),
    /rediss:\/\/default:PASSWORD@jobs-redis.lifecycle.svc:6379/,
  );
  const zones = release.ofNodes(({ metadata }) => metadata.labels[ZONE_LABEL]);
  assert.deepEqual(zones.toSorted(), ['ams', 'fra', 'par']);
  assert.match(await release.test(), /wrote and read a key at jobs-redis/);
  const untilArchived = () =>
    until('the archive', () => release.pod('backup-0')?.sandbox.output.includes('is up to date'));
  await untilArchived();
  yield 'helm install spreads the pods over three zones, the archiver enrols, and helm test passes';

  const prometheus = await startPrometheus(release);
  // One of the dashboard's series exists only with a quota.
  await release.omnikv(0, 'quota', '100MiB');
  const finishJobs = await release.startJobs();
  await until('the leader to be in its zone', async () => {
    const { address } = release.pod(zones.indexOf('par')).sandbox;
    const metrics = await fetch(`http://${address}:16680/metrics`);
    return /^omnikv_is_leader 1$/m.test(await metrics.text());
  });
  const { uid } = release.pod('backup-0').pod.metadata;
  await release.kubectl(['delete', 'pod', 'jobs-backup-0']);
  await until('a new archiver', () => (release.pod('backup-0')?.pod.metadata.uid ?? uid) !== uid);
  await untilArchived();
  yield 'the leader is in its zone, and a new pod of the archiver enrols again';

  yield `each of the ${await prometheus.checkDashboard()} queries of the Grafana dashboard returns a number`;
  await release.takeDown(1);
  await prometheus.checkAlert('OmnikvNodeDown');
  prometheus.stop();
  release.revive();
  yield "the chart's rules report a node of this release, and ignore another release";

  await release.uninstall();
  await release.install(values);
  await untilArchived();
  yield `after helm uninstall and helm install, ${await finishJobs()}`;
  const { ranges, problems } = await release.omnikv('backup-0', 'entries', ...archive, '--check');
  assert.deepEqual([ranges.length, problems], [1, []]);
  const access = await release.pod('backup-0').sandbox.exec('omnikv', 'access', 'list');
  assert.equal(access.match(/archiver-/g).length, 1, access);
  yield 'the archive has no gap, and the cluster has one credential for its writer';
  await release.uninstall();
  bucket.stop();
}

async function* updates(world) {
  const { machines } = world;
  const release = await new Release(world, 'jobs', 'updates').prepare();
  await release.install([`image=${MISSING}`], []);
  await until('three pending pods', () => release.images.every((image) => image === MISSING));
  await release.upgrade([`image=${IMAGE}`]);
  yield 'helm upgrade repairs an installation whose image could not be pulled';

  const finishJobs = await release.startJobs();
  const evicted = [];
  let [killsJob, output] = [false, ''];
  machines.onOutput = ({ sandbox }, text) => {
    output += text;
    const [, name] = /^evicted (.*)/m.exec(text) ?? [];
    if (name === undefined) return;
    evicted.push(name);
    if (evicted.length < 3 && killsJob) sandbox.kill('SIGKILL');
  };
  await release.takeDown(2);
  killsJob = true;
  await release.upgrade([`image=${NEXT}`]);
  killsJob = false;
  release.revive();
  assert.deepEqual(
    [evicted.splice(0), release.images],
    [['jobs-2', 'jobs-0', 'jobs-1'], thrice(NEXT)],
  );
  yield 'an update begins with the pod that is down, and ends although its Job is killed twice';

  const { uids } = release;
  await release.upgrade([`image=${MISSING}`], []);
  await sleep(SETTLING_MS);
  assert.deepEqual(release.uids, uids);
  yield 'an image that cannot be pulled replaces no node';

  await assert.rejects(release.upgrade([`image=${BROKEN}`, 'update.timeoutSeconds=15']));
  assert.match(output, /gave up after waiting .* for jobs-0 to be ready/);
  assert.deepEqual([evicted.splice(0), release.images], [['jobs-0'], [BROKEN, NEXT, NEXT]]);
  await release.helm('rollback', '3', ...WAIT);
  assert.deepEqual([evicted.splice(0), release.images], [['jobs-0'], thrice(NEXT)]);
  yield 'an image that never gets ready fails helm upgrade after one pod, and helm rollback repairs it';

  const mayDo = (...words) =>
    release
      .kubectl(['auth', 'can-i', '--as=system:serviceaccount:updates:jobs-update', ...words])
      .catch(({ stdout }) => stdout);
  for (const words of [
    'get secrets',
    'delete pods/jobs-0',
    'list pods',
    'create pods/other --subresource=eviction',
  ])
    assert.equal(await mayDo(...words.split(' ')), 'no');
  yield await finishJobs();
  await release.uninstall();
}

async function* sizes(world) {
  const release = await new Release(world, 'cache', 'sizes').prepare();
  const certificate = [
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:P-256',
    '-nodes',
    '-subj',
    '/CN=cache',
    '-addext',
    'subjectAltName=DNS:cache-redis',
  ];
  await world.plane.run('openssl', [
    'req',
    '-x509',
    '-keyout',
    'tls.key',
    '-out',
    'tls.crt',
    ...certificate,
  ]);
  await release.kubectl(['create', 'secret', 'tls', 'tls', '--cert=tls.crt', '--key=tls.key']);
  await release.install(['replicas=1', 'tls.secret=tls', 'spread=zones']);
  assert.match(await release.test(), /wrote and read a key at cache-redis/);
  await release.omnikv(0, 'put', 'kept', 'yes');
  yield 'one node with a supplied certificate passes helm test';

  await release.upgrade(['replicas=3', 'tls.secret=', 'tls.enabled=false']);
  assert.match(await release.test(), /wrote and read a key at cache-redis/);
  assert.equal(await release.memberCount(), 3);
  assert.equal((await release.omnikv(2, 'get', 'kept')).value.value, 'yes');
  assert.deepEqual(world.machines.secondLosses, []);
  yield 'it grows to three nodes without TLS';

  const [, oldUid] = release.uids;
  await release.type('kubectl -n sizes delete pvc data-cache-1 --wait=false');
  await release.type('kubectl -n sizes delete pod cache-1');
  await until('a new pod', () => release.uids[1] !== oldUid && release.pod(1).isReady);
  assert.equal((await release.omnikv(1, 'get', 'kept')).value.value, 'yes');
  assert.equal(await release.memberCount(), 3);
  yield 'a pod with a new volume takes the place of its node';

  for (const { pid, address } of (await release.omnikv(0, 'member', 'list')).nodes) {
    if (!address.startsWith('cache-0.'))
      await release.type(`kubectl -n sizes exec cache-0 -- omnikv member remove ${pid}`);
  }
  await until('the removed nodes to exit', () =>
    [1, 2].every((ordinal) => release.pod(ordinal).sandbox.exitCode === 78),
  );
  await release.upgrade(['replicas=1', 'membersRemoved=true']);
  await release.type('kubectl -n sizes delete pvc data-cache-1 data-cache-2');
  await release.upgrade(['membersRemoved=false']);
  assert.equal(await release.memberCount(), 1);
  assert.equal((await release.omnikv(0, 'get', 'kept')).value.value, 'yes');
  yield 'it shrinks to one node';
  await release.uninstall();
}

async function* adoption(world) {
  const release = await new Release(world, 'omnikv', 'adoption').prepare({ hasPassword: false });
  await apply(release, readManifest('kubernetes.yaml', world.oldBuild));
  await release.untilReady();
  const finishJobs = await release.startJobs();
  assert.deepEqual(release.images, thrice(OLD));
  await release.install(
    ['archive.storage=50Gi'],
    ['--take-ownership', '--force-conflicts', ...WAIT],
  );
  assert.deepEqual(release.images, thrice(IMAGE));
  await until('the archive', () =>
    release.pod('backup-0').sandbox.output.includes('is up to date'),
  );
  assert.match(await release.test(), /on the nodes\n.* asks for a user/);
  yield 'Helm adopts and upgrades the manifest of 0.5.0, and the archiver enrols meanwhile';
  await assert.rejects(release.upgrade(['replicas=1']), /without removing them/);
  yield 'helm upgrade rejects fewer replicas while the members remain';
  yield await finishJobs();
  await release.uninstall();
}

async function* manifests(world) {
  const release = await new Release(world, 'omnikv', 'manifests').prepare({ hasPassword: false });
  await apply(release, readManifest('kubernetes.yaml', world.oldBuild));
  await release.untilReady();
  const texts = ['kubernetes.yaml', 'kubernetes-backup.yaml'].map((name) => readManifest(name));
  await release.takeDown(1);
  for (const text of texts) await apply(release, text);
  await sleep(SETTLING_MS);
  assert.deepEqual(release.images, thrice(OLD));
  await world.plane.run(inRoot('deploy/update-pods.sh'), ['manifests']);
  release.revive();
  assert.deepEqual([release.images, world.machines.secondLosses], [thrice(IMAGE), []]);
  await until('the archive', () =>
    release.pod('backup-0').sandbox.output.includes('is up to date'),
  );
  yield 'applying the plain manifests replaces no pod, and update-pods.sh replaces one at a time';
  await release.takeDown(2);
  await until('the advice of omnikv why', async () => {
    const why = release.pod(0).sandbox.exec('omnikv', 'why');
    const advice = await why.catch(({ stdout }) => stdout);
    return advice.includes('kubectl -n manifests delete pvc data-omnikv-2');
  });
  release.revive();
  yield 'omnikv why names the namespace and the claim of a lost pod';
  for (const text of texts) await release.kubectl(['delete', '--filename=-'], text);
  await until('the pods to stop', () => world.machines.podCount === 0);
}

/** Builds release 0.5.0 unless that has been done, which needs the network. */
export const buildOldRelease = () => builtCommit(resolveCommit('da5c3d9a'));

export const DRILLS = { templates, lifecycle, updates, sizes, adoption, manifests, emergencies };

/** Returns whether all drills have passed. */
export async function runDrills(names, directory) {
  const [build, oldBuild] = [inRoot('.'), buildOldRelease()];
  const plane = new ControlPlane(directory);
  const machines = new Machines(plane, {
    [IMAGE]: { build },
    [NEXT]: { build },
    [BROKEN]: { build, breaksNodes: true },
    [OLD]: { build: oldBuild },
  });
  await plane.start();
  await machines.start();
  let hasPassed = true;
  for (const name of names) {
    const print = (line) =>
      process.stdout.write(`${Math.round(process.uptime())} s, ${name}: ${line}\n`);
    try {
      for await (const line of DRILLS[name]({ plane, machines, oldBuild })) print(line);
    } catch (error) {
      hasPassed = false;
      print(`FAILED: ${error.stack}`);
      const workloads = ['statefulsets,jobs,pods', '--all', '--all-namespaces'];
      machines.stranded.clear();
      await plane.run('kubectl', ['delete', ...workloads]);
      machines.heldDown.clear();
    }
  }
  return hasPassed;
}
