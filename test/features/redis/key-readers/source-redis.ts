/** A real redis-server behind a loopback port, as the source of an import. */

import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';

import { connectToCluster, findCluster } from '../../../../src/core/cluster/index.ts';
import type { Arguments } from '../../../../src/features/redis/engine/model/command.ts';
import {
  clusterExchange,
  parseRedisUrl,
  SourceConnection,
} from '../../../../src/features/redis/key-readers/index.ts';
import { SocketExchange, type WireReply } from '../engine/differential/exchange.ts';
import { until, untilListening } from '../../../support/until.ts';
import { dump, type DumpedKey } from './sample-data.ts';
import { CLUSTER_FEATURES } from '../../../../src/features/cluster.ts';

/** The comparison needs the counters of streams, which Redis has since version 7.0. */
export const HAS_REDIS = /v=7\.0\./.test(String(spawnSync('redis-server', ['--version']).stdout));

export class SourceRedis {
  url = '';
  /** Sees the bytes that clients send. Returning false closes the connection instead. */
  onRequest: (bytes: Buffer) => boolean = () => true;
  readonly #directory = mkdtempSync(join(tmpdir(), 'omnikv-redis-'));
  readonly socketPath = join(this.#directory, 'redis.sock');
  readonly #listeners: Server[] = [];
  #process: ChildProcess | undefined;
  #admin: SocketExchange | undefined;

  /** `file` is an RDB file for the server to load. */
  async start(program = 'redis-server', file?: Uint8Array): Promise<void> {
    if (file !== undefined) writeFileSync(join(this.#directory, 'dump.rdb'), file);
    const settings = [
      '--unixsocket',
      this.socketPath,
      '--dir',
      this.#directory,
      '--databases',
      '20',
    ];
    this.#process = spawn(program, ['--port', '0', '--save', '', ...settings], {
      stdio: 'ignore',
    });
    await untilListening(this.socketPath);
    this.#admin = await SocketExchange.open(this.socketPath, 2);
    await until(async () => (await this.ask('DBSIZE'))[0] === ':', 'the end of loading');
    this.url = `redis://127.0.0.1:${await this.listen()}`;
  }

  /** Opens a port that forwards to the server, which cannot choose a free one itself. */
  async listen(tls?: TlsOptions): Promise<number> {
    const forward = (near: Socket): void => {
      const far = connect(this.socketPath);
      for (const [one, other] of [
        [near, far],
        [far, near],
      ] as const) {
        one.on('error', () => undefined).on('close', () => other.destroy());
      }
      near
        .setNoDelay()
        .on('data', (bytes: Buffer) => (this.onRequest(bytes) ? far.write(bytes) : far.destroy()));
      far.pipe(near);
    };
    const listener = tls ? createTlsServer(tls, forward) : createServer(forward);
    this.#listeners.push(listener);
    await once(listener.listen(0, '127.0.0.1'), 'listening');
    return (listener.address() as AddressInfo).port;
  }

  /** Throws if a command fails. */
  async run(commands: Iterable<Arguments>): Promise<void> {
    const batch: Arguments[] = [];
    const send = async () => {
      const replies = await this.#admin!.exchange(batch.splice(0));
      const error = replies.find((reply) => typeof reply === 'string' && reply.startsWith('-'));
      if (error !== undefined) throw new Error(String(error));
    };
    for (const command of commands) if (batch.push(command) === 2_000) await send();
    await send();
  }

  async ask(...command: string[]): Promise<WireReply> {
    return (await this.#admin!.exchange([command]))[0]!;
  }

  /** Returns the server's dump.rdb. */
  async save(): Promise<Buffer> {
    await this.run([['SAVE']]);
    return readFileSync(join(this.#directory, 'dump.rdb'));
  }

  async dump(): Promise<DumpedKey[]> {
    const options = { authority: undefined, timeoutMs: 100_000 };
    const connection = await SourceConnection.open(parseRedisUrl(this.url), options);
    return await dump(connection.exchange, this.#nowMs).finally(() => connection.close());
  }

  /** Dumps a cluster in the same way. */
  async dumpCluster(directory: string): Promise<DumpedKey[]> {
    const client = await connectToCluster(findCluster({ features: CLUSTER_FEATURES, directory }));
    const exchange = clusterExchange(client, { deadlineMs: 100_000 });
    return await dump(exchange, this.#nowMs).finally(() => client.close());
  }

  readonly #nowMs = async (): Promise<number> => {
    const [[, seconds, micros]] = (await this.#admin!.exchange([['TIME']])) as [string[]];
    return Number(seconds!.slice(1)) * 1_000 + Number(micros!.slice(1)) / 1_000;
  };

  async dispose(): Promise<void> {
    this.#admin?.close();
    for (const listener of this.#listeners) listener.close();
    if (this.#process?.kill('SIGKILL')) await once(this.#process, 'exit');
    rmSync(this.#directory, { recursive: true });
  }
}
