/**
 * Finds out why a node is down, from its files in `run/` and the end of its log.
 *
 * Two files name a node's process: the spawn file, written by the command that spawns it, and the
 * run file, written by the node itself. `stop` and `crash` remove both. So if either file names a
 * process that no longer exists, the node exited without those commands.
 */

import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { resolve } from 'node:path';

import { forNode } from '../../base/advice/index.ts';
import type { NodeFailure } from '../../admin/nodes/managed-cluster.ts';
import {
  encodeRunDirectoryFile,
  failureFileOf,
  parseFailureFile,
  parseSpawnRecord,
  type SpawnRecord,
} from '../../config/run-file.ts';
import { adviceFor } from '../../base/errors.ts';
import { machine } from '../../base/platform/machine.ts';
import { crashFileOf } from '../../base/platform/node/file-logger.ts';
import { readIfThere, writeFileAtomically } from '../directory/cluster-files.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { exitCauseOf } from './exit-cause.ts';
import { forgetProcess, readRunFile } from './node-process.ts';

/** V8 prints a few kilobytes when it aborts. */
const TAIL_BYTES = 32 * 1024;

/**
 * Returns why a node is down, or undefined if it never ran or was stopped on purpose. Read-only.
 */
export async function findFailure(
  cluster: Cluster,
  pid: number,
  how?: string,
): Promise<NodeFailure | undefined> {
  const { fileSystem, layout } = cluster;
  const reported = readIfThere(fileSystem, layout.failureFile(pid), parseFailureFile);
  if (reported !== undefined) {
    const { code, message, suggestions, advice = suggestions } = reported;
    const given = advice.length === 0 ? [adviceFor(code)] : advice;
    return { code, message, suggestions: given.map((item) => forNode(item, pid)) };
  }
  const spawned = readIfThere(fileSystem, layout.spawnFile(pid), parseSpawnRecord);
  const runFile = readRunFile(cluster, pid);
  const process = runFile ?? spawned;
  // In a copy of a cluster directory, the files name the processes of the original.
  if (process === undefined || (await machine.processes.inspect(process)) !== undefined)
    return undefined;
  const record = spawned?.osPid === process.osPid ? spawned : undefined;
  const lines = record === undefined ? [] : readOutput(cluster, record);
  // An orderly stop removes the run file, and its last log line may be in another file by now.
  // Node.js begins its warnings, which prove no failure, with a parenthesis.
  const isSilent = lines.every((line) => line.startsWith('('));
  if (how === undefined && runFile === undefined && isSilent) return undefined;
  const [before, now] = [record?.oomKillCount, machine.oomKillCount()];
  return exitCauseOf({
    pid,
    how,
    lines,
    hasRebooted: process.bootId !== machine.processes.current().bootId,
    hasOomKills: before === undefined || now === undefined ? undefined : now > before,
  });
}

/**
 * Records why a process has just exited, for later commands, and removes its run and spawn files.
 * They stay if the reason cannot be written.
 */
export async function recordExit(
  cluster: Cluster,
  { pid, osPid }: { readonly pid: number; readonly osPid: number },
  how: string | undefined,
): Promise<NodeFailure | undefined> {
  const failure = await findFailure(cluster, pid, how);
  if (failure !== undefined) {
    const bytes = encodeRunDirectoryFile(failureFileOf(failure, failure.suggestions));
    try {
      writeFileAtomically(cluster.fileSystem, cluster.layout.failureFile(pid), bytes);
    } catch {
      // The disk may be full. Later commands can derive the same cause from the remaining files.
      return failure;
    }
  }
  forgetProcess(cluster, pid, osPid);
  return failure;
}

/**
 * Reads the last lines that the process wrote to its log, and then to its standard error. The log may
 * have been rotated since the spawn, so it is found by its inode.
 */
function readOutput({ layout }: Cluster, record: SpawnRecord): readonly string[] {
  const log = resolve(layout.directory, record.outputFile);
  const existing = (...paths: string[]) =>
    paths.flatMap((path) => {
      const status = statSync(path, { bigint: true, throwIfNoEntry: false });
      return status ? [{ path, inode: String(status.ino), size: Number(status.size) }] : [];
    });
  try {
    const logs = existing(`${log}.1`, log);
    const first = logs.findIndex(({ inode }) => inode === record.outputInode);
    const files = [...(first === -1 ? [] : logs.slice(first)), ...existing(crashFileOf(log))];
    return files.flatMap((file) => {
      const offset = file === logs[first] ? record.outputOffset : 0;
      return readLines(file.path, Math.max(offset, file.size - TAIL_BYTES));
    });
  } catch {
    return [];
  }
}

function readLines(path: string, offset: number): readonly string[] {
  const file = openSync(path, 'r');
  try {
    const bytes = Buffer.alloc(TAIL_BYTES);
    const text = bytes.toString('utf8', 0, readSync(file, bytes, 0, TAIL_BYTES, offset));
    return text.split('\n').filter((line) => line !== '');
  } finally {
    closeSync(file);
  }
}
