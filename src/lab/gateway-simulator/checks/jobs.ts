/**
 * Invariant 52: blocking pops lose no job and repeat none (G17, G102).
 *
 * The log holds the reply of every pop, so it shows which jobs left their queues. Such a job must reach
 * a worker, unless the gateway sent the pop before it could know that the worker's connection ended.
 * The job must then return to its queue, once. It may be lost only if the gateway has been killed, has
 * lost an outcome, or has written the reply while the worker could still have been reading.
 */

import type { MarkCounter } from '../../simulator/base/marks.ts';
import { MAX_CLOCK_DRIFT } from '../../simulator/base/plan.ts';
import { InvariantViolation } from '../../simulator/invariants/invariant-violation.ts';
import { describeCall, type Call } from '../process/connection.ts';
import { isNullReply } from '../process/resp.ts';
import type { DecidedLog, ExecutedEntry } from './decided-log.ts';
import { outcomeOf } from './replies.ts';

export const QUEUES = ['queue1', 'queue2'];
export const ZSET_QUEUE = 'ranked';

const JOB = /job-\d+/;
const KEY_IN_REPLY = /^\*\d+\r\n\$\d+\r\n(.+)\r\n/;
/** A client that has ended its input still gets the reply to a pop that took no longer than this. */
const PROMPT_MS = 500;

/** A job has left its queue. */
interface Take {
  readonly job: string;
  readonly index: number;
  readonly requestId: string;
  /** The replies of exactly the pops that a gateway can undo name their key. */
  readonly key: string | undefined;
}

