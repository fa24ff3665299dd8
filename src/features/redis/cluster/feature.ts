/** The Redis gateway as a part of a cluster directory. */

import type { Addition, ClusterFeature } from '../../../core/cluster/directory/cluster-handle.ts';
import { writeFileAtomically } from '../../../core/cluster/directory/cluster-files.ts';
import { localDirectoryOf, isRemote } from '../../../core/cluster/directory/find-cluster.ts';
import { REDIS_SETTINGS } from '../settings.ts';
import { GATEWAY_FILES, requireGatewayNames } from './gateway-files.ts';
import { findGateway, isGatewayConfigured } from './gateway-record.ts';

export const redisClusterFeature: ClusterFeature = {
  settings: REDIS_SETTINGS,
  files: GATEWAY_FILES,
  companion: {
    find: findGateway,
    async stop(place) {
      const { stopGateway } = await import('./gateway-process.ts');
      await stopGateway(place);
    },
  },
  localState(location) {
    if (!isRemote(location)) return {};
    return {
      async isOwnGatewayDown() {
        const own = localDirectoryOf(location);
        return own !== undefined && isGatewayConfigured(own) && !(await findGateway(own));
      },
    };
  },
};

/** Writes `config/redis.toml`, unless it exists, so that `start` runs a gateway. */
export const WITH_GATEWAY: Addition = {
  requireNames: requireGatewayNames,
  async write(cluster) {
    if (isGatewayConfigured(cluster)) return false;
    const { readTemplate } = await import('../../../core/config/templates.ts');
    const { layout, fileSystem } = cluster;
    writeFileAtomically(fileSystem, layout.redisConfigFile, readTemplate(fileSystem, 'redis.toml'));
    return true;
  },
};
