/**
 * A proxy in front of a node's socket, whose first client gets the handshake and then no response.
 *
 * Requests still reach the node and take effect, which simulates a lost response. A client that
 * connects after the first one has left is served normally.
 */

import { renameSync } from 'node:fs';
import { createConnection, createServer, type Server, type Socket } from 'node:net';

export class MuteSocket {
  readonly #path: string;
  readonly #server: Server;
  #isMute = false;
  #answersKept = 0;

  /** Takes the place of the socket at `path`, and moves the node's socket aside. */
  static async before(path: string): Promise<MuteSocket> {
    renameSync(path, besides(path));
    const muteSocket = new MuteSocket(path);
    await new Promise<void>((resolve) => muteSocket.#server.listen(path, resolve));
    return muteSocket;
  }

  private constructor(path: string) {
    this.#path = path;
    this.#server = createServer({ allowHalfOpen: true }, (client) => {
      this.#serve(client, createConnection({ path: besides(path), allowHalfOpen: true }));
    });
  }

  /** The number of chunks withheld from clients since `mute`. */
  get answersKept(): number {
    return this.#answersKept;
  }

  /** Withholds responses until a client that was kept waiting has disconnected. */
  mute(): void {
    this.#isMute = true;
    this.#answersKept = 0;
  }

  /** Moves the node's socket back. Open connections stay open. */
  restore(): void {
    this.#server.close();
    renameSync(besides(this.#path), this.#path);
  }

  #serve(client: Socket, node: Socket): void {
    let isGreeted = false;
    node.on('data', (chunk) => {
      if (this.#isMute && isGreeted) this.#answersKept++;
      else client.write(chunk);
      isGreeted = true;
    });
    client.on('end', () => (this.#isMute &&= !isGreeted));
    client.pipe(node);
    node.on('end', () => client.end());
    for (const socket of [client, node]) socket.on('error', () => socket.destroy());
  }
}

function besides(path: string): string {
  return `${path}.own`;
}
