/**
 * Stands in for the machines of a Kubernetes cluster: their kubelets, the cluster's DNS, and the
 * proxy of one Redis Service at a time. It also records each violation of the update's promise.
 */

import { writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';

import { BRIDGE } from './control-plane.js';
import { Sandbox } from './sandbox.js';

export const ZONE_LABEL = 'topology.kubernetes.io/zone';
/** Most machines are in one zone, so pods that ignored the zones would gather there. */
const ZONES = ['fra', 'fra', 'fra', 'fra', 'ams', 'ams', 'par'];
const VOLUME_COUNT = 40;
const POLL_MS = 400;
const RESTART_MS = 3_000;
const REDIS_PORT = 6379;

const labelOf = ({ pod }) => pod.metadata.labels?.['app.kubernetes.io/name'];
/** The copy that `kubectl debug` makes of a node's pod has no labels, so no Service selects it. */
const isNode = (entry) =>
  entry.pod.spec.containers[0].name === 'omnikv' && labelOf(entry) !== undefined;

export class Machines {
  /** Each ready node whose pod was deleted while another node of its StatefulSet was down. */
  secondLosses = [];
  /** Called with a pod's entry and its new output. */
  onOutput = () => undefined;
  /** The names of the pods whose containers are not restarted. */
  heldDown = new Set();
  /** The uids of the pods whose machines are lost. No kubelet restarts them or confirms their deletion. */
  stranded = new Set();
  #plane;
  #images;
  /** By uid: the pod, its sandbox, and what was last reported. */
  #entries = new Map();
  #hosts = '';

  /** `images` maps each image that can be pulled to `{ build, breaksNodes }`. */
  constructor(plane, images) {
    this.#plane = plane;
    this.#images = images;
  }

  async start() {
    await this.#hideNames();
    const create = (kind, object) => this.#plane.call('POST', `/api/v1/${kind}`, object);
    for (const [at, zone] of ZONES.entries()) {
      const name = `machine-${at}`;
      const capacity = { cpu: '16', memory: '64Gi', pods: '100' };
      const labels = { 'kubernetes.io/hostname': name, [ZONE_LABEL]: zone };
      await create('nodes', {
        metadata: { name, labels },
        status: { capacity, allocatable: capacity },
      });
    }
    for (let at = 0; at < VOLUME_COUNT; at++) {
      const spec = {
        capacity: { storage: '50Gi' },
        accessModes: ['ReadWriteOnce'],
        hostPath: { path: '/unused' },
      };
      await create('persistentvolumes', { metadata: { name: `volume-${at}` }, spec });
    }
    createServer({ allowHalfOpen: true }, (client) => this.#forward(client)).listen(
      REDIS_PORT,
      BRIDGE,
    );
    void this.#loop();
  }

  /** The latest pod of this name, as `{ pod, sandbox, isReady }`. */
  get(name) {
    return [...this.#entries.values()].findLast(({ pod }) => pod.metadata.name === name);
  }

  /** The entries of the pods whose containers run. */
  get running() {
    const entries = [...this.#entries.values()];
    return entries.filter(({ sandbox }) => sandbox?.isRunning);
  }

  get podCount() {
    return this.#entries.size;
  }

  /** These mounts exist only in the drills' own mount namespace. */
  async #hideNames() {
    const files = { hosts: '', 'nsswitch.conf': 'hosts: files\n' };
    for (const [name, text] of Object.entries(files)) {
      writeFileSync(join(this.#plane.directory, name), text);
      await execa('mount', ['--bind', join(this.#plane.directory, name), `/etc/${name}`]);
    }
    await execa('mount', ['-t', 'tmpfs', 'none', '/run']);
  }

  async #loop() {
    for (; ; await sleep(POLL_MS)) {
      const { items } = await this.#plane.call('GET', '/api/v1/pods');
      for (const pod of items.filter(({ spec }) => spec.nodeName !== undefined)) {
        const { uid } = pod.metadata;
        const isFinished = ['Succeeded', 'Failed'].includes(pod.status.phase);
        if (this.#entries.has(uid)) this.#entries.get(uid).pod = pod;
        else if (isFinished) await this.#release(pod);
        else this.#entries.set(uid, { pod, isReady: false });
      }
      const synced = [...this.#entries.values()].map((entry) => {
        entry.isGone = !items.some(({ metadata }) => metadata.uid === entry.pod.metadata.uid);
        return this.#sync(entry);
      });
      await Promise.all(synced);
      this.#writeHosts();
    }
  }

  async #sync(entry) {
    const { pod, sandbox } = entry;
    if (this.stranded.has(pod.metadata.uid) && !entry.isGone) return;
    if (pod.metadata.deletionTimestamp !== undefined || entry.isGone)
      return await this.#terminate(entry);
    if (sandbox === undefined) return await this.#create(entry);
    const { exitCode } = sandbox;
    if (exitCode !== undefined && pod.spec.restartPolicy === 'Never')
      return await this.#report(entry, exitCode === 0 ? 'Succeeded' : 'Failed');
    entry.isReady = exitCode === undefined && (await this.#probe(entry));
    await this.#report(entry, 'Running');
    if (exitCode === undefined || this.heldDown.has(pod.metadata.name)) return;
    entry.exitedAtMs ??= performance.now();
    if (performance.now() - entry.exitedAtMs > RESTART_MS) this.#run(entry);
  }

  async #create(entry) {
    const { pod } = entry;
    const image = this.#images[pod.spec.containers[0].image];
    // The pod stays pending, as it does when its image cannot be pulled.
    if (image === undefined) return;
    const broken = structuredClone(pod);
    broken.spec.containers[0].args?.push('--unknown-flag');
    entry.sandbox = new Sandbox(
      this.#plane,
      image.breaksNodes && isNode(entry) ? broken : pod,
      image.build,
    );
    await entry.sandbox.create();
    this.#writeHosts();
    this.#run(entry);
  }

  #run(entry) {
    entry.exitedAtMs = undefined;
    entry.sandbox.start((text) => this.onOutput(entry, text));
  }

  async #probe({ pod, sandbox }) {
    const [{ readinessProbe, ports }] = pod.spec.containers;
    if (readinessProbe === undefined) return true;
    const { httpGet, timeoutSeconds } = readinessProbe;
    const { containerPort } = ports.find(({ name }) => name === httpGet.port);
    const signal = AbortSignal.timeout(1_000 * timeoutSeconds);
    const url = `http://${sandbox.address}:${containerPort}${httpGet.path}`;
    return await fetch(url, { signal }).then(
      (response) => response.text().then(() => response.ok),
      () => false,
    );
  }

  async #terminate(entry) {
    const { pod, sandbox } = entry;
    if (entry.stoppedAtMs === undefined) {
      await this.#checkLoss(entry);
      Object.assign(entry, { stoppedAtMs: performance.now(), isReady: false });
      sandbox?.kill('SIGTERM');
    }
    if (sandbox !== undefined && sandbox.exitCode === undefined) {
      const graceMs = 1_000 * pod.spec.terminationGracePeriodSeconds;
      if (performance.now() - entry.stoppedAtMs > graceMs) sandbox.kill('SIGKILL');
      return;
    }
    await sandbox?.remove();
    await this.#report(entry, sandbox?.exitCode === 0 ? 'Succeeded' : 'Failed');
    this.#entries.delete(pod.metadata.uid);
    await this.#release(pod);
  }

  async #checkLoss(entry) {
    if (!isNode(entry) || !entry.isReady) return;
    const { namespace, name } = entry.pod.metadata;
    const set = await this.#plane.call(
      'GET',
      `/apis/apps/v1/namespaces/${namespace}/statefulsets/${labelOf(entry)}`,
    );
    const names = Array.from(
      { length: set?.spec.replicas ?? 0 },
      (_, at) => `${labelOf(entry)}-${at}`,
    );
    const down = names.find((each) => each !== name && this.get(each)?.isReady !== true);
    if (names.includes(name) && down !== undefined) this.secondLosses.push(`${name} after ${down}`);
  }

  /** Completes the deletion of a pod whose container has stopped. */
  async #release({ metadata }) {
    if (metadata.deletionTimestamp === undefined) return;
    const options = { gracePeriodSeconds: 0, preconditions: { uid: metadata.uid } };
    await this.#callPod('DELETE', metadata, '', options);
  }

  async #report(entry, phase) {
    const { pod, sandbox } = entry;
    if (['Succeeded', 'Failed'].includes(pod.status.phase)) return;
    const isReady = phase === 'Running' && entry.isReady;
    if (entry.reported === `${phase} ${isReady}`) return;
    entry.reported = `${phase} ${isReady}`;
    const [{ name, image }] = pod.spec.containers;
    const terminated = {
      exitCode: sandbox?.exitCode ?? 137,
      finishedAt: new Date().toISOString().replace(/\.\d+/, ''),
    };
    const state = phase === 'Running' ? { running: {} } : { terminated };
    const status = {
      phase,
      conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }],
      containerStatuses: [{ name, image, imageID: image, ready: isReady, restartCount: 0, state }],
    };
    await this.#callPod('PATCH', pod.metadata, '/status', {
      metadata: { uid: pod.metadata.uid },
      status,
    });
  }

  /** A pod may have been replaced by one with the same name and another uid, which is left alone. */
  async #callPod(method, { namespace, name, uid }, part, body) {
    const path = `/api/v1/namespaces/${namespace}/pods/${name}`;
    await this.#plane.call(method, path + part, body).catch(async (error) => {
      if ((await this.#plane.call('GET', path))?.metadata.uid === uid) throw error;
    });
  }

  #writeHosts() {
    const nodes = [...this.#entries.values()].filter((each) => each.sandbox && isNode(each));
    const lines = nodes.flatMap(({ pod: { metadata, spec }, sandbox }) => [
      `${sandbox.address} ${metadata.name}.${spec.subdomain}.${metadata.namespace}.svc`,
      `${BRIDGE} ${spec.subdomain}-redis.${metadata.namespace}.svc`,
    ]);
    const hosts = ['127.0.0.1 localhost', ...new Set(lines), ''].join('\n');
    if (hosts !== this.#hosts) writeFileSync(join(this.#plane.directory, 'hosts'), hosts);
    this.#hosts = hosts;
  }

  /** Like a Service with session affinity, this stays with one pod for as long as that is ready. */
  #forward(client) {
    const target = [...this.#entries.values()].find((each) => each.isReady && isNode(each));
    if (target === undefined) return void client.destroy();
    const server = connect(REDIS_PORT, target.sandbox.address);
    client.on('error', () => server.destroy()).pipe(server);
    server.on('error', () => client.destroy()).pipe(client);
  }
}
