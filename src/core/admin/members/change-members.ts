/**
 * Changes who takes part in a running cluster: `omnikv member add`, `remove` and `replace`.
 *
 * New nodes learn first, and one change of the members lets them in and others out (M1, M2). What is wanted is a state
 * of the cluster, so the same command resumes one that was interrupted, and other changes meanwhile do no harm: nodes
 * that joined and were never let in are used before others are made.
 */

import { errorIdOf, OmnikvError, UnknownOutcomeError, type ErrorId } from '../../errors.js';
import { MAX_PID } from '../../limits.js';
import type { Configuration, FlexibleQuorum } from '../../membership.js';
import { askUntil, servingLeader } from '../nodes/node-contact.js';
import { moveLeader } from './move-leader.js';
import { learnedOf, snapshotStepOf } from '../status/cluster-overview.js';
import { describeRemark } from '../diagnosis/describe-diagnosis.js';
import { ApplyWatch } from './apply-watch.js';
import { newestConfiguration } from '../nodes/current-members.js';
import type { ManagedCluster, NodeAnswer, OnStep } from '../nodes/managed-cluster.js';

export interface MemberChange {
  readonly addedCount: number;
  readonly removed: readonly number[];
  readonly timeoutMs: number;
  readonly onStep?: OnStep | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface MemberReport {
  readonly configuration: Configuration;
  readonly added: readonly number[];
  /** With the place of their data now. */
  readonly removed: readonly { readonly pid: number; readonly movedTo: string }[];
}

/** Creates, starts and retires nodes, wherever they run. */
export interface NodeProvisioner {
  /** Excludes other membership changes. Throws `OMNIKV_CLUSTER_BUSY`. */
  lock(): Promise<{ release(): Promise<void> | void }>;
  /** Nodes that were created and have never been members, ascending. */
  joiningPids(inForce: Configuration): readonly number[];
  /** Also completes a node that an interrupted command left half created. */
  create(pids: readonly number[], members: readonly number[]): Promise<void>;
  start(pids: readonly number[]): Promise<readonly JoiningNode[]>;
  stop(pids: readonly number[]): Promise<unknown>;
  /** Moves the data of stopped nodes aside. */
  retire(pids: readonly number[]): Promise<MemberReport['removed']>;
}

export interface JoiningNode {
  readonly pid: number;
  /** Why the node has exited, or undefined while it runs. */
  failure(): Promise<OmnikvError | undefined>;
}

/** While these are the answers, waiting may help: the new nodes learn, or another leader comes. */
const TRANSIENT: ReadonlySet<ErrorId> = new Set([
  'OMNIKV_MEMBERS_BEHIND',
  'OMNIKV_RECONFIGURING',
  'OMNIKV_NOT_LEADER',
  'OMNIKV_NO_QUORUM',
  'OMNIKV_SHUTTING_DOWN',
  'OMNIKV_TIMEOUT',
  'OMNIKV_UNREACHABLE',
]);
const ATTEMPT_MS = 1_000;
const QUERY_MS = 5_000;
const SILENT = 'the new nodes do not answer yet';
/** Under load the last part comes bit by bit. */
const LEARNED_PERCENT = 90;

/**
 * Throws `OMNIKV_NO_QUORUM`, `OMNIKV_UNKNOWN_NODE`, `OMNIKV_USAGE`, `OMNIKV_CLUSTER_BUSY`, `OMNIKV_DISK_FULL`;
 * `OMNIKV_WAIT_TIMEOUT` if the new nodes have not learned in time, and `OMNIKV_UNKNOWN_OUTCOME` if the change was proposed
 * and nobody has said what became of it.
 */
export async function changeMembers(
  cluster: ManagedCluster,
  provisioner: NodeProvisioner,
  change: MemberChange,
): Promise<MemberReport> {
  const guard = await provisioner.lock();
  try {
    const { inForce, answers } = await queryMembers(cluster, change);
    validateChange(cluster, inForce, change);
    let configuration = inForce;
    const added: number[] = [];
    for (const step of stepsOf(change, answers)) {
      const taken = await takeStep(cluster, provisioner, step);
      configuration = taken.configuration;
      added.push(...taken.added);
    }
    // Only now: the same command again must still know whom it names.
    const leaving = change.removed.filter((pid) => cluster.pids.includes(pid));
    const removed = leaving.length === 0 ? [] : await provisioner.retire(leaving);
    return { configuration, added, removed };
  } finally {
    await guard.release();
  }
}

interface Step extends MemberChange {
  /** Who is to leave in this step or a later one. */
  readonly leaving: readonly number[];
}

/**
 * Nodes are replaced one after the other: several new ones at once would take the machine from those that serve. Those
 * that are down come first, as the cluster can lose fewer others until then.
 */
function stepsOf(change: MemberChange, answers: readonly NodeAnswer[]): readonly Step[] {
  const { addedCount, removed } = change;
  if (addedCount === 0 || removed.length < 2) return [{ ...change, leaving: removed }];
  const isUp = (pid: number): boolean => answerOf(answers, pid) !== undefined;
  const ordered = [...removed.filter((pid) => !isUp(pid)), ...removed.filter(isUp)];
  return ordered.map((pid, at) => {
    return { ...change, addedCount: 1, removed: [pid], leaving: ordered.slice(at) };
  });
}

/** Then a leader of the new members serves, and whoever has left runs no more (M8). */
async function takeStep(
  cluster: ManagedCluster,
  provisioner: NodeProvisioner,
  step: Step,
): Promise<Pick<MemberReport, 'configuration' | 'added'>> {
  const { inForce, leader } = await queryMembers(cluster, step);
  if (step.removed.includes(leader.pid)) await replaceLeader(cluster, inForce, step);
  const added = await prepareNodes(provisioner, inForce, step);
  const configuration = await new Change({ cluster, provisioner }, step, added).run();
  const pids = step.removed.filter((pid) => cluster.pids.includes(pid));
  if (pids.length > 0) await provisioner.stop(pids);
  return { configuration, added };
}

interface Members {
  readonly inForce: Configuration;
  readonly leader: NodeAnswer;
  readonly answers: readonly NodeAnswer[];
}

async function queryMembers(
  cluster: ManagedCluster,
  { timeoutMs }: MemberChange,
): Promise<Members> {
  return await askUntil(cluster, Math.min(timeoutMs, QUERY_MS), (answers, isOver) => {
    const leader = servingLeader(answers);
    const inForce = newestConfiguration(answers);
    if (leader !== undefined && inForce !== undefined) return { inForce, leader, answers };
    if (!isOver) return undefined;
    if (leader !== undefined) throw ofEarlierVersion();
    const running = answers.filter(({ process }) => process.kind === 'running').length;
    const message = `no node leads, and only a leader changes the members: ${running} of ${answers.length} nodes running`;
    throw new OmnikvError('OMNIKV_NO_QUORUM', message, {
      suggestions: [
        'omnikv recover',
        'if a majority has lost its data for good: omnikv restore --from the data of one that is left',
      ],
    });
  });
}

function ofEarlierVersion(): OmnikvError {
  const message = 'the nodes run an earlier version, which knows no change of members';
  return new OmnikvError('OMNIKV_UNSUPPORTED_FORMAT', message, {
    suggestions: ['omnikv restart --rolling'],
  });
}

function validateChange(
  cluster: ManagedCluster,
  inForce: Configuration,
  change: MemberChange,
): void {
  const { members } = inForce;
  const isRemoved = (pid: number): boolean => change.removed.includes(pid);
  if (change.addedCount === 0 && members.every(isRemoved)) {
    const message = 'a cluster keeps at least one member; omnikv destroy removes all of it';
    throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: ['omnikv member list'] });
  }
  const unknown = change.removed.filter((pid) => ![...members, ...cluster.pids].includes(pid));
  if (unknown.length === 0) return;
  const message = `there is no node ${unknown.join(', ')}; the members are ${members.join(', ')}`;
  throw new OmnikvError('OMNIKV_UNKNOWN_NODE', message);
}

