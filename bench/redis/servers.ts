/** The systems that the Redis loads run against. Each listens on a Unix socket. */

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { builtCommit, commitOf } from '../../scripts/support/built-commit.ts';
import { SNAPSHOT_POINT_BYTES } from '../../src/core/base/limits.ts';
import { commandOf, runOmnikv } from '../omnikv/omnikv-system.ts';
import { startRedis, type RunningRedis } from '../peers/redis-system.ts';
import { freePorts } from '../ports.ts';
import { untilReady } from '../processes.ts';
import { withRedis } from './ioredis.ts';

const FILLER_BYTES = 32 * 1_024;

export interface Endpoint {
  readonly path: string;
  /** The number of replicas that the client must `WAIT` for, if any. */
  readonly waitCount?: number;
}

export interface Servers extends Endpoint {
  readonly osPids: readonly number[];
  moveLeader?(): Promise<void>;
  stop(): Promise<void>;
}

export interface Peer {
  readonly name: string;
  readonly start: (directory: string) => Promise<Servers>;
}

interface Status {
  readonly nodes: readonly { readonly osPid: number }[];
  readonly redis: { readonly osPid: number };
}

export async function startOmnikv(
  directory: string,
  command = runOmnikv,
  nodeCount = 3,
): Promise<Servers> {
  await command(directory, 'init', '--redis', '--nodes', String(nodeCount));
  await command(directory, 'start');
  const { nodes, redis } = JSON.parse(await command(directory, 'status', '--json')) as Status;
  return {
    path: join(directory, 'run/redis.sock'),
    osPids: [...nodes, redis].map(({ osPid }) => osPid),
    moveLeader: async () => void (await command(directory, 'leader', 'move')),
    stop: async () => void (await command(directory, 'stop')),
  };
}

interface RedisSetup {
  readonly replicaCount: number;
  readonly waitCount: number;
  /** The primary's `appendfsync`. Replicas sync every write. */
  readonly primarySync: 'always' | 'no';
}

export const REDIS_SETUPS = {
  single: { replicaCount: 0, waitCount: 0, primarySync: 'always' },
  waitForOne: { replicaCount: 2, waitCount: 1, primarySync: 'always' },
  /** This has two synced copies after one sync, but stops when a replica fails. */
  waitForBoth: { replicaCount: 2, waitCount: 2, primarySync: 'no' },
} as const satisfies Record<string, RedisSetup>;

export async function startRedisServers(
  directory: string,
  { replicaCount, waitCount, primarySync }: RedisSetup,
  env = process.env,
): Promise<Servers> {
  const port = String((await freePorts(1))[0]);
  const primary = ['--bind', '127.0.0.1', '--port', port, '--repl-diskless-sync-delay', '0'];
  primary.push('--appendfsync', primarySync);
  const servers: RunningRedis[] = [];
  const stop = async () => void (await Promise.all(servers.map((server) => server.stop())));
  try {
    for (let at = 0; at <= replicaCount; at++) {
      const home = join(directory, String(at));
      await mkdir(home);
      const role = at === 0 ? primary : ['--replicaof', '127.0.0.1', port];
      servers.push(await startRedis(home, role, env));
    }
    const path = servers[0]!.socketPath;
    await withRedis({ path }, (client) =>
      untilReady('the replicas', async () => {
        await client.set('ready', '');
        return (await client.call('WAIT', String(replicaCount), '100')) === replicaCount;
      }),
    );
    return { path, waitCount, osPids: servers.map(({ osPid }) => osPid), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/**
 * Writes enough for a node's first snapshot, and leaves no data behind. That snapshot makes V8
 * compile much of the request path again, which belongs to a warm-up.
 */
export function passFirstSnapshot({ path }: Endpoint): Promise<void> {
  const value = 'v'.repeat(FILLER_BYTES);
  return withRedis({ path }, async (client) => {
    for (let sizeBytes = 0; sizeBytes < 2 * SNAPSHOT_POINT_BYTES; sizeBytes += FILLER_BYTES)
      await client.set('filler', value);
    await client.call('DEL', 'filler');
  });
}

/** `name` is `redis`, `replicated`, or a commit of omnikv. */
export function peerNamed(name: string): Peer {
  if (name === 'redis')
    return { name: 'Redis', start: (home) => startRedisServers(home, REDIS_SETUPS.single) };
  if (name === 'replicated')
    return {
      name: 'replicated Redis',
      start: (home) => startRedisServers(home, REDIS_SETUPS.waitForOne),
    };
  const command = commandOf(builtCommit(commitOf(name)));
  return { name, start: (home) => startOmnikv(home, command) };
}
