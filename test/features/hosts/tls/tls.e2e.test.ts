import { once } from 'node:events';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';

import { OtherClusterError } from '../../../../src/core/store/wire/other-cluster-error.ts';
import { tcpEndpoint } from '../../../../src/core/base/endpoint.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { nodeClock } from '../../../../src/core/base/platform/node/node-clock.ts';
import { nodeScheduler } from '../../../../src/core/base/platform/node/node-scheduler.ts';
import type { Scheduler } from '../../../../src/core/base/platform/ports/index.ts';
import type { GateDecision } from '../../../../src/core/transport/access-gate.ts';
import { dial } from '../../../../src/core/transport/dial.ts';
import { callWithPsk } from '../../../../src/features/hosts/port/psk-call.ts';
import type { PskService } from '../../../../src/features/hosts/port/psk-service.ts';
import { TlsListener } from '../../../../src/features/hosts/port/tls-listener.ts';
import { HostResolver } from '../../../../src/features/hosts/tls/host-resolver.ts';
import { tlsDialler } from '../../../../src/features/hosts/tls/tls-dialler.ts';
import {
  decodeHelloReply,
  encodeClientRequest,
  encodeHello,
} from '../../../../src/core/store/wire/index.ts';
import { FrameReader } from '../../../../src/core/log/wire/frame-reader.ts';
import { encodePskRequest } from '../../../../src/features/hosts/port/psk-codec.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';
import { until } from '../../../support/until.ts';
import {
  hello,
  largePeerFrame,
  memoryLogger,
  OTHER_CLUSTER,
  peerFrame,
} from '../../../core/transport/fixtures.ts';
import {
  talk,
  testKeys,
  TlsWorld,
  trusting,
  WRITER,
  type Keys,
  type TlsNode,
} from './tls-fixtures.ts';

/** Runs short timers, but never a timeout, so that a busy machine cannot fail a handshake. */
const scheduler: Scheduler = {
  defer: (task) => nodeScheduler.defer(task),
  after: (delayMs, task) =>
    delayMs > 1_000 ? { cancel: () => undefined } : nodeScheduler.after(delayMs, task),
};

let keys: Keys;
let world: TlsWorld;

beforeAll(async () => {
  keys = await testKeys();
});
beforeEach(() => {
  world = new TlsWorld();
});
afterEach(() => world.close());

function firstNode(options: Parameters<TlsWorld['node']>[2] = {}): Promise<TlsNode> {
  return world.node(1, keys.node1, { scheduler, ...options });
}

function helloReplyIn(bytes: Uint8Array): unknown {
  const reader = new FrameReader(4_096);
  reader.push(bytes);
  const frame = reader.next();
  const reply = frame?.kind === 'frame' ? decodeHelloReply(frame.body) : undefined;
  return reply?.ok === true ? reply.value : undefined;
}

function logged(node: TlsNode, text: string): Promise<true> {
  const log = (): string => JSON.stringify(node.log);
  return until(
    () => log().includes(text),
    () => `${text} in ${log()}`,
  );
}

const tlsOptions = (name: keyof Keys) => ({ ...keys[name].pem(), ca: [] });
const failing = (code: string, text: string) => ({
  code,
  message: expect.stringContaining(text) as string,
});

