/**
 * The proofs that the rules of `own-files.ts` and of the features demand of a file with one of omnikv's names (S15).
 *
 * A proof is the file's content, or a record. A record is another file that is omnikv's by its content,
 * and that omnikv writes only after it has found the name free. Records keep a damaged file the
 * cluster's own, so that `destroy` and `--force` can clear a broken cluster.
 */

import {
  closeSync,
  existsSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  statSync,
  type Stats,
} from 'node:fs';

import { DISK_FOLDER } from '../../base/disk-folder.ts';
import { attempt } from '../../base/errors.ts';
import { decodeLeniently } from '../../base/text/decode.ts';
import type { ClusterLayout } from '../../config/cluster-layout.ts';

/**
 * omnikv may change an `own` path in any way, and a `foreign` one in none. It may keep using a `shared`
 * one, but never removes it, because another program or another cluster may use it too.
 */
export type Owner = 'own' | 'shared' | 'foreign';

/** `name` is relative to the cluster directory. `pid` is 0 unless the name refers to a node. */
export type Proof = (inspector: FileInspector, name: string, pid: number) => Owner;

/**
 * - `cluster`: identifies the cluster or holds its data. `--force` moves it aside.
 * - `settings`: configures the gateway or the backup, and outlives `--force`.
 * - `runtime`: is worth nothing without the cluster.
 * - `rescue`: is staged by a rescue, and may be the only copy of the data.
 * - `setAside`: was moved aside earlier, and is never moved or removed again.
 */
export type Role = 'cluster' | 'settings' | 'runtime' | 'rescue' | 'setAside';

export interface FileRule {
  /** Matches a whole path relative to the cluster directory. The group `pid` names a node. */
  readonly pattern: RegExp;
  readonly role: Role;
  readonly proof: Proof;
}

/** Each name is a regular expression for a whole path, in which a dot stands only for itself. */
export function fileRules(
  rows: readonly (readonly [name: string, role: Role, proof: Proof])[],
): readonly FileRule[] {
  return rows.map(([name, role, proof]) => {
    return { pattern: new RegExp(`^${name.replaceAll('.', '\\.')}$`), role, proof };
  });
}

/** Every proof is decided by the start of a file, however large the file is. */
const HEAD_BYTES = 64 * 1024;
/** An emptied file, or one that a power cut has filled with zeros. */
const BLANK = /^[\s\0]*$/;
export const LOG_LINE = /^\{"time":"[^"]+","level":"\w+","event":"/;
const IDENTITY_MAGIC = 'OMNIKVID';
const SEGMENT = /^[0-9a-f]{16}-[0-9a-f]{16}\.seg$/;

/** Reads each file of a directory at most once. Whatever cannot be read proves nothing. */
export class FileInspector {
  readonly #layout: ClusterLayout;
  readonly #heads = new Map<string, string | undefined>();

  constructor(layout: ClusterLayout) {
    this.#layout = layout;
  }

  pathOf(name: string): string {
    return this.#layout.pathOf(name);
  }

  /** Follows links. Undefined unless the name is that of a regular file. */
  head(name: string): string | undefined {
    return this.#heads.getOrInsertComputed(name, () => attempt(() => readHead(this.pathOf(name))));
  }

  matches(name: string, pattern: RegExp): boolean {
    const head = this.head(name);
    return head !== undefined && pattern.test(head);
  }

  /** Does not follow a link. */
  status(name: string): Stats | undefined {
    return attempt(() => lstatSync(this.pathOf(name)));
  }

  isLink(name: string): boolean {
    return this.status(name)?.isSymbolicLink() === true;
  }

  exists(name: string): boolean {
    return existsSync(this.pathOf(name));
  }

  isFolder(name: string): boolean {
    return attempt(() => statSync(this.pathOf(name)).isDirectory()) === true;
  }

  /** Undefined unless the name is that of a folder. */
  list(name: string): readonly string[] | undefined {
    return attempt(() => readdirSync(this.pathOf(name)));
  }

  /** The ids in the names of `config/nodeN.toml` and `data/nodeN`. */
  get pids(): readonly number[] {
    const names = [...(this.list('config') ?? []), ...(this.list('data') ?? [])];
    return names.flatMap((name) => /^node(\d+)(?:\.toml)?$/.exec(name)?.[1] ?? []).map(Number);
  }
}

