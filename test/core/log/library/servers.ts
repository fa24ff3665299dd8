import {
  OmniPaxosConfig,
  type BuildOptions,
  type Message,
  type OmniPaxos,
  type Storage,
} from '../../../../src/index.ts';

/** Three library servers on a network that delivers at once. */
export class Servers<T> {
  readonly all: readonly OmniPaxos<T>[];
  /** Replace it to change, drop or reuse messages. */
  deliver = (message: Message<T>, to: OmniPaxos<T>): void => to.handleIncoming(message);
  readonly #storages: readonly Storage<T>[];

  constructor(
    storages: readonly Storage<T>[],
    options: BuildOptions<T> & { batchSize?: number } = {},
  ) {
    const { batchSize = 1, ...buildOptions } = options;
    this.#storages = storages;
    this.all = storages.map((storage, at) => {
      const pid = at + 1;
      const peers = [1, 2, 3].filter((peer) => peer !== pid);
      return new OmniPaxosConfig({ configurationId: 1, pid, peers, batchSize }).build(
        storage,
        buildOptions,
      );
    });
  }

  withRole(role: 'leader' | 'follower'): OmniPaxos<T> {
    return this.all.find((server) => server.status().role === role)!;
  }

  async run(ticks: number): Promise<void> {
    for (let tick = 0; tick < ticks; tick++) {
      for (const [at, server] of this.all.entries()) {
        server.tick();
        server.durable(await this.#storages[at]!.flush());
        for (const message of server.takeOutgoingMessages()) {
          this.deliver(message, this.all[message.to - 1]!);
        }
      }
    }
  }
}