describe('a caller with a certificate', () => {
  it('reaches any node through a seed, and has the identity of its certificate', async () => {
    const node = await firstNode();
    expect(await world.client(node.endpoint, keys.writer)).toMatchObject({ pid: 1, leader: 3 });
    expect(node.clients[0]?.caller).toEqual({
      ...WRITER,
      isLocal: false,
      issuer: `omnikv ${WRITER.clusterId}`,
    });
  });

  it('reaches a node by its host name', async () => {
    const { endpoint } = await firstNode();
    expect(await world.client(tcpEndpoint('localhost', endpoint.port), keys.node2)).toMatchObject({
      pid: 1,
    });
  });

  it('sends nothing to another node than the one that it dialled', async () => {
    const node = await firstNode();
    expect(await world.client(node.endpoint, keys.writer, { pid: 2 })).toMatchObject(
      failing('OMNIKV_WRONG_CLUSTER', 'node 1 answered in its place'),
    );
    expect(node.clients).toEqual([]);
  });

  it('looks a name up again after another node has answered at its address', async () => {
    const { endpoint } = await firstNode();
    const time = new ManualScheduler();
    let lookupCount = 0;
    const resolver = new HostResolver({
      clock: time,
      scheduler: time,
      lookup: (_host, done) => {
        lookupCount += 1;
        nodeScheduler.defer(() => {
          done([endpoint.host]);
          time.advance(1_000);
        });
      },
    });
    const credentials = { ...keys.writer, dialler: tlsDialler(resolver) };
    const target = { endpoint: tcpEndpoint('db2', endpoint.port), credentials };
    const failure = await new Promise((onFailed) => {
      dial({ ...target, hello: hello(0, 2), scheduler }, { onOpen: onFailed, onFailed });
    });
    expect([failure, lookupCount]).toMatchObject([{ kind: 'wrongNode' }, 2]);
  });

  it.each([
    ['forged', "was not issued by this cluster's authority"],
    ['stranger', 'belongs to another cluster, 08080808 instead of 07070707'],
    ['writer', 'INVALID_PURPOSE'],
  ] as const)('does not trust a server with the certificate "%s"', async (name, text) => {
    const node = await world.node(1, trusting(keys[name], keys.node1), { scheduler });
    const result = await world.client(node.endpoint, keys.writer);
    expect(result).toMatchObject(failing('OMNIKV_CERTIFICATE', text));
    expect(result instanceof OtherClusterError).toBe(name === 'stranger');
    expect(node.clients).toEqual([]);
  });

  it('fails with an error if its own key is missing or unusable', async () => {
    const { endpoint } = await firstNode();
    const broken = { ...keys.writer, pem: () => ({ ...keys.writer.pem(), key: 'damaged' }) };
    for (const credentials of [undefined, broken]) {
      expect(await world.client(endpoint, credentials)).toMatchObject(
        failing('OMNIKV_CERTIFICATE', 'cannot use its certificate'),
      );
    }
  });

  it('is told that a server does not speak TLS', async () => {
    const endpoint = await world.server((socket) =>
      socket.write('HTTP/1.1 400 Bad Request\r\n\r\n'),
    );
    expect(await world.client(endpoint, keys.writer)).toMatchObject(
      failing('OMNIKV_CERTIFICATE', 'does not speak TLS'),
    );
  });

  it.each(['writer', 'node2'] as const)(
    'cannot pose as node 3 with the certificate "%s"',
    async (name) => {
      const node = await firstNode();
      const reply = await talk(
        world.tls(node.endpoint, tlsOptions(name)),
        encodeHello(hello(3, 1)),
      );
      expect(helloReplyIn(reply)).toMatchObject({ reason: 'certificate' });
      await logged(node, 'which claims to be node 3');
    },
  );

  it.each([
    ['revoked', 'OMNIKV_NOT_ALLOWED', 'its access was revoked'],
    ['removed', 'OMNIKV_CERTIFICATE', 'it was removed from the cluster'],
    ['tryAgain', 'OMNIKV_UNREACHABLE', 'it does not know this certificate yet'],
  ] as const)(
    'loses its connection once the gate says %s, and learns why',
    async (later, code, text) => {
      let decision: GateDecision = 'accept';
      const node = await firstNode({
        gate: ({ role }) => (role === 'writer' ? decision : 'accept'),
      });
      await world.client(node.endpoint, keys.writer);
      await world.client(node.endpoint, keys.node2);
      decision = later;
      node.server.recheck();
      expect(node.clients.map(({ isClosed }) => isClosed)).toEqual([true, false]);
      expect(await world.client(node.endpoint, keys.writer)).toMatchObject(
        failing(code, `node 1 rejects writer shop: ${text}`),
      );
      await logged(node, text);
    },
  );

  it('cannot resume a session in place of presenting the certificate', async () => {
    const node = await firstNode();
    const [session] = (await once(
      world.tls(node.endpoint, tlsOptions('writer')).resume(),
      'session',
    )) as [Buffer];
    const reply = await talk(world.tls(node.endpoint, { session }), encodeHello(hello(0, 1)));
    expect(helloReplyIn(reply)).toMatchObject({ reason: 'certificate' });
  });
});

