/** A gateway with its listeners, on the real clock and real sockets. */

import type { Server } from 'node:net';

import type { Client } from '../../client/index.js';
import type { GatewaySettings } from '../../cluster/redis/gateway-settings.js';
import { MAX_REDIS_CONNECTIONS, RESERVED_FILES, SHUTDOWN_GRACE_MS } from '../../limits.js';
import { readVersion } from '../../package-path.js';
import { machine } from '../../platform/machine.js';
import { nodeRandom } from '../../platform/node/node-random.js';
import { realClock, realScheduler } from '../../platform/node/real-time.js';
import { nodeSocketFiles } from '../../platform/node/socket-file.js';
import type { Logger } from '../../platform/ports/index.js';
import { Gateway } from '../gateway/gateway.js';
import { listenOnPort, listenOnSocket } from './listeners.js';

export interface GatewayServerOptions extends GatewaySettings {
  /** The server closes the client when it stops. */
  readonly client: Client;
  readonly logger: Logger;
}

export class GatewayServer {
  readonly #options: GatewayServerOptions;
  readonly #gateway: Gateway;
  #tcp: Server | undefined;
  #unix: { readonly server: Server; readonly path: string; readonly identity: unknown } | undefined;

  constructor(options: GatewayServerOptions) {
    this.#options = options;
    this.#gateway = new Gateway({
      client: options.client,
      scheduler: realScheduler,
      clock: realClock,
      random: nodeRandom,
      logger: options.logger,
      version: readVersion(),
      password: options.password,
      maxConnections: Math.min(MAX_REDIS_CONNECTIONS, machine.openFileLimit() - RESERVED_FILES),
    });
  }

  get port(): number | undefined {
    return this.#tcp && this.#gateway.port;
  }

  /** False before `listen`, and if the socket's file has been removed or replaced. */
  get hasSocket(): boolean {
    const unix = this.#unix;
    return unix !== undefined && nodeSocketFiles.identityOf(unix.path) === unix.identity;
  }

  /** Starts to listen. A later call replaces the Unix socket, and keeps all connections. */
  async listen(path: string): Promise<void> {
    const { port, logger } = this.#options;
    this.#unix?.server.close();
    this.#unix = undefined;
    const server = await listenOnSocket(this.#gateway, path, logger);
    this.#unix = { server, path, identity: nodeSocketFiles.identityOf(path) };
    if (port !== undefined) this.#tcp ??= await listenOnPort(this.#gateway, port, logger);
    logger.info('listening', { socket: path, port: this.port, osPid: process.pid });
  }

  /**
   * Accepts no more connections or commands, and answers the commands that it has accepted.
   * Connections that are still open after `SHUTDOWN_GRACE_MS` are cut off.
   */
  async close(): Promise<void> {
    const { client, logger } = this.#options;
    this.#unix?.server.close();
    this.#tcp?.close();
    const cutCount = await this.#gateway.close(SHUTDOWN_GRACE_MS);
    client.close();
    if (cutCount > 0) logger.warn('connections-cut', { count: cutCount });
    logger.info('stopped');
  }
}
