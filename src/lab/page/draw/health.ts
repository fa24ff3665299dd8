/** The state that the badge in the header shows. */

import type { DashboardUpdate } from '../state/api-types.ts';

/**
 * `degraded` means that the cluster serves writes despite a finding above a note. `away` means that the dashboard
 * server is unreachable or rejects this page.
 */
export type PageHealth = DashboardUpdate['health'] | 'degraded' | 'connecting' | 'away';

export function healthOf({ health, findings }: DashboardUpdate): PageHealth {
  const isAllWell = findings.every(({ severity }) => severity === 'note');
  return health === 'serving' && !isAllWell ? 'degraded' : health;
}
