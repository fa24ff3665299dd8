/**
 * Runs an archiver that gets its own credential with the nodes' token, at its start and whenever the
 * cluster locks it out (N61).
 *
 * The archiver keeps its lease while it asks again. A second writer of the same archive takes the
 * credential away, because it has the same name, but it then finds the lease held and exits.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { errorIdOf, OmnikvError, reasonOf, type ErrorId } from '../../base/errors.js';
import { archiverName } from '../../io/founding/index.js';
import {
  locateCluster,
  type ClusterLocation,
} from '../../management/cluster/directory/find-cluster.js';
import { removeGroupAccess } from '../../management/cluster/directory/group-access.js';
import {
  enrol,
  ENROLMENT_PAUSE_MS,
  enrolOnce,
  isEnrolled,
  type Enrolment,
} from '../../management/cluster/enrol.js';
import { placeOf } from './archive-id.js';
import type { ArchiveEvent } from './write/context.js';

export interface EnrolledOptions extends Omit<Enrolment, 'name'> {
  readonly location: string;
  readonly signal: AbortSignal;
  readonly onEvent: (event: ArchiveEvent) => void;
}

/** What an enrolment adds to the options of `followCluster`. */
export interface EnrolledRun {
  readonly signal: AbortSignal;
  readonly onClusterError: (error: unknown) => Promise<never>;
}

const LOCKOUTS: ReadonlySet<ErrorId | undefined> = new Set([
  'OMNIKV_CERTIFICATE',
  'OMNIKV_NOT_ALLOWED',
  'OMNIKV_WRONG_CLUSTER',
] as const);

/** Calls `follow` again if the members turn out to be another cluster, as after a restore. */
export async function followEnrolled(
  options: EnrolledOptions,
  follow: (cluster: ClusterLocation, run: EnrolledRun) => Promise<void>,
): Promise<void> {
  const { directory, signal, onEvent } = options;
  const enrolment = { ...options, name: archiverName(placeOf(options.location)) };
  const onWait = (message: string): void => onEvent({ kind: 'problem', message });
  const needsCredential = !isEnrolled(directory);
  removeGroupAccess(directory);
  if (needsCredential) await enrol(enrolment, { signal, onWait });
  while (!signal.aborted) {
    const cluster = locateCluster({ directory });
    const replaced = new AbortController();
    let attempt: Promise<void> | undefined;
    const enrolAgain = async (): Promise<void> => {
      await sleep(ENROLMENT_PAUSE_MS);
      if ((await enrolOnce(enrolment, signal)) !== cluster.clusterId) replaced.abort();
    };
    await follow(cluster, {
      signal: AbortSignal.any([signal, replaced.signal]),
      async onClusterError(error) {
        if (!LOCKOUTS.has(errorIdOf(error)) || replaced.signal.aborted) throw error;
        // The log and a snapshot may be rejected together, and must share one new credential.
        await (attempt ??= enrolAgain().finally(() => (attempt = undefined)));
        const message = `${reasonOf(error)}; the archiver has enrolled again, as ${enrolment.name}`;
        throw new OmnikvError('OMNIKV_UNREACHABLE', message);
      },
    });
  }
}
