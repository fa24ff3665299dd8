/**
 * The files in `run/` through which commands find the processes of the nodes (S5).
 *
 * A node's server process writes a run file, `run/nodeN.json`, which identifies its process by its
 * OS pid, start time and boot id, and its data by `dirId`. A reader checks all four before it
 * treats the process as this node. The parsers never throw: a damaged file reads as absent.
 */

import { EXIT, isErrorId } from '../../base/errors.js';
import type { ErrorId } from '../../base/errors.js';
import type { ProcessIdentity } from '../platform/ports/processes.js';
import { SUPERVISORS, type Supervision } from '../../base/supervision.js';

/** Identifies a node's process from its spawn until the node writes its own run file. */
export interface SpawnFile {
  readonly pid: number;
  readonly osPid: number;
  /** The process's start time. The unit depends on the platform that produced `bootId`. */
  readonly startTime: number;
  readonly bootId: string;
}

/** What the spawning command also records, so that a later command can tell why the node died. */
export interface SpawnRecord extends SpawnFile {
  /** The file that receives the node's standard error, its inode, and its size before the spawn. */
  readonly outputFile: string;
  readonly outputInode: string;
  readonly outputOffset: number;
  readonly oomKillCount: number | undefined;
}

export interface RunFile extends SpawnFile {
  /** 32 hex digits, from the IDENTITY file in the data directory. */
  readonly dirId: string;
  /** The `dev:inode` of the data directory, which differs in a copy of the cluster. */
  readonly dataIdentity: string;
  /** An ISO 8601 timestamp, for display only. */
  readonly startedAt: string;
  readonly version: string;
  /** The `digest` of the `NodeConfig` that the node was started with. */
  readonly configDigest: string;
}

/** Why a node exited. Either the node or the command that saw it die writes this file. */
export interface FailureFile {
  readonly code: ErrorId;
  readonly message: string;
  readonly exit: number;
  readonly suggestions: readonly string[];
}

export function encodeRunDirectoryFile(
  file: RunFile | SpawnFile | FailureFile | Supervision,
): Uint8Array {
  return new TextEncoder().encode(`${JSON.stringify(file, null, 2)}\n`);
}

export function parseRunFile(bytes: Uint8Array): RunFile | undefined {
  const fields = parseObject(bytes);
  const spawned = fields === undefined ? undefined : readProcess(fields);
  if (fields === undefined || spawned === undefined) return undefined;
  if (typeof fields.dirId !== 'string') return undefined;
  return {
    ...spawned,
    dirId: fields.dirId,
    dataIdentity: text(fields.dataIdentity),
    startedAt: text(fields.startedAt),
    version: text(fields.version),
    configDigest: text(fields.configDigest),
  };
}

export function parseSpawnFile(bytes: Uint8Array): SpawnFile | undefined {
  const fields = parseObject(bytes);
  return fields === undefined ? undefined : readProcess(fields);
}

/** Files of earlier versions have only the fields of `SpawnFile`. */
export function parseSpawnRecord(bytes: Uint8Array): SpawnRecord | undefined {
  const fields = parseObject(bytes);
  const spawned = fields === undefined ? undefined : readProcess(fields);
  if (fields === undefined || spawned === undefined) return undefined;
  const { outputOffset, oomKillCount } = fields;
  return {
    ...spawned,
    outputFile: text(fields.outputFile),
    outputInode: text(fields.outputInode),
    outputOffset: isNumber(outputOffset, 0) ? outputOffset : 0,
    oomKillCount: isNumber(oomKillCount, 0) ? oomKillCount : undefined,
  };
}

export function parseFailureFile(bytes: Uint8Array): FailureFile | undefined {
  const fields = parseObject(bytes);
  const code = fields?.code;
  if (fields === undefined || typeof code !== 'string' || !isErrorId(code)) return undefined;
  const exit = fields.exit;
  const suggestions = fields.suggestions;
  return {
    code,
    message: text(fields.message),
    exit: typeof exit === 'number' ? exit : EXIT.failed,
    suggestions: Array.isArray(suggestions) ? suggestions.map(text) : [],
  };
}

export function parseSupervisorFile(bytes: Uint8Array): Supervision | undefined {
  const { supervisor: kind, name, hasMembers, pid } = parseObject(bytes) ?? {};
  const supervisor = SUPERVISORS.find((each) => each === kind);
  // The name becomes a word of commands that the user is advised to run.
  if (supervisor === undefined || !/^[\w@.-]+$/.test(text(name)) || !isNumber(pid, 1))
    return undefined;
  return { supervisor, name: text(name), hasMembers: hasMembers === true, pid };
}

function readProcess(fields: Readonly<Record<string, unknown>>): SpawnFile | undefined {
  const { pid } = fields;
  const identity = readProcessIdentity(fields);
  return isNumber(pid, 1) && identity !== undefined ? { pid, ...identity } : undefined;
}

export function readProcessIdentity(
  fields: Readonly<Record<string, unknown>>,
): ProcessIdentity | undefined {
  const { osPid, startTime, bootId } = fields;
  // Signalling OS pid 0 or 1 would hit our own process group or init.
  if (!isNumber(osPid, 2) || !isNumber(startTime, 0)) return undefined;
  return typeof bootId === 'string' ? { osPid, startTime, bootId } : undefined;
}

function isNumber(value: unknown, min: number): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= min;
}

function text(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

export function parseObject(bytes: Uint8Array): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(new TextDecoder().decode(bytes));
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
    return value as Record<string, unknown>;
  } catch {
    return undefined;
  }
}
