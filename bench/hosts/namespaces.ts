/**
 * Hosts for tests and benchmarks: each has its own network, mount, process and host-name namespaces, and a directory
 * that the other hosts cannot see. A bridge in one more namespace connects them, and nothing leads
 * from there to the machine's network.
 *
 * The namespaces have no names. Each lives as long as a process that reads a pipe from its creator, so
 * the kernel removes it, with everything that runs in it, even if the creator is killed.
 */

import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const NAMESPACES = ['--net', '--mount', '--uts', '--pid', '--fork', '--kill-child', '--mount-proc'];
const HOST_NAME = /^[a-z][a-z0-9.-]*$/;

/** The arguments are the host's name, its disk and the root directory of all hosts. */
const BOOT_SCRIPT = `
set -e
echo "$1" > /proc/sys/kernel/hostname
mount --bind "$2" "$3/home"
mount -t tmpfs none "$3/disks"
mount --bind "$3/hosts" /etc/hosts
[ ! -e /etc/nsswitch.conf ] || mount --bind "$3/nsswitch.conf" /etc/nsswitch.conf
ip link set lo up
echo ready
read -r _ || true`;

/** Packets are dropped on arrival, so their sender gets no error. */
const FIREWALL = `
table inet faults {
  set cut { type ipv4_addr; }
  chain input { type filter hook input priority 0; ip saddr @cut drop; }
}`;

export interface SpawnOptions {
  readonly environment: NodeJS.ProcessEnv;
  /** Gives the program a pipe as its standard input. */
  readonly hasInput?: boolean;
  /** Gives a Node.js program an IPC channel. */
  readonly hasChannel?: boolean;
}

/** A process on a host. */
export interface HostProcess {
  /** The `nsenter` process, which has the program's streams and exits as the program does. */
  readonly child: ChildProcess;
  /** Signals the program itself, because `nsenter` does not pass signals on. */
  kill(signal: NodeJS.Signals): void;
}

/** Returns why this machine cannot create hosts, or undefined if it can. */
export function whyNoHosts(): string | undefined {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'they need root on Linux';
  const script = 'ip link add type bridge && ip link add type veth && nft -f - && nsenter -V';
  const probe = spawnSync('unshare', [...NAMESPACES, 'sh', '-c', script], { input: FIREWALL });
  if (probe.status === 0) return undefined;
  const cause = probe.error?.message ?? probe.stderr.toString().trim();
  return `they need namespaces, iproute2 and nftables (${cause})`;
}

export class HostNetwork {
  readonly #root = mkdtempSync(join(tmpdir(), 'omnikv-hosts-'));
  readonly #hosts = new Map<string, IsolatedHost>();
  #bridge: IsolatedHost | undefined;
  #createdCount = 0;

  static async create(names: readonly string[]): Promise<HostNetwork> {
    const hosts = new HostNetwork();
    try {
      await hosts.#createBridge();
      for (const name of names) await hosts.add(name);
      return hosts;
    } catch (error) {
      await hosts.close();
      throw error;
    }
  }

  /** Throws for a host that was not created here. */
  get(name: string): IsolatedHost {
    const host = this.#hosts.get(name);
    if (host === undefined) throw new Error(`${name} is not one of the hosts`);
    return host;
  }

  /** Adds a host with an empty directory. Every host resolves its name to it from now on. */
  async add(name: string): Promise<IsolatedHost> {
    if (!HOST_NAME.test(name) || this.#hosts.has(name)) throw new Error(`bad host name: ${name}`);
    const host = await this.#boot(name);
    this.#hosts.set(name, host);
    const port = `port${this.#createdCount}`;
    this.#bridge!.configure('ip', [
      `link add ${port} type veth peer name eth0 netns ${host.networkNamespace}`,
      `link set ${port} master bridge0 up`,
    ]);
    host.configure('ip', [`address add ${host.address}/24 dev eth0`, 'link set eth0 up']);
    host.configure('nft', [FIREWALL]);
    // A destroyed host may have had the name. The file is mounted, so it must be written in place.
    const file = join(this.#root, 'hosts');
    const others = readFileSync(file, 'utf8')
      .split(/^/m)
      .filter((line) => !line.endsWith(` ${name}\n`));
    const text = `${others.join('')}${host.address} ${name}\n`;
    writeFileSync(file, text, { flag: 'r+' });
    truncateSync(file, text.length);
    return host;
  }

  /** Silently drops all packets between two hosts, in both directions. */
  cut(first: string, second: string): void {
    const [a, b] = [this.get(first), this.get(second)];
    a.configure('nft', [`add element inet faults cut { ${b.address} }`]);
    b.configure('nft', [`add element inet faults cut { ${a.address} }`]);
  }

