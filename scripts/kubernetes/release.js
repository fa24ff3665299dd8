/** One installation of omnikv in a namespace of its own, and what the drills do with it. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { inRoot } from '../build/files.js';
import { TIMEOUT_MS, until } from './control-plane.js';
import { CHART, IMAGE } from './manifests.js';

/** Helm does not wait for the pods of an `OnDelete` StatefulSet, but it can wait for the Job. */
export const WAIT = ['--wait', '--wait-for-jobs', '--timeout=3m'];

export class Release {
  constructor({ plane, machines }, name, namespace) {
    Object.assign(this, { plane, machines, name, namespace });
  }

  /** Creates the namespace, under the restricted pod security standard, and the release's Secret. */
  async prepare({ hasPassword = true } = {}) {
    const labels = Object.fromEntries(
      ['enforce', 'warn'].map((mode) => [`pod-security.kubernetes.io/${mode}`, 'restricted']),
    );
    await this.plane.call('POST', '/api/v1/namespaces', {
      metadata: { name: this.namespace, labels },
    });
    const password = hasPassword ? randomBytes(16).toString('hex') : undefined;
    await this.createSecret(this.name, { token: randomBytes(32).toString('hex'), password });
    return this;
  }

  async createSecret(name, stringData) {
    await this.plane.call('POST', `/api/v1/namespaces/${this.namespace}/secrets`, {
      metadata: { name },
      stringData,
    });
  }

  async kubectl(words, input) {
    const flags = ['--warnings-as-errors', `--namespace=${this.namespace}`];
    return (await this.plane.run('kubectl', [...flags, ...words], { input })).stdout;
  }

  /**
   * Runs a line as an operator would type it, and returns its output. No kubelet serves
   * `kubectl exec`, so the pod's sandbox stands in for it. `answer` is typed at a terminal.
   */
  async type(line, answer) {
    const script = `${this.#kubectlFunction()}\n${line}`;
    const run = this.plane.run({ input: answer ?? '', timeout: TIMEOUT_MS });
    const { stdout } = await (answer === undefined
      ? run('bash', ['-o', 'pipefail', '-c', script])
      : run({ env: { SHELL: '/bin/bash' } })('script', ['-qec', script, '/dev/null']));
    return stdout;
  }

