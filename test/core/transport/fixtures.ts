/**
 * A small world for transport tests: a temporary directory, nodes of one cluster, and raw sockets.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import type { Socket } from 'node:net';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { membershipOf, type Membership } from '../../../src/core/base/membership.ts';
import { nodeClock } from '../../../src/core/base/platform/node/node-clock.ts';
import { nodeRandom } from '../../../src/core/base/platform/node/node-random.ts';
import { nodeScheduler } from '../../../src/core/base/platform/node/node-scheduler.ts';
import type { Logger, Scheduler } from '../../../src/core/base/platform/ports/index.ts';
import { nodeSocketFiles } from '../../../src/core/base/platform/node/socket-file.ts';
import type { AcceptedClient } from '../../../src/core/transport/accepted-client.ts';
import {
  connectionLimits,
  type ConnectionLimits,
} from '../../../src/core/transport/connection-limits.ts';
import { PeerLinks } from '../../../src/core/transport/peer-links.ts';
import { SocketServer } from '../../../src/core/transport/socket-server.ts';
import type { Hello } from '../../../src/core/store/wire/index.ts';
import { PROTOCOL_VERSIONS } from '../../../src/core/store/wire/index.ts';
import { encodePeerMessage } from '../../../src/core/log/wire/peer-codec.ts';
import { unixEndpoint, type Endpoint } from '../../../src/core/base/endpoint.ts';
import type { Credentials } from '../../../src/core/transport/credentials.ts';
import type { AccessGate } from '../../../src/core/transport/access-gate.ts';
import { until } from '../../support/until.ts';

export const CLUSTER = new Uint8Array(16).fill(7);
export const OTHER_CLUSTER = new Uint8Array(16).fill(8);
export const THREE = membershipOf({ configurationId: 1, pid: 1, peers: [2, 3] });

export interface LogLine {
  readonly event: string;
  readonly fields: Readonly<Record<string, unknown>> | undefined;
}

export function memoryLogger(lines: LogLine[]): Logger {
  const write = (event: string, fields?: Readonly<Record<string, unknown>>): void => {
    lines.push({ event, fields });
  };
  return { info: write, warn: write, error: write };
}

/** One node's transport, with everything that happened to it. */
export interface TestNode {
  readonly pid: number;
  readonly links: PeerLinks;
  readonly server: SocketServer;
  /** `up 2`, `down 2`, in order. */
  readonly events: string[];
  /** How often it has dialled each peer. */
  readonly dials: Map<number, number>;
  readonly frames: { readonly from: number; readonly body: Uint8Array }[];
  readonly relays: { readonly from: number; readonly kind: number; readonly body: Uint8Array }[];
  readonly clients: AcceptedClient[];
  readonly log: LogLine[];
}

export class World {
  readonly directory = mkdtempSync(join(tmpdir(), 'omnikv-transport-'));
  private readonly nodes: TestNode[] = [];
  private readonly sockets: Socket[] = [];

  path(pid: number): string {
    return join(this.directory, `node${pid}.sock`);
  }

