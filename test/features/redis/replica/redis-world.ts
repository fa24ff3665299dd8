/** Sends batches of Redis commands to replicas in virtual time, as a gateway does. */

import { encodeBatch, type Unit } from '../../../../src/features/redis/engine/batch/batch.ts';
import { decodeEvents } from '../../../../src/features/redis/engine/batch/events.ts';
import {
  decodeResults,
  type BatchResult,
} from '../../../../src/features/redis/engine/batch/results.ts';
import { unitOf } from '../engine/local-redis.ts';
import { ReplicaWorld, type ReplicaNode } from '../../../support/replica-world.ts';

/** A string is one command, split at its spaces. */
export type Line = string | Unit;

export class RedisWorld extends ReplicaWorld {
  #sessionCount = 0;

  constructor(
    options: ReplicaWorld['replicaOptions'] = {},
    nodeCount = 3,
    distances?: ReplicaWorld['distances'],
  ) {
    super(nodeCount, distances, options);
    this.elect();
    this.ticks(2);
  }

  get leader(): ReplicaNode {
    return this.serving()!;
  }

  /** Puts the nodes at a memory guard of 8 MiB, as if other data filled it. Its reserve has 1 MiB. */
  fillMemory(): void {
    const totalBytes = 8 * 2 ** 20;
    for (const node of this.nodes) {
      const { store } = node.stateMachine;
      const memoryUse = store.memoryUse.bind(store);
      store.memoryUse = (replyBytes) => {
        const use = memoryUse(replyBytes);
        return { ...use, totalBytes: use.totalBytes + totalBytes };
      };
      node.memoryBudget = { heapBytes: Infinity, totalBytes };
    }
  }

  newSession(): number {
    const body = this.answer(this.leader, this.leader.register(++this.#sessionCount));
    if (body.kind !== 'executed' || body.reply.kind !== 'registered') throw new Error(body.kind);
    return body.reply.sessionId;
  }

  answer(node: ReplicaNode, id: number) {
    this.until(() => node.replies.has(id));
    return node.replies.get(id)!;
  }

  send(node: ReplicaNode, session: number, sequence: number, ...lines: Line[]): number {
    return node.request(session, sequence, { kind: 'redis', batch: batchOf(lines) });
  }

  results(node: ReplicaNode, id: number): BatchResult {
    const body = this.answer(node, id);
    const isExecuted = body.kind === 'executed' && body.reply.kind === 'executed';
    if (!isExecuted || body.reply.reply.kind !== 'redisResults')
      throw new Error(JSON.stringify(body));
    return decodeResults(body.reply.reply.results);
  }

  /** Runs one batch in a new session. */
  write(...lines: Line[]): BatchResult {
    const { leader } = this;
    return this.results(leader, this.send(leader, this.newSession(), 1, ...lines));
  }

  /** `betweenParts` runs before each further part is fetched. */
  read(lines: Line[], betweenParts = () => undefined as unknown): BatchResult {
    const { leader } = this;
    const parts: Uint8Array[] = [];
    let id = leader.ask({ kind: 'redisRead', batch: batchOf(lines) });
    for (;;) {
      const body = this.answer(leader, id);
      if (body.kind !== 'redisPart') throw new Error(JSON.stringify(body));
      parts.push(body.bytes);
      if (body.nextId === 0) return decodeResults(Buffer.concat(parts));
      betweenParts();
      id = leader.ask({ kind: 'redisMore', id: body.nextId });
    }
  }

  poll(node: ReplicaNode, since: number): number {
    return node.ask({
      kind: 'redisEvents',
      since,
      waitMs: 5_000,
      wantsKeys: true,
      wantsMessages: true,
    });
  }

  events(node: ReplicaNode, id: number) {
    const body = this.answer(node, id);
    const decoded = body.kind === 'changes' ? decodeEvents(body.changes) : undefined;
    if (decoded?.ok !== true) throw new Error(JSON.stringify(body));
    return decoded.value;
  }
}

export function batchOf(lines: readonly Line[]): Uint8Array {
  return encodeBatch(
    lines.map((line) => (typeof line === 'string' ? unitOf([line.split(' ')]) : line)),
  );
}

/** The replies without their last line break, or the error of a discarded unit. */
export function repliesOf({ results }: BatchResult): string[] {
  return results.map((result) => {
    if (result.kind === 'discarded') return result.error;
    return (result.kind === 'transaction' ? result.replies.join('') : result.reply).trimEnd();
  });
}
