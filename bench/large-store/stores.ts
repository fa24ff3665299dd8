/** One omnikv node with its gateway, and one Redis that saves only on request. */

import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { runOmnikv, statusOf } from '../omnikv/omnikv-system.ts';
import { startProcess, stopProcess, untilReady } from '../processes.ts';
import { withRedis } from '../redis/ioredis.ts';

export interface Store {
  readonly socketPath: string;
  /** The process that holds the data. */
  osPid(): Promise<number>;
  /** Writes all data to a file. */
  save(): Promise<void>;
  kill(): Promise<void>;
  /** Starts the killed process again. It may still be loading when this resolves. */
  restart(): Promise<void>;
  stop(): Promise<void>;
}

const LONG_TIMEOUT = ['--timeout', '10m'];

export async function startOmnikv(directory: string): Promise<Store> {
  await runOmnikv(directory, 'init', '--nodes', '1', '--redis');
  const started = await runOmnikv(directory, 'start', '--json');
  const run = async (...args: string[]): Promise<void> =>
    void (await runOmnikv(directory, ...args));
  return {
    socketPath: (JSON.parse(started) as { redis: { socket: string } }).redis.socket,
    osPid: async () => (await statusOf(directory))[0]!.osPid,
    save: () => run('backup', join(directory, 'backup.omnikv'), ...LONG_TIMEOUT),
    kill: () => run('crash', '1'),
    restart: () => run('recover', '1', ...LONG_TIMEOUT),
    stop: () => run('stop'),
  };
}

export async function startRedis(directory: string): Promise<Store> {
  const socketPath = join(directory, 'redis.sock');
  const args = ['--port', '0', '--unixsocket', socketPath, '--dir', directory, '--save', ''];
  const start = (): ChildProcess =>
    startProcess('redis-server', args, join(directory, 'redis.log'));
  const call = (name: string) => withRedis({ path: socketPath }, (client) => client.call(name));
  let child = start();
  await untilReady('redis', async () => (await call('PING')) === 'PONG');
  return {
    socketPath,
    osPid: () => Promise.resolve(child.pid!),
    save: async () => void (await call('SAVE')),
    kill: () => stopProcess(child, 'SIGKILL'),
    restart: () => Promise.resolve(void (child = start())),
    stop: () => stopProcess(child, 'SIGKILL'),
  };
}