/** A leader that leaves hands over first: else writes wait for the change, and for the next leader after it. */
async function replaceLeader(
  cluster: ManagedCluster,
  { members }: Configuration,
  { leaving, onStep }: Step,
): Promise<void> {
  const [first, ...others] = members.filter((pid) => !leaving.includes(pid));
  if (first === undefined) return;
  // Of several the leader knows best who can lead soonest, if it may choose any.
  const to = others.length === members.length - 2 ? undefined : first;
  try {
    const { from, leader } = await moveLeader(cluster, { to, timeoutMs: QUERY_MS });
    onStep?.(`node ${leader} leads instead of node ${from}`);
  } catch (error) {
    // The next configuration finds a leader by itself (M11).
    if (errorIdOf(error) === undefined) throw error;
  }
}

/** As many as are wanted, that are no members yet. */
async function prepareNodes(
  provisioner: NodeProvisioner,
  inForce: Configuration,
  { addedCount, removed, leaving }: Step,
): Promise<readonly number[]> {
  // The same command again: what has left already needs no new node in its place.
  const stillIn = removed.filter((pid) => inForce.members.includes(pid));
  const neededCount = removed.length === 0 ? addedCount : Math.min(addedCount, stillIn.length);
  const joining = provisioner.joiningPids(inForce);
  const left = joining.filter((pid) => !leaving.includes(pid));
  const taken = left.slice(0, neededCount);
  const lastPid = Math.max(inForce.lastPid, ...joining);
  const made = Array.from({ length: neededCount - taken.length }, (_, at) => lastPid + 1 + at);
  if (made.some((pid) => pid > MAX_PID)) {
    throw new OmnikvError('OMNIKV_USAGE', `no node can have an id above ${MAX_PID}`);
  }
  const pids = [...taken, ...made];
  await provisioner.create(pids, inForce.members);
  return pids;
}

