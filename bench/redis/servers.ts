/** The systems that the Redis loads run against. Each listens on a Unix socket. */

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { builtCommit, commitOf } from '../gate/builds.js';
import { commandOf, runOmnikv } from '../omnikv/omnikv-system.js';
import { startRedis, type RunningRedis } from '../peers/redis-system.js';
import { freePorts, untilReady } from '../processes.js';
import { withRedis } from './ioredis.js';

export interface Endpoint {
  readonly path: string;
  /** Whether a write is replicated only once the client has sent `WAIT`. */
  readonly needsWait?: boolean;
}

export interface Servers extends Endpoint {
  readonly osPids: readonly number[];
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

export async function startOmnikv(directory: string, command = runOmnikv): Promise<Servers> {
  await command(directory, 'init', '--redis');
  await command(directory, 'start');
  const { nodes, redis } = JSON.parse(await command(directory, 'status', '--json')) as Status;
  return {
    path: join(directory, 'run/redis.sock'),
    osPids: [...nodes, redis].map(({ osPid }) => osPid),
    stop: async () => void (await command(directory, 'stop')),
  };
}

/** Every server syncs each write. */
async function startWithReplicas(directory: string, replicaCount: number): Promise<Servers> {
  const port = String((await freePorts(1))[0]);
  const primary = ['--bind', '127.0.0.1', '--port', port, '--repl-diskless-sync-delay', '0'];
  const servers: RunningRedis[] = [];
  const stop = async () => void (await Promise.all(servers.map((server) => server.stop())));
  try {
    for (let at = 0; at <= replicaCount; at++) {
      const home = join(directory, String(at));
      await mkdir(home);
      servers.push(await startRedis(home, at === 0 ? primary : ['--replicaof', '127.0.0.1', port]));
    }
    const path = servers[0]!.socketPath;
    await withRedis({ path }, (client) =>
      untilReady('the replicas', async () => {
        await client.set('ready', '');
        return (await client.call('WAIT', String(replicaCount), '100')) === replicaCount;
      }),
    );
    return { path, needsWait: replicaCount > 0, osPids: servers.map(({ osPid }) => osPid), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** `name` is `redis`, `replicated`, or a commit of omnikv. */
export function peerNamed(name: string): Peer {
  if (name === 'redis') return { name: 'Redis', start: (home) => startWithReplicas(home, 0) };
  if (name === 'replicated')
    return { name: 'replicated Redis', start: (home) => startWithReplicas(home, 2) };
  const command = commandOf(builtCommit(commitOf(name)));
  return { name, start: (home) => startOmnikv(home, command) };
}
