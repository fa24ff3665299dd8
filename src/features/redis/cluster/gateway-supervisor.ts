/** Keeps a Redis gateway running beside the node of `omnikv run`. */

import type { Companion } from '../../../core/base/companion.ts';
import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { SHUTDOWN_GRACE_MS } from '../../../core/base/limits.ts';
import type { RedisConfig } from './redis-config.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import { CompanionSupervisor } from '../../../core/cluster/companions/companion-supervisor.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';
import { waitUntilGone } from '../../../core/cluster/processes/node-process.ts';
import { GATEWAY } from './gateway-process.ts';
import { findGateway } from './gateway-record.ts';
import { gatewaySettings, rereadGatewaySettings } from './gateway-settings.ts';

/** A gateway without commands exits within this time after its node. */
const IDLE_EXIT_MS = 200;

/** Rejects if the settings are invalid, or if a first start that waits for no other gateway fails. */
export async function startSupervisedGateway(
  directory: Cluster,
  pid: number,
  flags: RedisConfig,
  logger: Logger,
): Promise<Companion> {
  const name = directory.pids.length > 1 ? `redis${pid}` : 'redis';
  const cluster = { ...directory, layout: directory.layout.withGateway(name) };
  let settings = gatewaySettings(cluster, flags);
  const other = await findGateway(cluster);
  if (other !== undefined && !other.isSupervised) {
    const message = `process ${other.osPid} already serves ${other.socket}`;
    throw new OmnikvError('OMNIKV_GATEWAY_RUNS', message);
  }
  const nextSettings = async (): Promise<object> => {
    try {
      settings = await rereadGatewaySettings(cluster, flags, settings);
    } catch (error) {
      // A mistake in a file that was edited meanwhile must not keep the gateway down.
      logger.warn('gateway-settings-kept', { reason: reasonOf(error) });
    }
    return settings;
  };
  const supervisor = new CompanionSupervisor({
    cluster,
    kind: GATEWAY,
    name,
    logger,
    nextSettings,
  });
  // The gateway of a node that has just died finishes its last commands, which may need this node.
  if (other === undefined || (await waitUntilGone(other, IDLE_EXIT_MS)))
    await supervisor.start(settings);
  else supervisor.startInBackground(settings, waitUntilGone(other, 2 * SHUTDOWN_GRACE_MS));
  return supervisor;
}
