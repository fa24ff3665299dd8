/**
 * The leader that ends a configuration leads the next one before any other server knows of it
 * (M13). These tests lose the leader at that moment.
 */

import { expect, test } from 'vitest';
import type { Message } from '../../../../src/core/log/omnipaxos/model/messages.ts';
import { textStopSigns } from '../../../support/changing-cluster.ts';
import { StepNode } from '../../../support/step-node.ts';

const ELECTED_TICKS = 150;
const PATIENCE_TICKS = 3_000;

/** Servers that receive all messages at once, except those that the test holds back. */
class Servers {
  readonly all = new Map<number, StepNode>();
  arrives: (message: Message<string>) => boolean = () => true;

  add(pid: number, peers: readonly number[], isJoining = false): void {
    const protocol = { stopSigns: textStopSigns, isJoining };
    // The entries are so large that a few of them exceed one message.
    this.all.set(pid, new StepNode({ pid, peers, sizeOf: () => 300_000, protocol }));
  }

  get serving(): StepNode | undefined {
    return [...this.all.values()].find(({ omniPaxos }) => omniPaxos.status().isServing);
  }

  deliver(): void {
    for (let hasMore = true; hasMore;) {
      const sent = [...this.all.values()].flatMap((node) => node.allSent());
      const arriving = sent.filter((message) => this.all.has(message.to) && this.arrives(message));
      hasMore = arriving.length > 0;
      for (const { from, to, body, configurationId } of arriving) {
        this.all.get(to)?.receive(from, body, configurationId);
      }
    }
  }

  tick(count: number): void {
    for (let i = 0; i < count; i++) {
      for (const node of this.all.values()) node.tick();
      this.deliver();
    }
  }
}

test.each(['for ever', 'with what it had not flushed'] as const)(
  'a leader that ends a configuration and is lost %s leaves no server that can neither vote nor stand for election (X1, M10)',
  (how) => {
    const servers = new Servers();
    for (const pid of [1, 2, 3])
      servers.add(
        pid,
        [1, 2, 3].filter((peer) => peer !== pid),
      );
    servers.tick(ELECTED_TICKS);
    const leader = servers.serving!;
    const [voter = 0, late = 0] = [1, 2, 3].filter((pid) => pid !== leader.pid);
    servers.add(4, [1, 2, 3], true);
    servers.tick(100);
    servers.arrives = ({ from, to }) => from !== late && to !== late;
    for (let i = 0; i < 30; i++) {
      leader.append(`entry ${i}`);
      servers.tick(2);
    }
    servers.tick(ELECTED_TICKS);
    // `voter` receives the stop sign but not its decision. `late` receives only part of the log
    // before it.
    let chunkCount = 0;
    servers.arrives = ({ from, to, body, configurationId }) => {
      if (to === 4 || from === 4) return false;
      if (to === voter) return body.kind === 'acceptDecide' && configurationId === 1;
      if (from === voter) return body.kind === 'accepted';
      if (to !== late) return true;
      if (body.kind !== 'decidedEntries' || body.entries.length === 0) return configurationId === 2;
      chunkCount += 1;
      return chunkCount === 1;
    };
    leader.input(() => leader.omniPaxos.reconfigure({ members: [leader.pid, voter, 4] }));
    const [stopSign] = leader.allSent().filter(({ to }) => to === voter);
    if (how !== 'for ever') leader.flushes = 'whenTold';
    servers.all.get(voter)!.receive(leader.pid, stopSign!.body);
    servers.deliver();
    servers.tick(40);
    expect([chunkCount > 0, leader.omniPaxos.getConfiguration()?.configurationId]).toEqual([
      true,
      2,
    ]);
    servers.all.delete(leader.pid);
    if (how !== 'for ever') servers.all.set(leader.pid, leader.restart());
    servers.arrives = () => true;
    servers.tick(PATIENCE_TICKS);
    expect(servers.serving?.omniPaxos.getConfiguration()?.configurationId).toBe(2);
  },
);
