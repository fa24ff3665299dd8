/**
 * Ends the outage phase with one of two faults that are shorter or milder than an outage.
 *
 * After a series of elections, a key must have the deadline that it had before, and a lock that is
 * renewed at once must still be held (invariant 64). On full disks, a read of an expired key must be
 * answered, and not with that key (invariant 65).
 */

import { OUTAGE_MS, RENEWAL_GRACE_MS } from '../../core/base/limits.ts';
import type { OperationReply } from '../../core/store/kv/operations/replies.ts';
import { encodeBatch, ownUnit } from '../../features/redis/engine/batch/batch.ts';
import { decodeResults } from '../../features/redis/engine/batch/results.ts';
import type { ClientRequestBody, ServerReplyBody } from '../../core/store/wire/client-messages.ts';
import { MAX_CLOCK_DRIFT, type OutagePlan } from './base/plan.ts';
import type { Prng } from './base/prng.ts';
import { InvariantViolation, type InvariantNumber } from './invariants/invariant-violation.ts';
import type { LeaderProbe } from './leader-probe.ts';
import { healCluster } from './liveness.ts';
import type { World } from './world.ts';

const ELECTION_COUNT = 3;
const LONG_TTL_MS = 3_600_000;
/** By then every running node has a reading of the leader's clock. */
const SETTLE_MS = 1_200;
/** A gap outlasts the lock's TTL, and stays an election together with the time to recover. */
const GAP_MS = RENEWAL_GRACE_MS + 200;
/** For the delay of a notice and a report between distant nodes. */
const NOTICE_DELAY_MS = 400;
/** For the margin of a leader without a live reading, and for a stale anchor (V14). */
const RESTART_MS = 600;
/** The key expires after every node has noticed that its disk is full. */
const SHORT_TTL_MS = 3_000;
/** By then the key has expired, and a leader has noticed that its followers store nothing (V21). */
const FULL_MS = 10_000;
const consistency = 'linearizable';

export class Deadlines {
  readonly #world: World;
  readonly #probe: LeaderProbe;
  readonly #prng: Prng;

  constructor(world: World, probe: LeaderProbe, prng: Prng) {
    this.#world = world;
    this.#probe = probe;
    this.#prng = prng;
  }

  run({ ending }: OutagePlan): void {
    if (ending === 'elections') this.#runElections();
    else if (ending === 'full disk') this.#runFullDisk();
  }

