/**
 * The files in `run/` through which commands find the processes of the nodes (S5).
 *
 * A node's server process writes a run file, `run/nodeN.json`, which identifies its process by its
 * OS pid, start time and boot id, and its data by `dirId`. A reader checks all four before it
 * treats the process as this node. The parsers never throw: a damaged file reads as absent.
 */

import * as z from 'zod/mini';

import {
  PLAIN_ACTIONS,
  renderAll,
  SUPERVISORS,
  type Advice,
  type Audience,
  type Supervision,
} from '../base/advice/index.ts';
import { parseJson } from '../base/json.ts';
import { describeError, EXIT, isErrorId, type ErrorId } from '../base/errors.ts';

const ON_NODES = [
  ...(['start', 'recover', 'stop', 'restart'] as const),
  ...(['replaceNode', 'replaceLostData', 'showLogs', 'verifyFiles'] as const),
];

/** The actions that an error can carry. A reader shows the stored text instead of any other. */
const ACTION = z.union([
  z.object({
    kind: z.literal('command'),
    words: z.array(z.string()),
    isElsewhere: z.optional(z.boolean()),
  }),
  z.object({ kind: z.literal('launch'), words: z.array(z.string()) }),
  z.object({ kind: z.enum(ON_NODES), pids: z.array(z.int()) }),
  z.object({ kind: z.enum(PLAIN_ACTIONS) }),
  z.object({ kind: z.literal('restoreArchive'), location: z.string() }),
  z.object({ kind: z.literal('makePrivate'), path: z.string() }),
  z.object({ kind: z.literal('ignoreSuccessor'), clusterId: z.string() }),
]);

/** Advice that another process has stored, so that its reader can word it for the user. */
const ADVICE: z.ZodMiniType<Advice> = z.union([
  z.string(),
  ACTION,
  z.object({ kind: z.literal('sentence'), parts: z.array(z.union([z.string(), ACTION])) }),
]);

const COUNT = z.int().check(z.gte(0));
const PID = z.int().check(z.gte(1));
const TEXT = z.catch(z.string(), '');

/** The fields of a `ProcessIdentity`. */
export const PROCESS = z.object({
  // Signalling OS pid 0 or 1 would hit our own process group or init.
  osPid: z.int().check(z.gte(2)),
  startTime: COUNT,
  bootId: z.string(),
});

const SPAWN_FILE = z.object({ pid: PID, ...PROCESS.shape });

const SPAWN_RECORD = z.extend(SPAWN_FILE, {
  /** The file that receives the node's standard error, its inode, and its size before the spawn. */
  outputFile: TEXT,
  outputInode: TEXT,
  outputOffset: z.catch(COUNT, 0),
  oomKillCount: z.catch(z.optional(COUNT), undefined),
});

const RUN_FILE = z.extend(SPAWN_FILE, {
  /** A node in a container is process 1. */
  osPid: z.int().check(z.gte(1)),
  /** 32 hex digits, from the IDENTITY file in the data directory. */
  dirId: z.string(),
  /** The `dev:inode` of the data directory, which differs in a copy of the cluster. */
  dataIdentity: TEXT,
  /** An ISO 8601 timestamp, for display only. */
  startedAt: TEXT,
  version: TEXT,
  /** The `digest` of the `NodeConfig` that the node was started with. */
  configDigest: TEXT,
  /** The TCP ports in that configuration. */
  ports: z.catch(z.array(COUNT), []),
  /** Always true. Only the `rescue` of 0.11.0 reads it, and rejects a running node without it. */
  stopsForRescue: z.catch(z.optional(z.boolean()), undefined),
  /** Whether the process outlives a node that stops for `omnikv rescue`. */
  restartsInPlace: z.catch(z.optional(z.boolean()), undefined),
});

export const FAILURE_FILE = z.object({
  code: z.custom<ErrorId>((code) => typeof code === 'string' && isErrorId(code)),
  message: TEXT,
  exit: z.catch(z.number(), EXIT.failed),
  suggestions: z.catch(z.array(TEXT), []),
  advice: z.catch(z.optional(z.array(ADVICE)), undefined),
});

const SUPERVISOR_FILE = z.object({
  supervisor: z.enum(SUPERVISORS),
  // The name becomes a word of commands that the user is advised to run.
  name: z.string().check(z.regex(/^[\w@.-]+$/)),
  namespace: z.catch(z.optional(z.string().check(z.regex(/^[a-z0-9-]+$/))), undefined),
  containerId: z.catch(z.optional(z.string().check(z.regex(/^[0-9a-f]+$/))), undefined),
  hasMembers: z.catch(z.boolean(), false),
  pid: PID,
});

/** Identifies a node's process from its spawn until the node writes its own run file. */
export type SpawnFile = Readonly<z.infer<typeof SPAWN_FILE>>;
/** What the spawning command also records, so that a later command can tell why the node died. */
export type SpawnRecord = Readonly<z.infer<typeof SPAWN_RECORD>>;
export type RunFile = Readonly<z.infer<typeof RUN_FILE>>;

/** Why a node exited. Either the node or the command that saw it die writes this file. */
export interface FailureFile {
  readonly code: ErrorId;
  readonly message: string;
  readonly exit: number;
  /** The advice as text, for a reader that cannot parse the `advice` of another release. */
  readonly suggestions: readonly string[];
  readonly advice?: readonly Advice[] | undefined;
}

/** `audience` decides the text of the suggestions. A later command words the advice for its own. */
export function failureFileOf(
  { code, message }: Pick<FailureFile, 'code' | 'message'>,
  advice: readonly Advice[],
  audience?: Audience,
): FailureFile {
  const { exit } = describeError(code);
  return { code, message, exit, suggestions: renderAll(advice, audience), advice };
}

export function encodeRunDirectoryFile(
  file: RunFile | SpawnFile | FailureFile | Supervision,
): Uint8Array {
  return new TextEncoder().encode(`${JSON.stringify(file, null, 2)}\n`);
}

export function parseRunFile(bytes: Uint8Array): RunFile | undefined {
  return RUN_FILE.safeParse(parseJson(bytes)).data;
}

export function parseSpawnFile(bytes: Uint8Array): SpawnFile | undefined {
  return SPAWN_FILE.safeParse(parseJson(bytes)).data;
}

/** Files of earlier versions have only the fields of `SpawnFile`. */
export function parseSpawnRecord(bytes: Uint8Array): SpawnRecord | undefined {
  return SPAWN_RECORD.safeParse(parseJson(bytes)).data;
}

export function parseFailureFile(bytes: Uint8Array): FailureFile | undefined {
  return FAILURE_FILE.safeParse(parseJson(bytes)).data;
}

export function parseSupervisorFile(bytes: Uint8Array): Supervision | undefined {
  return SUPERVISOR_FILE.safeParse(parseJson(bytes)).data;
}