describe('a connection that node 1 is asked to forward to node 2 (N30)', () => {
  async function setUp(handshakeLimit = 256) {
    const second = await world.node(2, keys.node2, { scheduler });
    const routes = new Map([2, 3].map((pid) => [pid, second.endpoint]));
    const first = await firstNode({ handshakeLimit, routeTo: (pid) => routes.get(pid) });
    const closed = await world.server((socket) => socket.destroy());
    const detour = { forwarder: first.endpoint, onOpen: () => undefined };
    const connect = (pid: number, credentials = keys.writer) => {
      return world.client(closed, credentials, { pid, detour });
    };
    return { first, second, connect };
  }

  it('arrives with the identity of the client, and node 1 can be the target itself', async () => {
    const { first, second, connect } = await setUp();
    expect(await connect(2)).toMatchObject({ pid: 2 });
    expect(second.clients[0]?.caller).toEqual({
      ...WRITER,
      isLocal: false,
      issuer: `omnikv ${WRITER.clusterId}`,
    });
    expect(first.clients).toEqual([]);
    expect(await connect(1)).toMatchObject({ pid: 1 });
  });

  it('fails for a wrong or unknown target, and for a caller that node 1 does not trust', async () => {
    const { second, connect } = await setUp();
    const results = [await connect(3), await connect(4)];
    results.push(await connect(2, trusting(keys.forged, keys.node1)));
    expect(results).toMatchObject([
      failing('OMNIKV_UNREACHABLE', 'node 2 answered in its place'),
      failing('OMNIKV_UNREACHABLE', '; through 127.0.0.1:'),
      failing('OMNIKV_UNREACHABLE', '; through 127.0.0.1:'),
    ]);
    expect(second.clients).toEqual([]);
  });

  it('fails beyond the limit, until another one has closed', async () => {
    const { second, connect } = await setUp(4);
    expect(await connect(2)).toMatchObject({ pid: 2 });
    expect(await connect(2)).toMatchObject({ code: 'OMNIKV_UNREACHABLE' });
    second.clients[0]!.close();
    await until(async () => 'pid' in (await connect(2)), 'a free place');
  });
});

