/** The state that the badge in the header shows. */

import type { Scene } from '../state/scene.ts';

/**
 * `degraded` means that the cluster serves writes despite a finding above a note. `away` means that the dashboard
 * server is unreachable or rejects this page.
 */
export type PageHealth = Scene['health'] | 'degraded' | 'connecting' | 'away';

export function healthOf({ health, findings }: Scene): PageHealth {
  const isAllWell = findings.every(({ severity }) => severity === 'note');
  return health === 'serving' && !isAllWell ? 'degraded' : health;
}
