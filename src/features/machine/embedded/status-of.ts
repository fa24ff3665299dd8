/** Asks the nodes of a machine for their status, without being one of them. */

import { OmnikvError } from '../../../core/base/errors.ts';
import { isObject } from '../../../core/base/json.ts';
import { wrongCall } from '../../../core/client/kv/program-error.ts';
import { askProgress, clusterStatusOf, STATUS_DEADLINE_MS } from './cluster-status.ts';
import { connectorOf } from './node-contact.ts';
import type { ClusterStatus, StatusOptions } from './replicated-node.ts';
import { contactOf } from './settings.ts';
import { withDeadline } from './waiting.ts';

export async function askCluster(
  machine: { readonly name: string },
  options: StatusOptions,
): Promise<ClusterStatus> {
  if (!isObject(machine) || typeof machine.name !== 'string')
    throw wrongCall('statusOf takes a machine, or an object with its name');
  const contact = contactOf(machine.name, options);
  const { deadlineMs = STATUS_DEADLINE_MS, signal } = options;
  const connector = connectorOf(contact, (pid) => contact.endpoints.get(pid));
  const pids = [...contact.endpoints.keys()];
  const limits = { deadlineMs, signal, closing: new AbortController().signal };
  return await withDeadline(limits, async (ending) => {
    const answers = await Promise.all(pids.map((pid) => askProgress(connector, pid, ending)));
    if (signal?.aborted === true)
      throw new OmnikvError('OMNIKV_ABORTED', 'the call was aborted', { cause: signal.reason });
    return clusterStatusOf(pids, answers);
  });
}
