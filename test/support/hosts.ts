/** Test hosts: hosts in network namespaces, on which a test runs omnikv and other programs. */

import {
  HostNetwork,
  whyNoHosts,
  type HostProcess,
  type IsolatedHost,
} from '../../bench/hosts/namespaces.ts';
import { cliEnvironment, envelopeOf, resultOf, RUN_JS } from './cli.ts';
import type { CliOptions, CliResult, Envelope } from './cli.ts';
import { CommandHost, HOST_PROGRAM } from './command-host.ts';
import { patiently } from './patient-timeout.ts';

export type { HostProcess };

export type HostOptions = Pick<CliOptions, 'input' | 'environment' | 'timeoutMs'>;

/** For `describe.skipIf`. Prints the reason if the tests are skipped. */
export function lacksHosts(): boolean {
  const reason = whyNoHosts();
  if (reason !== undefined) process.stderr.write(`skipped: no test hosts: ${reason}\n`);
  return reason !== undefined;
}

/** A `HostNetwork` whose hosts have the methods of `Host`. */
export class Hosts {
  readonly #network: HostNetwork;
  readonly #process: CliOptions['process'];
  readonly #hosts = new WeakMap<IsolatedHost, Host>();

  private constructor(network: HostNetwork, process: CliOptions['process']) {
    this.#network = network;
    this.#process = process;
  }

  /** With `shared`, each host runs its commands one after the other in one process. */
  static async create(names: readonly string[], process?: CliOptions['process']): Promise<Hosts> {
    return new Hosts(await HostNetwork.create(names), process);
  }

  get(name: string): Host {
    const create = (host: IsolatedHost) => new Host(host, this.#process === 'shared');
    return this.#hosts.getOrInsertComputed(this.#network.get(name), create);
  }

  async add(name: string): Promise<Host> {
    await this.#network.add(name);
    return this.get(name);
  }

  cut(first: string, second: string): void {
    this.#network.cut(first, second);
  }

  heal(): void {
    this.#network.heal();
  }

  async destroy(name: string): Promise<void> {
    await this.#network.destroy(name);
  }

  async close(): Promise<void> {
    await this.#network.close();
  }
}

export class Host {
  readonly name: string;
  readonly address: string;
  /** The host's directory, as the test sees it. */
  readonly disk: string;
  /** The same directory as the host sees it. */
  readonly directory: string;
  readonly #host: IsolatedHost;
  readonly #isShared: boolean;
  #commands: CommandHost | undefined;

  constructor(host: IsolatedHost, isShared: boolean) {
    this.#host = host;
    this.#isShared = isShared;
    this.name = host.name;
    this.address = host.address;
    this.disk = host.disk;
    this.directory = host.directory;
  }

  /** Starts a program in the host's directory. */
  spawn(command: readonly string[], { environment, input }: HostOptions = {}): HostProcess {
    return this.#host.spawn(command, {
      environment: cliEnvironment(environment),
      hasInput: input !== undefined,
    });
  }

  /** Runs a program until it exits. */
  async exec(command: readonly string[], options: HostOptions = {}): Promise<CliResult> {
    return await resultOf(this.spawn(command, options).child, options);
  }

  /** Runs `omnikv` with the patient timeout, unless the arguments have a timeout. */
  async run(args: readonly string[], options?: HostOptions): Promise<CliResult> {
    if (!this.#isShared || options !== undefined)
      return await this.exec([process.execPath, RUN_JS, ...patiently(args)], options);
    const start = { environment: cliEnvironment(), hasChannel: true };
    this.#commands ??= new CommandHost(
      this.#host.spawn([process.execPath, HOST_PROGRAM], start).child,
    );
    return await this.#commands.run(patiently(args), this.directory);
  }

  /** Runs an `omnikv` command that must succeed, and returns its trimmed output. */
  async ok(...args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.run(args);
    if (status === 0) return stdout.trimEnd();
    throw new Error(`${this.name}$ omnikv ${args.join(' ')}: exit ${status}\n${stdout}${stderr}`);
  }

  async json(...args: readonly string[]): Promise<Envelope> {
    return envelopeOf(await this.run([...args, '--json']));
  }
}
