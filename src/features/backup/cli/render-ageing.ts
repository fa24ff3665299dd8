/** What `restore`, `import`, `export` and `undo` say about the TTLs in a backup. */

import type { Ageing, FieldCounts } from '../snapshots/ageing.ts';
import { formatDuration } from '../../../core/base/text.ts';
import { counted } from '../../../cli/terminal/counted.ts';
import type { Output } from '../../../cli/terminal/output.ts';

interface AgedKeys {
  readonly ageing: Ageing;
  readonly expiringKeyCount: number;
  readonly overdueKeyCount: number;
  readonly fields: FieldCounts;
}

const CLOCK_IS_BEHIND = 'clock is earlier than the data, so no TTL was shortened';
const NOTABLE_SKEW_MS = 60_000;

/** Returns undefined if this machine's clock roughly agrees with the leader's. */
export function describeSkew(leaderMs: number): string | undefined {
  const skewMs = Date.now() - leaderMs;
  if (Math.abs(skewMs) < NOTABLE_SKEW_MS) return undefined;
  const skew = `${formatDuration(Math.abs(skewMs))} ${skewMs > 0 ? 'ahead of' : 'behind'}`;
  return `this machine's clock is ${skew} the leader's`;
}

/** Only the user can tell which of the two clocks is wrong. */
export function noteSkew(output: Output, leaderMs: number): void {
  const skew = describeSkew(leaderMs);
  if (skew !== undefined) output.note(`${skew}; the deadlines of keys follow the leader's`);
}

/** The undo of a flush mentions TTLs only if some have ended. */
export function noteExpired(output: Output, { ageing, overdueKeyCount, fields }: AgedKeys): void {
  if (ageing.isClockBehind) output.warn(`the leader's ${CLOCK_IS_BEHIND}`);
  const counts = Object.entries({ key: overdueKeyCount, 'hash field': fields.overdueCount });
  const expired = counts.flatMap(([noun, count]) => (count > 0 ? counted(count, noun) : []));
  if (expired.length > 0)
    output.note(
      `${expired.join(' and ')} expired since then, and will not return without --keep-deadlines`,
    );
}

/** `fate` says what happens to the keys and hash fields that have expired. `hasFlag` says whether the command has `--keep-deadlines`. */
export function noteAgeing(
  output: Output,
  { ageing, expiringKeyCount, overdueKeyCount, fields }: AgedKeys,
  fate: string,
  { hasFlag = true, clockOwner = 'this machine' } = {},
): void {
  const shares: string[] = [];
  if (expiringKeyCount > 0)
    shares.push(`${overdueKeyCount} of ${counted(expiringKeyCount, 'key')}`);
  if (fields.expiringCount > 0)
    shares.push(`${fields.overdueCount} of ${counted(fields.expiringCount, 'hash field')}`);
  if (shares.length === 0) return;
  if (ageing.isClockBehind) {
    output.warn(`${clockOwner}'s ${CLOCK_IS_BEHIND}`);
  } else if (ageing.ageMs > 0) {
    const expired = `${shares.join(' and ')} with a TTL expired in that time`;
    const consequence =
      overdueKeyCount + fields.overdueCount === 0
        ? ''
        : ` and ${fate}${hasFlag ? '; --keep-deadlines keeps all of them' : ''}`;
    output.note(
      `the TTLs have run for another ${formatDuration(ageing.ageMs)}: ${expired}${consequence}`,
    );
  }
}
