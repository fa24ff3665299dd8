/**
 * Runs the container of one pod, as its spec describes it: as process 1 and the pod's user, with its
 * own network, its volumes, and a read-only root. There are no cgroups and no seccomp profile.
 */

import { spawn } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';

import { API_PORT, BRIDGE } from './control-plane.js';

/** The files that deploy/Dockerfile copies into the image. */
const IMAGE_FILES = ['package.json', 'bin', 'templates', 'oclif.manifest.json', 'dist'];
const NODE = '/opt/node/node';
const OMNIKV = '/opt/omnikv/bin/run.js';
const WORKDIR = '/var/lib/omnikv';

let createdCount = 0;

export class Sandbox {
  /** All that the container has printed. */
  output = '';
  /** The exit status of the last process, as the kubelet reports it; undefined while it runs. */
  exitCode;
  #child;
  #number = ++createdCount;
  #mounts = [];
  #environment = {};

  /** `build` is the root of a built checkout, which stands in for the image. */
  constructor(plane, pod, build) {
    Object.assign(this, { plane, pod, build });
    this.address = `10.204.${1 + Math.floor(this.#number / 250)}.${1 + (this.#number % 250)}`;
    this.directory = join(plane.directory, 'pods', String(this.#number));
  }

  get #container() {
    return this.pod.spec.containers[0];
  }

  get #network() {
    return `/run/netns/pod${this.#number}`;
  }

