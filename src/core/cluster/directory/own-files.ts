/**
 * Decides which paths of a cluster directory a command may change (S15).
 *
 * An application may keep its own files in `config/`, `data/`, `logs/`, `run/` and `tls/`. A path
 * therefore belongs to the cluster only if a rule below or of a feature has its exact name, and if that
 * rule's proof accepts it. Every command that removes, moves or replaces such a path, or changes its mode,
 * asks here.
 */

import { join } from 'node:path';

import { nameTaken } from '../../base/name-taken.ts';
import { FOLDERS, type ClusterLayout } from '../../config/cluster-layout.ts';
import { crashFileOf } from '../../base/platform/node/file-logger.ts';
import { listIfThere } from './cluster-files.ts';
import { FileInspector, PROOFS, fileRules, type Owner, type Role } from './file-proofs.ts';
import type { Place } from './cluster-handle.ts';

export { FOLDERS };

export interface Entry {
  readonly path: string;
  /** The path relative to the cluster directory. */
  readonly name: string;
  readonly owner: Owner;
  /** Undefined if omnikv does not use the name. */
  readonly role: Role | undefined;
  /** The node that the name refers to, if any. */
  readonly pid: number | undefined;
}

const NODE = String.raw`node(?<pid>[1-9]\d{0,9})`;

