/**
 * The gateway of a cluster directory. It serves `run/redis.sock`, records itself in
 * `run/redis.json`, and restores both if they are removed, as a node does with its files (S12).
 */

import { symlinkSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';

import { requireSameCluster } from '../../../../core/cluster/directory/companion-record.ts';
import { withCliLock } from '../../../../core/cluster/directory/cli-lock.ts';
import { isLink, removeIfThere } from '../../../../core/cluster/directory/cluster-files.ts';
import type { Cluster } from '../../../../core/cluster/directory/cluster-handle.ts';
import { prepareSocketDirectory } from '../../../../core/cluster/directory/socket-directory.ts';
import {
  findGateway,
  forgetGateway,
  readGatewayRecord,
  writeGatewayRecord,
  type GatewayRecord,
} from '../../cluster/gateway-record.ts';
import { hasMoved } from '../../../hosts/cluster/with-credential.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { RUN_FILE_CHECK_MS } from '../../../../core/base/limits.ts';
import { machine } from '../../../../core/base/platform/machine.ts';
import { sleep } from '../../../../core/base/platform/node/real-time.ts';
import type { Logger } from '../../../../core/base/platform/ports/index.ts';
import type { GatewayServer } from './gateway-server.ts';
import type { ClusterLayout } from '../../../../core/config/cluster-layout.ts';

export interface DirectoryGatewayOptions {
  readonly cluster: Cluster;
  readonly server: GatewayServer;
  readonly logger: Logger;
  readonly isManaged: boolean;
  readonly isSupervised: boolean;
  readonly signal: AbortSignal;
  readonly onReady: (record: GatewayRecord) => void;
}

/**
 * Serves until `signal` aborts, and closes the server. Throws `OMNIKV_GATEWAY_RUNS`, or
 * `OMNIKV_NOT_A_CLUSTER` once the cluster has been moved, removed or replaced.
 */
export async function serveDirectory(options: DirectoryGatewayOptions): Promise<void> {
  const { cluster, server } = options;
  const ending = new AbortController();
  const directory = cluster.pids.length > 0 ? cluster.layout : undefined;
  let reporting: Promise<void> | undefined;
  try {
    options.onReady(await publish(options, directory));
    reporting = server.report(ending.signal, directory);
    await watchFiles(options);
  } finally {
    ending.abort();
    await reporting;
    await server.close({ isFollowing: hasMoved(options.signal) });
    forgetGateway(cluster, process.pid);
  }
}

/** `reportTo` gets the first report, before the record lets a command go on. */
async function publish(
  options: DirectoryGatewayOptions,
  reportTo?: ClusterLayout,
): Promise<GatewayRecord> {
  const { cluster, server, isManaged, isSupervised } = options;
  const name = `${cluster.layout.gatewayName}.sock`;
  return await withCliLock(cluster, {}, async () => {
    const other = await findGateway(cluster);
    if (other !== undefined && other.osPid !== process.pid) {
      const message = `process ${other.osPid} already serves ${other.socket}`;
      throw new OmnikvError('OMNIKV_GATEWAY_RUNS', message);
    }
    await prepareSocketDirectory(cluster, { isAnyNodeRunning: true });
    const socket = join(cluster.layout.socketDirectory, name);
    const link = join(cluster.layout.runDirectory, name);
    if (socket !== link || isLink(link)) removeIfThere(cluster.fileSystem, link);
    if (!server.hasSocket) await server.listen(socket);
    if (socket !== link) linkIfPossible(socket, link);
    const record = {
      ...machine.processes.current(),
      socket,
      port: server.port,
      url: server.url,
      noPassword: server.noPassword,
      isManaged,
      isSupervised,
    };
    if (reportTo !== undefined) await server.reportStart(reportTo);
    writeGatewayRecord(cluster, record);
    return record;
  });
}

/** The link keeps the relative path `run/redis.sock` working when the socket is elsewhere. */
function linkIfPossible(socket: string, link: string): void {
  try {
    symlinkSync(socket, link);
  } catch {
    // A file system without sockets often has no symbolic links either.
  }
}

async function watchFiles(options: DirectoryGatewayOptions): Promise<void> {
  const { cluster, server, logger, signal } = options;
  let isFailing = false;
  for (;;) {
    await sleep(RUN_FILE_CHECK_MS, signal).catch(() => undefined);
    // If the disk hangs, this call blocks a pool thread, and the synchronous ones below never start.
    await stat(cluster.layout.clusterFile).catch(() => undefined);
    if (signal.aborted) return;
    requireSameCluster(cluster);
    try {
      const isRecorded = readGatewayRecord(cluster)?.noPassword === server.noPassword;
      if (!server.hasSocket || !isRecorded) await publish(options);
      isFailing = false;
    } catch (error) {
      // The connected clients are still served, so this is no reason to exit.
      if (!isFailing) logger.warn('run-files-not-restored', { error });
      isFailing = true;
    }
  }
}
