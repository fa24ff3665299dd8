/**
 * A proxy in front of an etcd member's peer port, which can drop the traffic from one member to
 * another.
 *
 * The first request of a connection names its sender in `X-Server-From`, as a member id in hex.
 * Requests without that header, such as probes, are always forwarded. A cut is silent: the
 * connection stays open, even if one side closes it. After healing, the proxy closes each
 * connection that lost bytes, because its stream is corrupt. etcd therefore notices the healing at
 * once.
 */

import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';

const MAX_HEAD_BYTES = 16 * 1024;
const HEAD_END = '\r\n\r\n';

export interface ProxyOptions {
  /** The member that the proxy forwards to. */
  readonly node: number;
  readonly listenPort: number;
  readonly targetPort: number;
  readonly nodeOf: (memberId: string) => number | undefined;
  readonly isCut: (from: number, to: number) => boolean;
}

export class EtcdProxy {
  readonly #server: Server;
  readonly #connections = new Set<ProxiedConnection>();

  private constructor(options: ProxyOptions) {
    this.#server = createServer((near) => {
      const far = connect({ host: '127.0.0.1', port: options.targetPort });
      const connection = new ProxiedConnection(near, far, options);
      this.#connections.add(connection);
      connection.whenClosed(() => this.#connections.delete(connection));
    });
  }

  static async listen(options: ProxyOptions): Promise<EtcdProxy> {
    const proxy = new EtcdProxy(options);
    proxy.#server.listen(options.listenPort, '127.0.0.1');
    await once(proxy.#server, 'listening');
    return proxy;
  }

  /** Must be called after links are healed. */
  closeBroken(): void {
    for (const connection of this.#connections) connection.closeIfBroken();
  }

  async close(): Promise<void> {
    const closed = once(this.#server, 'close');
    this.#server.close();
    for (const connection of this.#connections) connection.close();
    await closed;
  }
}

class ProxiedConnection {
  readonly #near: Socket;
  readonly #far: Socket;
  readonly #options: ProxyOptions;
  /** The bytes that arrived before the sender was known. */
  #head = '';
  #memberId: string | undefined;
  #isIdentified = false;
  #isBroken = false;
  #openCount = 2;
  #onClosed: () => void = () => undefined;

  constructor(near: Socket, far: Socket, options: ProxyOptions) {
    this.#near = near;
    this.#far = far;
    this.#options = options;
    near.on('data', (chunk: Buffer) => this.#fromPeer(chunk));
    far.on('data', (chunk: Buffer) => {
      if (this.#isAnswerCut()) this.#isBroken = true;
      else pass(chunk, far, near);
    });
    for (const socket of [near, far]) {
      socket.setNoDelay(true);
      socket.on('error', () => undefined);
      socket.on('close', () => this.#ended());
    }
  }

  whenClosed(handler: () => void): void {
    this.#onClosed = handler;
  }

  closeIfBroken(): void {
    if (this.#isBroken && !this.#isRequestCut() && !this.#isAnswerCut()) this.close();
  }

  close(): void {
    this.#near.destroy();
    this.#far.destroy();
  }

  #fromPeer(chunk: Buffer): void {
    if (this.#isIdentified) {
      this.#forward(chunk);
      return;
    }
    this.#head += chunk.toString('latin1');
    if (!this.#head.includes(HEAD_END) && this.#head.length < MAX_HEAD_BYTES) return;
    this.#memberId = senderOf(this.#head);
    this.#isIdentified = true;
    this.#forward(Buffer.from(this.#head, 'latin1'));
    this.#head = '';
  }

  #forward(chunk: Buffer): void {
    if (this.#isRequestCut()) this.#isBroken = true;
    else pass(chunk, this.#near, this.#far);
  }

  #isRequestCut(): boolean {
    const sender = this.#sender();
    return sender !== undefined && this.#options.isCut(sender, this.#options.node);
  }

  #isAnswerCut(): boolean {
    const sender = this.#sender();
    return sender !== undefined && this.#options.isCut(this.#options.node, sender);
  }

  /** The sender is looked up each time, because members connect before their ids are known. */
  #sender(): number | undefined {
    return this.#memberId === undefined ? undefined : this.#options.nodeOf(this.#memberId);
  }

  #ended(): void {
    this.#openCount -= 1;
    if (this.#openCount === 0) {
      this.#onClosed();
      return;
    }
    // A cut also drops the end of the stream, so the other side keeps waiting.
    if (this.#isRequestCut() || this.#isAnswerCut()) this.#isBroken = true;
    else this.close();
  }
}

/** Returns the sender's member id in hex, or undefined if the request has none. */
export function senderOf(head: string): string | undefined {
  const [lines] = head.split(HEAD_END);
  return /^x-server-from:[ \t]*([0-9a-f]+)[ \t]*$/im.exec(lines ?? '')?.[1]?.toLowerCase();
}

/** Applies backpressure to the source. */
function pass(chunk: Buffer, from: Socket, to: Socket): void {
  if (to.destroyed || to.write(chunk)) return;
  from.pause();
  to.once('drain', () => from.resume());
}
