/** Renews a client's credentials during a rotation of the authority, on request or by itself. */

import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  existsSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';

import { advice, omnikv } from '../../../base/advice/index.js';
import { AssertionError } from '../../../base/assert.js';
import { formatEndpoint, parseTcpEndpoint } from '../../../base/endpoint.js';
import { errorIdOf, OmnikvError, reasonOf } from '../../../base/errors.js';
import type { Credentials } from '../../../base/identity.js';
import {
  RENEWAL_CALL_TIMEOUT_MS,
  RENEWAL_POLL_MS,
  RENEWAL_REPEAT_MS,
  ROTATION_RETRY_MS,
} from '../../../base/limits.js';
import { systemError } from '../../../base/system-error.js';
import {
  readCredentials,
  renewedFile,
  type RenewalAnswer,
} from '../../../io/certificates/index.js';
import { nodeFileSystem } from '../../../io/platform/node/node-file-system.js';
import { nowMs, realScheduler, sleep } from '../../../io/platform/node/real-time.js';
import type { Logger } from '../../../io/platform/ports/index.js';
import { PORT_SERVICES } from '../../../io/port-services/index.js';
import { callNode } from '../../../io/transport/port/node-service.js';
import type { Client } from '../../../runtime/client/index.js';
import { fileVersionOf, knownAddresses } from '../directory/cluster-addresses.js';
import type { OnStep } from '../../admin/nodes/managed-cluster.js';
import { waitNotice } from '../../admin/nodes/wait-notice.js';
import { connectToCluster } from '../directory/connect-to-cluster.js';
import { isRemote, type ClusterLocation, type RemoteCluster } from '../directory/find-cluster.js';
import { isTransient } from './transient-errors.js';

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
  if (report.outcome !== 'unchanged') replaceFile(cluster.credentialsPath, content);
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
export function replaceFile(given: string, content: string): void {
  let temporary: string | undefined;
  try {
    const path = realpathSync(given);
    const old = statSync(path);
    temporary = `${path}.${randomBytes(4).toString('hex')}.tmp`;
    writeFileSync(temporary, content, { mode: 0o600, flag: 'wx', flush: true });
    const { uid, gid } = statSync(temporary);
    if (uid !== old.uid || gid !== old.gid) chownSync(temporary, old.uid, old.gid);
    chmodSync(temporary, old.mode & 0o777);
    renameSync(temporary, path);
    nodeFileSystem.syncDirectory(dirname(path));
  } catch (error) {
    const { code, message } = systemError(error, `${given} cannot be replaced`);
    if (temporary !== undefined && existsSync(temporary)) rmSync(temporary);
    throw new OmnikvError(code, message, {
      suggestions: [
        advice`${omnikv`authority renew --print`} writes the new file to standard output.`,
      ],
    });
  }
}

/**
 * Runs `work`, and meanwhile renews the client's file whenever a rotation needs it. A process on a
 * node's host uses that node's certificate, which the node renews. Any other `work` may share the client.
 */
export async function whileRenewing<Result>(
  location: ClusterLocation,
  logger: Pick<Logger, 'info' | 'warn'>,
  work: (client?: Client) => Promise<Result>,
): Promise<Result> {
  if (!isRemote(location)) return await work();
  const ended = new AbortController();
  const client = await connectToCluster(location, { signal: ended.signal });
  void keepRenewed(location, client, { logger, signal: ended.signal });
  try {
    return await work(client);
  } finally {
    ended.abort();
    client.close();
  }
}

async function keepRenewed(
  cluster: RemoteCluster,
  client: Client,
  { logger, signal }: { logger: Pick<Logger, 'info' | 'warn'>; signal: AbortSignal },
): Promise<void> {
  let last = { phaseIdx: 0, atMs: -Infinity };
  let lastProblem = '';
  let failed = { version: '', untilMs: -Infinity };
  const hasEnded = (): boolean => signal.aborted;
  while (!hasEnded()) {
    await sleep(RENEWAL_POLL_MS, signal).catch(() => undefined);
    // The work itself reports a cluster that is unreachable, and an older one never rotates.
    const status = await client.send({ kind: 'renewalStatus' }).catch(() => undefined);
    if (status === undefined || status.phaseIdx === 0) continue;
    // Another copy of the file may keep the credential awaited, and each renewal disconnects it.
    const isRepeated = status.isAwaited && nowMs() - last.atMs >= RENEWAL_REPEAT_MS;
    if (status.phaseIdx <= last.phaseIdx && !isRepeated) continue;
    // Many processes may share a read-only file, and must not keep the nodes busy until it changes.
    const version = fileVersionOf(cluster.credentialsPath) ?? '';
    if (version === failed.version && nowMs() < failed.untilMs) continue;
    try {
      const { outcome } = await renewCredentials(cluster, { timeoutMs: 0, signal });
      if (outcome !== 'unchanged') logger.info('credentials-renewed', { outcome });
      last = { phaseIdx: status.phaseIdx, atMs: nowMs() };
    } catch (error) {
      if (hasEnded()) return;
      // The work must go on whatever has failed here (N42).
      if (error instanceof AssertionError) throw error;
      if (!isTransient(errorIdOf(error) ?? 'OMNIKV_INTERNAL'))
        failed = { version, untilMs: nowMs() + RENEWAL_REPEAT_MS };
      const problem = reasonOf(error);
      const remedy = 'run omnikv authority renew, with --print if the file is read-only';
      if (problem !== lastProblem) logger.warn('credentials-not-renewed', { problem, remedy });
      lastProblem = problem;
    }
  }
}
