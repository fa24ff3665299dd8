/**
 * Spawns the process of one node (S4). The caller must hold the cluster's command lock
 * (`run/cli.lock`).
 *
 * The process is detached into its own process group and writes its output to the node's log, so it
 * outlives the command and the terminal. In the foreground it also gets an IPC channel, and exits
 * when that channel closes.
 */

import { spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync } from 'node:fs';
import { dirname, relative } from 'node:path';

import { encodeRunDirectoryFile, type SpawnRecord } from '../../../io/config/run-file.js';
import { OmnikvError } from '../../../base/errors.js';
import { packagePath } from '../../../base/package-path.js';
import { machine } from '../../../io/platform/machine.js';
import { readProcessMemory } from '../../../io/platform/node/memory-limits.js';
import type { ProcessIdentity } from '../../../io/platform/ports/processes.js';
import {
  ensureDirectory,
  removeIfThere,
  writeFileAtomically,
  writing,
} from '../directory/cluster-files.js';
import type { Cluster } from '../directory/find-cluster.js';

/**
 * The V8 flags that divide the thresholds of both optimising compilers by four. Node exits on an
 * unknown flag, so only versions that are known to have them get them.
 */
export function tieringArguments(version = process.versions.node): string[] {
  const major = Number.parseInt(version, 10);
  if (major < 24 || major > 26) return [];
  return ['--invocation-count-for-maglev=100', '--invocation-count-for-turbofan=750'];
}

/** The V8 flags of a spawned node. `npm run bench -- sizing` measures their effect. */
export const NODE_ARGUMENTS = [
  // By default, V8 grows the young generation to 2 × 16 MB and does not release that memory.
  '--max-semi-space-size=8',
  // Buffers count towards this limit. With V8's low default, large values cause several full
  // garbage collections per second.
  '--initial-old-space-size=64',
  // Use one background thread for compilation, and do not let young-generation collections on the
  // event loop wait for that thread (S14).
  '--v8-pool-size=1',
  '--no-parallel-scavenge',
  // V8 would allocate the key-value records of a snapshot chunk in the old generation. Each young
  // collection would then copy the objects that dead records still point to, and stall the event
  // loop (R8).
  '--no-allocation-site-pretenuring',
  // Most of a node's code runs once per batch, which V8 would optimise only after some hundred
  // thousand writes. This flag divides the threshold by four. Later versions have other flags for that.
  ...(process.versions.node.startsWith('20.') ? ['--interrupt-budget=16000'] : tieringArguments()),
];
/** A single malloc arena uses less memory than one arena per thread. */
const NODE_ENVIRONMENT = { MALLOC_ARENA_MAX: '1' };
/**
 * The only environment variables that a spawned node or Redis gateway inherits, besides `OMNIKV_*`
 * (except SECRETS). Some builds of Node.js need LD_LIBRARY_PATH to start. Other variables are meant
 * for the command and could affect the process for its whole life: NODE_OPTIONS=--inspect opens a
 * port, and LD_PRELOAD can disable syncs (eatmydata).
 */
const INHERITED = new Set([
  'PATH',
  'HOME',
  'LANG',
  'TZ',
  'TMPDIR',
  'XDG_RUNTIME_DIR',
  'LD_LIBRARY_PATH',
]);

export interface SpawnNodeOptions {
  readonly pid: number;
  /** An absolute path. */
  readonly loggerFile: string;
  readonly purpose: 'start' | 'recover';
  readonly channel: 'none' | 'ipc';
}

export interface SpawnedNode {
  readonly pid: number;
  readonly identity: ProcessIdentity;
  /** Resolves to "exit status 65", "SIGKILL" or similar when the process exits. Never rejects. */
  readonly ended: Promise<string>;
}

