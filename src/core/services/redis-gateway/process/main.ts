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
import { withCredential } from '../../../management/cluster/with-credential.js';
import { adviceOf, EXIT, OmnikvError, reasonOf } from '../../../base/errors.js';
import { failureFileOf } from '../../../io/config/run-file.js';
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
  const first = locateCluster({ directory: process.argv[2] });
  const isSupervised = settings.supervisedAs !== undefined;
  const layout = gatewayDirectoryOf(first)!.layout.withGateway(settings.supervisedAs ?? 'redis');
  const log = new FileLogger({
    path: layout.redisLogFile,
    ...(isSupervised && { base: { source: 'redis' }, copyTo: process.stderr }),
  });
  logger = log;
  let server: GatewayServer | undefined;
  process.on('SIGHUP', () => server?.reloadSecrets());
  const onReady = (record: GatewayRecord): void => {
    isDetached = !settings.isForeground;
    void report({ record });
  };
  await withCredential(
    { location: first, logger, signal: stopping.signal },
    async (location, signal) => {
      const cluster = { ...gatewayDirectoryOf(location)!, layout };
      const client = await connectToCluster(location);
      const previous = server?.currentSettings;
      const credential = credentialNameOf(location);
      server = new GatewayServer({
        ...settings,
        ...previous,
        client,
        credential,
        cluster,
        logger: log,
      });
      await serveDirectory({
        cluster,
        server,
        logger: log,
        isManaged: !isSupervised,
        isSupervised,
        signal,
        onReady: previous === undefined ? onReady : () => undefined,
      });
    },
  );
}

function report(message: GatewayReadyMessage): Promise<unknown> {
  return new Promise((resolve) => {
    if (process.connected) process.send?.(message, resolve);
    else resolve(undefined);
  });
}

async function fail(error: unknown): Promise<never> {
  const known =
    error instanceof OmnikvError ? error : new OmnikvError('OMNIKV_INTERNAL', reasonOf(error));
  const { code, message, exit } = known;
  // Writing to the log of a cluster that is being removed would create its files again.
  if (code === 'OMNIKV_NOT_A_CLUSTER') process.stderr.write(`${code}: ${message}\n`);
  else {
    logger?.error('fatal', { code, error });
    logger?.flushNow();
  }
  await report({ failure: failureFileOf(known, adviceOf(known)) });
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