/** One change, from what was asked for to a leader that serves with the new members (M8). */
class Change {
  readonly #cluster: ManagedCluster;
  readonly #provisioner: NodeProvisioner;
  readonly #change: Step;
  /** Who shall be in. */
  readonly #added: readonly number[];
  /** Those of them that run. */
  readonly #joining: JoiningNode[] = [];
  readonly #applyWatch = new ApplyWatch();
  #wasProposed = false;
  #problem = SILENT;
  /** Shown last, of each new node: under load the log grows while it is learned. */
  readonly #learned = new Map<number, number>();

  constructor(
    { cluster, provisioner }: { cluster: ManagedCluster; provisioner: NodeProvisioner },
    change: Step,
    added: readonly number[],
  ) {
    this.#cluster = cluster;
    this.#provisioner = provisioner;
    this.#change = change;
    this.#added = added;
  }

  async run(): Promise<Configuration> {
    await this.#launch(this.#added.slice(0, 1));
    const client = await this.#cluster.connect();
    try {
      return await askUntil(this.#cluster, this.#change.timeoutMs, async (answers, isOver) => {
        await this.#throwIfEnded();
        const inForce = newestConfiguration(answers);
        const leader = servingLeader(answers);
        const isChanged = inForce !== undefined && this.#isAsWanted(inForce);
        // An earlier command may have let them in, and one of them may have died since.
        if (isChanged) await this.#launch(this.#added.slice(this.#joining.length));
        const isLed = leader?.status?.configuration?.configurationId === inForce?.configurationId;
        if (isChanged && isLed) return inForce;
        if (isOver || this.#change.signal?.aborted === true) throw this.#unfinished();
        this.#throwIfDiskFull(answers);
        this.#showProgress(answers);
        if (this.#joining.length < this.#added.length) {
          await this.#launchNext();
          return undefined;
        }
        const areUp = this.#added.every((pid) => answerOf(answers, pid) !== undefined);
        if (inForce === undefined || isChanged || leader === undefined || !areUp) return undefined;
        if (this.#isAnyApplying(answers)) return undefined;
        await this.#propose(inForce, (next) =>
          client.send({ kind: 'reconfigure', ...next }, { deadlineMs: ATTEMPT_MS }),
        );
        return undefined;
      });
    } finally {
      client.close();
    }
  }

