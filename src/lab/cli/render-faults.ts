/**
 * Renders link and disk faults for `status` and for the commands that inject them.
 *
 * The current time is a parameter, so the functions are pure. Two directions with the same fault
 * are merged, in the syntax that commands accept: `1-3` for both directions, `1>3` for one.
 */

import { diskFaultWords, faultWords } from '../../features/monitor/events/describe-fault.ts';
import { formatDuration } from '../../core/base/text.ts';
import type { NodeDiskFault } from '../../core/store/wire/disk-fault.ts';
import type { DirectedFault } from '../../core/store/wire/link-fault.ts';

/** Formats faults as `1-3 cut` or `1>3 delay 50 ms ± 10 ms, drop 5 %, heals in 12 s`. */
export function renderFaults(faults: readonly DirectedFault[], nowEpochMs: number): string[] {
  return mergeDirections(faults).map(
    ({ fault, isBothWays }) =>
      `${fault.from}${isBothWays ? '-' : '>'}${fault.to} ${describeFault(fault, nowEpochMs)}`,
  );
}

/** Formats faults as whole lines, such as `node 1 - node 3: cut`. */
export function faultLines(faults: readonly DirectedFault[], nowEpochMs: number): string[] {
  return lines(faults, (fault) => describeFault(fault, nowEpochMs));
}

/** Formats healed links, such as `node 1 > node 3: healed`. */
export function healedLines(faults: readonly DirectedFault[]): string[] {
  return lines(faults, () => 'healed');
}

/** Formats disk faults, such as `disk of node 2: delay 300 ms, heals in 12 s`. */
export function diskFaultLines(faults: readonly NodeDiskFault[], nowEpochMs: number): string[] {
  return faults.map(({ pid, fault, expiresAtEpochMs }) => {
    return `disk of node ${pid}: ${withExpiry(diskFaultWords(fault), expiresAtEpochMs, nowEpochMs)}`;
  });
}

export function healedDiskLines(faults: readonly NodeDiskFault[]): string[] {
  return faults.map(({ pid }) => `disk of node ${pid}: healed`);
}

function lines(
  faults: readonly DirectedFault[],
  describe: (fault: DirectedFault) => string,
): string[] {
  return mergeDirections(faults, describe).map(
    ({ fault, isBothWays }) =>
      `node ${fault.from} ${isBothWays ? '-' : '>'} node ${fault.to}: ${describe(fault)}`,
  );
}

function describeFault({ fault, expiresAtEpochMs }: DirectedFault, nowEpochMs: number): string {
  return withExpiry(faultWords(fault), expiresAtEpochMs, nowEpochMs);
}

function withExpiry(
  words: string,
  expiresAtEpochMs: number | undefined,
  nowEpochMs: number,
): string {
  if (expiresAtEpochMs === undefined) return words;
  const leftMs = Math.max(0, expiresAtEpochMs - nowEpochMs);
  return `${words}, heals in ${formatDuration(leftMs)}`;
}

interface MergedFault {
  readonly fault: DirectedFault;
  readonly isBothWays: boolean;
}

/** Sorts faults by the lower node id, and merges two directions that have the same description. */
function mergeDirections(
  faults: readonly DirectedFault[],
  describe = (fault: DirectedFault) => JSON.stringify([fault.fault, fault.expiresAtEpochMs]),
): readonly MergedFault[] {
  const texts = new Map(faults.map((fault) => [`${fault.from}>${fault.to}`, describe(fault)]));
  const inOrder = [...faults].sort(
    (a, b) => low(a) - low(b) || high(a) - high(b) || a.from - b.from,
  );
  return inOrder.flatMap((fault) => {
    const isBothWays = texts.get(`${fault.to}>${fault.from}`) === describe(fault);
    return isBothWays && fault.from > fault.to ? [] : [{ fault, isBothWays }];
  });
}

function low({ from, to }: DirectedFault): number {
  return Math.min(from, to);
}

function high({ from, to }: DirectedFault): number {
  return Math.max(from, to);
}
