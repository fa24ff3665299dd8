/** One installation of omnikv in a namespace of its own, and what the drills do with it. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { copyFileSync, cpSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { execa } from 'execa';

import { inRoot } from '../build/files.js';
import { API, converse, IMAGE, lab, linesOfManual, on, SHARED, TIMEOUT_MS, until } from './lab.js';

/** Helm does not wait for the pods of an `OnDelete` StatefulSet, but it can wait for the Job. */
export const WAIT = '--wait --wait-for-jobs --timeout=7m';

const setsOf = (values) => values.map((each) => `--set='${each}'`).join(' ');

export const isReady = (pod) =>
  pod?.metadata.deletionTimestamp === undefined &&
  pod?.status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');

export class Release {
  /** The release of a drill that has failed stays until the next one is created. */
  static #open;
  #closed = new AbortController();

  constructor(name, namespace) {
    Object.assign(this, { name, namespace, directory: join(SHARED, 'drills', namespace) });
  }

  /**
   * Creates the namespace under the restricted pod security standard, and the operator's directory
   * with a copy of deploy/.
   */
  static async create(name, namespace) {
    const release = new Release(name, namespace);
    const { directory } = release;
    await lab('kubernetes');
    await Release.#open?.close();
    Release.#open = release;
    await resetKubernetes(namespace);
    await lab('volumes');
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory, { recursive: true });
    cpSync(inRoot('deploy'), join(directory, 'deploy'), { recursive: true });
    copyFileSync(process.env.KUBECONFIG, join(directory, 'kubeconfig'));
    const standard = 'pod-security.kubernetes.io';
    await release.type(`kubectl create namespace ${namespace}
      kubectl label namespace ${namespace} ${standard}/{enforce,warn}=restricted
      kubectl config set-context --current --namespace ${namespace}`);
    await until('the default account', () => release.type('kubectl get serviceaccount default'));
    return release;
  }

  /** Runs lines as an operator would type them, and returns their output. */
  async type(lines, { input = '' } = {}) {
    const options = { ...this.#shell, input, timeout: TIMEOUT_MS };
    return (await execa('bash', ['-eo', 'pipefail', '-c', lines], options)).stdout;
  }

  converse(line, answers) {
    return converse(line, answers, this.#shell);
  }

  get #shell() {
    return { cwd: this.directory, env: { KUBECONFIG: join(this.directory, 'kubeconfig'), IMAGE } };
  }

  /** Types the guide's installation, apart from the image, which the lab has built. */
  async installAsInGuide(values = []) {
    copyFileSync(await lab('bucket'), join(this.directory, 'bucket.env'));
    // Each installation needs an empty place in the bucket.
    this.archive = `s3://acme-backups/jobs-${randomBytes(4).toString('hex')}`;
    const lines = linesOfManual('kubernetes.md', 'helm install jobs')
      .filter((line) => !/^(IMAGE=|docker )/.test(line))
      .map((line) => line.replace('s3://acme-backups/jobs', `${this.archive} ${setsOf(values)}`));
    return await this.type(lines.join('\n'));
  }

  /** Creates the archive's key as the guide does, and returns the value that names it. */
  async createKey() {
    const omnikv = `omnikv() { lab on docker docker run --rm --user 0 -v /shared/drills/${this.namespace}:/var/lib/omnikv ${IMAGE} "$@"; }`;
    await this.type([omnikv, ...linesOfManual('kubernetes.md', 'omnikv keygen')].join('\n'));
    return 'archive.keySecret=jobs-key';
  }

  async createSecret({ hasPassword = true } = {}) {
    const keys = hasPassword ? ['token', 'password'] : ['token'];
    const flags = keys.map((key) => `--from-literal=${key}=${randomBytes(32).toString('hex')}`);
    await this.type(`kubectl create secret generic ${this.name} ${flags.join(' ')}`);
  }

  install(values, flags = WAIT, chart = 'deploy/helm') {
    const sets = setsOf([`image=${IMAGE}`, `secret=${this.name}`, ...values]);
    return this.type(`helm install ${this.name} ${chart} ${sets} ${flags}`);
  }

  upgrade(values, flags = WAIT) {
    const sets = setsOf(values);
    return this.type(
      `helm upgrade ${this.name} deploy/helm --reset-then-reuse-values ${sets} ${flags}`,
    );
  }

  /** Runs `helm test`, and returns what its pod has printed. */
  async test() {
    await this.type(`helm test ${this.name}`).catch(async (cause) => {
      throw new Error(`helm test: ${await this.logOf(`${this.name}-test`)}`, { cause });
    });
    return await this.logOf(`${this.name}-test`);
  }

  async pods(label) {
    const response = await fetch(`${this.#podsUrl}?labelSelector=app.kubernetes.io/name=${label}`);
    return (await response.json()).items;
  }

  /** `suffix` is a node's ordinal, or the rest of another pod's name. */
  async pod(suffix) {
    const response = await fetch(`${this.#podsUrl}/${this.name}-${suffix}`);
    const pod = await response.json();
    return response.ok ? pod : undefined;
  }

  async logOf(pod, query = '') {
    return await (await fetch(`${this.#podsUrl}/${pod}/log?timestamps=true&${query}`)).text();
  }

  get #podsUrl() {
    return `${API}/api/v1/namespaces/${this.namespace}/pods`;
  }

  /** The value of `read` for the pods of the first three nodes. */
  ofNodes(read) {
    return Promise.all([0, 1, 2].map(async (ordinal) => read(await this.pod(ordinal))));
  }

  images() {
    return this.ofNodes((pod) => pod?.spec.containers[0].image);
  }

  uids() {
    return this.ofNodes((pod) => pod?.metadata.uid);
  }

  machines() {
    return this.ofNodes((pod) => pod?.spec.nodeName);
  }

  async untilReady() {
    await until('three ready pods', async () => (await this.ofNodes(isReady)).every(Boolean));
  }

  async untilArchived() {
    await until('the archive', async () =>
      (await this.logOf(`${this.name}-backup-0`)).includes('is up to date'),
    );
  }

  exec(suffix, line) {
    return this.type(`kubectl exec ${this.name}-${suffix} -- ${line}`);
  }

  /** Sends an inline command to the gateway of the first pod, and returns the reply as it was sent. */
  redis(command) {
    const program = `net.connect("run/redis.sock").end("${command}\\n").pipe(process.stdout)`;
    return this.exec(0, `node -e '${program}'`);
  }

  async omnikv(suffix, line) {
    return JSON.parse(await this.exec(suffix, `omnikv ${line} --json`));
  }

  /** `status` and `why` print their report also when their exit status says that something is wrong. */
  report(suffix, command) {
    return this.exec(suffix, `omnikv ${command} 2>&1`).catch(({ stdout }) => stdout);
  }

  async memberCount() {
    return (await this.omnikv(0, 'member list')).members.length;
  }

  /** Sends a signal to the first process of a pod's container, from its machine. */
  async signal({ spec, status }, name) {
    const id = status.containerStatuses[0].containerID.replace('containerd://', '');
    await on(spec.nodeName, `ctr --namespace k8s.io task kill --signal ${name} ${id}`);
  }

  /** Freezes a node, and waits until its pod is not ready. Its liveness probe restarts it after a minute. */
  async freeze(ordinal) {
    await this.signal(await this.pod(ordinal), 'SIGSTOP');
    await until('the pod to be unready', async () => !isReady(await this.pod(ordinal)));
  }

  /** Lists the nodes' pods as they are deleted, and those that were ready then while another was not. */
  async watchDeletions() {
    // Without a version, the watch can time out, because the lab's etcd is too old to report its progress.
    const query = `watch=true&resourceVersion=0&labelSelector=app.kubernetes.io/name=${this.name}`;
    const url = `${this.#podsUrl}?${query}`;
    const { body } = await fetch(url, { signal: this.#closed.signal });
    const [pods, deleted, secondLosses] = [new Map(), [], []];
    const lines = createInterface({ input: Readable.fromWeb(body) }).on('error', () => undefined);
    lines.on('line', (line) => {
      const { type, object: pod } = JSON.parse(line);
      assert.notEqual(type, 'ERROR', line);
      const { name, deletionTimestamp } = pod.metadata;
      const before = pods.get(name);
      if (deletionTimestamp !== undefined && before?.metadata.deletionTimestamp === undefined) {
        deleted.push(name);
        if (isReady(before) && ![...pods.values()].every(isReady)) secondLosses.push(name);
      }
      pods.set(name, pod);
    });
    return {
      /** Returns the pods that were deleted since the last call. */
      take() {
        assert.deepEqual(secondLosses, [], 'a pod was deleted while another was down');
        return deleted.splice(0);
      },
    };
  }

  async close() {
    this.#closed.abort();
    Release.#open = undefined;
    await resetKubernetes(this.namespace);
  }
}

/** Undoes whatever a drill has done to the machines, and deletes its namespace. */
async function resetKubernetes(namespace) {
  const script = `
    for machine in m1 m2 m3 m8; do lab is-on $machine || lab power-on $machine; lab plug $machine; done
    for machine in m4 m5 m6; do lab remove $machine; done
    kubectl delete node m4 m5 m6 --ignore-not-found
    kubectl --namespace ${namespace} delete statefulsets,deployments,jobs,pods --all --force --wait=false
    kubectl delete namespace ${namespace} --ignore-not-found
    kubectl wait --for=condition=Ready node --all --timeout=5m
    kubectl uncordon m1 m2 m3`;
  await execa('bash', ['-ec', script], { timeout: TIMEOUT_MS });
}
