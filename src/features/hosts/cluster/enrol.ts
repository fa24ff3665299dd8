/** Gives a guest directory a credential, in exchange for the token of `omnikv run --members` (N61). */

import { existsSync } from 'node:fs';

import { formatEndpoint, type TcpEndpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError, type ErrorId } from '../../../core/base/errors.ts';
import { LastReason } from '../../../core/base/last-reason.ts';
import { readCredentials } from '../certificates/credentials.ts';
import { enrolmentOffer } from '../founding/index.ts';
import { realScheduler, sleep } from '../../../core/base/platform/node/real-time.ts';
import { PORT_SERVICES } from '../port-services/index.ts';
import { callWithPsk } from '../port/psk-call.ts';
import { findRemains } from '../../../core/cluster/init-cluster.ts';
import type { ClusterFeature } from '../../../core/cluster/directory/cluster-handle.ts';
import { placeAt } from '../../../core/cluster/directory/find-cluster.ts';
import { joinCluster } from './join-cluster.ts';

export interface Enrolment {
  readonly directory: string;
  readonly features: readonly ClusterFeature[];
  readonly members: readonly TcpEndpoint[];
  /** Derived from the token. */
  readonly key: Uint8Array;
  readonly name: string;
}

const ASK_MS = 5_000;
/** An attempt may add entries to the log, so attempts must not follow each other at once. */
const ENROLMENT_PAUSE_MS = 2_000;

/** The errors that neither another member nor a later attempt can resolve. */
const FINAL: ReadonlySet<ErrorId> = new Set([
  'OMNIKV_CLUSTER_EXISTS',
  'OMNIKV_IO',
  'OMNIKV_NOT_ALLOWED',
]);

/**
 * Whether the directory has a credential from an earlier enrolment. Throws `OMNIKV_CLUSTER_EXISTS`
 * if it belongs to a node or to another client, whose files an enrolment would move aside.
 */
export function isEnrolled({ directory, features }: Enrolment): boolean {
  const place = placeAt(directory, features);
  const { layout } = place;
  const remains = findRemains(place);
  const inUse = (holder: string): OmnikvError =>
    new OmnikvError('OMNIKV_CLUSTER_EXISTS', `${directory} is the directory of ${holder}`, {
      suggestions: ['Omit --members to use its credential, or name an empty directory with --dir.'],
    });
  if (existsSync(layout.foundingFile) || remains.some((path) => path !== 'config/cluster.toml'))
    throw inUse('a node');
  if (!existsSync(layout.clientCredentialsFile)) return false;
  const { identity } = readCredentials(layout.clientCredentialsFile);
  if (identity.role === 'node') throw inUse('a node');
  if (enrolmentOffer(identity.name) === undefined) throw inUse(`the client ${identity.name}`);
  return remains.length > 0;
}

/**
 * Asks the members in turn, and returns the id of the cluster that has given a credential. Throws
 * `OMNIKV_UNREACHABLE` if a later attempt may succeed.
 */
export async function enrolOnce(enrolment: Enrolment, signal: AbortSignal): Promise<string> {
  const { directory, features, members, key, name } = enrolment;
  const service = PORT_SERVICES.enrolment;
  const request = service.request.encode({ name });
  const call = { name: service.name, key, request, scheduler: realScheduler };
  const reasons: string[] = [];
  isEnrolled(enrolment);
  for (const endpoint of members) {
    if (signal.aborted) break;
    try {
      const response = await callWithPsk({ ...call, endpoint, timeoutMs: ASK_MS });
      const { invitation } = service.response.decode(response);
      const join = { directory, features, invitation, replacesExisting: true, timeoutMs: ASK_MS };
      return (await joinCluster(join)).clusterId;
    } catch (error) {
      if (!(error instanceof OmnikvError) || FINAL.has(error.code)) throw error;
      reasons.push(
        error.code === 'OMNIKV_CERTIFICATE'
          ? `${formatEndpoint(endpoint)} has another token, has no data yet, or runs without --members`
          : error.message,
      );
    }
  }
  throw new OmnikvError(
    'OMNIKV_UNREACHABLE',
    `no member has given a credential: ${reasons.join('; ')}`,
  );
}

/** Repeats `enrolOnce` until it succeeds or the signal aborts, and reports each new reason to wait. */
export async function enrol(
  enrolment: Enrolment,
  { signal, onWait }: { readonly signal: AbortSignal; readonly onWait: (reason: string) => void },
): Promise<void> {
  for (const reason = new LastReason(); ;) {
    try {
      await enrolOnce(enrolment, signal);
      return;
    } catch (error) {
      if (!(error instanceof OmnikvError) || error.code !== 'OMNIKV_UNREACHABLE') throw error;
      if (signal.aborted) return;
      if (reason.changesTo(error.message)) onWait(error.message);
    }
    await sleep(ENROLMENT_PAUSE_MS, signal).catch(() => undefined);
  }
}