describe('a caller without a valid certificate', () => {
  it('gets nothing but a rejection if it has none', async () => {
    const node = await firstNode();
    const reply = await talk(world.tls(node.endpoint), encodeHello(hello(0, 1)));
    expect(helloReplyIn(reply)).toEqual({
      kind: 'rejected',
      reason: 'certificate',
      message: 'the node rejects this caller: it has no certificate',
    });
    await logged(node, 'it has no certificate');
    expect(node.server.counters().accepted).toBe(0);
  });

  it('is rejected on both ends if it belongs to another cluster', async () => {
    const node = await firstNode();
    expect(
      await world.client(node.endpoint, keys.stranger, { clusterId: OTHER_CLUSTER }),
    ).toMatchObject(failing('OMNIKV_CERTIFICATE', 'another cluster, 07070707 instead of 08080808'));
    await logged(node, 'another cluster, 08080808 instead of 07070707');
  });

  it('is rejected on both ends if another authority signed its certificate', async () => {
    const node = await firstNode();
    const text = "its certificate (node 1) was not issued by this cluster's authority";
    expect(await world.client(node.endpoint, trusting(keys.forged, keys.node1))).toMatchObject(
      failing('OMNIKV_CERTIFICATE', text),
    );
    await logged(node, text);
  });

  it('gets no answer to plain frames, garbage or TLS 1.2, and harms no other caller', async () => {
    const node = await firstNode();
    expect(await talk(world.plain(node.endpoint), encodeHello(hello(0, 1)))).toHaveLength(0);
    await talk(world.plain(node.endpoint), new Uint8Array(100_000).fill(0x16));
    await talk(world.plain(node.endpoint), Uint8Array.of(0x16, 3, 1, 0, 4, 9, 0, 0, 0));
    const old = world.tls(node.endpoint, { ...tlsOptions('writer'), maxVersion: 'TLSv1.2' });
    expect(await talk(old, encodeHello(hello(0, 1)))).toHaveLength(0);
    expect(await talk(world.tls(node.endpoint), new Uint8Array(64).fill(1))).toHaveLength(0);
    await logged(node, 'it does not speak TLS');
    expect(await world.client(node.endpoint, keys.writer)).toMatchObject({ pid: 1 });
    expect(node.clients).toHaveLength(1);
  });

  it('cannot lock others out by filling the queue with silent connections', async () => {
    const node = await firstNode({ handshakeLimit: 4 });
    for (let count = 0; count < 10; count++) world.plain(node.endpoint);
    await until(() => node.listener.counters().full === 6, 'the oldest are evicted');
    expect(await world.client(node.endpoint, keys.writer)).toMatchObject({ pid: 1 });
  });

  it('cannot lock a known node out by stalling in the handshake', async () => {
    const node = await firstNode({ handshakeLimit: 4 });
    await world.client(node.endpoint, keys.node2);
    // These come from another loopback address than the node, and never send a hello.
    for (let count = 1; count <= 4; count++) {
      world.tls(node.endpoint, { socket: world.plain(node.endpoint, '127.0.0.2') });
      await until(() => node.listener.counters().certificate === count, 'it stalls');
    }
    expect(await world.client(node.endpoint, keys.node2)).toMatchObject({ pid: 1 });
    expect(node.listener.counters().full).toBe(1);
  });
});

