/** Executes Redis commands on an omnikv cluster, for all connections of one gateway. */

import type { Client } from '../../client/index.js';
import { realPorts } from '../../client/real-ports.js';
import type { Logger } from '../../platform/ports/index.js';
import { countKeys } from '../commands/key-space.js';
import { CommandTable, type Command } from '../commands/table.js';
import type { Connection, ConnectionCommand } from '../model/connection.js';
import { Batcher } from './batcher.js';
import { Cluster, type ClusterPorts } from './cluster.js';
import { Pipeline, type PipelineContext } from './pipeline.js';
import { Updater } from './updater.js';

export interface EngineOptions<C> {
  readonly client: Client;
  readonly connectionCommands: readonly ConnectionCommand<C>[];
  readonly logger: Logger;
  /** Replaces the real clock, scheduler and randomness, for tests. */
  readonly ports?: ClusterPorts;
}

export class Engine<C extends Connection> {
  readonly #context: PipelineContext<C>;

  constructor({ client, connectionCommands, logger, ports = realPorts }: EngineOptions<C>) {
    const cluster = new Cluster(client, ports);
    this.#context = {
      table: new CommandTable(connectionCommands, logger),
      cluster,
      batcher: new Batcher(cluster),
      updater: new Updater(cluster),
    };
  }

  /** Every command, including the connection commands. */
  get commands(): readonly Command<C>[] {
    return this.#context.table.commands;
  }

  /** The number of keys in the cluster. */
  keyCount(): Promise<number> {
    return countKeys(this.#context.cluster);
  }

  open(connection: C): Pipeline<C> {
    return new Pipeline(this.#context, connection);
  }
}
