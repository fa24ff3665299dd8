/**
 * `run/links.json` lists the injected link and disk faults. Commands write it and nodes apply it.
 *
 * The faults are stored in a file so that they survive a node's crash. The file may still list
 * expired faults, so each reader checks the expiry against its own clock. A damaged or missing file
 * reads as empty. The counters in `resets` never decrease while the file is intact.
 */

import { MAX_PID } from '../../base/limits.js';
import type { FileSystem } from '../platform/ports/index.js';
import { textOfFile } from './file-text.js';
import type { NodeDiskFault } from '../../logic/wire/disk-fault.js';
import { NO_FAULT, type DirectedFault, type LinkFault } from '../../logic/wire/link-fault.js';

/** How many times node `from` was told to close its connection to node `to`. */
export interface LinkReset {
  readonly from: number;
  readonly to: number;
  readonly count: number;
}

export interface LinksFile {
  /** At most one fault per direction of a link. */
  readonly faults: readonly DirectedFault[];
  readonly resets: readonly LinkReset[];
  /** At most one fault per node. */
  readonly disks: readonly NodeDiskFault[];
}

export const NO_LINKS: LinksFile = { faults: [], resets: [], disks: [] };

/** A longer delay makes the whole file invalid. */
export const MAX_FAULT_DELAY_MS = 24 * 3_600_000;

/** Omits fields that have their default value, so that the file shows only the actual faults. */
export function encodeLinksFile(file: LinksFile): Uint8Array {
  const faults = file.faults.map(({ from, to, fault, expiresAtEpochMs }) => {
    const fields = Object.entries(fault).filter(
      ([name, value]) => value !== NO_FAULT[name as keyof LinkFault],
    );
    return { from, to, ...Object.fromEntries(fields), expiresAtEpochMs };
  });
  const disks = file.disks.map(({ pid, fault, expiresAtEpochMs }) => {
    return { pid, ...fault, expiresAtEpochMs };
  });
  const fields = { faults, resets: file.resets, disks: disks.length > 0 ? disks : undefined };
  return new TextEncoder().encode(`${JSON.stringify(fields, undefined, 2)}\n`);
}

export function parseLinksFile(bytes: Uint8Array): LinksFile {
  try {
    const fields = objectOf(JSON.parse(textOfFile(bytes) ?? ''));
    const faults = listOf(fields.faults).map(readFault);
    const resets = listOf(fields.resets).map(readReset);
    for (const list of [faults, resets]) {
      const directions = new Set(list.map(({ from, to }) => `${from}>${to}`));
      if (directions.size !== list.length) throw new Damaged();
    }
    const disks = listOf(fields.disks).map(readDiskFault);
    if (new Set(disks.map(({ pid }) => pid)).size !== disks.length) throw new Damaged();
    return { faults, resets, disks };
  } catch (error) {
    if (error instanceof Damaged || error instanceof SyntaxError) return NO_LINKS;
    throw error;
  }
}

/** Throws only if the file exists and cannot be read. */
export function readLinksFile(options: {
  readonly fileSystem: FileSystem;
  readonly path: string;
}): LinksFile {
  const { fileSystem, path } = options;
  try {
    return parseLinksFile(fileSystem.readFile(path));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return NO_LINKS;
    throw error;
  }
}

/** Signals invalid content. `parseLinksFile` always catches it. */
class Damaged extends Error {}

type Fields = Readonly<Record<string, unknown>>;

function readFault(value: unknown): DirectedFault {
  const fields = objectOf(value);
  const { isCut = false } = fields;
  if (typeof isCut !== 'boolean') throw new Damaged();
  return {
    ...readDirection(fields),
    fault: {
      isCut,
      delayMs: numberOf(fields.delayMs ?? 0, { min: 0, max: MAX_FAULT_DELAY_MS }),
      jitterMs: numberOf(fields.jitterMs ?? 0, { min: 0, max: MAX_FAULT_DELAY_MS }),
      dropProbability: numberOf(fields.dropProbability ?? 0, { min: 0, max: 1 }),
      duplicateProbability: numberOf(fields.duplicateProbability ?? 0, { min: 0, max: 1 }),
      reorderProbability: numberOf(fields.reorderProbability ?? 0, { min: 0, max: 1 }),
      bytesPerSecond: optional(fields.bytesPerSecond, (rate) =>
        numberOf(rate, { min: 1, max: Number.MAX_SAFE_INTEGER }),
      ),
    },
    expiresAtEpochMs: optional(fields.expiresAtEpochMs, (time) => integerOf(time, 0)),
  };
}

function readDiskFault(value: unknown): NodeDiskFault {
  const { pid, kind, delayMs, expiresAtEpochMs } = objectOf(value);
  if (kind !== 'stall' && kind !== 'delay') throw new Damaged();
  return {
    pid: integerOf(pid, 1, MAX_PID),
    fault:
      kind === 'stall'
        ? { kind }
        : { kind, delayMs: numberOf(delayMs, { min: 0, max: MAX_FAULT_DELAY_MS }) },
    expiresAtEpochMs: optional(expiresAtEpochMs, (time) => integerOf(time, 0)),
  };
}

function readReset(value: unknown): LinkReset {
  const fields = objectOf(value);
  return { ...readDirection(fields), count: integerOf(fields.count, 1) };
}

function readDirection(fields: Fields): { readonly from: number; readonly to: number } {
  const from = integerOf(fields.from, 1, MAX_PID);
  const to = integerOf(fields.to, 1, MAX_PID);
  if (from === to) throw new Damaged();
  return { from, to };
}

function optional(value: unknown, read: (value: unknown) => number): number | undefined {
  return value === undefined || value === null ? undefined : read(value);
}

function numberOf(value: unknown, range: { readonly min: number; readonly max: number }): number {
  // NaN fails both comparisons.
  if (typeof value === 'number' && value >= range.min && value <= range.max) return value;
  throw new Damaged();
}

function integerOf(value: unknown, min: number, max = Number.MAX_SAFE_INTEGER): number {
  if (Number.isSafeInteger(value)) return numberOf(value, { min, max });
  throw new Damaged();
}

function listOf(value: unknown): readonly unknown[] {
  if (value === undefined) return [];
  if (Array.isArray(value)) return value;
  throw new Damaged();
}

function objectOf(value: unknown): Fields {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields;
  throw new Damaged();
}
