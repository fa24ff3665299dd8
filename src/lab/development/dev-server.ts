/**
 * Starts the nodes and the gateway of `omnikv dev`, and stops them.
 *
 * The nodes are processes of their own, so that a test can kill them. The gateway runs in this
 * process, which saves the memory and the start of a third Node.js, and frees the port when it dies.
 */

import { existsSync, writeFileSync } from 'node:fs';

import { advice, omnikv, type Advice } from '../../core/base/advice/index.ts';
import { errorIdOf, OmnikvError, reasonOf } from '../../core/base/errors.ts';
import { LoopbackPort, requireNoListener } from '../../features/hosts/port/loopback-port.ts';
import { ensureDirectory, writing } from '../../core/cluster/directory/cluster-files.ts';
import type { Cluster } from '../../core/cluster/index.ts';
import { launchNodes, type LaunchedNode } from '../../core/cluster/processes/launch-nodes.ts';
import { awaitReadiness } from '../../core/cluster/processes/readiness.ts';
import type { runGateway } from '../../features/redis/gateway/index.ts';
import { withDirectory, type DirectoryOptions } from './dev-directory.ts';

/**
 * No other host can reach these nodes, and local commands create no user beside a port without a
 * password. At the usual rate, the check for users would be half of an idle server's requests.
 */
const USER_CHECK_MS = 10_000;

interface DevOptions extends DirectoryOptions {
  /** A loopback port, or 0 for any free one. */
  readonly port: number;
  readonly clusterMode: boolean | undefined;
  /** How long the nodes may take to start. */
  readonly timeoutMs: number;
  /** Cancels the start. It does not stop a server that is in use. */
  readonly signal: AbortSignal;
  /** Whether the server belongs to a command, in which case SHUTDOWN does not stop it. */
  readonly hasCommand: boolean;
  /** Whether a node that exits causes a warning. */
  readonly reportsExits: boolean;
  readonly onWarning: (text: Advice) => void;
}

export interface DevServer {
  readonly cluster: Cluster;
  readonly port: number;
  readonly url: string;
  /** Aborts after SHUTDOWN, and if the server fails, for example because its directory was removed. */
  readonly signal: AbortSignal;
  /** Whether a Redis client has connected, or a native client has used the data. */
  readonly wasUsed: () => boolean;
}

type Use = (server: DevServer) => Promise<void>;

/** Calls `use` once a leader serves, unless the start is cancelled. Throws if the server fails meanwhile. */
export async function withDevServer(options: DevOptions, use: Use): Promise<void> {
  const { timeoutMs, signal } = options;
  // The port opens first, so that a worker which starts beside this process waits instead of failing.
  const loopback = await openPort(options.port);
  await withDirectory(options, async (cluster) => {
    const { pids, fileSystem, layout } = cluster;
    ensureDirectory(fileSystem, layout.runDirectory);
    writing(layout.unusedFile, () => writeFileSync(layout.unusedFile, '', { mode: 0o600 }));
    const nodes = await launchNodes(cluster, { pids, purpose: 'start', channel: 'ipc' });
    // The gateway's code loads while the nodes start.
    const gateway = await import('../../features/redis/gateway/index.ts');
    await awaitReadiness(cluster, nodes, { goal: 'leader', timeoutMs, signal });
    await serve(gateway.runGateway, cluster, { ...options, loopback }, async (server) => {
      if (options.reportsExits) reportExits(server, nodes, options.onWarning);
      if (!signal.aborted) await use(server);
    });
  }).finally(() => loopback.close());
}

async function openPort(port: number): Promise<LoopbackPort> {
  try {
    if (port !== 0) await requireNoListener(port);
    return await LoopbackPort.open(port, { hasIpv6: true });
  } catch (error) {
    if (errorIdOf(error) !== 'OMNIKV_PORT_IN_USE') throw error;
    throw new OmnikvError('OMNIKV_PORT_IN_USE', reasonOf(error), {
      suggestions: [
        'Stop the program that has this port, such as a redis-server.',
        'Choose another port with --port N, or any free one with --port 0.',
      ],
    });
  }
}

async function serve(
  run: typeof runGateway,
  cluster: Cluster,
  { loopback, ...options }: DevOptions & { readonly loopback: LoopbackPort },
  use: Use,
): Promise<void> {
  const ending = new AbortController();
  const { signal } = ending;
  const { port } = loopback;
  let hasRedisClient = false;
  const wasUsed = (): boolean => hasRedisClient || !existsSync(cluster.layout.unusedFile);
  let using: Promise<void> | undefined;
  try {
    await run(cluster, {
      flags: { port, noPassword: true, clusterMode: options.clusterMode ?? false },
      ignoresFile: true,
      userCheckMs: USER_CHECK_MS,
      socket: undefined,
      signal,
      loopback,
      owner: {
        onConnection: () => void (hasRedisClient = true),
        shutDown: ({ mustSave }) => {
          const obstacle = obstacleToShutdown(options, mustSave);
          if (obstacle === undefined) ending.abort();
          return obstacle;
        },
      },
      onReady: () => {
        using = use({ cluster, port, url: `redis://127.0.0.1:${port}`, signal, wasUsed });
        const end = (): void => ending.abort();
        using.then(end, end);
      },
      onReloadable: () => undefined,
      onWarning: (text, event) => {
        if (event !== 'no-password') options.onWarning(text);
      },
    });
  } finally {
    ending.abort();
    await using;
  }
}

function obstacleToShutdown(
  { hasCommand, directory }: DevOptions,
  mustSave: boolean,
): string | undefined {
  if (hasCommand) return 'omnikv dev is running a command; end that command to stop the server';
  if (!mustSave || directory !== undefined) return undefined;
  return 'the data of this omnikv dev is temporary; SHUTDOWN NOSAVE discards it, and omnikv dev --dir DIR starts a server that keeps its data';
}

/** Nothing restarts a node, because the user may have killed it to see what the application does. */
function reportExits(
  { cluster, signal }: DevServer,
  nodes: readonly LaunchedNode[],
  warn: DevOptions['onWarning'],
): void {
  const why = omnikv`why --dir ${cluster.layout.directory}`;
  for (const node of nodes) {
    if (node.kind !== 'spawned') continue;
    void node.spawned?.ended.then((how) => {
      if (!signal.aborted) warn(advice`node ${node.pid} has exited (${how}); next: ${why}`);
    });
  }
}
