/** One Redis that syncs every write. */

import { once } from 'node:events';
import { mkdir } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { startProcess, stopProcess, untilReady } from '../processes.ts';

export interface RunningRedis {
  readonly socketPath: string;
  readonly osPid: number;
  stop(): Promise<void>;
}

async function answersPing(socketPath: string): Promise<boolean> {
  const socket = connect(socketPath);
  try {
    await once(socket, 'connect');
    socket.write('PING\r\n');
    const [reply] = (await once(socket, 'data')) as [Buffer];
    return reply.toString('latin1').startsWith('+PONG');
  } finally {
    socket.destroy();
  }
}

export async function startRedis(
  directory: string,
  settings: readonly string[] = [],
  env = process.env,
): Promise<RunningRedis> {
  const dataPath = join(directory, 'data');
  const socketPath = join(directory, 'redis.sock');
  await mkdir(dataPath);
  const disk = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
  const where = ['--port', '0', '--unixsocket', socketPath, '--dir', dataPath];
  const child = startProcess(
    'redis-server',
    [...where, ...disk, ...settings],
    join(directory, 'redis.log'),
    { env },
  );
  try {
    await untilReady('redis', () => answersPing(socketPath));
  } catch (error) {
    await stopProcess(child);
    throw error;
  }
  return { socketPath, osPid: child.pid!, stop: () => stopProcess(child) };
}