  async create() {
    const name = `pod${this.#number}`;
    const ip = (words, lines) =>
      execa('ip', [...words, '-batch', '-'], { input: `${lines.join('\n')}\n` });
    await ip(
      [],
      [
        `netns add ${name}`,
        `link add ${name} type veth peer name eth0 netns ${name}`,
        `link set ${name} master pods up`,
      ],
    );
    await ip(
      ['-netns', name],
      ['link set lo up', `address add ${this.address}/16 dev eth0`, 'link set eth0 up'],
    );
    const root = join(this.directory, 'root');
    mkdirSync(join(root, 'proc'), { recursive: true });
    for (const path of ['/usr', '/bin', '/sbin', '/lib', '/lib64'].filter(existsSync)) {
      if (lstatSync(path).isSymbolicLink()) symlinkSync(readlinkSync(path), join(root, path));
      else this.#mount(path, path);
    }
    for (const path of ['/etc/hosts', '/etc/nsswitch.conf']) this.#mount(path, path);
    for (const path of ['/dev/null', '/dev/urandom']) this.#mount(path, path, 'rw');
    this.#mount(process.execPath, NODE);
    symlinkSync(OMNIKV, join(root, dirname(NODE), 'omnikv'));
    for (const file of IMAGE_FILES) this.#mount(join(this.build, file), `/opt/omnikv/${file}`);
    mkdirSync(join(root, WORKDIR), { recursive: true });
    for (const { name: volume, mountPath, readOnly } of this.#container.volumeMounts ?? []) {
      const source = await this.#prepare(
        this.pod.spec.volumes.find((each) => each.name === volume),
      );
      this.#mount(source, mountPath, readOnly ? 'ro' : 'rw');
    }
    this.#environment = await this.#readEnvironment();
  }

  start(onOutput) {
    const { command = this.#entryPoint(), args = [] } = this.#container;
    const expand = (word) =>
      word.replaceAll(/\$\((\w+)\)/g, (all, name) => this.#environment[name] ?? all);
    const { runAsUser, runAsGroup } = this.pod.spec.securityContext;
    const script = [
      `echo ${this.pod.metadata.name} > /proc/sys/kernel/hostname`,
      'mount --bind -o ro root root',
      'mount -t proc proc root/proc',
      ...this.#mounts,
      `exec /usr/sbin/chroot --userspec=${runAsUser}:${runAsGroup} root env -C ${WORKDIR} "$@"`,
    ];
    const unshare = ['unshare', '--mount', '--uts', '--pid', '--fork', '--kill-child'];
    const words = [
      ...unshare,
      'sh',
      '-ec',
      script.join('\n'),
      'sh',
      ...[...command, ...args].map(expand),
    ];
    this.#child = spawn('nsenter', [`--net=${this.#network}`, ...words], {
      cwd: this.directory,
      env: this.#environment,
    });
    this.exitCode = undefined;
    const log = join(this.plane.directory, 'logs', `${this.pod.metadata.name}.${this.#number}.log`);
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        this.output += text;
        appendFileSync(log, text);
        onOutput(text);
      });
    }
    this.#child.on('close', (status) => (this.exitCode = status ?? 137));
  }

  /** The container's process, as the drill sees it; undefined if it does not run. */
  get #pid() {
    const { pid, exitCode, signalCode } = this.#child;
    if ((exitCode ?? signalCode) !== null) return undefined;
    return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')) || undefined;
  }

  get isRunning() {
    return this.#child !== undefined && this.#pid !== undefined;
  }

  kill(signal) {
    const pid = this.#pid;
    if (pid !== undefined) process.kill(pid, signal);
  }

  /** The words that run a following command in the container, as `kubectl exec` does. */
  get execWords() {
    const { runAsUser, runAsGroup } = this.pod.spec.securityContext;
    return [
      'env',
      '--ignore-environment',
      ...Object.entries(this.#environment).map(([name, value]) => `${name}=${value}`),
      'nsenter',
      `--target=${this.#pid}`,
      '--net',
      '--mount',
      '--uts',
      '--pid',
      '--root',
      '--wd',
      `--setuid=${runAsUser}`,
      `--setgid=${runAsGroup}`,
    ];
  }

  /** Runs a command in the container, and returns its output. */
  async exec(...command) {
    const [program, ...words] = this.execWords;
    return (await execa(program, [...words, ...command])).stdout;
  }

  async remove() {
    await execa('ip', ['netns', 'delete', `pod${this.#number}`]);
  }

  #entryPoint() {
    const dockerfile = readFileSync(join(this.build, 'deploy/Dockerfile'), 'utf8');
    // The V8 flags between the two words are those of the image's Node.js, which may not be this one.
    const words = JSON.parse(/^ENTRYPOINT (.*)$/m.exec(dockerfile)[1]);
    return [words[0], words.at(-1)];
  }

  #mount(source, path, mode = 'ro') {
    const target = join(this.directory, 'root', path);
    const isDirectory = statSync(source).isDirectory();
    mkdirSync(isDirectory ? target : dirname(target), { recursive: true });
    if (!isDirectory) writeFileSync(target, '');
    this.#mounts.push(`mount --bind -o ${mode} '${source}' 'root${path}'`);
  }

  /** Returns the directory of a volume, with the group of the pod's fsGroup. */
  async #prepare({ name, persistentVolumeClaim, secret, projected, emptyDir }) {
    const claim =
      persistentVolumeClaim &&
      (await this.#read(`persistentvolumeclaims/${persistentVolumeClaim.claimName}`));
    const path = claim
      ? join(this.plane.directory, 'volumes', claim.spec.volumeName)
      : join(this.directory, name);
    const share = (file, mode) => {
      chownSync(file, 0, this.pod.spec.securityContext.fsGroup);
      chmodSync(file, mode);
    };
    mkdirSync(path, { recursive: true });
    share(path, emptyDir ? 0o2777 : 0o2775);
    const sources = secret ? [{ secret: { name: secret.secretName } }] : (projected?.sources ?? []);
    for (const source of sources) {
      for (const [file, content] of await this.#filesOf(source)) {
        writeFileSync(join(path, file), content);
        share(join(path, file), (secret ?? projected).defaultMode);
      }
    }
    return path;
  }

  async #filesOf({ secret, serviceAccountToken }) {
    if (secret !== undefined) {
      const data = await this.#readSecret(secret.name);
      return secret.items?.map(({ key, path }) => [path, data[key]]) ?? Object.entries(data);
    }
    if (serviceAccountToken === undefined) return [];
    const { metadata, spec } = this.pod;
    const path = `/api/v1/namespaces/${metadata.namespace}/serviceaccounts/${spec.serviceAccountName}/token`;
    const { status } = await this.plane.call('POST', path, { spec: {} });
    return Object.entries({ token: status.token, 'ca.crt': this.plane.certificate });
  }

  async #readEnvironment() {
    const { env = [], envFrom = [] } = this.#container;
    const variables = {
      PATH: `${dirname(NODE)}:/usr/bin:/bin`,
      KUBERNETES_SERVICE_HOST: BRIDGE,
      KUBERNETES_SERVICE_PORT: String(API_PORT),
    };
    for (const { secretRef } of envFrom)
      Object.assign(variables, await this.#readSecret(secretRef.name));
    for (const { name, value, valueFrom: { fieldRef, secretKeyRef } = {} } of env) {
      const fromSecret =
        secretKeyRef && (await this.#readSecret(secretKeyRef.name))[secretKeyRef.key];
      const found = value ?? fromSecret ?? (fieldRef && this.#readField(fieldRef.fieldPath));
      if (found !== undefined) variables[name] = found;
    }
    return variables;
  }

  #readField(path) {
    const [, field, key] = /^metadata\.(\w+)(?:\['(.*)'\])?$/.exec(path);
    return key === undefined ? this.pod.metadata[field] : (this.pod.metadata[field]?.[key] ?? '');
  }

  async #readSecret(name) {
    const entries = Object.entries((await this.#read(`secrets/${name}`)).data);
    return Object.fromEntries(entries.map(([key, value]) => [key, atob(value)]));
  }

  async #read(path) {
    return await this.plane.call(
      'GET',
      `/api/v1/namespaces/${this.pod.metadata.namespace}/${path}`,
    );
  }
}