  /** A node that neither listens nor dials yet. */
  node(
    pid: number,
    peers: readonly number[],
    options: {
      readonly clusterId?: Uint8Array;
      /** Default: majorities of the nodes 1, 2 and 3. */
      readonly membership?: Membership;
      readonly handshakeTimeoutMs?: number;
      readonly scheduler?: Scheduler;
      readonly limits?: ConnectionLimits;
      readonly idleClientMs?: number;
      /** Default: the peer's Unix socket. */
      readonly endpointOf?: (pid: number) => Endpoint | undefined;
      readonly credentials?: Credentials;
      readonly probeIntervalMs?: number;
      readonly gate?: AccessGate;
      readonly onClient?: (connection: AcceptedClient) => void;
    } = {},
  ): TestNode {
    const clusterId = options.clusterId ?? CLUSTER;
    const membership = options.membership ?? THREE;
    const events: string[] = [];
    const dials = new Map<number, number>();
    const endpointOf = (peer: number) => {
      dials.set(peer, (dials.get(peer) ?? 0) + 1);
      return options.endpointOf ? options.endpointOf(peer) : unixEndpoint(this.path(peer));
    };
    const frames: { from: number; body: Uint8Array }[] = [];
    const relays: { from: number; kind: number; body: Uint8Array }[] = [];
    const clients: AcceptedClient[] = [];
    const log: LogLine[] = [];
    const scheduler = options.scheduler ?? nodeScheduler;
    const ports = { clock: nodeClock, scheduler, logger: memoryLogger(log) };
    const links = new PeerLinks({
      ...ports,
      pid,
      clusterId,
      membership,
      lowestVersion: () => PROTOCOL_VERSIONS.lowest,
      endpointOf,
      credentials: () => options.credentials,
      probeIntervalMs: options.probeIntervalMs,
      random: nodeRandom,
      handlers: {
        onFrame: (from, body) => frames.push({ from, body }),
        onRelay: (from, kind, body) => relays.push({ from, kind, body }),
        onUp: (peer) => events.push(`up ${peer}`),
        onDown: (peer) => events.push(`down ${peer}`),
      },
    });
    links.keepWith(peers);
    const server = new SocketServer({
      ...ports,
      path: this.path(pid),
      pid,
      clusterId,
      membership,
      socketFiles: nodeSocketFiles,
      gate: options.gate,
      limits: options.limits ?? connectionLimits(Infinity, peers.length),
      ...(options.idleClientMs === undefined ? {} : { idleClientMs: options.idleClientMs }),
      links,
      ...(options.handshakeTimeoutMs === undefined
        ? {}
        : { handshakeTimeoutMs: options.handshakeTimeoutMs }),
      describe: () => ({ appliedIdx: 42, leader: 3 }),
      onClient: (connection) => {
        clients.push(connection);
        options.onClient?.(connection);
      },
    });
    const node = { pid, links, server, events, dials, frames, relays, clients, log };
    this.nodes.push(node);
    return node;
  }

  async started(
    pid: number,
    peers: readonly number[],
    options: Parameters<World['node']>[2] = {},
  ): Promise<TestNode> {
    const node = this.node(pid, peers, options);
    await node.server.listen();
    node.links.start();
    return node;
  }

  /** Starts the nodes 1 and 2, and waits until they are linked. */
  async pair(): Promise<readonly [TestNode, TestNode]> {
    const a = await this.started(1, [2]);
    const b = await this.started(2, [1]);
    await until(() => a.links.isUp(2) && b.links.isUp(1), 'both links are up');
    return [a, b];
  }

  /** A raw connection that sends the given bytes, and records what it receives. */
  raw(pid: number): RawConnection {
    const connection = new RawConnection(this.path(pid));
    this.sockets.push(connection.socket);
    return connection;
  }

  async close(): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    for (const node of this.nodes) {
      node.links.close();
      await node.server.close();
    }
    rmSync(this.directory, { recursive: true, force: true });
  }
}

export class RawConnection {
  readonly socket: Socket;
  readonly received: Uint8Array[] = [];
  isClosed = false;

  constructor(path: string) {
    this.socket = createConnection(path);
    this.socket.on('data', (chunk: Buffer) => this.received.push(new Uint8Array(chunk)));
    // Errors are expected here. The tests observe the other end through the close event below.
    this.socket.on('error', () => undefined);
    this.socket.on('close', () => {
      this.isClosed = true;
    });
  }

  write(bytes: Uint8Array): void {
    this.socket.write(bytes);
  }

  get receivedBytes(): Uint8Array {
    return new Uint8Array(Buffer.concat(this.received));
  }
}

export function hello(from: number, to: number, changes: Partial<Hello> = {}): Hello {
  return {
    lowestVersion: PROTOCOL_VERSIONS.lowest,
    highestVersion: PROTOCOL_VERSIONS.highest,
    clusterId: CLUSTER,
    from,
    to,
    role: from === 0 ? 'client' : 'peer',
    configurationId: 1,
    ...changes,
  };
}

export function peerFrame(from: number, to: number, fromIdx = 0): Uint8Array {
  const body = { kind: 'decidedRequest', fromIdx } as const;
  return encodePeerMessage({ configurationId: 1, from, to, body });
}

/** A frame of about this many bytes. */
export function largePeerFrame(from: number, to: number, sizeBytes: number): Uint8Array {
  const body = { kind: 'proposalForward', entries: [new Uint8Array(sizeBytes)] } as const;
  return encodePeerMessage({ configurationId: 1, from, to, body });
}
