/** Replicas in virtual time, with the helpers that the tests of eviction share. */

import type { Unit } from '../../../../src/features/redis/engine/batch/batch.ts';
import type { EvictionPolicy } from '../../../../src/core/store/kv/model/eviction.ts';
import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import { evictedKeyCountOf } from '../../../../src/core/store/kv/redis/eviction.ts';
import type { MemoryBudget } from '../../../../src/core/node/replica/requests/headroom.ts';
import { unitOf } from '../engine/local-redis.ts';
import { RedisWorld, repliesOf } from './redis-world.ts';

export function range(count: number, from = 0): number[] {
  return Array.from({ length: count }, (_, at) => from + at);
}

export function inDb(db: number, line: string): Unit {
  return unitOf([line.split(' ')], { db });
}

export class CacheWorld extends RedisWorld {
  #session: number | undefined;
  #sequence = 0;

  get usedBytes(): number {
    return this.leader.stateMachine.store.usedBytes;
  }

  get evictedCount(): number {
    return evictedKeyCountOf(this.leader.stateMachine.store.redis);
  }

  /** Sends the commands as one batch, and again what the leader has not reached. */
  run(db: number, ...lines: string[]): string[] {
    const replies: string[] = [];
    const session = (this.#session ??= this.newSession());
    while (replies.length < lines.length) {
      const units = lines.slice(replies.length).map((line) => inDb(db, line));
      const id = this.send(this.leader, session, ++this.#sequence, ...units);
      replies.push(...repliesOf(this.results(this.leader, id)));
    }
    return replies;
  }

  sizeOf(db: number): number {
    return Number(this.run(db, 'DBSIZE')[0]!.slice(1));
  }

  /** Returns the kind of the reply to a native write, or the code of its rejection. */
  writeNatively(operation: Operation): string {
    return this.outcomeOf(this.leader.write(operation));
  }

  outcomeOf(id: number): string {
    const body = this.answer(this.leader, id);
    if (body.kind === 'executed' && body.reply.kind === 'executed') return body.reply.reply.kind;
    return body.kind === 'refused' ? body.code : body.kind;
  }

  setPolicy(policy: EvictionPolicy, db: number | undefined, quotaBytes?: number): void {
    const eviction = { policy, db, keepsQuota: quotaBytes === undefined };
    this.writeNatively({ kind: 'setQuota', quotaBytes, eviction });
  }

  limitMemory(budget: MemoryBudget): void {
    for (const node of this.nodes) node.memoryBudget = budget;
  }

  failOver(): void {
    const old = this.leader;
    this.isolate(old.pid);
    this.until(() =>
      this.followers(old).some(({ omniPaxos }) => omniPaxos.getCurrentLeader()?.isReady === true),
    );
    this.mend();
    this.ticks(20);
    if (this.leader === old) throw new Error('the leader has not changed');
  }
}