describe('a pre-shared key', () => {
  const key = new Uint8Array(32).fill(5);
  const request = Uint8Array.of(1, 2, 3);
  let handled: string[];
  const service: PskService = {
    keyOf: (name) => (['echo', 'used', 'bug'].includes(name) ? key : undefined),
    handle(name, body) {
      handled.push(name);
      if (name === 'echo') return Promise.resolve(body.toReversed());
      if (name === 'bug') return Promise.reject(new TypeError('a secret'));
      return Promise.reject(
        new OmnikvError('OMNIKV_CERTIFICATE', 'it was used', { suggestions: ['ask again'] }),
      );
    },
  };
  const pskServices = [{ ...service, keyOf: () => undefined }, service];
  const call = ({ endpoint }: Pick<TlsNode, 'endpoint'>, name: string, psk = key) => {
    return callWithPsk({ endpoint, name, key: psk, request, scheduler });
  };
  beforeEach(() => {
    handled = [];
  });

  it("carries one request and its response, or the service's error", async () => {
    const node = await firstNode({ pskServices });
    expect(await call(node, 'echo')).toEqual(Uint8Array.of(3, 2, 1));
    await expect(call(node, 'used')).rejects.toMatchObject({
      code: 'OMNIKV_CERTIFICATE',
      message: 'it was used',
      suggestions: ['ask again'],
    });
    await expect(call(node, 'bug')).rejects.toMatchObject({
      message: 'the node could not answer (TypeError)',
    });
    expect(JSON.stringify(node.log)).not.toContain('secret');
  });

  it('is rejected on both ends if it is wrong or unknown', async () => {
    const node = await firstNode({ pskServices });
    await expect(call(node, 'echo', new Uint8Array(32))).rejects.toMatchObject(
      failing('OMNIKV_CERTIFICATE', 'invitation'),
    );
    await logged(node, 'has the wrong key');
    await expect(call(node, 'other')).rejects.toMatchObject(
      failing('OMNIKV_CERTIFICATE', 'invitation'),
    );
    await logged(node, 'is not known');
    expect(handled).toEqual([]);
  });

  it('is rejected, and the node lives on, if looking it up throws', async () => {
    const keyOf = (): never => {
      throw new Error('a bug');
    };
    const node = await firstNode({ pskServices: [{ ...service, keyOf }] });
    await expect(call(node, 'echo')).rejects.toMatchObject({ code: 'OMNIKV_CERTIFICATE' });
    await logged(node, 'psk-lookup-failed');
  });

  it('gives no access to the store', async () => {
    const node = await firstNode({ pskServices });
    const frames = [
      encodeHello(hello(0, 1)),
      encodeClientRequest({ id: 1, deadlineMs: 1, body: { kind: 'ping' } }),
      peerFrame(2, 1),
    ];
    for (const frame of frames) {
      const socket = world.tls(node.endpoint, {
        ciphers: 'TLS_AES_128_GCM_SHA256',
        pskCallback: () => ({ identity: 'echo', psk: key }),
      });
      await once(socket, 'secureConnect');
      expect(socket.isSessionReused()).toBe(true);
      expect(await talk(socket, frame)).toHaveLength(0);
    }
    expect([node.server.counters().accepted, handled]).toEqual([0, []]);
  });

  it('is not proved by naming it in a handshake whose cipher cannot use it', async () => {
    const node = await firstNode({ pskServices });
    const socket = world.tls(node.endpoint, {
      ciphers: 'TLS_AES_256_GCM_SHA384',
      pskCallback: () => ({ identity: 'echo', psk: new Uint8Array(32) }),
    });
    expect(helloReplyIn(await talk(socket, encodePskRequest(request)))).toMatchObject({
      reason: 'certificate',
    });
    expect(handled).toEqual([]);
  });

  it('is served by a process that has no certificate', async () => {
    const ports = { clock: nodeClock, scheduler, logger: memoryLogger([]) };
    const listener = new TlsListener({
      ...ports,
      endpoint: tcpEndpoint('127.0.0.1', 0),
      pskServices,
      handshakeLimit: 8,
    });
    try {
      const endpoint = await listener.listen();
      expect(await call({ endpoint }, 'echo')).toEqual(Uint8Array.of(3, 2, 1));
      await expect(call({ endpoint }, 'other')).rejects.toMatchObject({
        code: 'OMNIKV_CERTIFICATE',
      });
      expect(await world.client(endpoint, keys.writer)).toMatchObject({
        code: 'OMNIKV_UNREACHABLE',
      });
    } finally {
      listener.close();
    }
  });
});

