/**
 * The process table on Linux, read from /proc.
 *
 * A start time is field 22 of /proc/PID/stat, in clock ticks since boot. The boot id changes each
 * time the machine boots.
 */

import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { isAbsolute } from 'node:path';

import { nodeFileSystem } from '../node/node-file-system.ts';
import type {
  LivingProcess,
  NodeCommand,
  ProcessIdentity,
  ProcessTable,
} from '../ports/processes.ts';
import { isRunCommand } from '../ports/run-command.ts';

const UNKNOWN_BOOT_ID = 'unknown';

/** The kernel's task flags PF_EXITING and PF_SIGNALED, in field 9 of /proc/PID/stat. */
const EXIT_FLAGS = 0x4 | 0x400;
/** SIGKILL among the pending signals, in field 31. The kernel sets it for every fatal signal. */
const SIGKILL_BIT = 1 << 8;

export interface ProcessStat {
  /** The state letter from proc(5), such as R, S, D, T or Z. */
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly startTime: number;
  readonly isExiting: boolean;
}

export const linuxProcesses: ProcessTable = {
  current() {
    return identify(process.pid);
  },

  spawned: identify,

  inspect(identity) {
    return Promise.resolve(inspectNow(identity));
  },

  nodeOf(osPid) {
    return Promise.resolve(readNode(osPid));
  },

  nodes() {
    const osPids = readdirSync('/proc').map(Number).filter(Number.isSafeInteger);
    return Promise.resolve(osPids.flatMap((osPid) => readNode(osPid) ?? []));
  },
};

/** Undefined if there is no such process. */
export function readProcessStat(osPid: number): ProcessStat | undefined {
  let text: string;
  try {
    text = readFileSync(`/proc/${osPid}/stat`, 'latin1');
  } catch (error) {
    if (isGone(error)) return undefined;
    throw error;
  }
  return parseProcessStat(text);
}

/** Counts fields from the last `)`, because the parenthesised command name may contain anything. */
export function parseProcessStat(text: string): ProcessStat | undefined {
  const fields = text
    .slice(text.lastIndexOf(')') + 1)
    .trim()
    .split(' ');
  const state = fields[0];
  const startTime = Number(fields[19]);
  if (state === undefined || !Number.isSafeInteger(startTime)) return undefined;
  const isExiting = ((Number(fields[6]) & EXIT_FLAGS) | (Number(fields[28]) & SIGKILL_BIT)) !== 0;
  return {
    state,
    parent: Number(fields[1]),
    group: Number(fields[2]),
    session: Number(fields[3]),
    startTime,
    isExiting,
  };
}

/** A /proc that is mounted with `subset=pid` has no /proc/sys. */
function readBootId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'EACCES') return UNKNOWN_BOOT_ID;
    throw error;
  }
}

/**
 * If the boot id is unknown, now or when the identity was recorded, the pid and the start time
 * alone identify a process.
 */
function isOfThisBoot({ bootId }: ProcessIdentity): boolean {
  const ours = readBootId();
  return bootId === ours || bootId === UNKNOWN_BOOT_ID || ours === UNKNOWN_BOOT_ID;
}

/** A process that has already exited gets start time 0, which matches no live process. */
function identify(osPid: number): ProcessIdentity {
  return { osPid, startTime: readProcessStat(osPid)?.startTime ?? 0, bootId: readBootId() };
}

function inspectNow(identity: ProcessIdentity): LivingProcess | undefined {
  if (!isOfThisBoot(identity)) return undefined;
  const stat = readProcessStat(identity.osPid);
  if (stat?.startTime !== identity.startTime || stat.state === 'X') return undefined;
  // The main thread can be a zombie while other threads still hold files and sockets.
  if (stat.state === 'Z' && countThreads(identity.osPid) <= 1) return undefined;
  const { state, group, isExiting } = stat;
  const nodePid = numberIn(readCommand(identity.osPid));
  return { isStopped: state === 'T' || state === 't', isExiting, group, nodePid };
}

function countThreads(osPid: number): number {
  try {
    return readdirSync(`/proc/${osPid}/task`).length;
  } catch {
    return 0;
  }
}

function readNode(osPid: number): NodeCommand | undefined {
  if (numberIn(readCommand(osPid)) === undefined) return undefined;
  // Read the identity before the command line. If the pid is reused afterwards, the start time
  // differs and the new process is never signalled.
  const identity = identify(osPid);
  const words = readCommand(osPid);
  const pid = numberIn(words);
  const workingDirectory = `/proc/${osPid}/cwd`;
  // `omnikv run` changes into its cluster directory, however that was named.
  const directory = pid === 'any' ? targetOf(workingDirectory) : wordAfter(words, '--dir');
  if (directory === undefined || pid === undefined) return undefined;
  return {
    identity,
    pid,
    isSpawned: words.includes('--place'),
    directory: isAbsolute(directory)
      ? unlessPrivate(osPid, directory)
      : `${workingDirectory}/${directory}`,
    place: {
      identity: identityOf(workingDirectory),
      isCluster: identityOf(`${workingDirectory}/config/cluster.toml`) !== undefined,
    },
  };
}

/** In a container, a path names another directory than it does here. */
function unlessPrivate(osPid: number, path: string): string | undefined {
  const theirs = identityOf(`/proc/${osPid}/root${path}`);
  return theirs === undefined || theirs === identityOf(path) ? path : undefined;
}

function targetOf(link: string): string | undefined {
  try {
    return readlinkSync(link);
  } catch {
    // The process belongs to another user, or has just ended.
    return undefined;
  }
}

function numberIn(words: readonly string[]): number | 'any' | undefined {
  if (isRunCommand(words.filter((word) => word !== '').join(' '))) return 'any';
  const pid = Number(wordAfter(words, '--node'));
  return Number.isSafeInteger(pid) ? pid : undefined;
}

function wordAfter(words: readonly string[], name: string): string | undefined {
  const at = words.indexOf(name);
  return at === -1 ? undefined : words[at + 1];
}

/** Returns the command line, or an empty list if it cannot be read. */
function readCommand(osPid: number): readonly string[] {
  try {
    return readFileSync(`/proc/${osPid}/cmdline`, 'utf8').split('\0');
  } catch {
    return [];
  }
}

function identityOf(path: string): string | undefined {
  try {
    return nodeFileSystem.status(path)?.identity;
  } catch {
    // The process belongs to another user, or has just ended.
    return undefined;
  }
}

function isGone(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException).code;
  return code === 'ENOENT' || code === 'ESRCH';
}