  get #nowMs(): number {
    return this.#world.queue.nowUs / 1_000;
  }

  #runElections(): void {
    const [key] = this.#probe.writeKeys('elections', [LONG_TTL_MS]).keys();
    const fromMs = this.#nowMs;
    const before = this.#deadlineOf(key!);
    let allowanceMs = 0;
    for (let count = 0; count < ELECTION_COUNT && this.#world.violation === undefined; count++) {
      this.#probe.wait(SETTLE_MS);
      allowanceMs += this.#interrupt(`lock ${count}`);
    }
    const after = this.#deadlineOf(key!);
    if (before === undefined || after === undefined) return;
    this.#world.marks.hit('deadline checked after elections');
    const driftMs = MAX_CLOCK_DRIFT * (this.#nowMs - fromMs) + 1;
    const lateMs = after.earliestMs - before.latestMs;
    const earlyMs = before.earliestMs - after.latestMs;
    if (lateMs > allowanceMs + driftMs) this.#fail(64, `elections delayed ${key} by ${lateMs} ms`);
    if (earlyMs > driftMs) this.#fail(64, `elections advanced ${key} by ${earlyMs} ms`);
  }

  /** Leaves the cluster without a leader for a while. Returns how much time it may rightly lose. */
  #interrupt(lock: string): number {
    const [world, probe, prng] = [this.#world, this.#probe, this.#prng];
    const fromMs = this.#nowMs;
    const acquire = { name: lock, limit: 1, ttlMs: RENEWAL_GRACE_MS, label: '', waits: false };
    const acquired = replyOf(probe.write(lock, { kind: 'acquire', ...acquire }));
    const leader = probe.leader();
    // The witness keeps running, and measures the gap on its monotonic clock.
    const witness = prng.shuffle(probe.running()).find((pid) => pid !== leader);
    const isKilled = prng.chance(0.5);
    for (const pid of world.pids) {
      if (pid === witness || world.stateOf(pid) !== 'running') continue;
      if (isKilled) world.kill(pid);
      else world.stop(pid);
    }
    probe.wait(GAP_MS);
    healCluster(world);
    if (acquired?.kind === 'held') this.#renew(lock, acquired.ticket, fromMs);
    return NOTICE_DELAY_MS + (isKilled ? RESTART_MS : 0);
  }

  #renew(lock: string, ticket: number, acquiredMs: number): void {
    this.#probe.write(`renew ${lock}`, { kind: 'renew', tickets: [ticket] });
    // The gap is counted from the last notice, which may be half a second older than the lock.
    const tookMs = (this.#nowMs - acquiredMs) * (1 + MAX_CLOCK_DRIFT);
    if (tookMs - GAP_MS >= RENEWAL_GRACE_MS || tookMs >= OUTAGE_MS - 600) return;
    this.#world.marks.hit('lock checked after an election');
    const listed = this.#probe.ask({ kind: 'locks', prefix: lock, consistency });
    if (listed?.kind === 'tickets' && listed.tickets.length === 0)
      this.#fail(64, `${lock} was lost, although it was renewed as soon as a leader served`);
  }

  /** The true times between which the key will expire, if the leader's clock is right from now on. */
  #deadlineOf(key: string): { readonly earliestMs: number; readonly latestMs: number } | undefined {
    const read: ClientRequestBody = {
      kind: 'getMany',
      keys: [key],
      consistency,
      omitsValues: true,
    };
    // The first read waits for a leader, so that the second one takes little time.
    this.#probe.ask(read);
    const fromMs = this.#nowMs;
    const answer = this.#probe.ask(read);
    const leftMs = answer?.kind === 'values' ? answer.found[0]?.ttlMs : undefined;
    if (leftMs === undefined) return undefined;
    return { earliestMs: fromMs + leftMs, latestMs: this.#nowMs + leftMs };
  }

  #runFullDisk(): void {
    const [world, probe] = [this.#world, this.#probe];
    const [expired, live] = probe.writeKeys('full', [SHORT_TTL_MS, LONG_TTL_MS]).keys();
    probe.wait(SETTLE_MS / 2);
    const [leader, { leaderReadyUs }] = [probe.leader(), world];
    if (leader === undefined) return;
    const followers = world.pids.filter((pid) => pid !== leader);
    const filled = this.#prng.pick([[leader], followers, world.pids]);
    for (const pid of filled) world.node(pid).disk.setFilled(true);
    probe.wait(FULL_MS);
    for (const key of [expired!, live!]) {
      for (const read of readsOf(key)) {
        if (probe.leader() !== leader) break;
        const result = resultOf(probe.askOnce(leader, read));
        const isSteady = probe.leader() === leader && world.leaderReadyUs === leaderReadyUs;
        if (result === 'full') world.marks.hit('read of an expired key rejected by a full disk');
        const isWrong = result === 'unanswered' || result === (key === live ? 'full' : 'found');
        if (isSteady && isWrong)
          this.#fail(65, `the result of ${read.kind} of ${key} is "${result}"`);
      }
    }
    for (const pid of filled) world.node(pid).disk.setFilled(false);
  }

  #fail(invariant: InvariantNumber, message: string): void {
    this.#world.violation ??= new InvariantViolation(invariant, message);
  }
}

function replyOf(answer: ServerReplyBody | undefined): OperationReply | undefined {
  const isExecuted = answer?.kind === 'executed' && answer.reply.kind === 'executed';
  return isExecuted ? answer.reply.reply : undefined;
}

function readsOf(key: string): ClientRequestBody[] {
  const bounds = { prefix: key, from: undefined, to: undefined };
  return [
    { kind: 'get', key, consistency },
    {
      kind: 'scan',
      range: { ...bounds, limit: 1, isReverse: false, isKeysOnly: true },
      consistency,
    },
    { kind: 'redisRead', batch: encodeBatch([ownUnit([['EXISTS', key]])]) },
  ];
}

function resultOf(
  answer: ServerReplyBody | undefined,
): 'found' | 'missing' | 'full' | 'unanswered' {
  if (answer?.kind === 'value') return answer.found === undefined ? 'missing' : 'found';
  if (answer?.kind === 'items') return answer.items.length === 0 ? 'missing' : 'found';
  if (answer?.kind === 'refused' && answer.code === 'OMNIKV_DISK_FULL') return 'full';
  const [result] = answer?.kind === 'redisPart' ? decodeResults(answer.bytes).results : [];
  if (result?.kind === 'reply') return result.reply === ':0\r\n' ? 'missing' : 'found';
  return result?.kind === 'discarded' && result.error.startsWith('MISCONF') ? 'full' : 'unanswered';
}
