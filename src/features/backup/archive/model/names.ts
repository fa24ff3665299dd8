/**
 * The names of an archive's objects, which say all that planning needs.
 *
 * A history is one log that the archiver has followed without a break (Y6). Its id is a number and a
 * random tag, so two writers that choose the same number still begin different histories.
 */

import type { StoredObject } from '../../object-store/store.ts';

export interface SnapshotObject extends StoredObject {
  readonly kind: 'snapshot';
  readonly history: string;
  readonly idx: number;
  /** No entry of the snapshot is later than this Unix time. */
  readonly timeMs: number;
}

export interface LogObject extends StoredObject {
  readonly kind: 'log';
  readonly history: string;
  readonly firstIdx: number;
  readonly endIdx: number;
  /** How often a clock has changed in the history before this object. No time falls within an era. */
  readonly era: number;
  readonly fromMs: number;
  /** The object ends with every write that was acknowledged before this Unix time. */
  readonly toMs: number;
  /** An `early` object was written before its history had a snapshot, so it proves no loss of one. */
  readonly form: 'plain' | 'early' | 'merged';
  /** Set if this stands for several consecutive objects, the first of which has its name. */
  readonly run?: Run;
}

export interface Run {
  readonly lastName: string;
  /** Three numbers for each object: its entries, its duration and its size. */
  readonly steps: Uint32Array;
}

export type ArchiveObject = SnapshotObject | LogObject;
export type Unnamed<Named> = Omit<Named, keyof StoredObject>;

/** The files of format 1, and the objects that continue them. */
export const FORMAT_1_HISTORY = '000001-00000000';

const FORMAT_1_NAME = /^\d{16}\.(?:snapshot|log|end)$/;
const SNAPSHOT_NAME = /^(\d{6}-[\da-f]{8})-(\d{16})-(\d{1,15})\.snapshot$/;
const LOG_NAME =
  /^(\d{6}-[\da-f]{8})-(\d{16})-(\d{16})-(\d+)-(\d{1,15})-(\d{1,15})(?:-(early|merged))?\.log$/;
const POINTER_NAME = /^([\da-f]{32})\.successor(-beside)?$/;
/** Every release ignores a name that begins with a dot. */
const KEEP_NAME = /^\.keep-([1-9]\d{0,14})-([1-9]\d{0,15})$/;
const LEASE_NAME = /^(\d{16})\.lease$/;

/** Consecutive objects share this string, because plans compare histories far faster by identity. */
let lastHistory = '';

export function digitsOf(idx: number): string {
  return String(idx).padStart(16, '0');
}

export function historyAfter(last: string | undefined, tag: string): string {
  return `${String(numberOf(last ?? '0') + 1).padStart(6, '0')}-${tag}`;
}

export function numberOf(history: string): number {
  return Number.parseInt(history, 10);
}

export function nameOf(object: Unnamed<SnapshotObject> | Unnamed<LogObject>): string {
  if (object.kind === 'snapshot')
    return `${object.history}-${digitsOf(object.idx)}-${object.timeMs}.snapshot`;
  const { history, firstIdx, endIdx, era, fromMs, toMs, form } = object;
  const fields = [history, digitsOf(firstIdx), digitsOf(endIdx), era, fromMs, toMs];
  return `${fields.join('-')}${form === 'plain' ? '' : `-${form}`}.log`;
}

/** Returns undefined unless the name is that of a snapshot or a log object of format 2 or 3. */
export function parseObject(stored: StoredObject): ArchiveObject | undefined {
  const { name, sizeBytes, isCold } = stored;
  const match = LOG_NAME.exec(name) ?? SNAPSHOT_NAME.exec(name);
  if (match === null) return undefined;
  if (match[1] !== lastHistory) lastHistory = match[1]!;
  const history = lastHistory;
  const field = (at: number): number => Number(match[at]);
  if (name.endsWith('.snapshot'))
    return { kind: 'snapshot', ...stored, history, idx: field(2), timeMs: field(3) };
  return {
    kind: 'log',
    name,
    sizeBytes,
    ...(isCold && { isCold }),
    history,
    firstIdx: field(2),
    endIdx: field(3),
    era: field(4),
    fromMs: field(5),
    toMs: field(6),
    form: (match[7] ?? 'plain') as LogObject['form'],
  };
}

export function isFormat1(name: string): boolean {
  return FORMAT_1_NAME.test(name);
}

export function leaseName(number: number): string {
  return `${digitsOf(number)}.lease`;
}

export function isLeaseName(name: string): boolean {
  return LEASE_NAME.test(name);
}

export function leaseNumbers(listing: readonly StoredObject[]): number[] {
  return listing.flatMap(({ name }) => (LEASE_NAME.test(name) ? Number.parseInt(name, 10) : []));
}

/** An object which says that a restored cluster continues the archive in a place named by its id (Y37). */
export interface Pointer {
  readonly clusterId: string;
  /** Whether that place is next to the pointer's, and not inside it. */
  readonly isBeside: boolean;
}

export function pointerName({ clusterId, isBeside }: Pointer): string {
  return `${clusterId}.successor${isBeside ? '-beside' : ''}`;
}

export function pointersIn(listing: readonly StoredObject[]): Pointer[] {
  return listing.flatMap(({ name }) => {
    const [, clusterId, beside] = POINTER_NAME.exec(name) ?? [];
    return clusterId === undefined ? [] : { clusterId, isBeside: beside !== undefined };
  });
}

/** An object which says how far back the archive is to reach (Y68). */
interface KeepRecord {
  readonly number: number;
  readonly keepMs: number;
}

export function keepRecordName({ number, keepMs }: KeepRecord): string {
  return `.keep-${number}-${keepMs}`;
}

/** The record that counts comes last. Of two with one number, that is the longer retention. */
export function keepRecordsIn(listing: readonly StoredObject[]): KeepRecord[] {
  const records = listing.flatMap(({ name }) => {
    const [, number, keepMs] = KEEP_NAME.exec(name) ?? [];
    return number === undefined ? [] : { number: Number(number), keepMs: Number(keepMs) };
  });
  return records.sort((a, b) => a.number - b.number || a.keepMs - b.keepMs);
}

export function isArchiveName(name: string): boolean {
  return [LOG_NAME, SNAPSHOT_NAME, LEASE_NAME, FORMAT_1_NAME, POINTER_NAME].some((form) =>
    form.test(name),
  );
}
