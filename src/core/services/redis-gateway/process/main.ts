/** The background process of the Redis gateway. `cluster/redis` starts it. */

import { runCompanion } from '../../../management/cluster/companions/companion-main.ts';
import { connectToCluster } from '../../../management/cluster/directory/connect-to-cluster.ts';
import { locateCluster } from '../../../management/cluster/directory/find-cluster.ts';
import { gatewayDirectoryOf } from '../../../management/cluster/redis/gateway-record.ts';
import type { GatewaySettings } from '../../../management/cluster/redis/gateway-settings.ts';
import { withCredential } from '../../../management/cluster/with-credential.ts';
import { serveDirectory } from './directory-gateway.ts';
import { isOnOneHost } from '../../../management/cluster/directory/cluster-network.ts';
import { credentialNameOf } from './credential-name.ts';
import { GatewayServer } from './gateway-server.ts';

runCompanion<GatewaySettings>(async (context) => {
  const { directory, links, settings, isSupervised, onReady } = context;
  const first = locateCluster({ directory, links });
  const layout = gatewayDirectoryOf(first)!.layout.withGateway(settings.supervisedAs ?? 'redis');
  const logger = context.openLog(layout.redisLogFile, 'redis');
  let server: GatewayServer | undefined;
  process.on('SIGHUP', () => server?.reloadSecrets());
  await withCredential(
    { location: first, logger, signal: context.signal },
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
        logger,
        isOneHost: () => isOnOneHost(location),
      });
      await serveDirectory({
        cluster,
        server,
        logger,
        isManaged: !isSupervised,
        isSupervised,
        signal,
        onReady: previous === undefined ? onReady : () => undefined,
      });
    },
  );
});
