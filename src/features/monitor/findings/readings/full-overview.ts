/** Adds the archive and the Redis gateways to the overview of the nodes. This module is pure. */

import {
  overviewOf,
  type ClusterOverview,
} from '../../../../core/admin/status/cluster-overview.ts';
import type { ClusterStatus } from '../../../../core/admin/status/cluster-status.ts';
import { archiveOf } from '../../../../core/admin/status/companion-reports.ts';
import type { NodeStatus } from '../../../../core/store/wire/node-status.ts';
import { busyClientsOf, type BusyClient } from '../../../redis/admin/busy-clients.ts';
import { gatewaysOf, type GatewayOverview } from '../../../redis/admin/gateway-overview.ts';

export interface FullOverview extends ClusterOverview {
  readonly archive: NodeStatus['archive'];
  /** Undefined if no node reports a Redis gateway. */
  readonly gateways: readonly GatewayOverview[] | undefined;
  /** Undefined if no gateway reports an active client. */
  readonly busyClients: readonly BusyClient[] | undefined;
}

export function fullOverviewOf(status: ClusterStatus): FullOverview {
  const gateways = gatewaysOf(status.nodes);
  const busyClients = busyClientsOf(status.nodes);
  return {
    ...overviewOf(status),
    archive: archiveOf(status),
    gateways: gateways.length > 0 ? gateways : undefined,
    busyClients: busyClients.length > 0 ? busyClients : undefined,
  };
}
