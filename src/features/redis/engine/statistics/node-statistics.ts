/** What one node has counted since it started. None of it is replicated, or affects the state. */

import { CommandCounts } from './command-counts.ts';
import { SlowLog } from './slow-log.ts';

export class NodeStatistics {
  readonly commands = new CommandCounts();
  readonly slowLog = new SlowLog();
  hitCount = 0;
  missCount = 0;
  expiredCount = 0;
  expiredFieldCount = 0;

  /** CONFIG RESETSTAT leaves the slow log alone, as in Redis. */
  reset(): void {
    this.commands.reset();
    this.hitCount = this.missCount = this.expiredCount = this.expiredFieldCount = 0;
  }
}

const BY_NODE = new WeakMap<object, NodeStatistics>();

/** See `Context.node`. */
export function statisticsOf(node: object): NodeStatistics {
  let statistics = BY_NODE.get(node);
  if (statistics === undefined) BY_NODE.set(node, (statistics = new NodeStatistics()));
  return statistics;
}
