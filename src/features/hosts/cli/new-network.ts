/** Reads `--listen` and `--advertise`, and tells the user of `init` where other hosts reach the nodes. */

import type { InitSteps } from '../../../cli/extension/command-feature.ts';
import type { Output } from '../../../cli/terminal/output.ts';
import { formatEndpoint } from '../../../core/base/endpoint.ts';
import {
  parseNetwork,
  withPortOffset,
  type NetworkConfig,
} from '../../../core/config/network-config.ts';
import { loopbackWarning } from '../cluster/loopback-name.ts';

type NetworkFlags = Readonly<Record<'listen' | 'advertise', string | undefined>>;

/** Returns undefined without `--listen`. Throws `OMNIKV_USAGE`. */
export function networkOf(flags: NetworkFlags): NetworkConfig | undefined {
  return flags.listen === undefined ? undefined : parseNetwork(flags.listen, flags.advertise);
}

export function initSteps(flags: NetworkFlags, output: Output): InitSteps {
  const network = networkOf(flags);
  if (network === undefined) return {};
  return {
    network,
    async complete(_place, { pids }) {
      for (const pid of pids) {
        const { advertise } = withPortOffset(network, pid - 1);
        output.note(`other hosts reach node ${pid} at ${formatEndpoint(advertise)}`);
      }
      const warning = await loopbackWarning(network);
      if (warning !== undefined) output.note(warning);
      return {};
    },
  };
}
