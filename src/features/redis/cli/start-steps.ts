/** The part that the Redis gateway has in `start`. */

import type {
  Choice,
  CompanionStart,
  StartContext,
  StartSteps,
} from '../../../cli/extension/command-feature.ts';
import { usageError } from '../../../cli/base/to-omnikv-error.ts';
import { nodesThatAre } from '../../../core/admin/index.ts';
import { errorIdOf, EXIT, reasonOf, type OmnikvError } from '../../../core/base/errors.ts';
import { NodesFailedError } from '../../../core/cluster/index.ts';
import { requireGatewayNames } from '../cluster/gateway-files.ts';
import { stopGateway } from '../cluster/gateway-process.ts';
import type { WantedPort } from '../cluster/port-setup.ts';
import { preparePort, requireNoUsers, storesNoPassword, wantedPortOf } from './gateway-port.ts';
import { renderGatewayStart, startChosenGateway } from './redis-gateway.ts';

export function startSteps(
  flags: { readonly redis: string | undefined },
  context: StartContext,
): StartSteps {
  if (flags.redis === undefined) return { plan: (choice) => planStart(context, choice) };
  const wanted = wantedPortOf(flags);
  return {
    turnsOn: true,
    plan: () => planStart(context, 'named', wanted),
    requireNames: requireGatewayNames,
  };
}

function planStart(context: StartContext, choice: Choice, wanted?: WantedPort): CompanionStart {
  const { output, timeoutMs, waits, isForeground } = context;
  const start = async () => {
    const directory = context.findDirectory();
    const isOpen = wanted
      ? wanted.noPassword === true
      : choice !== 'no' && storesNoPassword(directory);
    if (isOpen && waits && !isForeground) await requireNoUsers(context.reachCluster());
    const howToConnect = wanted && (await preparePort(directory, wanted));
    const started = await startChosenGateway(directory, choice, { timeoutMs, isForeground });
    return started && { ...started, howToConnect };
  };
  return {
    foregroundError:
      choice === 'named' ? usageError('redis', 'for the foreground, use omnikv redis') : undefined,
    withoutNodes: async () => renderGatewayStart(output, await start()),
    async afterNodes() {
      const started = await start().catch((error: unknown) => {
        output.note('the nodes are running, but the Redis gateway is not');
        throw error;
      });
      return { render: () => renderGatewayStart(output, started) };
    },
    // The gateway starts after a node has failed, if other nodes may serve.
    async afterFailure(cluster, failure) {
      // Any other error has rejected the command as a whole, such as for another user's cluster.
      if (!(failure instanceof NodesFailedError) && errorIdOf(failure) !== 'OMNIKV_START_TIMEOUT')
        return;
      const running = await nodesThatAre(cluster, 'running', 'starting').catch(() => []);
      // Other hosts still serve after a failure of this disk, but not a node that was removed or retired.
      const { exit } = failure as OmnikvError;
      const isDiskFault = exit === EXIT.corrupt || exit === EXIT.ioError;
      try {
        if (running.length === 0 && !(isDiskFault && cluster.network.remotePids.length > 0)) return;
        renderGatewayStart(output, await start());
      } catch (error) {
        output.note(`the Redis gateway did not start either: ${reasonOf(error)}`);
      }
    },
    async inForeground(cluster) {
      const started = await start();
      return {
        render: () => renderGatewayStart(output, started),
        async stop() {
          if (started?.outcome === 'started') await stopGateway(cluster);
          return undefined;
        },
      };
    },
  };
}
