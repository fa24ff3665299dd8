/**
 * The proofs that the table in `own-files.ts` demands of a file with one of omnikv's names (S15).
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
import {
  describeCertificates,
  isAdoptedKey,
  isRotationFile,
} from '../../../features/hosts/certificates/index.ts';
import { BACKUP_KEYS, REDIS_KEYS } from '../../config/settings-keys.ts';
import type { Place } from './find-cluster.ts';

/**
 * omnikv may change an `own` path in any way, and a `foreign` one in none. It may keep using a `shared`
 * one, but never removes it, because another program or another cluster may use it too.
 */
export type Owner = 'own' | 'shared' | 'foreign';

/** `name` is relative to the cluster directory. `pid` is 0 unless the name refers to a node. */
export type Proof = (evidence: Evidence, name: string, pid: number) => Owner;

/** Every proof is decided by the start of a file, however large the file is. */
const HEAD_BYTES = 64 * 1024;
/** An emptied file, or one that a power cut has filled with zeros. */
const BLANK = /^[\s\0]*$/;
const LOG_LINE = /^\{"time":"[^"]+","level":"\w+","event":"/;
const IDENTITY_MAGIC = 'OMNIKVID';
const SEGMENT = /^[0-9a-f]{16}-[0-9a-f]{16}\.seg$/;

/** Reads each file of a directory at most once. Whatever cannot be read proves nothing. */
export class Evidence {
  readonly #layout: Place['layout'];
  readonly #heads = new Map<string, string | undefined>();

