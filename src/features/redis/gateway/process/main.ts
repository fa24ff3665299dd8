/** The background process of the Redis gateway. `gateway-process.ts` starts it. */

import { runCompanion } from '../../../../core/cluster/companions/companion-main.ts';
import { connectToCluster } from '../../../../core/cluster/directory/connect-to-cluster.ts';
import {
  localDirectoryOf,
  locateCluster,
} from '../../../../core/cluster/directory/find-cluster.ts';
import type { GatewaySettings } from '../../cluster/gateway-settings.ts';
import { withCredential } from '../../../hosts/cluster/with-credential.ts';
import { serveDirectory } from './directory-gateway.ts';
import { isOnOneHost } from '../../../../core/cluster/directory/cluster-network.ts';
import { credentialNameOf } from './credential-name.ts';
import { GatewayServer } from './gateway-server.ts';
import { hostsClusterFeature } from '../../../hosts/cluster/feature.ts';
import { redisClusterFeature } from '../../cluster/feature.ts';

runCompanion<GatewaySettings>(async (context) => {
  const { directory, links, settings, isSupervised, onReady } = context;
  const features = [hostsClusterFeature, redisClusterFeature];
  const first = locateCluster({ directory, links, features });
  const layout = localDirectoryOf(first)!.layout.withGateway(settings.supervisedAs ?? 'redis');
  const logger = context.openLog(layout.redisLogFile, 'redis');
  let server: GatewayServer | undefined;
  process.on('SIGHUP', () => server?.reloadSecrets());
  await withCredential(
    { location: first, logger, signal: context.signal },
    async (location, signal) => {
      const cluster = { ...localDirectoryOf(location)!, layout };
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
