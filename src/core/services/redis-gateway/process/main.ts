/** The background process of the Redis gateway. `cluster/redis` starts it. */

import { once } from 'node:events';

import { connectToCluster } from '../../../management/cluster/directory/connect-to-cluster.js';
import { locateCluster } from '../../../management/cluster/directory/find-cluster.js';
import type {
  GatewayReadyMessage,
  GatewayStartMessage,
} from '../../../management/cluster/redis/gateway-process.js';
import {
  gatewayDirectoryOf,
  type GatewayRecord,
} from '../../../management/cluster/redis/gateway-record.js';
import { whileRenewing } from '../../../management/cluster/renew-credentials.js';
import { EXIT, OmnikvError, reasonOf } from '../../../base/errors.js';
import { machine } from '../../../io/platform/machine.js';
import { FileLogger } from '../../../io/platform/node/file-logger.js';
import { serveDirectory } from './directory-gateway.js';
import { credentialNameOf } from './credential-name.js';
import { GatewayServer } from './gateway-server.js';

const stopping = new AbortController();
let logger: FileLogger | undefined;
let isDetached = false;

async function run(): Promise<void> {
  const [settings] = (await once(process, 'message')) as [GatewayStartMessage];
  const location = locateCluster({ directory: process.argv[2] });
  const directory = gatewayDirectoryOf(location)!;
  const isSupervised = settings.supervisedAs !== undefined;
  const cluster = {
    ...directory,
    layout: directory.layout.withGateway(settings.supervisedAs ?? 'redis'),
  };
  logger = new FileLogger({
    path: cluster.layout.redisLogFile,
    ...(isSupervised && { base: { source: 'redis' }, copyTo: process.stderr }),
  });
  const client = await connectToCluster(location);
  const credential = credentialNameOf(location);
  const server = new GatewayServer({ ...settings, client, credential, cluster, logger });
  process.on('SIGHUP', () => server.reloadSecrets());
  const served = {
    cluster,
    server,
    logger,
    isManaged: !isSupervised,
    isSupervised,
    signal: stopping.signal,
    onReady(record: GatewayRecord) {
      isDetached = !settings.isForeground;
      void report({ record });
    },
  };
  await whileRenewing(location, logger, () => serveDirectory(served));
}

function report(message: GatewayReadyMessage): Promise<unknown> {
  return new Promise((resolve) => {
    if (process.connected) process.send?.(message, resolve);
    else resolve(undefined);
  });
}

async function fail(error: unknown): Promise<never> {
  const { code, message, exit, suggestions } =
    error instanceof OmnikvError ? error : new OmnikvError('OMNIKV_INTERNAL', reasonOf(error));
  // Writing to the log of a cluster that is being removed would create its files again.
  if (code === 'OMNIKV_NOT_A_CLUSTER') process.stderr.write(`${code}: ${message}\n`);
  else {
    logger?.error('fatal', { code, error });
    logger?.flushNow();
  }
  await report({ failure: { code, message, exit, suggestions } });
  process.exit(exit);
}

machine.closeInheritedFiles();
process.umask(0o077);
for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => stopping.abort());
// Without a listener, SIGHUP would end the process, and SIGUSR1 would open a debugger port.
for (const signal of ['SIGHUP', 'SIGUSR1'] as const) process.on(signal, () => undefined);
process.on('disconnect', () => {
  if (!isDetached) stopping.abort();
});
run().then(() => {
  logger?.flushNow();
  process.exit(EXIT.done);
}, fail);
