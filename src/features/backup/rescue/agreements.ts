/** Asks the other survivors to agree to this rescue, and to no other (backup/node/rescue-watch.ts). */

import { advice, again, elsewhere, omnikv } from '../../../core/base/advice/index.ts';
import { errorIdOf, reasonOf } from '../../../core/base/errors.ts';
import { readRescuerFile } from '../cluster/rescuer-file.ts';
import type { RequestOf } from '../../../core/store/wire/requests.ts';
import { hostsOf, nodesWithHosts } from '../../../core/admin/index.ts';
import type { Cluster, LocalCluster } from '../../../core/cluster/index.ts';
import { notRescued, TAKE_OVER } from './refusals.ts';

const ATTEMPT_MS = 10_000;

/** The survivor to whose rescue a node of this directory has agreed. */
export function agreedRescuer(
  { fileSystem, layout, pids }: Cluster,
  members: readonly number[],
): number | undefined {
  return pids.flatMap(
    (pid) => readRescuerFile(fileSystem, layout.rescuerFile(pid), members) ?? [],
  )[0];
}

/** Throws unless every one of these nodes agrees. */
export async function collectAgreements(
  cluster: LocalCluster,
  survivors: readonly number[],
  request: Omit<RequestOf<'agreeToRescue'>, 'kind'>,
): Promise<void> {
  if (survivors.length === 0) return;
  const client = await cluster.connect();
  try {
    for (const node of survivors) {
      await client
        .send({ kind: 'agreeToRescue', ...request }, { node, deadlineMs: ATTEMPT_MS })
        .catch((error: unknown) => {
          throw explain(error, nodesWithHosts([node], hostsOf(cluster)));
        });
    }
  } finally {
    client.close();
  }
}

function explain(error: unknown, name: string): unknown {
  const code = errorIdOf(error);
  if (code === undefined) return error;
  if (code !== 'OMNIKV_NOT_RESCUED')
    return notRescued(`${name} has not agreed to the rescue: ${reasonOf(error)}`, again());
  return notRescued(
    reasonOf(error),
    advice`Check on the host that it names: ${elsewhere(omnikv`status`)}`,
    TAKE_OVER,
  );
}