  constructor({ layout }: Place) {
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

function ownIf(isOwn: boolean): Owner {
  return isOwn ? 'own' : 'foreign';
}

/** `destroy` renames the marker first, and removes it last. */
const MARKERS = ['config/cluster.toml', 'config/cluster.toml.destroyed'];

function isMarker(evidence: Evidence, name: string): boolean {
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

function hasNodes(evidence: Evidence): boolean {
  return evidence.pids.some((pid) => hasNode(evidence, pid));
}

function hasMarker(evidence: Evidence): boolean {
  return MARKERS.some((name) => isMarker(evidence, name));
}

function isGuest(evidence: Evidence): boolean {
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
function isSettings(evidence: Evidence, name: string, known: readonly string[]): boolean {
  const isByHand = keysIn(evidence, name)?.every((key) => known.includes(key)) === true;
  return isByHand || evidence.matches(name, /# While this file exists, `omnikv start`/);
}

function hasGateway(evidence: Evidence): boolean {
  return (
    isSettings(evidence, 'config/redis.toml', REDIS_KEYS) ||
    evidence.matches('logs/redis.log', LOG_LINE)
  );
}

function hasArchiver(evidence: Evidence): boolean {
  return (
    isSettings(evidence, 'config/backup.toml', BACKUP_KEYS) ||
    evidence.matches('logs/backup.log', LOG_LINE)
  );
}

type HasRecord = (evidence: Evidence, pid: number) => boolean;

/** Creates proofs for the small files that only omnikv edits. */
function byContentOr(hasRecord: HasRecord): (content: RegExp) => Proof {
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
function logOf(hasRecord: HasRecord, isReserved = false): Proof {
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

function certificatesIn(evidence: Evidence, name: string) {
  return describeCertificates(evidence.head(name) ?? '');
}

/** A node has a certificate only if its cluster has an authority. */
function hasNodeCertificate(evidence: Evidence): boolean {
  return evidence.pids.some((pid) => certificatesIn(evidence, `data/node${pid}/node.pem`).hasOwn);
}

function hasAuthority(evidence: Evidence): boolean {
  const { hasOwn, hasForeign } = certificatesIn(evidence, 'tls/ca.pem');
  return hasOwn || (!hasForeign && hasNodeCertificate(evidence));
}

function authorityKey(evidence: Evidence, name: string): Owner {
  const key = evidence.head(name);
  if (key !== undefined && key === evidence.head('tls/ca-omnikv-draft.key')) return 'own';
  if (!hasAuthority(evidence)) return 'foreign';
  const read = (each: string) => evidence.head(`tls/${each}`);
  const isAdopted = isAdoptedKey(key ?? '', evidence.list('tls') ?? [], read);
  return isAdopted ? 'shared' : 'own';
}

/** An application may have stored a credential of omnikv under this name, for use with a URL. */
function clientCredential(evidence: Evidence, name: string): Owner {
  const { hasOwn, hasForeign } = certificatesIn(evidence, name);
  if (!hasOwn) return ownIf(!hasForeign && isGuest(evidence));
  const isClient = hasMarker(evidence) && !hasNodes(evidence) && !hasAuthority(evidence);
  return isClient || isGuest(evidence) ? 'own' : 'shared';
}

function password(evidence: Evidence, name: string): Owner {
  const setting = /^\s*password_file\s*=.*config\/gateway\.password["']/m;
  if (hasGateway(evidence) && evidence.matches('config/redis.toml', setting)) return 'own';
  // A command may have died between writing the password and the setting.
  return evidence.matches(name, /^[0-9a-f]{32}\n$/) ? 'shared' : 'foreign';
}

/** A socket has no content, so the caller that removes one must check that no server answers there. */
function socket(evidence: Evidence, name: string): Owner {
  if (!evidence.isLink(name))
    return ownIf(evidence.status(name)?.isSocket() === true || evidence.matches(name, BLANK));
  const target = attempt(() => readlinkSync(evidence.pathOf(name))) ?? '';
  return ownIf(/\/omnikv-[0-9a-f]{16}\/[^/]+$/.test(target));
}

/** The suffix of a file or a data directory that is still being written. */
const TEMPORARY = /(?:\.[0-9a-f]+)?\.tmp$/;

/** Whether a file of this name in `config/` or `tls/` is staged or set aside with a node's data. */
export function isSettingsCopy(name: string): boolean {
  const names =
    /^(?:cluster\.toml(?:\.origin)?|node\d+\.toml|ca\.(?:pem|key)|ca-omnikv-draft\.key)$/;
  return names.test(name) || isRotationFile(name);
}

/**
 * Whether the folder holds all or part of a cluster that has never run, and nothing else. `data/rescue/`
 * is an obvious place for a recovered disk, which a rescue must not take for its own leftovers.
 */
function isStaged(evidence: Evidence, name: string): boolean {
  // A staged node is behind a link if its predecessor is.
  const isFolder = (folder: string): boolean =>
    evidence.isFolder(folder) && (!evidence.isLink(folder) || /\/node\d+(?:\.next)?$/.test(folder));
  const holdsOnly = (folder: string, isOwn: (each: string, path: string) => boolean): boolean =>
    isFolder(folder) &&
    evidence.list(folder)?.every((each) => {
      return each === '.gitignore' || isOwn(each.replace(TEMPORARY, ''), `${folder}/${each}`);
    }) === true;
  // A command may have died after it removed the folder on the node's disk, and before its link.
  const isLostNode = (link: string): boolean =>
    !evidence.exists(link) &&
    /\/node\d+-[0-9a-f]{8}$/.test(attempt(() => readlinkSync(evidence.pathOf(link))) ?? '');
  // Only a node that runs writes its clock, or a file in `logs/`.
  const isNewNode = (each: string, folder: string): boolean =>
    /^node\d+(?:\.next)?$/.test(each) &&
    (isLostNode(folder) || holdsOnly(folder, (inner) => inner !== 'CLOCK'));
  return holdsOnly(name, (each, folder) => {
    if (each === 'config' || each === 'tls') return holdsOnly(folder, isSettingsCopy);
    if (each === 'data') return holdsOnly(folder, isNewNode);
    if (each === 'run') return isFolder(folder);
    return each === 'logs' && holdsOnly(folder, () => false);
  });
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

  gatewaySettings: (evidence, name) => ownIf(isSettings(evidence, name, REDIS_KEYS)),
  gatewayFile: byContentOr(hasGateway),
  gatewayLog: logOf(hasGateway),
  gatewayOutput: logOf(hasGateway, true),
  password,
  socket,

  backupSettings: (evidence, name) => ownIf(isSettings(evidence, name, BACKUP_KEYS)),
  archiverFile: byContentOr(hasArchiver),
  archiverLog: logOf(hasArchiver),
  archiverOutput: logOf(hasArchiver, true),

  authority: (evidence: Evidence) => ownIf(hasAuthority(evidence)),
  authorityKey,
  rotationFile: (evidence: Evidence) => ownIf(hasAuthority(evidence)),
  clientCredential,

  rescueMarker: byContentOr((evidence) =>
    isMarker(evidence, 'data/rescue/new/config/cluster.toml'),
  )(/^\{"aside":/),
  stagedFolder: (evidence, name) => ownIf(isStaged(evidence, name)),
} satisfies Record<string, Proof | ((content: RegExp) => Proof)>;
