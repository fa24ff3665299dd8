/** Executes Redis commands on an omnikv cluster, for all connections of one gateway. */

import type { Client } from '../../../../core/client/index.ts';
import type { Logger } from '../../../../core/base/platform/ports/index.ts';
import type { Grouped } from '../../engine/model/command-groups.ts';
import { CommandCounts } from '../../engine/statistics/command-counts.ts';
import { Subscriptions } from '../events/subscriptions.ts';
import { Users } from '../events/users.ts';
import { Waiters } from '../events/waiters.ts';
import type { Connection, ConnectionCommand } from '../model/connection.ts';
import type { MemoryLimits } from '../model/memory-limits.ts';
import { Batcher } from '../requests/batcher.ts';
import { Cluster, type ClusterPorts, type CrowdPolicy } from '../requests/cluster.ts';
import { Quorum } from '../requests/quorum.ts';
import { AbandonedPops } from './abandoned-pops.ts';
import { CommandTable } from './command-table.ts';
import { HeldRuns } from './held-runs.ts';
import { LatePops } from './late-pops.ts';
import { Pipeline, type PipelineContext } from './pipeline.ts';
import { ScriptBodies } from './script-bodies.ts';
import { SharedScripts } from './shared-scripts.ts';
import { TaskTurns } from './task-turns.ts';

export class Engine<C extends Connection> implements PipelineContext<C> {
  readonly limits: MemoryLimits;
  readonly table: CommandTable<C>;
  readonly cluster: Cluster;
  readonly quorum: Quorum;
  readonly batcher: Batcher;
  readonly waiters: Waiters;
  readonly latePops: LatePops;
  readonly abandonedPops: AbandonedPops;
  readonly heldRuns: HeldRuns;
  readonly subscriptions: Subscriptions;
  readonly users: Users;
  readonly tasks: TaskTurns;
  readonly scripts: ScriptBodies;
  readonly sharedScripts: SharedScripts;
  readonly calls = new CommandCounts();

  constructor(
    client: Client,
    ports: ClusterPorts,
    logger: Logger,
    connectionCommands: readonly Grouped<ConnectionCommand<C>>[],
    limits: MemoryLimits,
    crowdPolicy?: CrowdPolicy,
  ) {
    this.limits = limits;
    this.scripts = new ScriptBodies(limits.scriptBytes);
    this.table = new CommandTable(connectionCommands);
    this.cluster = new Cluster(client, ports, crowdPolicy);
    this.quorum = new Quorum(client);
    this.batcher = new Batcher(this.cluster, this.quorum, limits.replyBytes, (writes, freeBytes) =>
      this.waiters.startRiders(writes, freeBytes),
    );
    this.sharedScripts = new SharedScripts(ports.scheduler, this.batcher, this.scripts);
    this.tasks = new TaskTurns(ports);
    this.waiters = new Waiters(this.cluster, this.batcher);
    this.latePops = new LatePops(ports);
    this.abandonedPops = new AbandonedPops(this.batcher, ports.scheduler, logger);
    this.users = new Users(ports.scheduler, this.batcher);
    this.heldRuns = new HeldRuns(ports, this.batcher, this.quorum);
    const { countChanges } = this.heldRuns;
    this.subscriptions = new Subscriptions(
      this.cluster,
      this.batcher,
      this.users,
      countChanges,
      limits,
    );
  }

  open(connection: C): Pipeline<C> {
    return new Pipeline(this, connection);
  }

  /** Stops following the log, and waits for the last writes. The connections must have closed. */
  async close(): Promise<void> {
    this.waiters.close();
    this.users.close();
    this.sharedScripts.close();
    await Promise.all([this.subscriptions.close(), this.abandonedPops.drain()]);
  }
}
