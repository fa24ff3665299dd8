/**
 * The phase with slow links, which runs on a healed cluster whose other clients have stopped.
 *
 * Each write occupies a link for several heartbeat rounds. The leader must keep its ballot and its
 * quorum, also while a follower that it needs catches up (E15). A leader that freezes in the middle
 * of such a write must still be replaced.
 */

import { formatBallot } from '../../core/log/omnipaxos/model/ballot.ts';
import type { RunPlan } from './base/plan.ts';
import type { Prng } from './base/prng.ts';
import { FAIR, type LinkWeather } from './network/path.ts';
import type { SimulatedNode } from './node/simulated-node.ts';
import {
  awaitStableLeader,
  isServing,
  liveMembers,
  rivalOf,
  roundMsOf,
  runFor,
} from './stable-leader.ts';
import type { World } from './world.ts';

/** An entry occupies a link for this long. */
const WRITE_MS = { min: 700, max: 2_000 };
/** A follower may get a snapshot and the log after it, and parts of them more than once. */
const CATCH_UP_WRITES = 12;
const SPARE_ROUNDS = 15;

export class SlowLinks {
  readonly #world: World;
  readonly #plan: RunPlan;
  readonly #prng: Prng;
  readonly #bytesPerSecond: number;
  readonly #roundMs: number;
  readonly #writeMs: number;
  #writeCount = 0;

  constructor(world: World, plan: RunPlan, prng: Prng) {
    this.#world = world;
    this.#plan = plan;
    this.#prng = prng;
    this.#bytesPerSecond = Math.round(plan.slowBytesPerSecond);
    this.#roundMs = roundMsOf(plan);
    this.#writeMs = prng.int(WRITE_MS.min, WRITE_MS.max);
  }

  run(): void {
    const world = this.#world;
    const leader = awaitStableLeader(world, this.#plan);
    if (leader === undefined) return;
    this.#setWeather({ ...FAIR, bytesPerSecond: this.#bytesPerSecond });
    this.#requireWrite(leader, 1);
    world.marks.hit('large write on slow links');
    const followers = this.#prng.shuffle(liveMembers(world).filter((node) => node !== leader));
    const { readQuorumSize, writeQuorumSize } = world.inForce;
    if (
      world.violation === undefined &&
      followers.length >= Math.max(readQuorumSize, writeQuorumSize)
    ) {
      if (this.#prng.chance(0.5)) this.#requireCatchUp(leader, followers);
      else this.#requireSuccessor(leader, followers);
    }
    this.#setWeather(FAIR);
  }

  #requireCatchUp(leader: SimulatedNode, followers: readonly SimulatedNode[]): void {
    const world = this.#world;
    const { pid: late } = followers[0]!;
    world.kill(late);
    this.#requireWrite(leader, 2);
    world.start(late);
    runFor(world, SPARE_ROUNDS * this.#roundMs, () => world.network.isConnected(leader.pid, late));
    runFor(world, 2 * this.#roundMs);
    for (const { pid } of followers.slice(world.inForce.writeQuorumSize - 1)) world.kill(pid);
    this.#requireWrite(leader, CATCH_UP_WRITES);
    world.marks.hit('needed follower caught up on slow links');
  }

  #requireSuccessor(old: SimulatedNode, followers: readonly SimulatedNode[]): void {
    const world = this.#world;
    // One follower misses the entry, which the election must then carry over a slow link.
    world.network.cut(old.pid, followers[0]!.pid);
    this.#write(old);
    runFor(world, this.#prng.fraction() * 1.5 * this.#writeMs);
    world.stop(old.pid);
    const budgetMs = this.#budgetMs(CATCH_UP_WRITES);
    if (!runFor(world, budgetMs, () => followers.some(isServing))) {
      this.#fail(`frozen node ${old.pid} was not replaced within ${budgetMs} ms`);
    }
    world.marks.hit('leader replaced on slow links');
  }

  /** The write must be answered in the time that the links need for `writeCount` of them. */
  #requireWrite(leader: SimulatedNode, writeCount: number): void {
    const ballot = leader.consensus.getPromise();
    const outcome = this.#write(leader);
    const budgetMs = this.#budgetMs(writeCount);
    runFor(this.#world, budgetMs, () => outcome.kind !== undefined);
    const rival = rivalOf(this.#world, ballot);
    if (rival !== undefined) this.#fail(`${formatBallot(rival)} ran against a working leader`);
    if (outcome.kind === undefined) this.#fail(`a write got no reply within ${budgetMs} ms`);
    else if (outcome.kind !== 'executed') this.#fail(`a write ended as ${outcome.kind}`);
  }

  /** Submits a large write. The returned object gets the kind of its reply. */
  #write(leader: SimulatedNode): { kind?: string } {
    const id = ++this.#writeCount;
    const bytes = new Uint8Array(Math.round((this.#bytesPerSecond * this.#writeMs) / 1_000));
    const value = { kind: 'bytes', value: bytes } as const;
    const operation = { kind: 'put', key: 'large', value, condition: undefined } as const;
    const nonce = new TextEncoder().encode(`slow link ${id}`.padEnd(16));
    const floorIdx = this.#world.invariants.decided.length;
    const body = {
      kind: 'execute',
      command: { kind: 'oneShot', nonce, floorIdx, operation },
    } as const;
    const request = {
      id,
      deadlineMs: this.#budgetMs(CATCH_UP_WRITES),
      body,
      commandBytes: undefined,
    };
    const outcome: { kind?: string } = {};
    leader.handle((replica) => {
      replica.submit({ reply: (_id, { kind }) => void (outcome.kind = kind) }, request);
    });
    return outcome;
  }

  #budgetMs(writeCount: number): number {
    return Math.round(writeCount * this.#writeMs + SPARE_ROUNDS * this.#roundMs);
  }

  #setWeather(weather: LinkWeather): void {
    const { pids, network } = this.#world;
    for (const from of pids)
      for (const to of pids) if (from !== to) network.setWeather(from, to, weather);
  }

  #fail(what: string): void {
    const message = `${what}, at ${this.#bytesPerSecond} bytes a second and ${this.#writeMs} ms for each write`;
    this.#world.violation ??= { title: 'slow links only slow the cluster down', message };
  }
}
