/**
 * Applies deploy/kubernetes.yaml to a real API server on loopback: npm run check:kubernetes
 *
 * It needs etcd, kube-apiserver, kube-controller-manager and kubectl on the PATH. The server validates
 * every field and applies the "restricted" pod security standard. There is no kubelet, so no pod runs,
 * and this script reports which pods are ready while deploy/update-pods.sh replaces them.
 */

import { spawn, spawnSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { freePorts, untilReady } from '../build/bench/processes.js';

const READY_TIMEOUT_MS = 180_000;
/** Long enough for the controller or the script to replace a pod, if it were going to. */
const SETTLING_MS = 7_000;

const manifest = readFileSync(join(import.meta.dirname, '../deploy/kubernetes.yaml'), 'utf8');
const directory = mkdtempSync(join(tmpdir(), 'omnikv-kubernetes-'));
const [etcdPort, peerPort, apiPort] = await freePorts(3);
const token = randomUUID();
/** @type {import('node:child_process').ChildProcess[]} */
const servers = [];

/** @param {string} program @param {Record<string, string | number | undefined>} flags */
async function serve(program, flags) {
  const log = openSync(join(directory, `${program}.log`), 'w');
  const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const server = spawn(program, words, { cwd: directory, stdio: ['ignore', log, log] });
  await once(server, 'spawn');
  servers.unshift(server);
}

/** The programs never read the user's own kubeconfig. */
const kubeconfig = join(directory, 'kubeconfig');
const environment = { PATH: process.env.PATH, HOME: directory, KUBECONFIG: kubeconfig };
const cluster = {
  server: `https://127.0.0.1:${apiPort}`,
  'certificate-authority': `${directory}/apiserver.crt`,
};
writeFileSync(
  kubeconfig,
  JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'test',
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'test', user: { token } }],
  }),
);

/** @param {string} line @param {string} [input] */
function kubectl(line, input) {
  const words = ['--warnings-as-errors', ...line.split(' ')];
  const options = { input, env: environment };
  const { status, stdout, stderr, error } = spawnSync('kubectl', words, {
    ...options,
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`kubectl ${line}: ${error?.message ?? stderr}`);
  return stdout;
}

async function startServers() {
  const etcd = `http://127.0.0.1:${etcdPort}`;
  const peer = `http://127.0.0.1:${peerPort}`;
  await serve('etcd', {
    'listen-client-urls': etcd,
    'advertise-client-urls': etcd,
    'listen-peer-urls': peer,
    'initial-advertise-peer-urls': peer,
    'initial-cluster': `default=${peer}`,
  });
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  writeFileSync(
    join(directory, 'accounts.key'),
    privateKey.export({ type: 'pkcs1', format: 'pem' }),
  );
  writeFileSync(join(directory, 'tokens.csv'), `${token},admin,1,system:masters\n`);
  await serve('kube-apiserver', {
    'etcd-servers': etcd,
    'bind-address': '127.0.0.1',
    'advertise-address': '127.0.0.1',
    'endpoint-reconciler-type': 'none',
    'secure-port': apiPort,
    'cert-dir': directory,
    'authorization-mode': 'RBAC',
    'token-auth-file': 'tokens.csv',
    'service-account-issuer': `https://127.0.0.1:${apiPort}`,
    'service-account-key-file': 'accounts.key',
    'service-account-signing-key-file': 'accounts.key',
  });
  const isReady = () => Promise.resolve(kubectl('get namespace default') !== '');
  await untilReady('kube-apiserver', isReady, READY_TIMEOUT_MS);
}

/** @param {string} what @param {() => boolean} isTrue */
async function until(what, isTrue) {
  await untilReady(what, () => Promise.resolve(isTrue()), READY_TIMEOUT_MS);
}

/** @param {number} ordinal @param {string} path */
function podField(ordinal, path) {
  return kubectl(`get pod omnikv-${ordinal} --output=jsonpath={${path}}`);
}

/** Stands in for the kubelet. @param {number} ordinal @param {boolean} isReady */
function report(ordinal, isReady) {
  const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }];
  const patch = JSON.stringify({ status: { phase: 'Running', conditions } });
  kubectl(`patch pod omnikv-${ordinal} --subresource=status --type=merge --patch=${patch}`);
}

/** The server checks some fields of a pod only when the controller creates one. */
async function createPods() {
  kubectl('create serviceaccount default');
  await serve('kube-controller-manager', {
    kubeconfig,
    controllers: 'statefulset,disruption',
    'leader-elect': 'false',
    'secure-port': 0,
  });
  for (const ordinal of [0, 1, 2]) {
    await until(`pod ${ordinal}`, () => podField(ordinal, '.metadata.uid') !== '');
    report(ordinal, ordinal !== 0);
  }
  return 'the controller has created the pods\n';
}

/** Pod 0 is not ready when the image changes, and each new pod takes some seconds to be ready. */
async function checkUpdate() {
  const image = 'registry.example/omnikv:next';
  const updated = () =>
    [0, 1, 2].filter((at) => podField(at, '.spec.containers[0].image') === image);
  /** @param {number[]} ordinals */
  const expectOnly = async (ordinals) => {
    await until(`the update of pods ${ordinals.join()}`, () => updated().length >= ordinals.length);
    await sleep(SETTLING_MS);
    if (updated().join() !== ordinals.join())
      throw new Error(`pods ${updated().join()} were replaced`);
  };
  kubectl(`set image statefulset/omnikv omnikv=${image}`);
  await expectOnly([]);
  const script = spawn(join(import.meta.dirname, '../deploy/update-pods.sh'), { env: environment });
  servers.unshift(script);
  const exit = once(script, 'exit');
  await expectOnly([0]);
  report(0, true);
  await expectOnly([0, 1]);
  // Pod 0 fails in the middle of the update, so the budget must hold pod 2 back.
  report(0, false);
  await sleep(SETTLING_MS);
  report(1, true);
  await expectOnly([0, 1]);
  report(0, true);
  await expectOnly([0, 1, 2]);
  report(2, true);
  if ((await exit)[0] !== 0) throw new Error('update-pods.sh failed');
  return 'an update replaces a pod only while the others are ready\n';
}

function checkThatMistakesAreFound() {
  try {
    kubectl('apply --validate=strict --filename=-', manifest.replace('fsGroup:', 'fsGruop:'));
  } catch (error) {
    if (String(error).includes('fsGruop')) return 'a misspelled field is rejected\n';
  }
  throw new Error('the server did not report a misspelled field');
}

try {
  await startServers();
  kubectl('label namespace default pod-security.kubernetes.io/enforce=restricted');
  process.stdout.write(kubectl('apply --validate=strict --filename=-', manifest));
  for (const name of [
    'kubernetes-sidecar.yaml',
    'kubernetes-backup.yaml',
    'kubernetes-backup-s3.yaml',
  ]) {
    const text = readFileSync(join(import.meta.dirname, '../deploy', name), 'utf8');
    // Both variants of the archiver have the same name, so none is stored.
    process.stdout.write(kubectl('apply --validate=strict --dry-run=server --filename=-', text));
  }
  process.stdout.write(await createPods());
  process.stdout.write(await checkUpdate());
  process.stdout.write(checkThatMistakesAreFound());
} finally {
  for (const server of servers) if (server.kill('SIGKILL')) await once(server, 'exit');
  rmSync(directory, { recursive: true, force: true });
}
