/** The state that the badge in the header shows. */

import type { Scene } from '../state/scene.js';

/**
 * `degraded` means that the cluster serves writes despite a fault. `away` means that the dashboard
 * server is unreachable or rejects this page.
 */
export type PageHealth = Scene['health'] | 'degraded' | 'connecting' | 'away';

export function healthOf({ health, picture: overview }: Scene): PageHealth {
  const { nodes, links, difference, gateways = [] } = overview;
  const isFaultless =
    nodes.every((node) => node.state === 'running' && node.isAnswering && !node.isDiskFull) &&
    nodes.every((node) => node.symptoms === undefined && !node.hasWarning) &&
    gateways.every(({ state }) => state === 'ready') &&
    overview.archiveWarning === undefined &&
    (overview.zones?.warning ?? null) === null &&
    links.every(({ state }) => state === 'works') &&
    overview.diskFaults === undefined &&
    difference === undefined;
  return health === 'serving' && !isFaultless ? 'degraded' : health;
}
