/** What the hosts add to the core's commands: `init --listen`, and a second join during `start`. */

import { withFlags, type CommandFeature } from '../../../cli/extension/command-feature.ts';
import { networkFlags } from './network-flags.ts';

export const hostsCommandFeature: CommandFeature = {
  init: withFlags(networkFlags(), async (flags, { output }) =>
    flags.listen === undefined ? {} : (await import('./new-network.ts')).initSteps(flags, output),
  ),
  start: withFlags({}, (_flags, { output }) =>
    Promise.resolve({
      async findSubstitute(cluster) {
        const { rejoinIfPassedOver } = await import('../cluster/join-cluster.ts');
        const pid = (await rejoinIfPassedOver(cluster))?.pid;
        if (pid !== undefined)
          output.note(`a later node entered first, so this one joined again, as node ${pid}`);
        return pid;
      },
    }),
  ),
};
