/** Replicas with a command whose work and duration a test chooses, so that it costs no CPU time. */

import { onTestFinished, vi } from 'vitest';

import type { Unit } from '../../../../src/features/redis/engine/batch/batch.ts';
import { findCommand } from '../../../../src/features/redis/engine/commands/table.ts';
import { unitOf } from '../engine/local-redis.ts';
import type { ReplicaNode } from '../../../support/replica-world.ts';
import { RedisWorld, type Line } from './redis-world.ts';

export interface Cost {
  readonly work: number;
  /** The virtual time of the whole command. */
  readonly ms?: number;
  /** Each step is charged before it runs, and cannot be interrupted. */
  readonly stepWork?: number;
  /** Whether each step changes enough data to earn its work. */
  readonly makesProgress?: boolean;
  /** Otherwise the command stands for a script. */
  readonly isBuiltIn?: boolean;
  readonly isRead?: boolean;
  readonly user?: number;
}

const STEP_WORK = 100_000;

/** Returns a unit with this cost, whose reply is its name. */
export function costly(name: string, cost: Cost): Unit {
  const command = cost.isRead === true ? 'STRLEN' : 'PERSIST';
  return unitOf([[command, JSON.stringify({ name, ...cost })]], { user: cost.user ?? 0 });
}

export class CostlyWorld extends RedisWorld {
  /** The names of the costly commands that have run to their end, in order. */
  readonly finished: string[] = [];
  /** The work of all attempts. */
  usedWork = 0;
  /** The longest time by which an attempt has outlasted its busy notice. */
  overrunMs = 0;

  constructor(...args: ConstructorParameters<typeof RedisWorld>) {
    super(...args);
    for (const command of ['strlen', 'persist']) {
      const spy = vi.spyOn(findCommand(command)!, 'run').mockImplementation((args, context) => {
        const {
          name,
          work,
          ms = 0,
          stepWork = STEP_WORK,
          makesProgress,
          isBuiltIn,
        } = JSON.parse(args.next()) as Cost & { name: string };
        const noticeEndMs = this.scheduler.nowMs() + (this.notices.at(-1) || Infinity);
        // The work that follows a nested command counts as that of a script.
        if (isBuiltIn !== true) context.call(findCommand('ping')!, ['ping']);
        for (let done = 0; done < work; done += stepWork) {
          if (makesProgress === true)
            for (let at = 0; at < 25; at++) context.db.set('progress', '');
          context.charge(stepWork);
          this.usedWork += stepWork;
          this.scheduler.advance((ms * stepWork) / work);
          this.overrunMs = Math.max(this.overrunMs, this.scheduler.nowMs() - noticeEndMs);
        }
        this.finished.push(name);
        return name;
      });
      onTestFinished(() => spy.mockRestore());
    }
  }

  /** Returns the serial number of a new user. */
  addUser(name: string): number {
    const { leader } = this;
    const user = { name, role: 'writer', prefix: '', db: undefined } as const;
    const change = { kind: 'password', user, passwordHash: '0'.repeat(64), nowMs: 0 } as const;
    this.answer(leader, leader.write({ kind: 'access', change }));
    return leader.stateMachine.access.users!.at(-1)!.serial;
  }

  /** Sends the lines as a batch in a new session, and returns the request's id. */
  start(...lines: Line[]): number {
    return this.send(this.leader, this.newSession(), 1, ...lines);
  }

  /** The durations in the busy notices that the first follower has been sent. */
  get notices(): number[] {
    const to = this.followers(this.leader)[0]!.pid;
    return this.relayed.flatMap((sent) =>
      sent.to === to && sent.message.kind === 'busy' ? [sent.message.forMs] : [],
    );
  }

  /** The node gets no ticks for this long, and its peers hear nothing from it. */
  freeze(node: ReplicaNode, tickCount: number): void {
    const others = this.followers(node);
    for (const { pid } of others) this.silence(node.pid, pid);
    for (let count = 0; count < tickCount; count++) {
      this.scheduler.advance(10);
      for (const { replica } of others) replica.tick();
      this.settle();
    }
    for (const { pid } of others) this.unsilence(node.pid, pid);
  }
}