describe('peers over TLS', () => {
  /** Connects two nodes through proxies. `silence` makes the open connections drop everything. */
  async function linkedPair(probeIntervalMs: number) {
    const proxies = new Map<number, TlsNode['endpoint']>();
    const options = { scheduler, probeIntervalMs, endpointOf: (pid: number) => proxies.get(pid) };
    const nodes = [
      await world.node(1, keys.node1, { ...options, peers: [2] }),
      await world.node(2, keys.node2, { ...options, peers: [1] }),
    ] as const;
    const cuts: (() => void)[] = [];
    for (const { pid, endpoint } of nodes) {
      const proxy = await world.server((near) => {
        const far = world.plain(endpoint);
        near.pipe(far).pipe(near);
        cuts.push(() => [near, far].forEach((socket) => socket.unpipe()));
      });
      proxies.set(pid, proxy);
    }
    await until(() => nodes[0].links.isUp(2) && nodes[1].links.isUp(1), 'both are up');
    return { nodes, silence: () => cuts.splice(0).forEach((cut) => cut()) };
  }

  /** The resolver reads this name as 127.0.0.2, where nothing listens, and asks no name server. */
  const STALE_NAME = '127.2';

  /** Node 2 connects from 127.0.0.1 to node 1, which knows it as `host` with the port of `portOf`. */
  async function movedPeer(host: string, portOf?: TlsNode) {
    const endpoints = new Map<number, TlsNode['endpoint']>();
    const options = { scheduler, endpointOf: (pid: number) => endpoints.get(pid) };
    const first = await world.node(1, keys.node1, { ...options, peers: [2] });
    const second = await world.node(2, keys.node2, { ...options, peers: [1] });
    endpoints.set(2, tcpEndpoint(host, (portOf ?? second).endpoint.port));
    endpoints.set(1, first.endpoint);
    await until(() => second.links.isUp(1), 'the moved node has connected');
    return { first, second };
  }

  it('reach a peer at the source of its connection while its name is stale (N12)', async () => {
    const { first, second } = await movedPeer(STALE_NAME);
    await until(() => first.links.isUp(2), 'the link is up');
    first.links.send(2, peerFrame(1, 2));
    await until(() => second.frames.length === 1, 'the frame arrives');
    expect(first.links.failedDial(2)).toBeUndefined();
    await logged(first, 'peer-not-at-its-name');

    first.links.reset(2);
    await until(() => first.events.length >= 3 && first.links.isUp(2), 'it is up after a reset');
  });

  it('neither use nor blame another node at that source, as behind NAT', async () => {
    const other = await world.node(3, keys.stranger, { scheduler });
    const { first } = await movedPeer(STALE_NAME, other);
    await logged(other, '127.0.0.1');
    expect(first.links.isUp(2)).toBe(false);
    expect(first.links.failedDial(2)).toMatchObject({ resolved: '127.0.0.2', isUntrusted: false });
  });

  it('exchange large frames in order, and measure their round trip', async () => {
    const [first, second] = (await linkedPair(60_000)).nodes;
    for (const sizeBytes of [3_000_000, 10, 70_000])
      first.links.send(2, largePeerFrame(1, 2, sizeBytes));
    await until(() => second.frames.length === 3, 'all arrive');
    expect(second.frames.map(({ body }) => Math.round(body.length / 10_000))).toEqual([300, 0, 7]);
    expect(await until(() => first.links.rttMs(2), 'a probe is answered')).toBeGreaterThan(0);
  });

  it.each(['forged', 'stranger'] as const)(
    'count a %s certificate as an answer (M21)',
    async (name) => {
      const { endpoint } = await world.node(1, keys[name], { scheduler });
      const options = {
        scheduler,
        peers: [1, 3],
        endpointOf: (pid: number) => (pid === 1 ? endpoint : mute),
      };
      const mute = await world.server((socket) => socket.destroy());
      const { links } = await world.node(2, keys.node2, options);
      await until(() => links.failedDial(1)?.isAnswered, 'the certificate is seen');
      await until(() => links.failedDial(3)?.problem !== 'no answer yet', 'the other dial fails');
      expect(links.failedDial(3)?.isAnswered).toBeUndefined();
      const silentMs = links.absentForMs(3);
      await until(() => links.absentForMs(1) < silentMs, 'a new answer ends the absence');
      expect(links.absentForMs(3)).toBeGreaterThanOrEqual(silentMs);
    },
  );

  it('replace a connection that has died silently, and report the loss', async () => {
    const {
      nodes: [first, second],
      silence,
    } = await linkedPair(20);
    first.events.length = 0;
    silence();
    await until(
      () => first.links.send(2, peerFrame(1, 2)) && second.frames.length > 0,
      'a frame arrives',
    );
    expect(first.events.slice(0, 2)).toEqual(['down 2', 'up 2']);
  });
});
