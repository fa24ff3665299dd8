/** Sends single requests straight to the leader of a healed cluster, for the phases that check time. */

import type { Operation } from '../../core/store/kv/operations/index.ts';
import type { ClientRequestBody, ServerReplyBody } from '../../core/store/wire/client-messages.ts';
import { isReplicaRequest } from '../../core/store/wire/client-request-codec.ts';
import { MAX_CLOCK_DRIFT } from './base/plan.ts';
import { observeAnswer } from './invariants/observe-answers.ts';
import type { World } from './world.ts';

export const ANSWER_MS = 20_000;
const ATTEMPT_MS = 3_000;

export class LeaderProbe {
  readonly #world: World;
  #requestCount = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** How many members can elect a leader and decide its writes. */
  get quorumSize(): number {
    const { readQuorumSize, writeQuorumSize } = this.#world.inForce;
    return Math.max(readQuorumSize, writeQuorumSize);
  }

  /** Sends the request to each leader in turn, as soon as it is elected, until one answers it. */
  ask(body: ClientRequestBody): ServerReplyBody | undefined {
    const world = this.#world;
    const untilUs = world.queue.nowUs + ANSWER_MS * 1_000;
    while (world.queue.nowUs < untilUs && world.run(untilUs, () => this.leader() !== undefined)) {
      const answer = this.askOnce(this.leader()!, body);
      if (answer !== undefined && !['refused', 'unknown'].includes(answer.kind)) return answer;
      this.wait(20);
    }
    return undefined;
  }

  /** Returns undefined if the node has not answered by the request's deadline. */
  askOnce(pid: number, body: ClientRequestBody): ServerReplyBody | undefined {
    const world = this.#world;
    const node = world.node(pid);
    const id = ++this.#requestCount;
    const request = { id, deadlineMs: ATTEMPT_MS, body, commandBytes: undefined };
    if (!isReplicaRequest(request)) throw new Error(`a replica does not serve ${body.kind}`);
    const observe = observeAnswer(world.invariants, node, request);
    const replies: ServerReplyBody[] = [];
    const reply = (_id: number, answer: ServerReplyBody): void => {
      observe(answer);
      replies.push(answer);
    };
    node.handle((replica) => replica.submit({ reply }, request));
    world.run(world.queue.nowUs + ATTEMPT_MS * 1_000, () => replies.length > 0);
    return replies[0];
  }

  /** `name` is the idempotency key of the write, and has at most 16 characters. */
  write(name: string, operation: Operation): ServerReplyBody | undefined {
    const nonce = new TextEncoder().encode(name.padEnd(16));
    const floorIdx = this.#world.invariants.decided.length;
    return this.ask({ kind: 'execute', command: { kind: 'oneShot', nonce, floorIdx, operation } });
  }

  /**
   * Writes `name/0`, `name/1` and so on. Returns for each key the true time by which even the slowest
   * clock has passed its deadline.
   */
  writeKeys(name: string, ttlsMs: readonly number[]): Map<string, number> {
    const statements = ttlsMs.map((ttlMs, i) => {
      const value = { kind: 'u64', value: 1n } as const;
      return { kind: 'put', key: `${name}/${i}`, value, condition: undefined, ttlMs } as const;
    });
    this.write(name, { kind: 'transaction', checks: [], statements, onError: 'abort' });
    const { nowUs } = this.#world.queue;
    return new Map(
      statements.map(({ key, ttlMs }) => [key, nowUs + (ttlMs * 1_000) / (1 - MAX_CLOCK_DRIFT)]),
    );
  }

  /** A node with a damaged file can lead, as long as it does not need that file. */
  leader(): number | undefined {
    const world = this.#world;
    return world.inForce.members.findLast((pid) => {
      if (world.stateOf(pid) !== 'running') return false;
      return world.node(pid).consensus.getCurrentLeader()?.pid === pid;
    });
  }

  /** The members that run, and whose data is intact. */
  running(): readonly number[] {
    const world = this.#world;
    return world.inForce.members.filter((pid) => {
      return world.stateOf(pid) === 'running' && !world.node(pid).isDamaged;
    });
  }

  hasSpareMember(): boolean {
    return this.running().length > this.quorumSize;
  }

  wait(ms: number): void {
    const { queue } = this.#world;
    // Time advances only with events, and a cluster that is down has none.
    queue.after(Math.round(ms * 1_000), () => undefined);
    this.#world.run(queue.nowUs + Math.round(ms * 1_000));
  }
}
