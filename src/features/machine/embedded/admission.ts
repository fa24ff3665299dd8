/** Brings a node with a new directory into a cluster, by the rule in admission-rule.ts. */

import { formatEndpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { decideAdmission, type Answers } from './admission-rule.ts';
import {
  askStatus,
  clientOf,
  connectorOf,
  endpointOf,
  handshakeOf,
  type MachineStatus,
} from './node-contact.ts';
import {
  idsOf,
  lostData,
  saveAdmission,
  type Admission,
  type TextByNode,
} from './node-directory.ts';
import type { EmbeddedSettings } from './settings.ts';
import type { Startup } from './startup.ts';
import { whileTellingStatus } from './status-server.ts';

/** Resolves when the admission is on disk. */
export async function admit(
  settings: EmbeddedSettings,
  { dirId, sourceId }: Pick<MachineStatus, 'dirId' | 'sourceId'>,
  startup: Startup,
): Promise<Admission> {
  const { pid, machineName, endpoints, countsDowntime } = settings;
  const own: MachineStatus = { machineName, dirId, pids: [...endpoints.keys()], sourceId };
  const others = own.pids.filter((peer) => peer !== pid);
  const connector = connectorOf(settings, (peer) => endpoints.get(peer));
  const ask = async (peer: number) =>
    [peer, await askStatus(connector, peer, startup.signal)] as const;
  return await whileTellingStatus(settings, { status: () => own, startup }, async () => {
    for (;;) {
      const answers = new Map(await Promise.all(others.map(ask)));
      const verdict = decideAdmission(pid, own, answers);
      if (verdict.kind === 'wait') {
        await startup.pause(verdict.reason);
        continue;
      }
      const { kind, founders } = verdict;
      const addresses = kind === 'joiner' ? addressesIn(answers) : undefined;
      const pids = addresses === undefined ? idsOf(founders) : [...others, ...idsOf(addresses)];
      const peers = [...new Set(pids)].filter((peer) => peer !== pid);
      const origin =
        sourceId === undefined
          ? verdict.origin
          : (verdict.origin ?? { sourceId, atMs: Date.now(), countsDowntime });
      const admission = { founders, peers, addresses, origin };
      if (kind === 'joiner') await enroll(settings, { dirId, admission }, startup);
      saveAdmission(settings, admission);
      return admission;
    }
  });
}

/** `peers` may lack the leader, such as a member that is about to be replaced. */
function addressesIn(answers: Answers): TextByNode {
  const all = [...answers.values()].flatMap((answer) => {
    return answer instanceof OmnikvError ? [] : Object.entries(answer.addresses ?? {});
  });
  return Object.fromEntries(all);
}

/** Claims the node's id in the log, which also tells the members its address (F4). */
async function enroll(
  settings: EmbeddedSettings,
  { dirId, admission }: { readonly dirId: string; readonly admission: Admission },
  startup: Startup,
): Promise<void> {
  const { pid, endpoints, deadlineMs } = settings;
  const connector = connectorOf(
    settings,
    (peer) => endpointOf(settings, peer, admission.addresses?.[peer]),
    handshakeOf(settings, admission),
  );
  const client = clientOf(connector, () => admission.peers, { deadlineMs });
  const operation = {
    kind: 'enroll',
    pid,
    dirId,
    address: formatEndpoint(endpoints.get(pid)!),
  } as const;
  try {
    // Enrolling the same directory twice changes nothing, so an unknown outcome is retried too.
    const reply = await startup.retry((signal) => client.send(operation, { signal }));
    if (!reply.isAccepted) throw lostData(pid, 'it joined the cluster with another directory');
  } finally {
    client.close();
  }
}