/** A take whose reply no gateway has written to a connection. */
interface Unanswered extends Take {
  /** Whether the job was in its queue again afterwards. */
  readonly isBack: boolean;
}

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
  readonly marks: MarkCounter;
  /** The command that stores each job. */
  readonly pushes = new Map<string, Call>();
  readonly pops: Pop[] = [];
  readonly #services: Service[] = [];

  constructor(marks: MarkCounter) {
    this.marks = marks;
  }

  /** No pop may have ended without a job since the push, because the others would then move up. */
  onServed(pops: readonly Call[], jobs: readonly string[]): void {
    if (pops.length > 1) this.#services.push({ pops, jobs });
  }

  /** The cluster must have been healthy and idle for long enough to serve every waiter. */
  check(log: DecidedLog): void {
    const takes = Map.groupBy(log.entries.flatMap(takesOf), ({ job }) => job);
    for (const [job, push] of this.pushes) {
      const key = push.args[0] === 'EXEC' ? undefined : push.args[1];
      const isStored = takes.has(job) || (key !== undefined && log.elementsOf(key).includes(job));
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
    const handedOut = this.#checkReplies(takes);
    const unanswered = [...takes].flatMap(([job, own]) =>
      unansweredOf(own, handedOut.has(job), log),
    );
    this.#checkUnanswered(unanswered.sort((a, b) => a.index - b.index));
    this.#checkOrder();
  }

  /** Returns the jobs that a gateway has written to a connection, whether or not the worker read them. */
  #checkReplies(takes: ReadonlyMap<string, readonly Take[]>): ReadonlySet<string> {
    const handedOut = new Set<string>();
    for (const { call, timeoutMs } of this.pops) {
      const job = findJob(call.reply ?? call.missedReply);
      if (job !== undefined) {
        if (!takes.has(job)) fail(`${describeCall(call)} got ${job} without taking it`);
        if (handedOut.has(job)) fail(`${describeCall(call)} got ${job}, which is handed out twice`);
        handedOut.add(job);
        if (call.reply === undefined && isWrittenInVain(call))
          fail(`${describeCall(call)} was answered with ${job} after its worker had left`);
        this.marks.hit(call.reply === undefined ? 'job lost with its worker' : 'job delivered');
      } else if (timeoutMs !== undefined && isNullReply(call.reply)) {
        const waitedMs = ((call.answeredUs - call.arrivedUs) / 1_000) * (1 + MAX_CLOCK_DRIFT);
        if (timeoutMs === 0 || waitedMs + 1 < timeoutMs) fail(`${describeCall(call)} ended early`);
      }
    }
    return handedOut;
  }

  /** Each pop without a reply explains one take. The earliest end is used first, which suits most takes. */
  #checkUnanswered(takes: readonly Unanswered[]): void {
    const abandoned = this.pops
      .filter(({ call: { reply, missedUs, connection } }) => {
        if (reply !== undefined || missedUs !== undefined || connection.isOpen) return false;
        return connection.endedBy !== 'gateway' || connection.process.hasLostOutcome;
      })
      .map(({ call, timeoutMs }) => {
        // A client that has ended its input may still read, so only its blocking pops are dropped.
        const untilUs = timeoutMs === undefined ? Infinity : call.connection.endedUs;
        return { call, untilUs };
      })
      .sort((a, b) => a.untilUs - b.untilUs || 0);
    for (const { job, index, requestId, key, isBack } of takes) {
      const at = abandoned.findIndex(({ call, untilUs }) => {
        const sentUs = call.connection.process.sentWrites.firstSentUsOf(requestId);
        if (sentUs === undefined || isUndoable(call) !== (key !== undefined)) return false;
        return call.arrivedUs < sentUs && sentUs < untilUs;
      });
      if (at < 0) fail(`entry ${index} took ${job}, which reached no worker`);
      const { call } = abandoned.splice(at, 1)[0]!;
      const { process } = call.connection;
      // A store that is still full delays the push beyond the end of the run.
      if (!isBack && process.isWriting(job)) continue;
      if (isBack && !isUndoable(call)) fail(`${job} is back after ${describeCall(call)}`);
      if (!isBack && isUndoable(call) && !process.wasKilled && !process.hasLostOutcome)
        fail(`entry ${index} took ${job} for a worker that had left, and it was not put back`);
      this.marks.hit(isBack ? 'job put back' : 'job lost with its worker');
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

function takesOf({ index, requestId, replies }: ExecutedEntry): Take[] {
  return replies.flatMap((reply) => {
    const job = JOB.exec(reply)?.[0];
    return job === undefined ? [] : { job, index, requestId, key: KEY_IN_REPLY.exec(reply)?.[1] };
  });
}

/** Only the last pop of a job can have had a reply, and each earlier one must have been undone. */
function unansweredOf(takes: readonly Take[], isHandedOut: boolean, log: DecidedLog): Unanswered[] {
  const last = takes.at(-1)!;
  const { job } = last;
  const key = takes.find((take) => take.key !== undefined)?.key;
  const stored = key === undefined ? [] : log.elementsOf(key).filter((each) => each === job);
  if (stored.length + Number(isHandedOut) > 1) fail(`${job} is doubled in ${key}`);
  const undone = takes.slice(0, -1).map((take) => ({ ...take, isBack: true }));
  return isHandedOut ? undone : [...undone, { ...last, isBack: stored.length > 0 }];
}

/** A gateway undoes neither LPOP, which may be meant as a deletion, nor a move, which keeps its job. */
function isUndoable({ args: [name = ''] }: Call): boolean {
  return name.startsWith('B') && name !== 'BLMOVE';
}

/** Whether the gateway wrote the missed reply of a pop when it had to know that the worker was gone. */
function isWrittenInVain(call: Call): boolean {
  const { calls, endedUs } = call.connection;
  const previous = calls[calls.indexOf(call) - 1];
  const startedUs = Math.max(call.arrivedUs, previous?.missedUs ?? previous?.answeredUs ?? 0);
  const isLate = call.missedUs! - startedUs > PROMPT_MS * (1 + 2 * MAX_CLOCK_DRIFT) * 1_000;
  return isUndoable(call) && isLate && call.missedUs! > endedUs;
}

export function jobOf({ reply }: Call): string | undefined {
  return findJob(reply);
}

function findJob(reply: unknown): string | undefined {
  return JOB.exec(JSON.stringify(reply ?? null))?.[0];
}

function fail(message: string): never {
  throw new InvariantViolation(52, message);
}
