/** Nodes with a TLS port on loopback, and the credentials to reach them. */

import { once } from 'node:events';
import { createConnection, createServer, type AddressInfo, type Socket } from 'node:net';
import { connect, type ConnectionOptions, type TLSSocket } from 'node:tls';

import { hexOf } from '../../../../src/core/base/bytes.ts';
import {
  createAuthority,
  createKey,
  issueCertificates,
  parseCredentials,
} from '../../../../src/features/hosts/certificates/index.ts';
import { tcpEndpoint, type TcpEndpoint } from '../../../../src/core/base/endpoint.ts';
import type { OmnikvError } from '../../../../src/core/base/errors.ts';
import type { Credentials } from '../../../../src/core/transport/credentials.ts';
import type { Identity } from '../../../../src/core/base/identity.ts';
import { nodeClock } from '../../../../src/core/base/platform/node/node-clock.ts';
import { nodeScheduler } from '../../../../src/core/base/platform/node/node-scheduler.ts';
import { ClientConnection } from '../../../../src/core/transport/client-connection.ts';
import type { Detour } from '../../../../src/core/transport/dial-or-forward.ts';
import type { ForwarderOptions } from '../../../../src/features/hosts/port/forwarder.ts';
import type { PskService } from '../../../../src/features/hosts/port/psk-service.ts';
import { TlsListener } from '../../../../src/features/hosts/port/tls-listener.ts';
import type { NodeHello } from '../../../../src/core/store/wire/connection-handlers.ts';
import {
  CLUSTER,
  memoryLogger,
  OTHER_CLUSTER,
  World,
  type TestNode,
} from '../../../core/transport/fixtures.ts';

const clusterId = hexOf(CLUSTER);
const node = (pid: number): Identity => ({ clusterId, role: 'node', pid, serial: 0 });
export const WRITER: Identity = { clusterId, role: 'writer', name: 'shop', serial: 2 ** 50 + 7 };

export async function issueAll<Name extends string>(
  identities: Record<Name, Identity>,
): Promise<Record<Name, Credentials>> {
  const authority = await createAuthority(clusterId);
  const holders = Object.entries<Identity>(identities).map(([name, identity]) => ({
    name,
    identity,
    ...createKey(),
  }));
  const certificates = await issueCertificates(authority, holders);
  const entries = holders.map(({ name, privateKey }, index) => {
    return [
      name,
      parseCredentials(privateKey + certificates[index]! + authority.certificate, name),
    ];
  });
  return Object.fromEntries(entries) as Record<Name, Credentials>;
}

async function issueKeys() {
  const stranger = { ...node(1), clusterId: hexOf(OTHER_CLUSTER) };
  return {
    ...(await issueAll({ node1: node(1), node2: node(2), writer: WRITER })),
    // A second authority, which has the same name as the real one.
    ...(await issueAll({ forged: node(1), stranger })),
  };
}

export type Keys = Awaited<ReturnType<typeof issueKeys>>;

let keys: Promise<Keys> | undefined;

export function testKeys(): Promise<Keys> {
  return (keys ??= issueKeys());
}

/** The key and certificate of `own`, with the authorities that `other` trusts. */
export function trusting(own: Credentials, other: Credentials): Credentials {
  return { ...own, pem: () => ({ ...own.pem(), ca: other.pem().ca }) };
}

export interface TlsNode extends TestNode {
  readonly endpoint: TcpEndpoint;
  readonly listener: TlsListener;
}

type NodeOptions = NonNullable<Parameters<World['node']>[2]>;

export class TlsWorld {
  readonly #world = new World();
  readonly #cleanups: (() => void)[] = [];

  /** Starts a node that listens on a free port and dials `peers`. */
  async node(
    pid: number,
    credentials: Credentials,
    options: NodeOptions & {
      peers?: number[];
      pskServices?: PskService[];
      handshakeLimit?: number;
      routeTo?: ForwarderOptions['routeTo'];
    } = {},
  ): Promise<TlsNode> {
    const { peers = [], pskServices = [], handshakeLimit = 256 } = options;
    const started = await this.#world.started(pid, peers, {
      handshakeTimeoutMs: 60_000,
      ...options,
      credentials,
    });
    const listener = new TlsListener({
      endpoint: tcpEndpoint('127.0.0.1', 0),
      node: {
        credentials,
        onAuthenticated: (socket, identity) => started.server.acceptAuthenticated(socket, identity),
        routeTo: options.routeTo,
      },
      pskServices,
      handshakeLimit,
      clock: nodeClock,
      scheduler: options.scheduler ?? nodeScheduler,
      logger: memoryLogger(started.log),
    });
    this.#cleanups.push(() => listener.close());
    return { ...started, listener, endpoint: await listener.listen() };
  }

  /** Resolves to the node's hello, or to the error with which the connection failed. */
  client(
    endpoint: TcpEndpoint,
    credentials: Credentials | undefined,
    {
      pid = 0,
      clusterId: id = CLUSTER,
      detour,
    }: { pid?: number; clusterId?: Uint8Array; detour?: Detour } = {},
  ): Promise<NodeHello | OmnikvError> {
    return new Promise((resolve) => {
      const ignore = (): void => undefined;
      const connection = new ClientConnection({
        endpoint,
        credentials,
        clusterId: id,
        pid,
        detour,
        scheduler: nodeScheduler,
        handshakeTimeoutMs: 60_000,
        handlers: { opened: resolve, closed: resolve, replied: ignore, drained: ignore },
      });
      this.#cleanups.push(() => connection.close());
    });
  }

  plain({ host, port }: TcpEndpoint, localAddress?: string): Socket {
    return this.#track(createConnection({ host, port, localAddress }));
  }

  /** A TLS connection that checks nothing. */
  tls({ host, port }: TcpEndpoint, options: ConnectionOptions = {}): TLSSocket {
    const checks = { rejectUnauthorized: false, checkServerIdentity: () => undefined };
    return this.#track(connect({ host, port, ...checks, ...options }));
  }

  /** Starts a plain TCP server. */
  async server(onSocket: (socket: Socket) => void): Promise<TcpEndpoint> {
    const server = createServer((socket) => onSocket(this.#track(socket))).listen(0, '127.0.0.1');
    this.#cleanups.push(() => server.close());
    await once(server, 'listening');
    return tcpEndpoint('127.0.0.1', (server.address() as AddressInfo).port);
  }

  async close(): Promise<void> {
    for (const cleanup of this.#cleanups) cleanup();
    await this.#world.close();
  }

  #track<Tracked extends Socket>(socket: Tracked): Tracked {
    socket.on('error', () => undefined);
    this.#cleanups.push(() => socket.destroy());
    return socket;
  }
}

/** Sends the bytes, and resolves to everything that arrives until the connection closes. */
export function talk(socket: Socket, bytes: Uint8Array): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => chunks.push(chunk)).write(bytes);
  return new Promise((resolve) =>
    socket.once('close', () => resolve(new Uint8Array(Buffer.concat(chunks)))),
  );
}