  /** A shell function that serves `kubectl -n NAMESPACE exec`, and passes everything else on. */
  #kubectlFunction() {
    const quote = (word) => `'${word.replaceAll("'", `'\\''`)}'`;
    const pods = this.machines.running.map(({ pod: { metadata }, sandbox }) => {
      return `${metadata.namespace}/${metadata.name}) ${sandbox.execWords.map(quote).join(' ')} "\${@:3}" ;;`;
    });
    return `kubectl() (
      [ "$1 $3" = '-n exec' ] || { command kubectl "$@"; exit; }
      namespace=$2; shift 3
      case $1 in -i | -it) shift ;; *) exec </dev/null ;; esac
      case $namespace/$1 in ${pods.join(' ')} *) echo "no pod $1 runs" >&2; exit 1 ;; esac
    )`;
  }

  async helm(verb, ...words) {
    const flags = [`--namespace=${this.namespace}`, `--kubeconfig=${this.plane.kubeconfig}`];
    return (await this.plane.run('helm', [verb, this.name, ...words, ...flags])).stdout;
  }

  async install(values, flags = WAIT) {
    const sets = [`image=${IMAGE}`, `secret=${this.name}`, ...values].map(
      (each) => `--set=${each}`,
    );
    return await this.helm('install', CHART, ...sets, ...flags);
  }

  async upgrade(values, flags = WAIT) {
    await this.helm(
      'upgrade',
      CHART,
      '--reset-then-reuse-values',
      ...values.map((each) => `--set=${each}`),
      ...flags,
    );
  }

  async uninstall() {
    await this.helm('uninstall');
    await this.kubectl([
      'delete',
      'pod',
      `${this.name}-test`,
      '--ignore-not-found',
      '--wait=false',
    ]);
    await until('the pods to stop', () => this.machines.podCount === 0);
  }

  /** Runs `helm test`, and returns what its pod has printed. */
  async test() {
    const outputOf = () => this.pod('test')?.sandbox.output;
    await this.helm('test').catch((cause) => {
      throw new Error(`helm test: ${outputOf()}`, { cause });
    });
    return outputOf();
  }

  /** `suffix` is a node's ordinal, or the rest of another pod's name. */
  pod(suffix) {
    return this.machines.get(`${this.name}-${suffix}`);
  }

  /** The value of `read` for the pods of the first three nodes. */
  ofNodes(read) {
    return [0, 1, 2].map((ordinal) => read(this.pod(ordinal)?.pod));
  }

  get images() {
    return this.ofNodes((pod) => pod?.spec.containers[0].image);
  }

  get uids() {
    return this.ofNodes((pod) => pod?.metadata.uid);
  }

  async untilReady() {
    await until('three ready pods', () => [0, 1, 2].every((ordinal) => this.pod(ordinal)?.isReady));
  }

  async omnikv(suffix, ...words) {
    return JSON.parse(await this.pod(suffix).sandbox.exec('omnikv', ...words, '--json'));
  }

  async memberCount() {
    return (await this.omnikv(0, 'member', 'list')).members.length;
  }

  /** Kills a node, which stays down until `revive`, and waits until the API server knows. */
  async takeDown(ordinal) {
    this.machines.heldDown.add(`${this.name}-${ordinal}`);
    this.pod(ordinal).sandbox.kill('SIGKILL');
    await until(
      'the pod to be unready',
      () => this.pod(ordinal).pod.status.conditions[0].status === 'False',
    );
  }

  /** Kills the nodes together with their machines. New pods of the same names run elsewhere. */
  async loseMachines(...ordinals) {
    await Promise.all(ordinals.map((ordinal) => this.takeDown(ordinal)));
    for (const ordinal of ordinals) this.machines.stranded.add(this.pod(ordinal).pod.metadata.uid);
    this.revive();
  }

  revive() {
    this.machines.heldDown.clear();
  }

  /**
   * Starts a BullMQ producer and worker on the Service. The result ends them, and checks every job.
   * A restore may lose jobs, so with `afterRestore` it checks only those that are added from then on.
   */
  async startJobs() {
    const { password } = await this.omnikv(0, 'access', 'password', 'shop', '--role=writer');
    writeFileSync(
      join(this.plane.directory, 'ca.pem'),
      await this.pod(0).sandbox.exec('cat', 'tls/ca.pem'),
    );
    const words = [
      inRoot('test/support/host-jobs.js'),
      `${this.name}-redis.${this.namespace}.svc`,
      password,
    ];
    const load = this.plane.run(process.execPath, words, { reject: false });
    let output = '';
    load.stdout.on('data', (chunk) => (output += chunk));
    const idsOf = (verb) =>
      Array.from(output.matchAll(new RegExp(`^${verb} (.*)\n`, 'gm')), ([, id]) => id);
    const progress = async () => {
      const count = idsOf('added').length;
      await until('BullMQ to add jobs', () => idsOf('added').length > count + 10);
    };
    await progress();
    return async ({ afterRestore = false } = {}) => {
      const first = afterRestore ? idsOf('added').length : 0;
      const expected = () => idsOf('added').slice(first);
      await progress();
      load.stdin.write('\n');
      await until('every acknowledged job to run', () => {
        const ran = new Set(idsOf('ran'));
        return expected().every((id) => ran.has(id));
      });
      load.kill('SIGKILL');
      assert.deepEqual(this.machines.secondLosses, []);
      return `all ${expected().length} acknowledged jobs have run, and no second pod was taken down`;
    };
  }
}
