/** etcd, the API server, its controllers and the scheduler, in the drills' own network namespace. */

import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';

/** The address of the bridge to which all pods are attached. */
export const BRIDGE = '10.204.0.1';
export const API_PORT = 6443;

export const TIMEOUT_MS = 90_000;
const CONTROLLERS =
  'statefulset,disruption,job,garbagecollector,serviceaccount,persistentvolume-binder,pvc-protection';

/** Polls until `ask` returns something truthy. An error counts as not yet. */
export async function until(what, ask) {
  const deadlineMs = performance.now() + TIMEOUT_MS;
  for (let cause; ; await sleep(300)) {
    try {
      const result = await ask();
      if (result) return result;
    } catch (error) {
      cause = error;
    }
    if (performance.now() > deadlineMs) throw new Error(`waited in vain for ${what}`, { cause });
  }
}

export class ControlPlane {
  #token = randomUUID();

  constructor(directory) {
    this.directory = directory;
    this.kubeconfig = join(directory, 'kubeconfig');
    /** Runs a program that knows only this control plane, and never the user's own kubeconfig. */
    this.run = execa({ cwd: directory, env: { HOME: directory, KUBECONFIG: this.kubeconfig } });
    mkdirSync(join(directory, 'logs'));
  }

  get certificate() {
    return readFileSync(join(this.directory, 'apiserver.crt'));
  }

  /** Starts a server in the background, with its output in logs/. */
  serve(program, flags, words = []) {
    const log = openSync(join(this.directory, 'logs', `${program}.log`), 'a');
    const options = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    return this.run(program, [...words, ...options], {
      stdio: ['ignore', log, log],
      reject: false,
    });
  }

  /** Calls the API server as an administrator. Returns undefined if the object does not exist. */
  async call(method, path, body) {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const content = body === undefined ? '' : JSON.stringify(body);
    const headers = {
      authorization: `Bearer ${this.#token}`,
      'content-type': type,
      'content-length': Buffer.byteLength(content),
    };
    const options = { host: BRIDGE, port: API_PORT, method, path, headers, ca: this.certificate };
    const [response] = await once(request(options).end(content), 'response');
    const result = await json(response);
    if (response.statusCode === 404) return undefined;
    if (response.statusCode < 300) return result;
    throw new Error(`${method} ${path}: ${result.message}`);
  }

  async start() {
    const links = ['link set lo up', 'link add pods type bridge', 'link set pods up'];
    const input = [...links, `address add ${BRIDGE}/16 dev pods`, ''].join('\n');
    await execa('ip', ['-batch', '-'], { input });
    const [etcd, peer] = ['http://127.0.0.1:2379', 'http://127.0.0.1:2380'];
    this.serve('etcd', {
      'listen-client-urls': etcd,
      'advertise-client-urls': etcd,
      'listen-peer-urls': peer,
      'initial-advertise-peer-urls': peer,
      'initial-cluster': `default=${peer}`,
    });
    this.#writeCredentials();
    this.serve('kube-apiserver', {
      'etcd-servers': etcd,
      'bind-address': BRIDGE,
      'advertise-address': BRIDGE,
      'endpoint-reconciler-type': 'none',
      'secure-port': API_PORT,
      'cert-dir': this.directory,
      'authorization-mode': 'RBAC',
      'token-auth-file': 'tokens.csv',
      'service-account-issuer': `https://${BRIDGE}:${API_PORT}`,
      'service-account-key-file': 'accounts.key',
      'service-account-signing-key-file': 'accounts.key',
      // No controller runs that would remove the taint of a new machine.
      'disable-admission-plugins': 'TaintNodesByCondition',
      // Kubernetes 1.35 has this on by default.
      'feature-gates': 'PodTopologyLabelsAdmission=true',
    });
    await until('the API server', () => this.call('GET', '/api/v1/namespaces/default'));
    // The controller manager exits if the API server is not healthy within 10 s.
    await until('a healthy API server', () => this.run('kubectl', ['get', '--raw=/healthz']));
    const client = { kubeconfig: this.kubeconfig, 'leader-elect': false, 'secure-port': 0 };
    this.serve('kube-controller-manager', { ...client, controllers: CONTROLLERS });
    this.serve('kube-scheduler', client);
  }

  #writeCredentials() {
    const write = (name, text) => writeFileSync(join(this.directory, name), text, { mode: 0o600 });
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    write('accounts.key', privateKey.export({ type: 'pkcs1', format: 'pem' }));
    write('tokens.csv', `${this.#token},admin,1,system:masters\n`);
    const cluster = {
      server: `https://${BRIDGE}:${API_PORT}`,
      'certificate-authority': join(this.directory, 'apiserver.crt'),
    };
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': 'test',
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token: this.#token } }],
    };
    write('kubeconfig', JSON.stringify(config));
  }
}
