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
export type Proof = (evidence: Evidence, name: string, pid: number) => Owner;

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
export class Evidence {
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
    if (!this.#heads.has(name))
      this.#heads.set(
        name,
        attempt(() => readHead(this.pathOf(name))),
      );
    return this.#heads.get(name);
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

export function isMarker(evidence: Evidence, name: string): boolean {
  const signs = /^# This file ma\w+ the directory above|cluster_id\s*=\s*["'][0-9a-f]{32}["']/m;
  return evidence.matches(name, signs);
}

function isNodeSettings(evidence: Evidence, pid: number): boolean {
  const name = `config/node${pid}.toml`;
  const isByHand = ['configuration_id', 'peers'].every((key) =>
    keysIn(evidence, name)?.includes(key),
  );
  return isByHand || evidence.matches(name, /^# .* by `omnikv init`/m);
}

/** Other databases have an IDENTITY and a LOCK too, so these names prove nothing. */
function isNodeData(evidence: Evidence, name: string): boolean {
  return (
    ['IDENTITY.tmp', 'IDENTITY'].some((each) =>
      evidence.head(`${name}/${each}`)?.startsWith(IDENTITY_MAGIC),
    ) || evidence.list(`${name}/log`)?.some((each) => SEGMENT.test(each)) === true
  );
}

/** Whether the folder holds no more than an interrupted creation or removal of a node's data leaves. */
function isDataShell(evidence: Evidence, name: string): boolean {
  const isLeftover = (each: string): boolean =>
    /^(?:log|snap)$/.test(each)
      ? evidence.list(`${name}/${each}`)?.length === 0
      : each === 'IDENTITY.tmp' || DISK_FOLDER.test(each);
  const names = evidence.list(name);
  return names !== undefined && (names.includes('creating.tmp') || names.every(isLeftover));
}

/** Whether a node can be created in the folder. Files that fsck has recovered may be an earlier log (P10). */
export function isUnused(evidence: Evidence, name: string): boolean {
  const isEmpty = evidence.list(name)?.every((each) => DISK_FOLDER.test(each)) === true;
  return isEmpty && !evidence.list(`${name}/lost+found`)?.length;
}

function hasNode(evidence: Evidence, pid: number): boolean {
  return isNodeSettings(evidence, pid) || isNodeData(evidence, `data/node${pid}`);
}

export function hasNodes(evidence: Evidence): boolean {
  return evidence.pids.some((pid) => hasNode(evidence, pid));
}

export function hasMarker(evidence: Evidence): boolean {
  return MARKERS.some((name) => isMarker(evidence, name));
}

export function isGuest(evidence: Evidence): boolean {
  return MARKERS.some((name) => evidence.matches(name, /^# .* as a client of an omnikv cluster/m));
}

/** A link may lead to the disk of any cluster, and only the data can tell which one it is. */
function isOtherClustersData(evidence: Evidence, name: string): boolean {
  const identity = evidence.head(`${name}/IDENTITY`);
  if (!evidence.isLink(name) || identity?.startsWith(IDENTITY_MAGIC) !== true) return false;
  const clusterId = Buffer.from(identity.slice(16, 32), 'latin1').toString('hex');
  const markers = MARKERS.flatMap((marker) => evidence.head(marker) ?? []);
  const named = markers.flatMap((text) => /cluster_id\W+([0-9a-f]{32})/.exec(text)?.[1] ?? []);
  return named.length > 0 && !named.includes(clusterId);
}

/** Returns the first word of each line that is no comment, or undefined if there is no such file. */
function keysIn(evidence: Evidence, name: string): readonly string[] | undefined {
  const text = evidence.head(name);
  // The items of a list may be on lines of their own.
  const lines = text?.replaceAll(/=\s*\[[^\]]*\]/g, '=').split('\n');
  return lines
    ?.filter((line) => !BLANK.test(line) && !/^\s*#/.test(line))
    .map((line) => /^[\s"'[]*([\w-]*)/.exec(line)![1]!);
}

/** A generated file keeps its first comment through most edits. One written by hand has only our keys. */
export function isSettings(evidence: Evidence, name: string, known: readonly string[]): boolean {
  const isByHand = keysIn(evidence, name)?.every((key) => known.includes(key)) === true;
  return isByHand || evidence.matches(name, /# While this file exists, `omnikv start`/);
}

type HasRecord = (evidence: Evidence, pid: number) => boolean;

/** Creates proofs for the small files that only omnikv edits. */
export function byContentOr(hasRecord: HasRecord): (content: RegExp) => Proof {
  return (content) => (evidence, name, pid) =>
    ownIf(
      evidence.matches(name, content) ||
        evidence.matches(name, BLANK) ||
        (!evidence.isFolder(name) && hasRecord(evidence, pid)),
    );
}

/**
 * Several clusters can link to one folder of logs. Releases before 0.10.0 also appended to any file of
 * the right name, which then begins with the lines of another program. With `isReserved`, the record
 * suffices, because the name was checked before the record was written.
 */
export function logOf(hasRecord: HasRecord, isReserved = false): Proof {
  return (evidence, name, pid) => {
    const isRecorded = !evidence.isFolder(name) && hasRecord(evidence, pid);
    const isBlank = evidence.matches(name, BLANK);
    const isOwn =
      evidence.matches(name, LOG_LINE) ||
      (isReserved ? isRecorded || isBlank : isRecorded && isBlank);
    if (isOwn) return evidence.isLink('logs') ? 'shared' : 'own';
    const hasOurLines = evidence.matches(name, new RegExp(LOG_LINE, 'm'));
    return isRecorded || isBlank || hasOurLines ? 'shared' : 'foreign';
  };
}

/** A socket has no content, so the caller that removes one must check that no server answers there. */
function socket(evidence: Evidence, name: string): Owner {
  if (!evidence.isLink(name))
    return ownIf(evidence.status(name)?.isSocket() === true || evidence.matches(name, BLANK));
  const target = attempt(() => readlinkSync(evidence.pathOf(name))) ?? '';
  return ownIf(/\/omnikv-[0-9a-f]{16}\/[^/]+$/.test(target));
}

const content = byContentOr(() => false);

export const PROOFS = {
  /** No other program would choose such a name. */
  uniqueName: (): Owner => 'own',
  link: (evidence: Evidence, name: string) => ownIf(evidence.isLink(name)),
  content,
  empty: content(BLANK),
  /** The lock of another command comes and goes while this runs. */
  lock: (evidence, name) =>
    ownIf(evidence.head(name) === undefined && !evidence.list(name)?.length),
  marker: (evidence, name) =>
    ownIf(isMarker(evidence, name) || evidence.matches(name, BLANK) || hasNodes(evidence)),
  clusterFile: byContentOr((evidence) => hasMarker(evidence) || hasNodes(evidence)),
  knownMembers: byContentOr(isGuest)(/^\{"clusterId":/),

  nodeSettings: (evidence, _name, pid) => ownIf(hasNode(evidence, pid)),
  nodeData: (evidence, name, pid) => {
    if (isOtherClustersData(evidence, name)) return 'shared';
    // A broken link may lead to a disk that is not mounted.
    const isUnmounted = evidence.isLink(name) && !evidence.exists(name);
    return ownIf(hasNode(evidence, pid) || isDataShell(evidence, name) || isUnmounted);
  },
  unfinishedData: (evidence, name) =>
    ownIf(isNodeData(evidence, name) || isDataShell(evidence, name)),
  nodeFile: byContentOr(hasNode),
  nodeLog: logOf(hasNode, true),
  socket,
} satisfies Record<string, Proof | ((content: RegExp) => Proof)>;
