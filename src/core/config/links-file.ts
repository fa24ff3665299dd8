/**
 * `run/links.json` lists the injected link and disk faults. Commands write it and nodes apply it.
 *
 * The faults are stored in a file so that they survive a node's crash. The file may still list
 * expired faults, so each reader checks the expiry against its own clock. A damaged or missing file
 * reads as empty. The counters in `resets` never decrease while the file is intact.
 */

import * as z from 'zod/mini';

import { hasCode } from '../base/errors.ts';
import { parseJson } from '../base/json.ts';
import { MAX_PID } from '../base/limits.ts';
import { textOfFile } from '../base/text/decode.ts';
import type { FileSystem } from '../base/platform/ports/index.ts';
import type { NodeDiskFault } from '../store/wire/disk-fault.ts';
import { NO_FAULT, type DirectedFault, type LinkFault } from '../store/wire/link-fault.ts';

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

/** A field that is null counts as missing. */
function withDefault<T>(schema: z.ZodMiniType<number>, fallback: T): z.ZodMiniType<number | T> {
  return z.pipe(
    z._default(z.nullable(schema), null),
    z.transform((value) => value ?? fallback),
  );
}

const PID = z.int().check(z.gte(1), z.lte(MAX_PID));
const DELAY = z.number().check(z.gte(0), z.lte(MAX_FAULT_DELAY_MS));
const PROBABILITY = withDefault(z.number().check(z.gte(0), z.lte(1)), 0);
const RATE = z.number().check(z.gte(1), z.lte(Number.MAX_SAFE_INTEGER));
const EXPIRY = withDefault(z.int().check(z.gte(0)), undefined);
const FAULT = z.object({
  from: PID,
  to: PID,
  isCut: z._default(z.boolean(), false),
  delayMs: withDefault(DELAY, 0),
  jitterMs: withDefault(DELAY, 0),
  dropProbability: PROBABILITY,
  duplicateProbability: PROBABILITY,
  reorderProbability: PROBABILITY,
  bytesPerSecond: withDefault(RATE, undefined),
  expiresAtEpochMs: EXPIRY,
});
const RESET = z.object({ from: PID, to: PID, count: z.int().check(z.gte(1)) });
const DISK = z.union([
  z.object({ pid: PID, kind: z.literal('stall'), expiresAtEpochMs: EXPIRY }),
  z.object({ pid: PID, kind: z.literal('delay'), delayMs: DELAY, expiresAtEpochMs: EXPIRY }),
]);
const FILE = z.partial(
  z.object({ faults: z.array(FAULT), resets: z.array(RESET), disks: z.array(DISK) }),
);

export function parseLinksFile(bytes: Uint8Array): LinksFile {
  const file = FILE.safeParse(parseJson(textOfFile(bytes) ?? '')).data;
  if (file === undefined) return NO_LINKS;
  const { faults = [], resets = [], disks = [] } = file;
  for (const list of [faults, resets]) {
    const directions = new Set(list.map(({ from, to }) => `${from}>${to}`));
    if (directions.size !== list.length || list.some(({ from, to }) => from === to))
      return NO_LINKS;
  }
  if (new Set(disks.map(({ pid }) => pid)).size !== disks.length) return NO_LINKS;
  return {
    faults: faults.map(({ from, to, expiresAtEpochMs, ...fault }) => {
      return { from, to, fault, expiresAtEpochMs };
    }),
    resets,
    disks: disks.map(({ pid, expiresAtEpochMs, ...fault }) => ({ pid, fault, expiresAtEpochMs })),
  };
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
    if (hasCode(error, 'ENOENT')) return NO_LINKS;
    throw error;
  }
}
