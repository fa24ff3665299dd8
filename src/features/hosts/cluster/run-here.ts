/**
 * Turns the calling process into a node, for `omnikv run`.
 *
 * A supervisor such as systemd or a container runtime then sees the node's own signals, memory and
 * exit status. The process loads the same bundle that a spawned node runs. It takes no command lock
 * and writes no spawn file, because it spawns no node.
 */

import { createRequire } from 'node:module';

import { advice, launch, omnikv, startNodes, stopNodes } from '../../../core/base/advice/index.ts';
import type { PlacementFlags } from '../../../core/config/placement.ts';
import { formatEndpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { packageVariables } from '../../../core/base/platform/programs/own-programs.ts';
import { requireOwner } from '../../../core/base/platform/node/ownership.ts';
import type { Companion, Restart } from '../../../core/base/companion.ts';
import type { Replacer } from '../../../core/base/live-node.ts';
import { ensureDirectory } from '../../../core/cluster/directory/cluster-files.ts';
import { renewIdentity } from '../../../core/cluster/directory/cluster-identity.ts';
import { withResolvedLinks } from '../../../core/cluster/directory/find-cluster.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';
import { refreshIgnoreFiles } from '../../../core/cluster/directory/ignore-files.ts';
import { prepareSocketDirectory } from '../../../core/cluster/directory/socket-directory.ts';
import { requireValid } from '../../../core/cluster/directory/validate-cluster.ts';
import { checkCopy } from '../../../core/cluster/processes/copied-cluster.ts';
import { dataError } from '../../../core/cluster/processes/launch-nodes.ts';
import { inspectNodes, isLive } from '../../../core/cluster/processes/node-process.ts';
import { findServer } from '../../../core/cluster/processes/spawn-node.ts';
import { wasSupervised } from '../../../core/cluster/directory/node-ports.ts';

export interface RunHereOptions {
  /** May be omitted if the directory holds only one node. */
  readonly pid: number | undefined;
  /** The value of `--http`. */
  readonly http: string | undefined;
  readonly placement?: PlacementFlags | undefined;
  readonly founding?: Founding | undefined;
  /** Undefined if this process cannot start again. */
  readonly restart?: Restart | undefined;
  /** Runs after the checks, while the node's data is still closed. */
  readonly onChecked: (cluster: Cluster, pid: number) => void;
  /** Undefined without `--redis`. */
  readonly superviseGateway: Supervise | undefined;
  readonly superviseArchiver: Supervise;
}

/** Starts a companion of the node `pid`. The paths of `cluster` outlive a directory of links. */
type Supervise = (cluster: Cluster, pid: number) => Promise<Companion>;

/** The exports of `src/node-main.ts`. */
interface NodeProgram {
  attachGateway(gateway: Companion): void;
  attachArchiver(archiver: Companion): void;
  allowReplacement(replacer: Replacer): void;
  allowRestart(restart: Restart, options: { readonly onDamage: boolean }): void;
}

/** What `--members` tells the node. */
interface Founding {
  readonly members: readonly string[];
  /** This node's entry in `members`. */
  readonly address: string;
  readonly token: string;
  /** The Unix time at which a damaged node of this directory last replaced itself. */
  readonly replacedAtMs: number | undefined;
  /** Whether the node may replace itself after a restart of this process. */
  readonly restartsOnDamage: boolean;
  /** Undefined if no other node can replace this one. */
  readonly replacer?: Replacer | undefined;
}

/** The node handles these itself. */
const NODE_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP'] as const;

/** Rejects if a check before the start fails. After that, the node itself exits on an error. */
export async function runHere(cluster: Cluster, options: RunHereOptions): Promise<never> {
  const { http, founding } = options;
  const pid = chooseNode(cluster, options.pid);
  const { script: entry } = await findServer(cluster);
  await prepare(cluster, pid);
  options.onChecked(cluster, pid);
  if (founding !== undefined) await requireAddress(cluster, pid, founding.address);
  const lasting = withResolvedLinks(cluster);
  const gateway = await options.superviseGateway?.(lasting, pid);
  const archiver = await options.superviseArchiver(lasting, pid);
  const { directory } = cluster.layout;
  // The node's bundle cannot see how this process was started.
  Object.assign(process.env, packageVariables());
  process.chdir(directory);
  process.argv = [process.execPath, entry, '--dir', directory, '--node', String(pid)];
  process.argv.push('--supervised', ...(http === undefined ? [] : [`--http=${http}`]));
  process.argv.push(...placementArguments(options.placement ?? {}));
  if (founding !== undefined) {
    process.argv.push(`--members=${founding.members.join()}`);
    if (founding.replacedAtMs !== undefined)
      process.argv.push(`--replaced-at=${founding.replacedAtMs}`);
    process.env.OMNIKV_TOKEN = founding.token;
  }
  // Remove the command's listeners only once the node has added its own, because a signal without
  // any listener has its default effect.
  const earlier = NODE_SIGNALS.map((signal) => [signal, process.listeners(signal)] as const);
  const program = createRequire(entry)(entry) as NodeProgram;
  if (gateway !== undefined) program.attachGateway(gateway);
  program.attachArchiver(archiver);
  if (founding?.replacer !== undefined) program.allowReplacement(founding.replacer);
  if (options.restart !== undefined)
    program.allowRestart(options.restart, { onDamage: founding?.restartsOnDamage === true });
  for (const [signal, listeners] of earlier) {
    for (const listener of listeners) process.removeListener(signal, listener);
  }
  return await new Promise<never>(() => undefined);
}

function placementArguments({ zone, leaderPriority, leaderZone }: PlacementFlags): string[] {
  const flags = { zone, 'leader-priority': leaderPriority, 'leader-zone': leaderZone };
  return Object.entries(flags).flatMap(([name, value]) => {
    return value === undefined ? [] : [`--${name}=${value}`];
  });
}

function chooseNode({ pids, layout }: Cluster, pid: number | undefined): number {
  const chosen = pid ?? (pids.length === 1 ? pids[0] : undefined);
  if (chosen !== undefined && pids.includes(chosen)) return chosen;
  const problem = pid === undefined ? 'name the node to run' : `node ${pid} is not one of them`;
  const message = `${layout.directory} holds the nodes ${pids.join(', ')}: ${problem}`;
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [launch(omnikv`run ${pids[0]!}`)],
  });
}

