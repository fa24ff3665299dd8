/**
 * Finds what would keep nodes from starting, without changing anything, so that `restart` can fail
 * before it stops one. Each check mirrors a step of the launch or of the node's own start.
 */

import { accessSync, constants, statSync } from 'node:fs';
import { dirname } from 'node:path';

import { advice, restartNodes } from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import { DEFAULT_START_TIMEOUT_MS, MIN_OPEN_FILES } from '../../base/limits.ts';
import { machine } from '../../base/platform/machine.ts';
import { requireLinkTarget, writing } from '../directory/cluster-files.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import {
  configuredPorts,
  describePort,
  portConflict,
  wasSupervised,
  type NodePort,
} from '../directory/node-ports.ts';
import { cannotStart, dataError, inspectReadable } from './launch-nodes.ts';
import { isLive, type NodeProcess } from './node-process.ts';
import { findServer, nodeEnvironment } from './spawn-node.ts';
import { combineFailures, type StartFailure } from './start-failures.ts';
import type { NodeConfig } from '../../config/node-config.ts';

type Processes = ReadonlyMap<number, NodeProcess>;

/**
 * Throws the error with which a start would fail. `steps` lists the nodes that restart together, in
 * their order, and their files must be valid. Supervised nodes are not checked, because they start
 * with other flags and limits than this command has.
 */
export async function requireStartable(
  cluster: Cluster,
  steps: readonly (readonly number[])[],
): Promise<void> {
  const nodes = await inspectReadable(cluster);
  const processes: Processes = new Map(nodes.map(({ pid, process }) => [pid, process]));
  const isDown = (pid: number): boolean => processes.get(pid)?.kind === 'down';
  const pids = steps.flat().filter((pid) => !wasSupervised(cluster, pid));
  // If no node would stop, the start itself reports the obstacles, and starts the other nodes.
  if (pids.every(isDown)) return;
  await requireProgram(cluster);
  const users = cluster.pids.filter((pid) => pids.includes(pid) || !isDown(pid));
  const ports = await configuredPorts(cluster, users);
  const failures: StartFailure[] = [];
  for (const pid of pids) {
    const stopped = steps.slice(0, 1 + steps.findIndex((step) => step.includes(pid))).flat();
    const known = dataError(cluster, pid) ?? portConflict(cluster, pid, ports);
    if (known !== undefined) {
      failures.push({ pid, error: known });
      continue;
    }
    try {
      const config = await requireFiles(cluster, pid, { isDown: isDown(pid) });
      const needed = ports
        .filter((port) => port.pid === pid)
        .filter((port) => !stopped.some((other) => mayHold(processes.get(other), port)))
        .map((port) => ({ endpoint: port.endpoint, setting: describePort(port) }));
      const start = { pid, hasNetwork: config.network !== undefined, ports: needed };
      for (const feature of cluster.features) await feature.requireStartable?.(cluster, start);
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      failures.push({ pid, error: cannotStart(pid, error) });
    }
  }
  if (failures.length === 0) return;
  const others = pids.filter((pid) => !failures.some((failure) => failure.pid === pid));
  const onlyOthers = advice`To restart only the other nodes: ${restartNodes(...others)}`;
  throw combineFailures(failures, 'no node was stopped', others.length > 0 ? [onlyOthers] : []);
}

/** A spawned node inherits the limits of this process, and gets its options from the environment. */
async function requireProgram(cluster: Cluster): Promise<void> {
  const { node, script } = await findServer(cluster);
  const limit = machine.openFileLimit();
  if (limit < MIN_OPEN_FILES) {
    const message = `ulimit -n is ${limit}: a node needs at least ${MIN_OPEN_FILES} open files (no node was stopped)`;
    throw new OmnikvError('OMNIKV_PROCESS_LIMIT', message);
  }
  if (!process.env.OMNIKV_NODE_OPTIONS) return;
  const { execa } = await import('execa');
  // The probe loads the modules that the options name. It exits before they can fail on a port that a node holds.
  const { failed, timedOut, stderr } = await execa(node, ['-e', 'process.exit(0)', script], {
    cwd: cluster.layout.directory,
    env: nodeEnvironment(),
    extendEnv: false,
    reject: false,
    stdin: 'ignore',
    timeout: DEFAULT_START_TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  if (!failed) return;
  const error = /^\w*Error\b.*/m.exec(stderr)?.[0] ?? stderr;
  const reason = timedOut ? `it did not start within ${DEFAULT_START_TIMEOUT_MS} ms` : error;
  const message = `Node.js rejects OMNIKV_NODE_OPTIONS: ${reason} (no node was stopped)`;
  throw new OmnikvError('OMNIKV_NODE_EXITED', message, {
    suggestions: ['Correct that variable, or unset it.'],
  });
}

/** Returns the node's settings. */
async function requireFiles(
  cluster: Cluster,
  pid: number,
  { isDown }: { readonly isDown: boolean },
): Promise<NodeConfig> {
  const { fileSystem, layout, clusterId } = cluster;
  const { checkDirectory, readIdentity, verifyLog } = await import('../../log/storage/index.ts');
  const { loadNodeConfig } = await import('../../config/node-config.ts');
  const config = loadNodeConfig({ ...cluster, pid });
  const path = layout.nodeDataDirectory(pid);
  requireWritable(config.loggerFile);
  const disk = config.isNetworkDiskAllowed ? undefined : machine.networkDiskOf(path);
  if (disk !== undefined)
    throw new OmnikvError('OMNIKV_NETWORK_DISK', `${path} is on a network disk (${disk})`);
  checkDirectory(fileSystem, path);
  readIdentity({ fileSystem, path, expected: { clusterId, pid } });
  // A running node verifies its own log when a command is about to stop it.
  const log = isDown ? verifyLog({ fileSystem, path }) : undefined;
  if (log?.verdict === 'corrupt') {
    const { file, what } = log.problems.at(-1)!;
    throw new OmnikvError('OMNIKV_CORRUPT_DATA', what.startsWith(path) ? what : `${file}: ${what}`);
  }
  return config;
}

/** Throws unless this user can append to the file, or create it together with its directories. */
function requireWritable(file: string): void {
  writing(file, () => {
    let path = file;
    // Unlike `existsSync`, this call throws if a parent is a file or cannot be searched.
    while (statSync(path, { throwIfNoEntry: false }) === undefined) {
      if (path !== file) requireLinkTarget(path);
      path = dirname(path);
    }
    if (statSync(path).isDirectory() === (path === file)) {
      const kind = path === file ? 'a directory' : 'not a directory';
      throw new OmnikvError('OMNIKV_IO', `${file} cannot be written: ${path} is ${kind}`, {
        suggestions: ['Move it away, or change logger_file_path.'],
      });
    }
    accessSync(path, constants.W_OK);
  });
}

/** A node that has not written its run file yet may hold any port. */
function mayHold(process: NodeProcess | undefined, { endpoint }: NodePort): boolean {
  if (process === undefined || process.kind === 'down') return false;
  return !isLive(process) || (process.runFile?.ports.includes(endpoint.port) ?? true);
}
