/**
 * Links between nodes, over real sockets: up and down, repair, replacement, bounds, impostors.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { symlinkSync } from 'node:fs';

import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { membershipOf } from '../../../src/core/base/membership.ts';
import { nodeScheduler } from '../../../src/core/base/platform/node/node-scheduler.ts';
import type { Scheduler } from '../../../src/core/base/platform/ports/index.ts';
import { encodeHello, encodeHelloReply } from '../../../src/core/store/wire/index.ts';
import { decodePeerMessage, peekPeerSender } from '../../../src/core/log/wire/peer-codec.ts';
import { forge, join, valueOf } from '../store/wire/frames.ts';
import { until, untilListening } from '../../support/until.ts';
import type { TestNode } from './fixtures.ts';
import { CLUSTER, hello, largePeerFrame, OTHER_CLUSTER } from './fixtures.ts';
import { peerFrame, World } from './fixtures.ts';

let world: World;
beforeEach(() => {
  world = new World();
});
afterEach(() => world.close());

const indexOf = (frame: { readonly body: Uint8Array }): number => {
  const { body } = valueOf(decodePeerMessage(frame.body));
  return body.kind === 'decidedRequest' ? body.fromIdx : -1;
};

/** The reasons for lost connections in the node's log. */
const lossesOf = ({ log }: TestNode): readonly unknown[] =>
  log.filter(({ event }) => event === 'peer-link-dropped').map(({ fields }) => fields?.reason);

describe('a link', () => {
  it('N9: carries frames in order, across many turns and including large ones', async () => {
    const [a, b] = await world.pair();
    for (let i = 0; i < 2_000; i++) {
      expect(
        a.links.send(2, i === 1_000 ? largePeerFrame(1, 2, 3 << 20) : peerFrame(1, 2, i)),
      ).toBe(true);
      if (i % 100 === 0) await until(() => b.frames.length > i - 50, 'frames arrive');
    }
    await until(() => b.frames.length === 2_000, 'all frames arrive');
    expect(b.frames.map(indexOf)).toEqual(
      Array.from({ length: 2_000 }, (_, i) => (i === 1_000 ? -1 : i)),
    );
    expect(b.frames.every((frame) => frame.from === 1)).toBe(true);
    expect([...a.events, ...b.events]).toEqual(['up 2', 'up 1']);
  });

  it('reports up once on each side, and drops what is sent before that', async () => {
    const a = await world.started(1, [2]);
    expect(a.links.send(2, peerFrame(1, 2))).toBe(false);
    expect(a.links.send(9, peerFrame(1, 9))).toBe(false);
    const b = await world.started(2, [1]);
    await until(() => a.links.isUp(2) && b.links.isUp(1), 'both links are up');
    expect(a.events).toEqual(['up 2']);
    expect(b.events).toEqual(['up 1']);
    expect(b.frames).toEqual([]);
  });

  it('N8: reports a restarted peer as down and up at once, without waiting for the back-off', async () => {
    let isHeld = false;
    const heldTimers: Scheduler = {
      ...nodeScheduler,
      after: (delayMs, task) =>
        nodeScheduler.after(delayMs, () => {
          if (!isHeld) task();
        }),
    };
    const a = await world.started(1, [2], { scheduler: heldTimers });
    const b = await world.started(2, [1]);
    await until(() => a.links.isUp(2) && b.links.isUp(1), 'both links are up');
    await b.server.close();
    await until(() => a.events.includes('down 2'), 'the loss is told');
    await until(() => a.dials.get(2)! > 2, 'some dials fail');
    // Back-offs no longer expire, so only the peer's own connection can bring the link up.
    isHeld = true;
    const again = await world.started(2, [1]);
    await until(() => a.links.isUp(2) && again.links.isUp(1), 'both links are up again');
    expect(a.events).toEqual(['up 2', 'down 2', 'up 2']);
    a.links.send(2, peerFrame(1, 2, 5));
    again.links.send(1, peerFrame(2, 1, 6));
    await until(() => again.frames.length === 1 && a.frames.length === 1, 'frames flow again');
  });

  it('N8: the newest inbound connection replaces the older one', async () => {
    const a = await world.started(1, [2]);
    const older = world.raw(1);
    older.write(encodeHello(hello(2, 1)));
    await until(() => older.received.length > 0, 'the first is accepted');
    const newer = world.raw(1);
    newer.write(join([encodeHello(hello(2, 1)), peerFrame(2, 1, 8)]));
    await until(() => older.isClosed && a.frames.length === 1, 'the second takes its place');
    expect(newer.isClosed).toBe(false);
  });

  it('N8: reports down and up when an inbound connection is lost and returns', async () => {
    const b = await world.started(2, [1]);
    const a = world.node(1, [2]);
    await a.server.listen();
    // Node 1 accepts but never dials: its side is played by hand.
    const first = world.raw(2);
    first.write(encodeHello(hello(1, 2)));
    await until(() => first.received.length > 0 && b.links.isUp(1), 'up both ways');
    const dialsBefore = b.dials.get(1);
    first.socket.destroy();
    await until(() => b.events.includes('down 1'), 'the loss is told');
    const second = world.raw(2);
    second.write(encodeHello(hello(1, 2)));
    await until(() => b.links.isUp(1), 'up again, though the other direction never broke');
    expect(b.events).toEqual(['up 1', 'down 1', 'up 1']);
    expect(b.dials.get(1)).toBe(dialsBefore);
  });
});

