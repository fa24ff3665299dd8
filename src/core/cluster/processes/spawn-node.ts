/**
 * Spawns the process of one node (S4). The caller must hold the cluster's command lock
 * (`run/cli.lock`).
 *
 * The process is detached into its own process group and writes its output to the node's log, so it
 * outlives the command and the terminal. In the foreground it also gets an IPC channel, and exits
 * when that channel closes.
 */

import { closeSync, fstatSync, openSync } from 'node:fs';
import { dirname, relative } from 'node:path';

import { encodeRunDirectoryFile, type SpawnRecord } from '../../config/run-file.ts';
import { OmnikvError } from '../../base/errors.ts';
import {
  compileCacheDirectory,
  findProgram,
  packageVariables,
  type OwnProgram,
} from '../../base/platform/programs/own-programs.ts';
import { machine } from '../../base/platform/machine.ts';
import { openCrashFile } from '../../base/platform/node/file-logger.ts';
import { flagsFor, MALLOC_ENVIRONMENT } from '../../base/platform/memory/start-flags.ts';
import type { ProcessIdentity } from '../../base/platform/ports/processes.ts';
import {
  ensureDirectory,
  removeIfThere,
  writeFileAtomically,
  writing,
} from '../directory/cluster-files.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { refreshIgnoreFiles } from '../directory/ignore-files.ts';
import { loadSpawner, type Detached } from './spawn-detached.ts';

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
  'NODE_DISABLE_COMPILE_CACHE',
]);

export interface SpawnNodeOptions {
  readonly pid: number;
  /** An absolute path. */
  readonly loggerFile: string;
  readonly purpose: 'start' | 'recover';
  readonly channel: 'none' | 'ipc';
}

export interface SpawnedNode extends Pick<Detached, 'ended'> {
  readonly pid: number;
  readonly identity: ProcessIdentity;
}

export async function spawnNode(cluster: Cluster, options: SpawnNodeOptions): Promise<SpawnedNode> {
  const { fileSystem, layout } = cluster;
  const { pid, loggerFile } = options;
  const spawn = await loadSpawner();
  const server = await findServer(cluster);
  // The project may have gained its package.json or an ignore file since the cluster was created.
  refreshIgnoreFiles(cluster);
  removeIfThere(fileSystem, layout.failureFile(pid));
  removeIfThere(fileSystem, layout.runFile(pid));
  const output = openLogFile(cluster, loggerFile);
  const errors = openCrashFile(loggerFile, output);
  try {
    const isForeground = options.channel === 'ipc';
    const { ino, size } = fstatSync(output, { bigint: true });
    const oomKillCount = machine.oomKillCount();
    const { child, ended } = spawn(server.node, argumentsOf(server, cluster, options), {
      cwd: layout.directory,
      env: nodeEnvironment(),
      stdio: ['ignore', output, errors, ...(isForeground ? ['ipc' as const] : [])],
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
    for (const file of new Set([output, errors])) closeSync(file);
  }
}

/** Throws `OMNIKV_IO` or `OMNIKV_DISK_FULL` if a node could not append to this file. */
export function createLogFile(cluster: Cluster, path: string): void {
  closeSync(openLogFile(cluster, path));
}

function openLogFile({ fileSystem }: Cluster, path: string): number {
  ensureDirectory(fileSystem, dirname(path));
  return writing(path, () => openSync(path, 'a', 0o600));
}

/** A spawned node needs neither of these, and a spawned gateway gets its password over IPC. */
const SECRETS: ReadonlySet<string> = new Set(['OMNIKV_REDIS_PASSWORD', 'OMNIKV_TOKEN']);

export function nodeEnvironment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) => INHERITED.has(name) || (name.startsWith('OMNIKV_') && !SECRETS.has(name)),
  );
  return {
    ...Object.fromEntries(inherited),
    ...MALLOC_ENVIRONMENT,
    ...packageVariables(),
    // Options for the nodes, such as a larger heap, have their own variable.
    NODE_OPTIONS: process.env.OMNIKV_NODE_OPTIONS,
    NODE_COMPILE_CACHE: compileCacheDirectory(),
    // The child closes these descriptors (S10).
    OMNIKV_INHERITED_FILES: machine.inheritableFiles().join() || undefined,
    // Node.js passes this variable to every child unless the child's environment lists it.
    NODE_V8_COVERAGE: undefined,
  };
}

/** Finds the program that a node runs. */
export function findServer({ environment }: Cluster): Promise<OwnProgram> {
  return findProgram(environment.serverEntry ?? 'dist/core/server/main.bundle.cjs');
}

function argumentsOf(
  { script, version }: OwnProgram,
  cluster: Cluster,
  options: SpawnNodeOptions,
): string[] {
  const words = [...flagsFor('node', process.env.OMNIKV_NODE_OPTIONS, { version }), script];
  words.push('--dir', cluster.layout.directory, '--node', String(options.pid));
  // This identifies the directory even after a move. Not every platform reveals the working
  // directory of a process.
  words.push('--place', cluster.layout.identity ?? '');
  if (options.purpose === 'recover') words.push('--recover');
  if (options.channel === 'ipc') words.push('--ipc');
  return words;
}