/** The file decides where a node listens, so a volume of another node must not go unnoticed. */
async function requireAddress(cluster: Cluster, pid: number, address: string): Promise<void> {
  const { loadNodeConfig } = await import('../../../core/config/node-config.ts');
  const { network } = loadNodeConfig({ ...cluster, pid });
  const configured = network && formatEndpoint(network.advertise);
  if (configured === address) return;
  const message = `config/node${pid}.toml gives the node ${configured ?? 'no address'}, but its entry in --members is ${address}`;
  throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, {
    suggestions: [
      'Check that the node has its own volume or directory.',
      'If the node has moved, set listen and advertise under [network] in that file.',
    ],
  });
}

async function prepare(cluster: Cluster, pid: number): Promise<void> {
  const { fileSystem, layout } = cluster;
  requireOwner(layout, [pid]);
  renewIdentity(cluster);
  await requireValid(cluster, [pid]);
  const missing = dataError(cluster, pid);
  if (missing !== undefined) throw missing;
  const nodes = await inspectNodes(cluster);
  const own = nodes.find((node) => node.pid === pid)?.process;
  if (own !== undefined && isLive(own)) {
    const message = `node ${pid} is already running (process ${own.osPid})`;
    const remedy =
      nodes.length > 1 || wasSupervised(cluster, pid)
        ? stopNodes(pid)
        : advice`That process has no supervisor. Stop it with ${{ kind: 'stopUnsupervised' }}, and then run ${startNodes(pid)}`;
    throw new OmnikvError('OMNIKV_DATA_IN_USE', message, { suggestions: [remedy] });
  }
  const isAnyNodeRunning = nodes.some(({ process }) => process.kind !== 'down');
  ensureDirectory(fileSystem, layout.runDirectory);
  refreshIgnoreFiles(cluster);
  await prepareSocketDirectory(cluster, { isAnyNodeRunning });
  // A single node has no other copy to disagree with, and a volume that is attached to another
  // machine looks like a copy.
  if (!isAnyNodeRunning && nodes.length > 1) await checkCopy(cluster);
}
