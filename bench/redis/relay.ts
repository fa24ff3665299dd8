/** Forwards a port of loopback to another one, and can drop the traffic as a broken network does. */

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import type { HostAndPort } from './ioredis.ts';

export class Relay {
  private readonly target: HostAndPort;
  readonly #server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
  readonly #sockets = new Set<Socket>();
  #isCut = false;

  constructor(target: HostAndPort) {
    this.target = target;
  }

  async listen(address: HostAndPort): Promise<void> {
    await once(this.#server.listen(address), 'listening');
  }

  /** Drops all traffic silently: the connections stay open. */
  cut(): void {
    this.#isCut = true;
  }

  /** Closes all connections, because they have lost data, and forwards new ones. */
  heal(): void {
    this.#isCut = false;
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.#server.close();
    this.heal();
  }

  #accept(near: Socket): void {
    const far = connect({ ...this.target, noDelay: true });
    this.#forward(near, far);
    this.#forward(far, near);
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.on('data', (chunk) => {
      if (!this.#isCut) to.write(chunk);
    });
    from.on('error', () => undefined);
    from.on('close', () => {
      this.#sockets.delete(from);
      if (!this.#isCut) to.destroySoon();
    });
  }
}