describe('an untrusted peer', () => {
  it('N6: a message in the name of another node ends the connection', async () => {
    const a = await world.started(1, [2, 3]);
    const impostor = world.raw(1);
    impostor.write(join([encodeHello(hello(2, 1)), peerFrame(2, 1), peerFrame(3, 1)]));
    await until(() => impostor.isClosed, 'the connection is closed');
    expect(a.frames.map((frame) => peekPeerSender(frame.body))).toEqual([2]);
    expect(lossesOf(a)).toEqual([expect.stringContaining('protocolError')]);
  });

  it('N5: garbage from a peer ends its connection; the link comes back', async () => {
    const a = await world.started(1, [2]);
    const rogue = world.raw(1);
    const damaged = forge(new Uint8Array(4), { isBodyCrcWrong: true });
    rogue.write(join([encodeHello(hello(2, 1)), damaged, peerFrame(2, 1)]));
    await until(() => rogue.isClosed, 'the connection is closed');
    expect(a.frames).toEqual([]);
    const b = await world.started(2, [1]);
    await until(() => a.links.isUp(2) && b.links.isUp(1), 'both links are up');
    expect(a.log.filter((line) => line.event === 'peer-link-dropped')).toHaveLength(1);
  });

  it('N5: a body that the owner cannot decode ends the connection', async () => {
    const [a, b] = await world.pair();
    a.links.rejectFrame(2, 'not a message');
    await until(() => b.events.includes('down 1'), 'the peer notices');
    await until(() => a.links.isUp(2) && b.links.isUp(1), 'both links are up again');
    expect(lossesOf(a)).toEqual([expect.stringContaining('protocolError')]);
  });

  it('N6: does not talk to a node of another cluster, and says so once', async () => {
    const a = world.node(1, [2], { clusterId: OTHER_CLUSTER });
    const b = await world.started(2, [1]);
    await a.server.listen();
    a.links.start();
    await until(() => a.dials.get(2)! > 3, 'it is refused');
    expect([...a.events, ...b.events]).toEqual([]);
    expect(a.log.filter((line) => line.event === 'peer-refused')).toHaveLength(1);
    expect(b.server.counters().rejections).toBeGreaterThan(0);
  });

  it("N6: another node that answers at the peer's path is not mistaken for the peer", async () => {
    const a = world.node(1, [2]);
    const impostor = await world.started(3, [1]);
    // Node 3 answers where node 2 is expected.
    symlinkSync(world.path(3), world.path(2));
    await a.server.listen();
    a.links.start();
    await until(() => a.dials.get(2)! > 2, 'it is refused');
    expect(a.links.isUp(2)).toBe(false);
    expect(impostor.frames).toEqual([]);
  });
});