export async function spawnNode(cluster: Cluster, options: SpawnNodeOptions): Promise<SpawnedNode> {
  const { fileSystem, layout } = cluster;
  const { pid, loggerFile } = options;
  removeIfThere(fileSystem, layout.failureFile(pid));
  removeIfThere(fileSystem, layout.runFile(pid));
  ensureDirectory(fileSystem, dirname(loggerFile));
  const output = writing(loggerFile, () => openSync(loggerFile, 'a', 0o600));
  try {
    const isForeground = options.channel === 'ipc';
    const { ino, size } = fstatSync(output, { bigint: true });
    const oomKillCount = machine.oomKillCount();
    // execa would fail in a jsdom test environment, whose AbortSignal is not Node's.
    const child = spawn(process.execPath, argumentsOf(cluster, options), {
      cwd: layout.directory,
      env: nodeEnvironment(),
      detached: true,
      stdio: ['ignore', output, output, ...(isForeground ? ['ipc' as const] : [])],
    });
    const ended = new Promise<string>((resolve) => {
      child.on('error', (error) => resolve(error.message));
      child.on('exit', (status, signal) => resolve(signal ?? `exit status ${String(status)}`));
    });
    if (child.pid === undefined) {
      throw new OmnikvError('OMNIKV_IO', `node ${pid} cannot be started: ${await ended}`, {
        suggestions: [
          'Check the free memory and the limit on processes (ulimit -u), then try again.',
        ],
      });
    }
    if (!isForeground) child.unref();
    const identity = machine.processes.spawned(child.pid);
    const record: SpawnRecord = {
      pid,
      ...identity,
      outputFile: relative(layout.directory, loggerFile),
      outputInode: String(ino),
      outputOffset: Number(size),
      oomKillCount,
    };
    writeFileAtomically(fileSystem, layout.spawnFile(pid), encodeRunDirectoryFile(record));
    return {
      pid,
      identity,
      get ended() {
        // Without a reference, the command could exit while it waits for this promise.
        child.ref();
        return ended;
      },
    };
  } finally {
    closeSync(output);
  }
}

/** A spawned node needs neither of these, and a spawned gateway gets its password over IPC. */
const SECRETS: ReadonlySet<string> = new Set(['OMNIKV_REDIS_PASSWORD', 'OMNIKV_TOKEN']);

export function nodeEnvironment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) => INHERITED.has(name) || (name.startsWith('OMNIKV_') && !SECRETS.has(name)),
  );
  return {
    ...Object.fromEntries(inherited),
    ...NODE_ENVIRONMENT,
    // Options for the nodes, such as a larger heap, have their own variable.
    NODE_OPTIONS: process.env.OMNIKV_NODE_OPTIONS,
    // The child closes these descriptors (S10).
    OMNIKV_INHERITED_FILES: machine.inheritableFiles().join() || undefined,
    // Node.js passes this variable to every child unless the child's environment lists it.
    NODE_V8_COVERAGE: undefined,
  };
}

/** The path of the program that a node runs. */
export function serverEntryOf({ environment }: Cluster): string {
  return environment.serverEntry ?? packagePath('dist/core/server/main.bundle.cjs');
}

/** Node limits the heap to 4 GB or less on any machine, but large collections and values are stored there. */
export function heapArguments(
  nodeCount: number,
  { heapBytes, machineBytes } = readProcessMemory(),
  nodeOptions = process.env.OMNIKV_NODE_OPTIONS ?? '',
): string[] {
  const shareBytes = machineBytes / Math.max(1, nodeCount);
  // An argument would override the user's option.
  if (shareBytes <= heapBytes || /--max[-_](old[-_]space|heap)[-_]size/.test(nodeOptions))
    return [];
  return [`--max-old-space-size=${Math.floor(shareBytes / 2 ** 20)}`];
}

function argumentsOf(cluster: Cluster, options: SpawnNodeOptions): string[] {
  const words = [...NODE_ARGUMENTS, ...heapArguments(cluster.pids.length), serverEntryOf(cluster)];
  words.push('--dir', cluster.layout.directory, '--node', String(options.pid));
  // This identifies the directory even after a move. Not every platform reveals the working
  // directory of a process.
  words.push('--place', cluster.layout.identity ?? '');
  if (options.purpose === 'recover') words.push('--recover');
  if (options.channel === 'ipc') words.push('--ipc');
  return words;
}
