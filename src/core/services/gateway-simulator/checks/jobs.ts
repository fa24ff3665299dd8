/**
 * Invariant 52: blocking pops lose no job and repeat none (G17).
 *
 * The log holds the reply of every pop, so it shows which jobs left their queues. Such a job must reach
 * a worker, unless the gateway sent the pop before it could know that the worker's connection ended.
 */

import type { MarkCounter } from '../../../tools/simulator/base/marks.js';
import { MAX_CLOCK_DRIFT } from '../../../tools/simulator/base/plan.js';
import { InvariantViolation } from '../../../tools/simulator/invariants/invariant-violation.js';
import { describeCall, type Call } from '../process/connection.js';
import { isNullReply } from '../process/resp.js';
import type { DecidedLog, ExecutedEntry } from './decided-log.js';
import { outcomeOf } from './replies.js';

export const QUEUES = ['queue1', 'queue2'];
export const ZSET_QUEUE = 'ranked';

const JOB = /job-\d+/;

interface Pop {
  readonly call: Call;
  /** Zero waits without end, and undefined does not wait. */
  readonly timeoutMs: number | undefined;
}

/** One push of several jobs, while these pops of its key were waiting at one gateway, in this order. */
interface Service {
  readonly pops: readonly Call[];
  readonly jobs: readonly string[];
}

export class JobCheck {
  /** The command that stores each job. */
  readonly pushes = new Map<string, Call>();
  readonly pops: Pop[] = [];
  readonly #services: Service[] = [];

  constructor(readonly marks: MarkCounter) {}

  /** No pop may have ended without a job since the push, because the others would then move up. */
  onServed(pops: readonly Call[], jobs: readonly string[]): void {
    if (pops.length > 1) this.#services.push({ pops, jobs });
  }

  /** The cluster must have been healthy and idle for long enough to serve every waiter. */
  check(log: DecidedLog): void {
    const taken = new Map<string, ExecutedEntry>();
    for (const entry of log.entries) {
      for (const job of entry.replies.flatMap((reply) => JOB.exec(reply) ?? [])) {
        if (taken.has(job)) fail(`entry ${entry.index} hands out ${job} again`);
        taken.set(job, entry);
      }
    }
    for (const [job, push] of this.pushes) {
      const key = push.args[0] === 'EXEC' ? undefined : push.args[1];
      const isStored = taken.has(job) || (key !== undefined && log.elementsOf(key).includes(job));
      const outcome = outcomeOf(push);
      if (outcome === 'rejected' && isStored)
        fail(`${describeCall(push)} failed, but stored ${job}`);
      if (outcome === 'done' && !isStored)
        fail(`${job} was stored, but no worker was woken for it`);
    }
    for (const key of [...QUEUES, ZSET_QUEUE]) {
      const [job] = log.elementsOf(key);
      if (job !== undefined) fail(`${job} stays in ${key}, although a worker waits for it`);
    }
    this.#checkLosses(this.#checkDeliveries(taken));
    this.#checkOrder();
  }

  /** Returns the jobs that left their queues and reached no worker. */
  #checkDeliveries(taken: ReadonlyMap<string, ExecutedEntry>): ReadonlyMap<string, ExecutedEntry> {
    const undelivered = new Map(taken);
    for (const { call, timeoutMs } of this.pops) {
      const job = jobOf(call);
      if (job !== undefined) {
        if (!undelivered.delete(job)) fail(`${describeCall(call)} got ${job} without taking it`);
        this.marks.hit('job delivered');
      } else if (timeoutMs !== undefined && isNullReply(call.reply)) {
        const waitedMs = ((call.answeredUs - call.arrivedUs) / 1_000) * (1 + MAX_CLOCK_DRIFT);
        if (timeoutMs === 0 || waitedMs + 1 < timeoutMs) fail(`${describeCall(call)} ended early`);
      }
    }
    return undelivered;
  }

  /** Each pop without a reply excuses one job. The earliest end is used first, which suits most jobs. */
  #checkLosses(lost: ReadonlyMap<string, ExecutedEntry>): void {
    const abandoned = this.pops
      .filter(({ call: { reply, connection } }) => {
        if (reply !== undefined || connection.isOpen) return false;
        return connection.endedBy !== 'gateway' || connection.process.hasLostOutcome;
      })
      .map(({ call, timeoutMs }) => {
        // A client that has ended its input may still read, so only its blocking pops are dropped.
        const untilUs = timeoutMs === undefined ? Infinity : call.connection.endedUs;
        return { call, untilUs };
      })
      .sort((a, b) => a.untilUs - b.untilUs || 0);
    for (const [job, { index, requestId }] of lost) {
      const at = abandoned.findIndex(({ call, untilUs }) => {
        const sentUs = call.connection.process.firstSentUs.get(requestId);
        return sentUs !== undefined && call.arrivedUs < sentUs && sentUs < untilUs;
      });
      if (at < 0) fail(`entry ${index} took ${job}, which reached no worker`);
      abandoned.splice(at, 1);
      this.marks.hit('job lost with its worker');
    }
  }

  #checkOrder(): void {
    for (const { pops, jobs } of this.#services) {
      const late = pops.find((pop, at) => {
        const jobAt = jobs.indexOf(jobOf(pop) ?? '');
        return jobAt >= 0 && jobAt < at;
      });
      if (late !== undefined) fail(`${describeCall(late)} overtook an earlier waiter`);
      const hasSeveralKeys = pops.some(({ args }) => args.length > 3);
      this.marks.hit(
        `order of ${hasSeveralKeys ? 'waiters of several keys' : 'two waiters'} checked`,
      );
    }
  }
}

export function jobOf({ reply }: Call): string | undefined {
  return JOB.exec(JSON.stringify(reply ?? null))?.[0];
}

function fail(message: string): never {
  throw new InvariantViolation(52, message);
}
