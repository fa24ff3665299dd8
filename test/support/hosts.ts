/** Test hosts: hosts in network namespaces, on which a test runs omnikv and other programs. */

import {
  HostNetwork,
  whyNoHosts,
  type HostProcess,
  type IsolatedHost,
} from '../../bench/hosts/namespaces.ts';
import { cliEnvironment, envelopeOf, resultOf, RUN_JS } from './cli.ts';
import type { CliOptions, CliResult, Envelope } from './cli.ts';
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

  private constructor(network: HostNetwork) {
    this.#network = network;
  }

  static async create(names: readonly string[]): Promise<Hosts> {
    return new Hosts(await HostNetwork.create(names));
  }

  get(name: string): Host {
    return new Host(this.#network.get(name));
  }

  async add(name: string): Promise<Host> {
    return new Host(await this.#network.add(name));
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

  constructor(host: IsolatedHost) {
    this.#host = host;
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
  async run(args: readonly string[], options: HostOptions = {}): Promise<CliResult> {
    return await this.exec([process.execPath, RUN_JS, ...patiently(args)], options);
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