const RULES = fileRules([
  ['config/cluster.toml', 'cluster', PROOFS.marker],
  ['config/cluster.toml.(?:destroyed|dev|origin)', 'runtime', PROOFS.uniqueName],
  [`config/${NODE}.toml`, 'cluster', PROOFS.nodeSettings],

  [`data/${NODE}`, 'cluster', PROOFS.nodeData],
  [`data/${NODE}.next`, 'runtime', PROOFS.link],
  [`data/${NODE}.tmp`, 'cluster', PROOFS.unfinishedData],
  [`data/${NODE}.members.json(?:.tmp)?`, 'cluster', PROOFS.nodeFile(/"configurationId"/)],
  [String.raw`data/old-\d{8}T\d{6}(?:-\d+)?`, 'setAside', PROOFS.uniqueName],

  [`logs/${NODE}.log(?:.1|.stderr)?`, 'runtime', PROOFS.nodeLog],

  [`run/${NODE}(?:.spawn)?.json`, 'runtime', PROOFS.nodeFile(/"osPid"/)],
  [`run/${NODE}.failure.json`, 'runtime', PROOFS.nodeFile(/"OMNIKV_/)],
  [`run/${NODE}.supervisor.json`, 'runtime', PROOFS.nodeFile(/"hasMembers"/)],
  [`run/${NODE}.(?:starved|verify)`, 'runtime', PROOFS.empty],
  [String.raw`run/(?:${NODE}|probe\d+).sock`, 'runtime', PROOFS.socket],
  ['run/cli.lock', 'runtime', PROOFS.lock],
  ['run/cli.lock.json', 'runtime', PROOFS.clusterFile(/"osPid"/)],
  ['run/links.json', 'runtime', PROOFS.clusterFile(/"faults"/)],
  ['run/sockets', 'runtime', PROOFS.clusterFile(/^\/.*\/omnikv-[0-9a-f]{16}$/m)],
  ['run/unused', 'runtime', PROOFS.empty],
  ['run/members.json', 'runtime', PROOFS.knownMembers],
  ['run/dashboard.json', 'runtime', PROOFS.content(/^\{"port":|"osPid"/)],
  ['run/dashboard.writers', 'runtime', PROOFS.content(/^\[[\d,]*\]$/m)],
]);

/** An atomic write puts the id of its process into the name of its temporary file. */
const TEMPORARY = /^((?:config|run|data\/rescue)\/.+)\.(\d+)\.tmp$/;

/**
 * Lists what the cluster's folders hold, without descending into it. The folder of a rescue counts as
 * one of them. Each entry is examined only when its `owner` is first read.
 */
export function listEntries(place: Place, folders: readonly string[] = FOLDERS): readonly Entry[] {
  const inspector = new FileInspector(place.layout);
  const below = (folder: string): Entry[] => {
    if (!inspector.isFolder(folder)) return [];
    const names = listIfThere(place.fileSystem, inspector.pathOf(folder));
    return names.flatMap((each) => {
      const name = `${folder}/${each}`;
      const inner = name === 'data/rescue' ? below(name) : [];
      return inner.length > 0 ? inner : [entryOf(place, inspector, name)];
    });
  };
  return folders.flatMap(below);
}

/** Lists the entries with one of these roles that belong to the cluster. */
export function listOwn(place: Place, ...roles: readonly Role[]): readonly Entry[] {
  // Only `runtime` has files in `logs/` and `run/`, which may be another user's after a start as root.
  const folders = roles.includes('runtime') ? FOLDERS : ['config', 'data', 'tls'];
  return listEntries(place, folders).filter(
    (entry) => entry.role !== undefined && roles.includes(entry.role) && entry.owner === 'own',
  );
}

/**
 * Lists what a new cluster replaces. A link to another cluster's data is included, because moving the
 * link leaves that data in place.
 */
export function listReplaced(place: Place): readonly Entry[] {
  const links = listEntries(place, ['data']).filter(({ owner }) => owner === 'shared');
  return [...listOwn(place, 'cluster'), ...links];
}

/** Returns undefined if nothing is at the path, which must be inside the cluster directory. */
export function ownerOf(place: Place, path: string): Owner | undefined {
  const inspector = new FileInspector(place.layout);
  const name = place.layout.nameOf(path);
  if (inspector.status(name) === undefined) return undefined;
  const { owner } = entryOf(place, inspector, name);
  // A concurrent command may have removed its file before the proof could read it.
  return owner === 'foreign' && inspector.status(name) === undefined ? undefined : owner;
}

/** Returns the id of the process that wrote the entry, if that is a temporary file of omnikv. */
export function writerOf({ name, role }: Entry): number | undefined {
  const digits = TEMPORARY.exec(name)?.[2] ?? /^run\/probe(\d+)\.sock$/.exec(name)?.[1];
  return role === undefined || digits === undefined ? undefined : Number(digits);
}

function entryOf({ features }: Place, inspector: FileInspector, name: string): Entry {
  const path = inspector.pathOf(name);
  const finalName = TEMPORARY.exec(name)?.[1] ?? name;
  const rules = [...RULES, ...features.flatMap(({ files }) => files ?? [])];
  const row = rules.find(({ pattern }) => pattern.test(finalName));
  if (row === undefined) return { path, name, owner: 'foreign', role: undefined, pid: undefined };
  if (finalName !== name) {
    const role = row.role === 'rescue' ? 'rescue' : 'runtime';
    return { path, name, owner: 'own', role, pid: undefined };
  }
  const digits = row.pattern.exec(name)!.groups?.pid;
  const pid = digits === undefined ? undefined : Number(digits);
  let owner: Owner | undefined;
  return {
    path,
    name,
    role: row.role,
    pid,
    get owner() {
      return (owner ??= row.proof(inspector, name, pid ?? 0));
    },
  };
}

/** Throws `OMNIKV_CLUSTER_EXISTS` if another program's file has one of these paths. */
export function requireNames(place: Place, paths: readonly string[]): void {
  const taken = findTaken(place, paths);
  if (taken !== undefined) throw nameTaken(taken);
}

export function findTaken(place: Place, paths: readonly string[]): string | undefined {
  return paths.find((path) => ownerOf(place, path) === 'foreign');
}

/** The paths that every directory with nodes needs. Any `config/nodeN.toml` would count as a node. */
export function clusterNames(place: Place): readonly string[] {
  const { layout } = place;
  const nodeFiles = listEntries(place, ['config']).filter(({ pid }) => pid !== undefined);
  return [
    layout.clusterFile,
    layout.foundingFile,
    layout.rescueMarkerFile,
    layout.cliLockFile,
    `${layout.cliLockFile}.json`,
    layout.linksFile,
    layout.socketPointerFile,
    layout.unusedFile,
    ...nodeFiles.map(({ path }) => path),
  ];
}

export function nodeNames(layout: ClusterLayout, pid: number): readonly string[] {
  return [
    layout.nodeConfigFile(pid),
    layout.nodeDataDirectory(pid),
    `${layout.nodeDataDirectory(pid)}.tmp`,
    `${layout.nodeDataDirectory(pid)}.members.json`,
    ...withRotated(layout.defaultLogFile(pid)),
    layout.runFile(pid),
    layout.spawnFile(pid),
    layout.failureFile(pid),
    layout.supervisorFile(pid),
    layout.starvedFile(pid),
    layout.verifyRequestFile(pid),
    join(layout.runDirectory, `node${pid}.sock`),
  ];
}

/** A log file with its rotated copy and the file for its process's standard error. */
export function withRotated(logFile: string): readonly string[] {
  return [logFile, `${logFile}.1`, crashFileOf(logFile)];
}
