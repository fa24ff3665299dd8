/** Redis's part of a node: the replica's port for commands, and what the node knows and reports about the gateways. */

import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { nodeRandom } from '../../../core/base/platform/node/node-random.ts';
import { scrypt } from '../client/scrypt.ts';
import type { ReplicaOptions } from '../../../core/node/replica/replica-options.ts';
import type { RequestHandlers } from '../../../core/node/server/client-service.ts';
import type { Exposition } from '../../../core/node/server/exposition.ts';
import type {
  NodeContext,
  NodePart,
  NodeSetup,
  StatusView,
} from '../../../core/node/server/node-feature.ts';
import { expectationOf, expectsGateway } from '../../../core/store/kv/expectations.ts';
import { policiesOf } from '../../../core/store/kv/redis/eviction.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';
import { settingOf } from '../../../core/config/feature-setting.ts';
import { OwnRequests } from '../../hosts/access/own-requests.ts';
import { RedisService } from '../replica/redis-service.ts';
import { ExpectationWriter } from './expectation-writer.ts';
import { writeGatewayMetrics } from './gateway-health.ts';
import { GatewayWatch } from './gateway-watch.ts';
import { ReportedGateways } from './reported-gateways.ts';
import { TrafficReports } from './traffic-reports.ts';
import { WORK_LIMIT } from '../settings.ts';

export function redisPort({ config }: NodeSetup): ReplicaOptions['redis'] {
  const workLimit = settingOf(config, WORK_LIMIT);
  return (context) => new RedisService(context, { workLimit, scrypt });
}

export class RedisPart implements NodePart {
  /** The gateway of the node's own directory. */
  readonly gateway: GatewayWatch;
  readonly expectations: ExpectationWriter;
  readonly #node: NodeContext;
  readonly #reported: ReportedGateways;
  readonly #traffic = new TrafficReports(nodeClock);

  readonly handlers: RequestHandlers = {
    gatewayReport: ({ notice }, { credential }) => this.#reported.record(credential, notice),
    gatewayAssertions: ({ notice }, { credential }) =>
      this.#reported.recordAssertions(credential, notice),
    gatewayConnections: ({ notice }, { credential }) => this.#traffic.record(credential, notice),
  };

  constructor(node: NodeContext) {
    const { layout, config, stateMachine, replica } = node;
    this.#node = node;
    this.gateway = new GatewayWatch(layout, node.process.gateway);
    this.expectations = new ExpectationWriter({
      stateMachine,
      requests: new OwnRequests(replica, nodeRandom),
      clock: nodeClock,
      wallMs: () => Date.now(),
    });
    this.#reported = new ReportedGateways(nodeClock, {
      current: () => expectationOf(stateMachine, 'gateways'),
      // Without a port, this is a further gateway in the nodes' own directory.
      onReady: () => config.network && this.expectations.expectGateway(),
    });
  }

  get hasGateway(): boolean {
    return this.gateway.isExpected;
  }

  /** The gateways that this node knows of, except those that were stopped. */
  get gatewayCount(): number {
    return this.#reported.list().filter((each) => !each.isStopped).length + Number(this.hasGateway);
  }

  status({ seesAll, credential, isLoading }: StatusView): Partial<NodeStatus> {
    return {
      redis: this.gateway.status(),
      reportedGateways: seesAll ? this.#reported.list() : undefined,
      expectsGateway: (!isLoading && expectsGateway(this.#node.stateMachine)) || undefined,
      clientTraffic: this.#traffic.list(seesAll ? undefined : credential),
    };
  }

  writeMetrics(out: Exposition, seesAll: boolean): void {
    const { replica, stateMachine } = this.#node;
    const own = this.gateway.status();
    if (own?.report?.state === 'ready') this.expectations.expectGateway();
    // Only the leader exports the gateways that report to all nodes, so that a sum counts each once.
    const others = (seesAll && replica.status().role === 'leader' ? this.#reported.list() : [])
      .filter(({ isStopped }) => !isStopped)
      .map(({ id, report }) => ({ report, labels: { gateway: id } }));
    writeGatewayMetrics(out, own === undefined ? others : [own, ...others]);
    const isCurrent = this.#node.isCurrent();
    out.gauge(
      'omnikv_redis_expected',
      'Whether the cluster should have a Redis gateway.',
      isCurrent ? expectsGateway(stateMachine) : undefined,
    );
    if (!isCurrent) return;
    // A database in which every key may be evicted is a cache, whose flush loses nothing.
    const policies = policiesOf(stateMachine.store.redis);
    out.gauge(
      'omnikv_flush_timestamp_seconds',
      'When the database was last flushed, unless that was undone or forgotten.',
      [...replica.flushTimes]
        .filter(([db]) => policies.get(db)?.startsWith('allkeys') !== true)
        .map(([db, timeMs]) => [{ db }, timeMs / 1_000]),
    );
  }
}
