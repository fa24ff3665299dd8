/** Runs a gateway in the calling process, for `omnikv redis` and `omnikv dev`. */

import { dirname, join } from 'node:path';

import { ensureDirectory, writing } from '../../../../core/cluster/directory/cluster-files.ts';
import { connectToCluster } from '../../../../core/cluster/directory/connect-to-cluster.ts';
import type {
  Cluster,
  ClusterLocation,
} from '../../../../core/cluster/directory/cluster-handle.ts';
import {
  localDirectoryOf,
  withResolvedLinks,
} from '../../../../core/cluster/directory/find-cluster.ts';
import { type GatewayAddress } from '../../cluster/gateway-record.ts';
import { gatewaySettings } from '../../cluster/gateway-settings.ts';
import { hasMoved, withCredential } from '../../../hosts/cluster/with-credential.ts';
import { REDIS_SOCKET_NAME } from '../../../../core/config/cluster-layout.ts';
import type { RedisConfig } from '../../cluster/redis-config.ts';
import { reasonOf } from '../../../../core/base/errors.ts';
import { FileLogger, streamLogger } from '../../../../core/base/platform/node/file-logger.ts';
import { nodeFileSystem as fileSystem } from '../../../../core/base/platform/node/node-file-system.ts';
import { isOnOneHost } from '../../../../core/cluster/directory/cluster-network.ts';
import { gatewayNames } from '../../cluster/gateway-files.ts';
import { requireNames } from '../../../../core/cluster/directory/own-files.ts';
import { requireOwner } from '../../../../core/base/platform/node/ownership.ts';
import type { Logger } from '../../../../core/base/platform/ports/index.ts';
import { workingDirectory } from '../../../../core/base/platform/surroundings.ts';
import { credentialNameOf } from './credential-name.ts';
import { serveDirectory } from './directory-gateway.ts';
import { GatewayServer, type GatewayServerOptions } from './gateway-server.ts';

export interface RunGatewayOptions extends Pick<
  GatewayServerOptions,
  'userCheckMs' | 'loopback' | 'owner'
> {
  /** The settings that override `config/redis.toml`. */
  readonly flags: RedisConfig;
  /** Makes `flags` the only settings. */
  readonly ignoresFile?: boolean;
  /** An absolute path. With it, the gateway keeps no record or log in the cluster directory. */
  readonly socket: string | undefined;
  readonly signal: AbortSignal;
  readonly onReady: (address: GatewayAddress) => void;
  /** Called if the gateway uses TLS. `reload` reads a supplied certificate and the password again. */
  readonly onReloadable: (reload: () => void) => void;
  readonly onWarning: (text: string, event: string) => void;
}

/**
 * Resolves when `signal` has aborted and the commands in progress have been answered, or cut off
 * after the shutdown grace period.
 */
export async function runGateway(
  given: ClusterLocation,
  options: RunGatewayOptions,
): Promise<void> {
  const location = withResolvedLinks(given);
  const directory = localDirectoryOf(location);
  const cluster = options.socket === undefined ? directory : undefined;
  const readsFile = cluster !== undefined && options.ignoresFile !== true;
  const settings = gatewaySettings(directory, options.flags, { readsFile });
  const file = cluster && openLog(cluster);
  const logger = withWarnings(file, options.onWarning);
  let server: GatewayServer | undefined;
  if (settings.network?.tls !== undefined) options.onReloadable(() => server?.reloadSecrets());
  try {
    await withCredential({ location, logger, signal: options.signal }, async (current, signal) => {
      const own = localDirectoryOf(current);
      const client = await connectToCluster(current);
      const previous = server?.currentSettings;
      const credential = credentialNameOf(current);
      server = new GatewayServer({
        ...settings,
        ...previous,
        client,
        credential,
        cluster: own,
        isOneHost: () => isOnOneHost(current),
        userCheckMs: options.userCheckMs,
        loopback: options.loopback,
        owner: options.owner,
        logger,
      });
      const onReady = previous === undefined ? options.onReady : () => undefined;
      const served = { server, logger, signal, onReady, isManaged: false, isSupervised: false };
      if (cluster === undefined) await serveSocket(server, { ...options, signal, onReady });
      else await serveDirectory({ ...served, cluster: own! });
    });
  } finally {
    file?.flushNow();
  }
}

async function serveSocket(server: GatewayServer, options: RunGatewayOptions): Promise<void> {
  const { signal, socket = join(workingDirectory(), 'run', REDIS_SOCKET_NAME) } = options;
  try {
    // A new directory is private, also below one that all may write to, such as a pod's emptyDir.
    ensureDirectory(fileSystem, dirname(socket));
    await server.listen(socket);
    options.onReady({ socket, port: server.port, url: server.url, noPassword: server.noPassword });
    await server.report(signal);
  } finally {
    await server.close({ isFollowing: hasMoved(signal) });
  }
}

function openLog(cluster: Cluster): FileLogger {
  const { layout, pids } = cluster;
  requireOwner(layout, pids);
  requireNames(cluster, gatewayNames(layout));
  return writing(layout.redisLogFile, () => new FileLogger({ path: layout.redisLogFile }));
}

/** These events are printed like warnings, so that a user who has seen a lockout also sees its end. */
const ENDS_OF_LOCKOUT = new Set(['locked-out-ended', 'successor-followed']);

/** A gateway without a log file writes its audit lines to standard error. */
function withWarnings(file: Logger | undefined, onWarning: RunGatewayOptions['onWarning']): Logger {
  const log = (level: keyof Logger): Logger['warn'] => {
    return (event, fields = {}) => {
      file?.[level](event, fields);
      if (file === undefined && event === 'audit') streamLogger(process.stderr).info(event, fields);
      if (level === 'info' && !ENDS_OF_LOCKOUT.has(event)) return;
      const details = Object.entries(fields).map(([name, value]) => {
        return `${name}=${JSON.stringify(reasonOf(value))}`;
      });
      onWarning([event, ...details].join(' '), event);
    };
  };
  return { info: log('info'), warn: log('warn'), error: log('error') };
}
