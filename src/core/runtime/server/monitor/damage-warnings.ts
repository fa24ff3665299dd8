/** The warnings of a node about damaged data: its predecessor's, and that of its peers. */

import { formatDuration } from '../../../base/text.js';
import { REPEATED_DAMAGE_MS } from '../../../io/founding/index.js';

export function damageWarnings(known: {
  /** When this node replaced a damaged one in its directory. */
  readonly replacedAtMs: number | undefined;
  readonly damagedPeers: readonly number[];
  readonly nowMs: number;
}): string[] {
  const { replacedAtMs = -Infinity, damagedPeers, nowMs } = known;
  const warnings = damagedPeers.map((pid) => {
    return `node ${pid} has damaged data, and waits to replace itself`;
  });
  const ageMs = Math.abs(nowMs - replacedAtMs);
  if (ageMs >= REPEATED_DAMAGE_MS) return warnings;
  const own = `it replaced a node with damaged data ${formatDuration(ageMs)} ago; check its disk`;
  return [own, ...warnings];
}