  /** Ends all cuts. */
  heal(): void {
    for (const host of this.#hosts.values()) host.configure('nft', ['flush set inet faults cut']);
  }

  /**
   * Removes a host as a fire would: it falls silent, its processes die, and its disk is gone. Its
   * name still resolves, to an address where nothing answers.
   */
  async destroy(name: string): Promise<void> {
    const host = this.get(name);
    this.#hosts.delete(name);
    // The link goes down first, so that the dying processes send no FIN or RST.
    host.configure('ip', ['link set eth0 down']);
    await host.powerOff();
    rmSync(host.disk, { recursive: true, force: true });
  }

  async close(): Promise<void> {
    for (const host of [...this.#hosts.values(), this.#bridge]) await host?.powerOff();
    this.#hosts.clear();
    rmSync(this.#root, { recursive: true, force: true });
  }

  async #createBridge(): Promise<void> {
    mkdirSync(join(this.#root, 'home'));
    writeFileSync(join(this.#root, 'hosts'), '127.0.0.1 localhost\n');
    // Names are never looked up in DNS.
    writeFileSync(join(this.#root, 'nsswitch.conf'), 'passwd: files\ngroup: files\nhosts: files\n');
    this.#bridge = await this.#boot('bridge');
    this.#bridge.configure('ip', ['link add bridge0 type bridge', 'link set bridge0 up']);
  }

  async #boot(name: string): Promise<IsolatedHost> {
    const number = this.#createdCount++;
    const disk = join(this.#root, 'disks', String(number));
    mkdirSync(disk, { recursive: true, mode: 0o700 });
    // As process 1, bash reaps the nodes, which outlive the commands that start them.
    const command = ['bash', '-c', BOOT_SCRIPT, 'init', name, disk, this.#root];
    const init = spawn('unshare', [...NAMESPACES, ...command]);
    let complaint = '';
    init.stderr.on('data', (chunk: Buffer) => (complaint += chunk.toString()));
    await new Promise((resolve, reject) => {
      init.stdout.once('data', resolve);
      init.once('error', reject);
      init.once('close', () => reject(new Error(`host ${name} did not start: ${complaint}`)));
    });
    return new IsolatedHost(name, `10.203.0.${number}`, disk, join(this.#root, 'home'), init);
  }
}

export class IsolatedHost {
  readonly name: string;
  readonly address: string;
  /** The host's directory, as its creator sees it. */
  readonly disk: string;
  /** The same directory as the host sees it. This path is the same on every host. */
  readonly directory: string;
  readonly #init: ChildProcess;

  constructor(name: string, address: string, disk: string, directory: string, init: ChildProcess) {
    this.name = name;
    this.address = address;
    this.disk = disk;
    this.directory = directory;
    this.#init = init;
  }

  get networkNamespace(): string {
    return this.#namespace('net');
  }

  /** Starts a program in the host's directory. */
  spawn(command: readonly string[], options: SpawnOptions): HostProcess {
    const namespaces = [
      `--net=${this.networkNamespace}`,
      `--mount=${this.#namespace('mnt')}`,
      `--uts=${this.#namespace('uts')}`,
      `--pid=${this.#namespace('pid_for_children')}`,
    ];
    const channel = options.hasChannel === true ? (['ipc'] as const) : [];
    const child = spawn('nsenter', [...namespaces, 'env', '-C', this.directory, ...command], {
      env: { ...options.environment, PWD: this.directory },
      stdio: [options.hasInput === true ? 'pipe' : 'ignore', 'pipe', 'pipe', ...channel],
    });
    const kill = (signal: NodeJS.Signals): void => {
      if (hasExited(child)) return;
      const children = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8');
      if (children !== '') process.kill(Number.parseInt(children), signal);
    };
    return { child, kill };
  }

  /** Runs a batch of `ip` or `nft` commands in the host's network namespace. */
  configure(program: 'ip' | 'nft', lines: readonly string[]): void {
    const fromInput = program === 'ip' ? ['-batch', '-'] : ['-f', '-'];
    const args = [`--net=${this.networkNamespace}`, program, ...fromInput];
    const { status, stderr } = spawnSync('nsenter', args, { input: `${lines.join('\n')}\n` });
    if (status !== 0) throw new Error(`${program} failed on ${this.name}: ${String(stderr)}`);
  }

  /** Ends process 1, whereupon the kernel kills the host's other processes. */
  async powerOff(): Promise<void> {
    if (hasExited(this.#init)) return;
    const exited = once(this.#init, 'exit');
    this.#init.stdin?.end();
    await exited;
  }

  /** Throws once the host is gone, because its process id may then belong to another process. */
  #namespace(kind: string): string {
    if (hasExited(this.#init)) throw new Error(`host ${this.name} is gone`);
    return `/proc/${this.#init.pid}/ns/${kind}`;
  }
}

function hasExited(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}
