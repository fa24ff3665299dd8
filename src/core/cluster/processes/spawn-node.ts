/**
 * Starts the process of one node (S4).
 *
 * Detached in a process group of its own, with the node's log as its output, so that it survives
 * the command and its terminal; in the foreground with an IPC channel in addition, whose end is the
 * node's end. The caller holds the cluster's lock.
 */

import { spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync } from 'node:fs';
import { dirname, relative } from 'node:path';

import { encodeRunDirectoryFile, type SpawnRecord } from '../../config/run-file.js';
import { OmnikvError } from '../../errors.js';
import { packagePath } from '../../package-path.js';
import { machine } from '../../platform/machine.js';
import type { ProcessIdentity } from '../../platform/ports/processes.js';
import {
  ensureDirectory,
  removeIfThere,
  writeFileAtomically,
  writing,
} from '../directory/cluster-files.js';
import type { Cluster } from '../directory/find-cluster.js';

/** docs/benchmark.md has the figures, under "Memory". */
export const NODE_ARGUMENTS = [
  // V8 would let the young generation grow to 2 × 16 MB, and not give that back.
  '--max-semi-space-size=8',
  // Buffers count towards this limit. Left to V8 it is so low that large values cause several full collections a second.
  '--initial-old-space-size=64',
  // One thread compiles, and the event loop collects young garbage without waiting for it (S14).
  '--v8-pool-size=1',
  '--no-parallel-scavenge',
  // V8 takes the rows of a chunk for long-lived, and each young collection then copies what the dead ones point to (R8).
  '--no-allocation-site-pretenuring',
];
/** One arena of malloc takes less memory than one for each thread. */
const NODE_ENVIRONMENT = { MALLOC_ARENA_MAX: '1' };
/**
 * All that a node takes over from the command's environment, besides OMNIKV_…; some builds of Node do
 * not load without LD_LIBRARY_PATH. What is left out was meant for the command, and would change a
 * node for as long as it lives: NODE_OPTIONS=--inspect opens a port, and an LD_PRELOAD may turn syncs
 * off (eatmydata).
 */
const INHERITED = new Set([
  ...['PATH', 'HOME', 'LANG', 'TZ', 'TMPDIR', 'XDG_RUNTIME_DIR', 'LD_LIBRARY_PATH'],
]);

export interface SpawnNodeOptions {
  readonly pid: number;
  /** Absolute. */
  readonly loggerFile: string;
  readonly purpose: 'start' | 'recover';
  readonly channel: 'none' | 'ipc';
}

export interface SpawnedNode {
  readonly pid: number;
  readonly identity: ProcessIdentity;
  /** Resolves when the process has ended; never rejects. "exit status 65", "SIGKILL". */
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

function nodeEnvironment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) => INHERITED.has(name) || name.startsWith('OMNIKV_'),
  );
  return {
    ...Object.fromEntries(inherited),
    ...NODE_ENVIRONMENT,
    // What is meant for the nodes says so: a larger heap, for example.
    NODE_OPTIONS: process.env.OMNIKV_NODE_OPTIONS,
    // Node hands this one on to every child whose environment does not name it.
    NODE_V8_COVERAGE: undefined,
  };
}

function argumentsOf(cluster: Cluster, options: SpawnNodeOptions): string[] {
  const entry = cluster.environment.serverEntry ?? packagePath('dist/core/server/main.bundle.cjs');
  const words = [...NODE_ARGUMENTS, entry];
  words.push('--dir', cluster.layout.directory, '--node', String(options.pid));
  // Identifies the directory even after a move: not every system tells the working directory of a
  // process.
  words.push('--place', cluster.layout.identity ?? '');
  if (options.purpose === 'recover') words.push('--recover');
  if (options.channel === 'ipc') words.push('--ipc');
  return words;
}