function readHead(path: string): string | undefined {
  // Opening a named pipe would block.
  if (!statSync(path).isFile()) return undefined;
  const file = openSync(path, 'r');
  try {
    const bytes = Buffer.allocUnsafe(HEAD_BYTES);
    const head = bytes.subarray(0, readSync(file, bytes));
    // An editor may have saved a file of settings in any encoding that its reader accepts.
    return /\.toml(?:\.destroyed)?$/.test(path) ? decodeLeniently(head) : head.toString('latin1');
  } finally {
    closeSync(file);
  }
}

export function ownIf(isOwn: boolean): Owner {
  return isOwn ? 'own' : 'foreign';
}

/** `destroy` renames the marker first, and removes it last. */
const MARKERS = ['config/cluster.toml', 'config/cluster.toml.destroyed'];

export function isMarker(inspector: FileInspector, name: string): boolean {
  const signs = /^# This file ma\w+ the directory above|cluster_id\s*=\s*["'][0-9a-f]{32}["']/m;
  return inspector.matches(name, signs);
}

function isNodeSettings(inspector: FileInspector, pid: number): boolean {
  const name = `config/node${pid}.toml`;
  const isByHand = ['configuration_id', 'peers'].every((key) =>
    keysIn(inspector, name)?.includes(key),
  );
  return isByHand || inspector.matches(name, /^# .* by `omnikv init`/m);
}

/** Other databases have an IDENTITY and a LOCK too, so these names prove nothing. */
function isNodeData(inspector: FileInspector, name: string): boolean {
  return (
    ['IDENTITY.tmp', 'IDENTITY'].some((each) =>
      inspector.head(`${name}/${each}`)?.startsWith(IDENTITY_MAGIC),
    ) || inspector.list(`${name}/log`)?.some((each) => SEGMENT.test(each)) === true
  );
}

/** Whether the folder holds no more than an interrupted creation or removal of a node's data leaves. */
function isDataShell(inspector: FileInspector, name: string): boolean {
  const isLeftover = (each: string): boolean =>
    /^(?:log|snap)$/.test(each)
      ? inspector.list(`${name}/${each}`)?.length === 0
      : each === 'IDENTITY.tmp' || DISK_FOLDER.test(each);
  const names = inspector.list(name);
  return names !== undefined && (names.includes('creating.tmp') || names.every(isLeftover));
}

/** Whether a node can be created in the folder. Files that fsck has recovered may be an earlier log (P10). */
export function isUnused(inspector: FileInspector, name: string): boolean {
  const isEmpty = inspector.list(name)?.every((each) => DISK_FOLDER.test(each)) === true;
  return isEmpty && !inspector.list(`${name}/lost+found`)?.length;
}

function hasNode(inspector: FileInspector, pid: number): boolean {
  return isNodeSettings(inspector, pid) || isNodeData(inspector, `data/node${pid}`);
}

export function hasNodes(inspector: FileInspector): boolean {
  return inspector.pids.some((pid) => hasNode(inspector, pid));
}

export function hasMarker(inspector: FileInspector): boolean {
  return MARKERS.some((name) => isMarker(inspector, name));
}

export function isGuest(inspector: FileInspector): boolean {
  return MARKERS.some((name) => inspector.matches(name, /^# .* as a client of an omnikv cluster/m));
}

/** A link may lead to the disk of any cluster, and only the data can tell which one it is. */
function isOtherClustersData(inspector: FileInspector, name: string): boolean {
  const identity = inspector.head(`${name}/IDENTITY`);
  if (!inspector.isLink(name) || identity?.startsWith(IDENTITY_MAGIC) !== true) return false;
  const clusterId = Buffer.from(identity.slice(16, 32), 'latin1').toString('hex');
  const markers = MARKERS.flatMap((marker) => inspector.head(marker) ?? []);
  const named = markers.flatMap((text) => /cluster_id\W+([0-9a-f]{32})/.exec(text)?.[1] ?? []);
  return named.length > 0 && !named.includes(clusterId);
}

/** Returns the first word of each line that is no comment, or undefined if there is no such file. */
function keysIn(inspector: FileInspector, name: string): readonly string[] | undefined {
  const text = inspector.head(name);
  // The items of a list may be on lines of their own.
  const lines = text?.replaceAll(/=\s*\[[^\]]*\]/g, '=').split('\n');
  return lines
    ?.filter((line) => !BLANK.test(line) && !/^\s*#/.test(line))
    .map((line) => /^[\s"'[]*([\w-]*)/.exec(line)![1]!);
}

/** A generated file keeps its first comment through most edits. One written by hand has only our keys. */
export function isSettings(
  inspector: FileInspector,
  name: string,
  known: readonly string[],
): boolean {
  const isByHand = keysIn(inspector, name)?.every((key) => known.includes(key)) === true;
  return isByHand || inspector.matches(name, /# While this file exists, `omnikv start`/);
}

type HasRecord = (inspector: FileInspector, pid: number) => boolean;

/** Creates proofs for the small files that only omnikv edits. */
export function byContentOr(hasRecord: HasRecord): (content: RegExp) => Proof {
  return (content) => (inspector, name, pid) =>
    ownIf(
      inspector.matches(name, content) ||
        inspector.matches(name, BLANK) ||
        (!inspector.isFolder(name) && hasRecord(inspector, pid)),
    );
}

/**
 * Several clusters can link to one folder of logs. Releases before 0.10.0 also appended to any file of
 * the right name, which then begins with the lines of another program. With `isReserved`, the record
 * suffices, because the name was checked before the record was written.
 */
export function logOf(hasRecord: HasRecord, isReserved = false): Proof {
  return (inspector, name, pid) => {
    const isRecorded = !inspector.isFolder(name) && hasRecord(inspector, pid);
    const isBlank = inspector.matches(name, BLANK);
    const isOwn =
      inspector.matches(name, LOG_LINE) ||
      (isReserved ? isRecorded || isBlank : isRecorded && isBlank);
    if (isOwn) return inspector.isLink('logs') ? 'shared' : 'own';
    const hasOurLines = inspector.matches(name, new RegExp(LOG_LINE, 'm'));
    return isRecorded || isBlank || hasOurLines ? 'shared' : 'foreign';
  };
}

/** A socket has no content, so the caller that removes one must check that no server answers there. */
function socket(inspector: FileInspector, name: string): Owner {
  if (!inspector.isLink(name))
    return ownIf(inspector.status(name)?.isSocket() === true || inspector.matches(name, BLANK));
  const target = attempt(() => readlinkSync(inspector.pathOf(name))) ?? '';
  return ownIf(/\/omnikv-[0-9a-f]{16}\/[^/]+$/.test(target));
}

const content = byContentOr(() => false);

export const PROOFS = {
  /** No other program would choose such a name. */
  uniqueName: (): Owner => 'own',
  link: (inspector: FileInspector, name: string) => ownIf(inspector.isLink(name)),
  content,
  empty: content(BLANK),
  /** The lock of another command comes and goes while this runs. */
  lock: (inspector, name) =>
    ownIf(inspector.head(name) === undefined && !inspector.list(name)?.length),
  marker: (inspector, name) =>
    ownIf(isMarker(inspector, name) || inspector.matches(name, BLANK) || hasNodes(inspector)),
  clusterFile: byContentOr((inspector) => hasMarker(inspector) || hasNodes(inspector)),
  knownMembers: byContentOr(isGuest)(/^\{"clusterId":/),

  nodeSettings: (inspector, _name, pid) => ownIf(hasNode(inspector, pid)),
  nodeData: (inspector, name, pid) => {
    if (isOtherClustersData(inspector, name)) return 'shared';
    // A broken link may lead to a disk that is not mounted.
    const isUnmounted = inspector.isLink(name) && !inspector.exists(name);
    return ownIf(hasNode(inspector, pid) || isDataShell(inspector, name) || isUnmounted);
  },
  unfinishedData: (inspector, name) =>
    ownIf(isNodeData(inspector, name) || isDataShell(inspector, name)),
  nodeFile: byContentOr(hasNode),
  nodeLog: logOf(hasNode, true),
  socket,
} satisfies Record<string, Proof | ((content: RegExp) => Proof)>;
