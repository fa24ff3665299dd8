/** Renews a client's credentials during a rotation of the authority. */

import { advice, omnikv } from '../../../core/base/advice/index.ts';
import { formatEndpoint, parseTcpEndpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import { RENEWAL_CALL_TIMEOUT_MS, ROTATION_RETRY_MS } from '../../../core/base/limits.ts';
import { systemError } from '../../../core/base/system-error.ts';
import { readCredentials, renewedFile, type RenewalAnswer } from '../certificates/index.ts';
import { nowMs, realScheduler, sleep } from '../../../core/base/platform/node/real-time.ts';
import { PORT_SERVICES } from '../port-services/index.ts';
import { callNode } from '../port/node-service.ts';
import { knownAddresses } from '../../../core/cluster/directory/cluster-addresses.ts';
import type { OnStep } from '../../../core/admin/nodes/managed-cluster.ts';
import { waitNotice } from '../../../core/admin/nodes/wait-notice.ts';
import type { RemoteCluster } from '../../../core/cluster/directory/cluster-handle.ts';
import { isTransient } from './error-kinds.ts';
import { replaceContent } from '../../../core/cluster/directory/cluster-files.ts';

export interface RenewOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  readonly onStep?: OnStep;
}

export interface RenewReport {
  /** `trustUpdated` means that only the authorities in the file have changed. */
  readonly outcome: 'renewed' | 'trustUpdated' | 'unchanged';
  readonly isRotating: boolean;
}

/** Returns the content that the client's file should have, and changes nothing on this host. */
export async function fetchRenewedFile(
  cluster: RemoteCluster,
  options: RenewOptions,
): Promise<RenewReport & { readonly content: string }> {
  const credentials = readCredentials(cluster.credentialsPath);
  const answer = await askForRenewal(cluster, credentials, options);
  const old = credentials.pem();
  const content = renewedFile(old, answer);
  const changed = answer.certificate === undefined ? 'trustUpdated' : 'renewed';
  return {
    outcome: content === undefined ? 'unchanged' : changed,
    isRotating: answer.isRotating,
    content: content ?? [old.key, old.cert, ...old.ca].join(''),
  };
}

/** Replaces the client's file, and then shows the cluster the new certificate. Can be repeated. */
export async function renewCredentials(
  cluster: RemoteCluster,
  options: RenewOptions,
): Promise<RenewReport> {
  const { content, ...report } = await fetchRenewedFile(cluster, options);
  if (report.outcome !== 'unchanged') replaceClientFile(cluster.credentialsPath, content);
  if (report.outcome === 'renewed')
    await askForRenewal(cluster, readCredentials(cluster.credentialsPath), options);
  return report;
}

async function askForRenewal(
  cluster: RemoteCluster,
  credentials: Credentials,
  { timeoutMs, signal, onStep }: RenewOptions,
): Promise<RenewalAnswer> {
  const notice = waitNotice(onStep);
  const service = PORT_SERVICES.renewal;
  const request = service.request.encode({});
  const untilMs = nowMs() + timeoutMs;
  // A seed may be a forwarded port, and the client's only way to the cluster.
  const addresses = new Set([...cluster.seeds.map(formatEndpoint), ...knownAddresses(cluster)]);
  let failure = new OmnikvError(
    'OMNIKV_UNREACHABLE',
    `no node answered at ${[...addresses].join(', ')}`,
  );
  for (;;) {
    for (const address of addresses) {
      signal?.throwIfAborted();
      const answer = await callNode({
        endpoint: parseTcpEndpoint(address),
        credentials,
        protocol: service.name,
        requestFor: ({ clusterId }) => (clusterId === cluster.clusterId ? request : undefined),
        onRejected: (error) => (failure = error),
        scheduler: realScheduler,
        timeoutMs: RENEWAL_CALL_TIMEOUT_MS,
      });
      if (answer !== undefined) return service.response.decode(answer.response);
      if (!isTransient(failure.code) && failure.code !== 'OMNIKV_ROTATION_PENDING') throw failure;
    }
    if (nowMs() >= untilMs) throw failure;
    notice(failure.message);
    await sleep(ROTATION_RETRY_MS, signal);
  }
}

/** Keeps the owner, the mode and any symbolic link, because another user's program may read the file. */
export function replaceClientFile(given: string, content: string): void {
  try {
    replaceContent(given, content);
  } catch (error) {
    const { code, message } = systemError(error, `${given} cannot be replaced`);
    throw new OmnikvError(code, message, {
      suggestions: [
        advice`To write the new file to standard output: ${omnikv`authority renew --print`}`,
      ],
    });
  }
}
