/** Replicas whose priorities move the leader, with the waits of a real node unless a test shortens them. */

import {
  DEFAULT_RETURN_TIMING,
  type ReturnTiming,
} from '../../src/core/node/replica/requests/return-wait.ts';
import { put, ReplicaWorld } from './replica-world.ts';

const TICK_MS = 10;

export const SHORT_TIMING: ReturnTiming = {
  firstWaitMs: 1_000,
  maxWaitMs: 8_000,
  steadyMs: 20_000,
};

export class PreferringWorld extends ReplicaWorld {
  constructor(priorities: number[], timing = DEFAULT_RETURN_TIMING) {
    super(priorities.length, undefined, {}, () => ({ leaderReturn: timing }), priorities);
    this.elect();
    // Every node must have completed a heartbeat round.
    this.run(1_000);
  }

  get leaderPid(): number | undefined {
    return this.serving()?.pid;
  }

  run(ms: number): void {
    this.ticks(ms / TICK_MS);
  }

  /** Returns the time until this node serves. */
  msUntilLeads(pid: number, limitMs = 60_000): number {
    const startMs = this.scheduler.nowMs();
    this.until(() => this.leaderPid === pid, limitMs / TICK_MS);
    return this.scheduler.nowMs() - startMs;
  }

  /** Crashes a node, and starts it again once another one serves. */
  crashAndRecover(pid: number): void {
    this.crash(pid);
    this.elect();
    this.restart(pid);
  }

  /** Stops a node as SIGTERM does: it answers heartbeats for a moment after its hand-over. */
  stopGracefully(pid: number): void {
    let hasLeft = false;
    this.node(pid).replica.leave(() => (hasLeft = true));
    this.until(() => hasLeft);
    this.run(400);
    this.crash(pid);
  }

  /** Stalls the leader's disk until another node has replaced it (E11). */
  deposeBySlowDisk(pid: number): void {
    const node = this.node(pid);
    node.disk.isFast = false;
    node.write(put('key', 1n));
    this.until(() => this.followers(node).some((other) => other.omniPaxos.status().isServing));
    node.disk.isFast = true;
    this.until(() => this.leaderPid !== pid);
  }

  /** Hides further decisions from the node's state machine, until the result is called. */
  holdApplying(pid: number): () => void {
    const { omniPaxos } = this.node(pid);
    const getDecidedIdx = omniPaxos.getDecidedIdx.bind(omniPaxos);
    const heldIdx = getDecidedIdx();
    omniPaxos.getDecidedIdx = () => heldIdx;
    return () => (omniPaxos.getDecidedIdx = getDecidedIdx);
  }

  /** Does what `omnikv leader move` does. */
  moveLeader(to: number): void {
    for (const from of [this.elect().pid, to]) {
      this.node(from).replica.handOver({ to, timeoutMs: 1_000 }, () => undefined);
      this.msUntilLeads(to);
    }
  }

  /** The requests to take over that any leader has sent. */
  get handOverCount(): number {
    return this.posted.filter(({ body }) => body.kind === 'handOver').length;
  }
}
