/** `run/redis.json`, through which commands find the Redis gateway of a cluster directory. */

import * as z from 'zod/mini';

import { PROCESS } from '../../../core/config/run-file.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import type { ProcessIdentity } from '../../../core/base/platform/ports/processes.ts';
import { readRecord, writeRecord } from '../../../core/cluster/directory/companion-record.ts';
import { removeIfThere } from '../../../core/cluster/directory/cluster-files.ts';
import type { Place } from '../../../core/cluster/directory/cluster-handle.ts';

export interface GatewayAddress {
  /** The absolute path of the Unix socket. */
  readonly socket: string;
  /** The port on 127.0.0.1, if there is one. */
  readonly port: number | undefined;
  /** The `redis://` or `rediss://` URL of the network port, without a password. */
  readonly url: string | undefined;
  /** Whether the ports let clients in without a password. */
  readonly noPassword: boolean;
}

export interface GatewayRecord extends GatewayAddress, ProcessIdentity {
  /** True if `startGateway` spawned the gateway, and false for `omnikv redis`. */
  readonly isManaged: boolean;
  /** True if `omnikv run` restarts the gateway whenever it exits. */
  readonly isSupervised: boolean;
}

const FLAG = z.catch(z.boolean(), false);
const FILE = z.extend(PROCESS, {
  socket: z.string(),
  port: z.catch(z.optional(z.number()), undefined),
  url: z.catch(z.optional(z.string()), undefined),
  noPassword: FLAG,
  isManaged: FLAG,
  isSupervised: FLAG,
});

export function writeGatewayRecord(cluster: Place, record: GatewayRecord): void {
  writeRecord(cluster, cluster.layout.redisRunFile, record);
}

export function readGatewayRecord(cluster: Place): GatewayRecord | undefined {
  const record = readRecord(cluster, cluster.layout.redisRunFile, FILE);
  return record && { ...record, port: record.port, url: record.url };
}

/** Removes the file, unless a newer gateway has replaced it. */
export function forgetGateway(cluster: Place, osPid: number): void {
  if (readGatewayRecord(cluster)?.osPid !== osPid) return;
  removeIfThere(cluster.fileSystem, cluster.layout.redisRunFile);
  removeIfThere(cluster.fileSystem, cluster.layout.redisReportFile);
}

/** Returns the record of the gateway if its process is alive. */
export async function findGateway(cluster: Place): Promise<GatewayRecord | undefined> {
  const record = readGatewayRecord(cluster);
  return record && (await machine.processes.inspect(record)) && record;
}

/** Whether `config/redis.toml` exists, so that a plain `omnikv start` also starts a gateway. */
export function isGatewayConfigured({ layout, fileSystem }: Place): boolean {
  return fileSystem.status(layout.redisConfigFile) !== undefined;
}
