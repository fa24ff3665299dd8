/** A release grows and shrinks, and has too little memory. */

import assert from 'node:assert/strict';

import { until } from '../lab.js';
import { isReady, Release } from '../release.js';

export async function* sizes() {
  const release = await Release.create('cache', 'sizes');
  const assertKept = async (ordinal) =>
    assert.equal((await release.omnikv(ordinal, 'get kept')).value.value, 'yes');
  await release.createSecret();
  await release.type(`openssl req -x509 -keyout tls.key -out tls.crt -nodes -subj /CN=cache \\
      -newkey ec -pkeyopt ec_paramgen_curve:P-256 -addext subjectAltName=DNS:cache-redis
    kubectl create secret tls tls --cert=tls.crt --key=tls.key`);
  // With a little more, the node only crawls, because the kernel keeps evicting its code.
  await release.install(['replicas=1', 'tls.secret=tls', 'spread=zones', 'memory=40Mi'], '');
  await until('the kernel to kill the node', async () => {
    const { terminated } = (await release.pod(0)).status.containerStatuses[0].lastState;
    return terminated.reason === 'OOMKilled' && terminated.message.includes('memory-too-small');
  });
  yield 'a pod with too little memory says so before the kernel kills it';

  await release.upgrade(['memory=1Gi']);
  assert.match(await release.test(), /wrote and read a key at cache-redis/);
  await release.omnikv(0, 'put kept yes');
  yield 'with more memory, one node with a supplied certificate passes helm test';

  await release.type('kubectl delete statefulset cache --cascade=orphan');
  await release.upgrade(['replicas=3', 'tls.secret=', 'tls.enabled=false', 'storage=20Gi']);
  assert.match(await release.test(), /wrote and read a key at cache-redis/);
  assert.equal(await release.memberCount(), 3);
  await assertKept(2);
  yield 'it grows to three nodes without TLS, whose new volumes are larger';

  const [, oldUid] = await release.uids();
  await release.type('kubectl delete pvc data-cache-1 --wait=false; kubectl delete pod cache-1');
  await until('a new pod', async () => {
    const pod = await release.pod(1);
    return pod.metadata.uid !== oldUid && isReady(pod);
  });
  await assertKept(1);
  assert.equal(await release.memberCount(), 3);
  yield 'a pod with a new volume takes the place of its node';

  for (const { pid, address } of (await release.omnikv(0, 'member list')).nodes)
    if (!address.startsWith('cache-0.')) await release.exec(0, `omnikv member remove ${pid}`);
  await until('the removed nodes to exit', async () => {
    const states = await release.ofNodes(({ status }) => status.containerStatuses[0].lastState);
    return states.slice(1).every(({ terminated }) => terminated?.exitCode === 78);
  });
  await release.upgrade(['replicas=1', 'membersRemoved=true']);
  await release.type('kubectl delete pvc data-cache-1 data-cache-2');
  assert.equal(await release.memberCount(), 1);
  await assertKept(0);
  yield 'it shrinks to one node';
  await release.close();
}