describe('nodes that disagree on what makes a quorum (M12)', () => {
  const members = { configurationId: 1, pid: 1, peers: [2, 3] };

  it.each([
    [{ flexibleQuorum: { readQuorumSize: 3, writeQuorumSize: 1 } }, 'flexible_quorum'],
    [{ peers: [2, 3, 4] }, 'members'],
    [{ configurationId: 2 }, 'configuration_id'],
  ])('send each other nothing: %j', async (change, key) => {
    const a = world.node(1, [2]);
    const b = world.node(2, [1], { membership: membershipOf({ ...members, ...change }) });
    for (const node of [a, b]) await node.server.listen();
    for (const node of [a, b]) node.links.start();
    await until(() => a.dials.get(2)! > 3 && b.dials.get(1)! > 3, 'both are refused');
    expect([...a.events, ...b.events]).toEqual([]);
    expect([a.links.send(2, peerFrame(1, 2)), b.links.send(1, peerFrame(2, 1))]).toEqual([
      false,
      false,
    ]);
    const refusal = a.log.find(({ event }) => event === 'peer-refused');
    expect(refusal?.fields).toMatchObject({ peer: 2, kind: 'otherMembership' });
    expect(refusal?.fields?.detail).toContain(key);
  });
});

describe('peers that hang', () => {
  it('R3: a peer that reads nothing loses its link at the buffer limit, and other links stay', async () => {
    const a = await world.started(1, [2, 3]);
    const other = await world.started(3, [1]);
    // Accepts, shakes hands, then never reads again.
    const script = `
      const net = require('node:net');
      const reply = Buffer.from(process.argv[2], 'hex');
      net.createServer((socket) => {
        socket.once('data', () => { socket.write(reply); socket.pause(); });
        socket.on('error', () => {});
      }).listen(process.argv[1]);`;
    const accepted = { kind: 'accepted', version: 17, pid: 2, appliedIdx: 0, leader: 0 } as const;
    const reply = Buffer.from(encodeHelloReply({ ...accepted, clusterId: CLUSTER })).toString(
      'hex',
    );
    const child = spawn(process.execPath, ['-e', script, world.path(2), reply], {
      stdio: 'ignore',
    });
    try {
      await until(() => a.links.isUp(2) && a.links.isUp(3), 'both links are up');
      const frame = largePeerFrame(1, 2, 1 << 20);
      let sent = 0;
      while (a.links.send(2, frame)) {
        sent++;
        expect(sent).toBeLessThan(100);
      }
      expect(sent).toBeGreaterThanOrEqual(20);
      await until(() => a.events.includes('down 2'), 'the link is given up');
      expect(lossesOf(a)).toEqual([expect.stringContaining('sendBufferFull')]);
      a.links.send(3, peerFrame(1, 3, 77));
      await until(() => other.frames.length === 1, 'the other link is not held up');
      expect(a.events.filter((event) => event.endsWith('3'))).toEqual(['up 3']);
    } finally {
      child.kill('SIGKILL');
      await once(child, 'exit');
    }
  });

  it('N4: a paused process still accepts connections, but is not reported as up', async () => {
    const script = `require('node:net').createServer().listen(process.argv[1])`;
    const child = spawn(process.execPath, ['-e', script, world.path(2)], { stdio: 'ignore' });
    try {
      await untilListening(world.path(2));
      child.kill('SIGSTOP');
      const a = await world.started(1, [2]);
      await until(() => a.dials.get(2) === 2, 'the handshake times out');
      expect(a.events).toEqual([]);
    } finally {
      child.kill('SIGKILL');
      await once(child, 'exit');
    }
  });

  it('a dead peer is reported as down because its connection closed, not because it is silent', async () => {
    const [a, b] = await world.pair();
    b.links.close();
    await until(() => a.events.at(-1) === 'down 2', 'the loss is told');
    expect(a.log.at(-1)).toMatchObject({ event: 'peer-down', fields: { reason: 'disconnected' } });
  });
});

describe('a non-member that stays connected is dialled again (M7)', () => {
  it('after an attempt has failed', async () => {
    const member = await world.started(1, []);
    const joining = world.node(4, [1]);
    joining.links.start();
    await until(() => member.dials.has(4), 'it is dialled in vain');
    await joining.server.listen();
    await until(() => member.links.isUp(4), 'the member can answer');
  });

  it('after the connection to it has ended', async () => {
    const member = await world.started(1, []);
    const joining = await world.started(4, [1]);
    await until(() => member.links.isUp(4), 'the link is up');
    joining.links.rejectFrame(1, 'this direction alone');
    await until(() => member.events.length === 3, 'the member can answer');
    expect(member.events).toEqual(['up 4', 'down 4', 'up 4']);
  });
});
