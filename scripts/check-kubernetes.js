/**
 * Applies deploy/kubernetes.yaml to a real API server on loopback: npm run check:kubernetes
 *
 * It needs etcd, kube-apiserver and kubectl on the PATH. The server validates every field and applies
 * the "restricted" pod security standard. There is no kubelet, so no pod runs.
 */

import { spawn, spawnSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { freePorts, untilReady } from '../build/bench/processes.js';

const READY_TIMEOUT_MS = 180_000;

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

/** Never reads the user's own kubeconfig. @param {string} line @param {string} [input] */
function kubectl(line, input) {
  const flags = [
    '--kubeconfig=/dev/null',
    `--cache-dir=${directory}/cache`,
    `--server=https://127.0.0.1:${apiPort}`,
    `--certificate-authority=${directory}/apiserver.crt`,
    `--token=${token}`,
    '--warnings-as-errors',
  ];
  const { status, stdout, stderr, error } = spawnSync('kubectl', [...flags, ...line.split(' ')], {
    input,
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

/** The server checks some fields of a pod only when it creates one. */
function checkPod() {
  const { spec } = JSON.parse(kubectl('get statefulset omnikv --output=json')).spec.template;
  spec.volumes.push({ name: 'data', persistentVolumeClaim: { claimName: 'data-omnikv-0' } });
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'omnikv-0' }, spec };
  kubectl('create serviceaccount default');
  return kubectl('create --filename=-', JSON.stringify(pod));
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
  process.stdout.write(checkPod());
  process.stdout.write(checkThatMistakesAreFound());
} finally {
  for (const server of servers) if (server.kill('SIGKILL')) await once(server, 'exit');
  rmSync(directory, { recursive: true, force: true });
}
