/** Finds the restored cluster that has replaced a client's own, and moves the client's files to it. */

import { readFileSync } from 'node:fs';

import { assertRule } from '../../../core/base/assert.ts';
import { formatEndpoint, parseTcpEndpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { RENEWAL_CALL_TIMEOUT_MS } from '../../../core/base/limits.ts';
import { parseCredentials, readCredentials, renewedFile } from '../certificates/index.ts';
import { renderGuestFile } from '../../../core/config/templates.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { nowMs, realScheduler, sleep } from '../../../core/base/platform/node/real-time.ts';
import { PORT_SERVICES } from '../port-services/index.ts';
import { callNode, type NodeAnswer } from '../port/node-service.ts';
import { knownAddresses } from '../../../core/cluster/directory/cluster-addresses.ts';
import { reading } from '../../../core/cluster/directory/cluster-files.ts';
import type { RemoteCluster } from '../../../core/cluster/directory/cluster-handle.ts';
import { isTransient } from './error-kinds.ts';
import { replaceClientFile } from './renew-credentials.ts';

const RETRY_MS = 500;

export interface Successor {
  readonly clusterId: string;
  /** The seed or the member's address at which the successor has answered. */
  readonly address: string;
  /** The content that the client's file should have. */
  readonly content: string;
  /** Whether the file already has that content. */
  readonly isStored: boolean;
}

/**
 * Asks at the addresses of the client's cluster, and changes nothing on this host. Resolves to
 * undefined if no other cluster answers there, and rejects with the reason of one that declines.
 *
 * A lost host costs the whole timeout. With `watching`, the other addresses are asked again during
 * that time, unless it aborts, so a successor is found as soon as it has started.
 */
export async function findSuccessor(
  cluster: RemoteCluster,
  watching?: AbortSignal,
): Promise<Successor | undefined> {
  const credentials = readCredentials(cluster.credentialsPath);
  const service = PORT_SERVICES.successorRenewal;
  const request = service.request.encode({ clusterId: cluster.clusterId });
  const addresses = new Set([...cluster.seeds.map(formatEndpoint), ...knownAddresses(cluster)]);
  const rejections: OmnikvError[] = [];
  const ask = (address: string, timeoutMs: number) =>
    callNode({
      endpoint: parseTcpEndpoint(address),
      credentials,
      protocol: service.name,
      requestFor: ({ clusterId }) => (clusterId === cluster.clusterId ? undefined : request),
      onRejected: (error) => rejections.push(error),
      scheduler: realScheduler,
      timeoutMs,
    });
  const deadlineMs = nowMs() + RENEWAL_CALL_TIMEOUT_MS;
  let isFound = false;
  const mayRetry = (): boolean =>
    watching?.aborted === false &&
    !isFound &&
    rejections.every(({ code }) => isTransient(code)) &&
    nowMs() < deadlineMs;
  const found = await new Promise<(NodeAnswer & { address: string }) | undefined>(
    (resolve, reject) => {
      const calls = [...addresses].map(async (address) => {
        do {
          const answer = await ask(address, deadlineMs - nowMs());
          isFound ||= answer !== undefined;
          if (answer !== undefined) resolve({ ...answer, address });
          if (mayRetry()) await sleep(RETRY_MS);
        } while (mayRetry());
      });
      Promise.all(calls).then(() => resolve(undefined), reject);
    },
  );
  if (found === undefined && rejections[0] !== undefined) throw rejections[0];
  if (found === undefined) return undefined;
  const old = credentials.pem();
  const renewed = renewedFile(old, service.response.decode(found.response));
  const content = renewed ?? [old.key, old.cert, ...old.ca].join('');
  if (clusterIdIn(content) !== found.node.clusterId) {
    const message = `cluster ${found.node.clusterId} at ${found.address} has not given a certificate of its own`;
    throw new OmnikvError('OMNIKV_PROTOCOL', message);
  }
  return {
    clusterId: found.node.clusterId,
    address: found.address,
    content,
    isStored: renewed === undefined,
  };
}

function clusterIdIn(content: string): string {
  return parseCredentials(content, 'the renewed certificate').identity.clusterId;
}

/**
 * Stores the new certificate, with which the client cannot go back (N49), and then the new id of a
 * guest directory. After a crash between the two, the next attempt completes the move.
 */
export function moveToSuccessor(cluster: RemoteCluster, successor: Successor): RemoteCluster {
  const { clusterId, address, content } = successor;
  assertRule(
    clusterId !== cluster.clusterId && clusterIdIn(content) === clusterId,
    'N49',
    'the new certificate does not name the successor',
  );
  const seeds = [...new Set([address, ...cluster.seeds.map(formatEndpoint)])];
  if (!successor.isStored) replaceClientFile(cluster.credentialsPath, content);
  const path = cluster.layout?.clusterFile;
  if (path !== undefined && !reading(path, () => readFileSync(path, 'utf8')).includes(clusterId))
    replaceClientFile(path, renderGuestFile({ fileSystem, clusterId, seeds }));
  return { ...cluster, clusterId, seeds: seeds.map((seed) => parseTcpEndpoint(seed)) };
}
