/** The stores for BullMQ that are compared under the emulation. */

import { join } from 'node:path';
import { runOmnikv } from '../omnikv/omnikv-system.ts';
import { startProcess, stopAll } from '../processes.ts';
import { connectToRedis, type JobConnections } from '../redis/jobs.ts';
import { REDIS_SETUPS, startRedisServers, type Endpoint } from '../redis/servers.ts';
import { startPostgres } from './postgres.ts';
import type { StoreName } from './titles.ts';

const PIDS = ['1', '2', '3'];

export interface RunningStore {
  readonly connect: () => JobConnections;
  /** Returns a finding for the log, or throws if the store's figures must not be published. */
  readonly checkPlans?: () => Promise<string>;
  stop(): Promise<void>;
}

export interface JobStore {
  readonly name: StoreName;
  /** How many syncs and round trips in a row it takes to add a job. */
  readonly waitsFor: { readonly syncs: number; readonly roundTrips: number };
  readonly warmUpMs: number;
  /** Every server gets `env`. */
  start(directory: string, env: NodeJS.ProcessEnv): Promise<RunningStore>;
}

/**
 * `omnikv start` does not pass LD_PRELOAD on, so the nodes run in the foreground, as under systemd.
 * The gateway has no delays of its own, because it belongs on the application's host.
 */
export async function startEmulatedOmnikv(
  directory: string,
  env: NodeJS.ProcessEnv,
): Promise<RunningStore & Endpoint> {
  await runOmnikv(directory, 'init', '--redis');
  const commands = await Promise.all(
    PIDS.map((pid) => runOmnikv(directory, 'run', pid, '--print-command')),
  );
  const options = { env: { ...env, BENCH_ONE_WAY_LINKS: '1' } };
  const nodes = commands.map((command, at) =>
    startProcess('sh', ['-c', `exec ${command}`], join(directory, `run${at + 1}.log`), options),
  );
  const stop = async () => {
    await runOmnikv(directory, 'stop').finally(() => stopAll(nodes));
  };
  try {
    // `start` would start a node that is not up yet, without the delays.
    for (const pid of PIDS)
      await runOmnikv(directory, 'wait', '--for', `node=${pid}:up`, '--timeout', '30s');
    await runOmnikv(directory, 'start');
  } catch (error) {
    await stop();
    throw error;
  }
  const path = join(directory, 'run/redis.sock');
  return { path, connect: () => connectToRedis({ path }), stop };
}

function redis(setup: keyof typeof REDIS_SETUPS): JobStore['start'] {
  return async (directory, env) => {
    const servers = await startRedisServers(directory, REDIS_SETUPS[setup], env);
    return { connect: () => connectToRedis(servers), stop: () => servers.stop() };
  };
}

/** The order is that of `STORE_TITLES`. */
export const JOB_STORES: readonly JobStore[] = [
  {
    name: 'omnikv',
    waitsFor: { syncs: 1, roundTrips: 2 },
    // V8 needs this long to compile the nodes' hot code.
    warmUpMs: 12_000,
    start: startEmulatedOmnikv,
  },
  {
    name: 'redis',
    waitsFor: { syncs: 1, roundTrips: 1 },
    warmUpMs: 2_000,
    start: redis('single'),
  },
  {
    name: 'wait-1',
    waitsFor: { syncs: 2, roundTrips: 2 },
    warmUpMs: 2_000,
    start: redis('waitForOne'),
  },
  {
    name: 'wait-2',
    waitsFor: { syncs: 1, roundTrips: 2 },
    warmUpMs: 2_000,
    start: redis('waitForBoth'),
  },
  {
    name: 'postgres',
    waitsFor: { syncs: 2, roundTrips: 2 },
    warmUpMs: 4_000,
    start: startPostgres,
  },
];