  /** One after the other: several that start and learn at once would take the machine from those that serve. */
  async #launchNext(): Promise<void> {
    const { pid = 0 } = this.#joining.at(-1) ?? {};
    const percent = this.#learned.get(pid) ?? 0;
    const next = this.#added.slice(this.#joining.length, this.#joining.length + 1);
    this.#problem = `node ${pid} has learned ${percent}%, and node ${next.join()} starts after it`;
    if (percent < LEARNED_PERCENT) return;
    this.#problem = SILENT;
    await this.#launch(next);
  }

  async #launch(pids: readonly number[]): Promise<void> {
    if (pids.length > 0) this.#joining.push(...(await this.#provisioner.start(pids)));
  }

  /** All of them have answered. */
  #isAnyApplying(answers: readonly NodeAnswer[]): boolean {
    const behind = this.#added.filter((pid) => {
      return this.#applyWatch.isBehind(pid, answerOf(answers, pid)!.status!);
    });
    if (behind.length > 0) this.#problem = `node ${behind.join(', ')} is still applying the log`;
    return behind.length > 0;
  }

  #isAsWanted({ members }: Configuration): boolean {
    const areIn = this.#added.every((pid) => members.includes(pid));
    return areIn && !this.#change.removed.some((pid) => members.includes(pid));
  }

  async #propose(
    inForce: Configuration,
    reconfigure: (next: {
      readonly ends: number;
      readonly members: readonly number[];
      readonly flexibleQuorum: FlexibleQuorum | undefined;
    }) => Promise<unknown>,
  ): Promise<void> {
    const staying = inForce.members.filter((pid) => !this.#change.removed.includes(pid));
    const members = [...staying, ...this.#added];
    // Quorums that were chosen for so many members hold for as many others.
    const flexibleQuorum = members.length === inForce.members.length ? inForce : undefined;
    const { readQuorumSize = 0, writeQuorumSize = 0 } = flexibleQuorum ?? {};
    try {
      await reconfigure({
        ends: inForce.configurationId,
        members,
        flexibleQuorum: flexibleQuorum && { readQuorumSize, writeQuorumSize },
      });
      this.#wasProposed = true;
    } catch (error) {
      const code = errorIdOf(error);
      if (code === undefined || !TRANSIENT.has(code)) throw error;
      this.#problem = (error as OmnikvError).message;
      // An answer that was lost says nothing about the request.
      if (code === 'OMNIKV_TIMEOUT' || code === 'OMNIKV_UNREACHABLE') this.#wasProposed = true;
    }
  }

  async #throwIfEnded(): Promise<void> {
    for (const node of this.#joining) {
      const error = await node.failure();
      if (error === undefined) continue;
      // Once it may be in, `add` again would add another one.
      if (error.code !== 'OMNIKV_NODE_EXITED' || this.#wasProposed) throw error;
      const suggestions = [...error.suggestions, resumeHint(this.#change)];
      throw new OmnikvError(error.code, error.message, { suggestions });
    }
  }

  #throwIfDiskFull(answers: readonly NodeAnswer[]): void {
    for (const { pid } of this.#wasProposed ? [] : this.#joining) {
      const step = snapshotStepOf(answerOf(answers, pid)?.status);
      if (step?.kind !== 'noRoom') continue;
      throw new OmnikvError('OMNIKV_DISK_FULL', describeRemark(step), {
        suggestions: [
          'free space there: a node takes up to three times that, and 100 MB',
          resumeHint(this.#change),
          `omnikv member remove ${pid} gives it up`,
        ],
      });
    }
  }

  #showProgress(answers: readonly NodeAnswer[]): void {
    const highestIdx = Math.max(0, ...answers.map(({ status }) => status?.decidedIdx ?? 0));
    for (const { pid } of this.#joining) {
      const part = learnedOf(answerOf(answers, pid)?.status, highestIdx) ?? 0;
      const percent = Math.floor(part * 100);
      if (percent <= (this.#learned.get(pid) ?? 0)) continue;
      this.#learned.set(pid, percent);
      this.#change.onStep?.(`node ${pid} has learned ${percent}%`);
    }
  }

  #unfinished(): OmnikvError {
    const isInterrupted = this.#change.signal?.aborted === true;
    const when = isInterrupted
      ? 'before this was interrupted'
      : `in ${this.#change.timeoutMs / 1000} s`;
    if (this.#wasProposed) {
      const message = `the change was proposed, and nobody said ${when} what became of it`;
      return new UnknownOutcomeError(message, {
        requestId: undefined,
        // To replace and to remove names what shall be; to add once more could add too many.
        suggestions:
          this.#change.removed.length === 0
            ? ['omnikv member list']
            : ['omnikv member list', resumeHint(this.#change)],
      });
    }
    // Of several that are replaced, others may have left already.
    const { removed } = this.#change;
    const what =
      removed.length === 0
        ? 'the members did not change'
        : `node ${removed.join(', ')} did not leave`;
    const message = `${what} ${when}: ${this.#problem}`;
    return new OmnikvError(isInterrupted ? 'OMNIKV_INTERRUPTED' : 'OMNIKV_WAIT_TIMEOUT', message, {
      suggestions: [resumeHint(this.#change), 'omnikv member list'],
    });
  }
}

/** With numbers: another node may be the leader by now. */
function resumeHint({ addedCount, leaving }: Step): string {
  const pids = leaving.join(',');
  const replaced = addedCount > 0 ? 'replace' : 'remove';
  const command = leaving.length === 0 ? `add --count ${addedCount}` : `${replaced} ${pids}`;
  return `omnikv member ${command} goes on where this one ended`;
}

function answerOf(answers: readonly NodeAnswer[], pid: number): NodeAnswer | undefined {
  return answers.find((answer) => answer.pid === pid && answer.status !== undefined);
}
