/** What `restore` and `export` say about the TTLs in a backup. */

import type { Ageing } from '../../core/tools/backup/ageing.js';
import { formatDuration } from '../../core/base/text.js';
import { counted } from '../terminal/counted.js';
import type { Output } from '../terminal/output.js';

interface AgedKeys {
  readonly ageing: Ageing;
  readonly expiringKeyCount: number;
  readonly overdueKeyCount: number;
}

/** `fate` says what happens to the keys that have expired. */
export function noteAgeing(
  output: Output,
  { ageing, expiringKeyCount, overdueKeyCount }: AgedKeys,
  fate: string,
): void {
  if (expiringKeyCount === 0) return;
  if (ageing.isClockBehind) {
    output.warn("this machine's clock is earlier than the data, so no TTL was shortened");
  } else if (ageing.ageMs > 0) {
    const expired = `${overdueKeyCount} of ${counted(expiringKeyCount, 'key')} with a TTL expired in that time`;
    const consequence =
      overdueKeyCount === 0 ? '' : ` and ${fate}; --keep-deadlines keeps all of them`;
    output.note(`the data is ${formatDuration(ageing.ageMs)} old: ${expired}${consequence}`);
  }
}
