import { formatByteRate, formatDuration, formatPercent } from '../../../core/base/text.ts';
import type { DiskFault } from '../../../core/store/wire/disk-fault.ts';
import type { LinkFault } from '../../../core/store/wire/link-fault.ts';

/** Describes a link fault briefly, such as `cut` or `cut, delay 50 ms`. */
export function faultWords(fault: LinkFault): string {
  const parts: string[] = [];
  if (fault.isCut) parts.push('cut');
  if (fault.delayMs > 0 || fault.jitterMs > 0) {
    const jitter = fault.jitterMs > 0 ? ` ± ${formatDuration(fault.jitterMs)}` : '';
    parts.push(`delay ${formatDuration(fault.delayMs)}${jitter}`);
  }
  if (fault.dropProbability > 0) parts.push(`drop ${formatPercent(fault.dropProbability)}`);
  if (fault.duplicateProbability > 0) {
    parts.push(`duplicate ${formatPercent(fault.duplicateProbability)}`);
  }
  if (fault.reorderProbability > 0) {
    parts.push(`reorder ${formatPercent(fault.reorderProbability)}`);
  }
  if (fault.bytesPerSecond !== undefined) {
    parts.push(`at most ${formatByteRate(fault.bytesPerSecond)}`);
  }
  return parts.length === 0 ? 'whole' : parts.join(', ');
}

/** Describes a disk fault briefly: `stalled` or `delay 300 ms`. */
export function diskFaultWords(fault: DiskFault): string {
  return fault.kind === 'stall' ? 'stalled' : `delay ${formatDuration(fault.delayMs)}`;
}
