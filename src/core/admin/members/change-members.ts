/**
 * Changes the members of a running cluster: `omnikv member add`, `remove` and `replace`.
 *
 * New nodes first copy the log, and a single reconfiguration then adds them and removes others (M1,
 * M2). The command works towards a target state, so repeating it resumes an interrupted run, and
 * concurrent changes do no harm. The exception is an `add` whose nodes have already become members:
 * repeating it adds more. Nodes that were created but never became members are reused before new
 * ones are created.
 */

import { advice, omnikv, showLogs, type Advice } from '../../base/advice/index.ts';
import { assert } from '../../base/assert.ts';
import {
  adviceOf,
  errorIdOf,
  OmnikvError,
  UnknownOutcomeError,
  type ErrorId,
} from '../../base/errors.ts';
import { MAX_PID } from '../../base/limits.ts';
import type { Configuration, FlexibleQuorum } from '../../base/membership.ts';
import { askUntil, servingLeader } from '../nodes/node-contact.ts';
import { describeLeaderless, describeSilent, findLeader } from '../nodes/find-leader.ts';
import { waitNotice } from '../nodes/wait-notice.ts';
import { moveLeader } from './move-leader.ts';
import { learnedOf, snapshotStepOf } from '../status/cluster-overview.ts';
import { describeSnapshotStep } from '../diagnosis/describe-diagnosis.ts';
import { ApplyWatch } from './apply-watch.ts';
import { findMembers } from '../nodes/remote-contact.ts';
import { newestConfiguration } from '../nodes/current-members.ts';
import type { Client } from '../../client/index.ts';
import { NETWORK_LEVEL } from '../../store/kv/model/format-constants.ts';
import { abandonJoiningNodes, recordRoster, reserveNodeIds } from './node-ids.ts';
import {
  allPids,
  type ManagedCluster,
  type NodeAnswer,
  type OnStep,
} from '../nodes/managed-cluster.ts';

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
  /** The removed nodes, each with the new location of its data, or null if it is on another host. */
  readonly removed: readonly { readonly pid: number; readonly movedTo: string | null }[];
}

/** Creates, starts and retires the nodes on this host. */
export interface NodeProvisioner {
  /** Excludes other membership changes. Throws `OMNIKV_CLUSTER_BUSY`. */
  lock(): Promise<{ release(): Promise<void> | void }>;
  /** Nodes that were created and have never been members, ascending. */
  joiningPids(inForce: Configuration): readonly number[];
  /**
   * Also completes a node that an interrupted command left half created. Each node inherits the zone
   * and the priority of the node at its position in `replaced`, and its ports if that node is down.
   */
  create(
    pids: readonly number[],
    members: readonly number[],
    replaced: readonly number[],
  ): Promise<void>;
  /** The node that was created on other ports to replace `old`. It is known until `old` is retired. */
  portTakerOf(old: number): number | undefined;
  /** Stops a node and writes the ports of the stopped node `from` into its file, unless it has them. */
  takePorts(pid: number, from: number): Promise<void>;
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

/** Errors that may go away by waiting, as the new nodes catch up or a new leader is elected. */
const TRANSIENT: ReadonlySet<ErrorId> = new Set([
  'OMNIKV_MEMBERS_BEHIND',
  'OMNIKV_RECONFIGURING',
  'OMNIKV_NOT_LEADER',
  'OMNIKV_NO_QUORUM',
  'OMNIKV_SHUTTING_DOWN',
  'OMNIKV_TIMEOUT',
  'OMNIKV_UNKNOWN_OUTCOME',
  'OMNIKV_UNREACHABLE',
]);
const ATTEMPT_MS = 1_000;
/** Leaves time to connect to a distant leader. */
const REMOTE_ATTEMPT_MS = 3_000;
const QUERY_MS = 5_000;
const SILENT = 'the new nodes do not answer yet';
/**
 * The next new node starts once the previous one has this much of the log. Under load, the last
 * part arrives slowly.
 */
const LEARNED_PERCENT = 90;

/**
 * Throws `OMNIKV_NO_QUORUM`, `OMNIKV_UNKNOWN_NODE`, `OMNIKV_USAGE`, `OMNIKV_CLUSTER_BUSY` or
 * `OMNIKV_DISK_FULL`. Also throws `OMNIKV_WAIT_TIMEOUT` if the new nodes do not catch up in time,
 * and `OMNIKV_UNKNOWN_OUTCOME` if the change may have been proposed but was not confirmed.
 */
export async function changeMembers(
  cluster: ManagedCluster,
  provisioner: NodeProvisioner,
  change: MemberChange,
): Promise<MemberReport> {
  const guard = await provisioner.lock();
  try {
    // An interrupted command may have stopped a new member that the quorum needs.
    for (const pid of portTakersOf(provisioner, change))
      await startAndAwait({ cluster, provisioner }, pid, { ...change, leaving: change.removed });
    const { inForce, answers, leader } = await queryMembers(cluster, change);
    validateChange(cluster, inForce, change);
    const elsewhere = change.removed.filter((pid) => !cluster.pids.includes(pid));
    const joining = change.removed.filter((pid) => !inForce.members.includes(pid));
    if (joining.length > 0 && mayHaveRoster(leader)) {
      await withClient(cluster, (client) => abandonJoiningNodes(client, joining));
    }
    let configuration = inForce;
    const added: number[] = [];
    for (const step of stepsOf(change, answers)) {
      const taken = await takeStep(cluster, provisioner, step);
      configuration = taken.configuration;
      added.push(...taken.added);
    }
    // Retire the nodes last, so that a repeat of an interrupted command can still resolve their
    // ids.
    const leaving = change.removed.filter((pid) => cluster.pids.includes(pid));
    const retired = leaving.length === 0 ? [] : await provisioner.retire(leaving);
    const removed = [...retired, ...elsewhere.map((pid) => ({ pid, movedTo: null }))];
    return { configuration, added, removed };
  } finally {
    await guard.release();
  }
}

/**
 * The roster is the list of nodes and their addresses in the replicated state. It exists only from
 * feature level 3 on, which the cluster enters once all its nodes support it.
 */
function mayHaveRoster(leader: NodeAnswer): boolean {
  return (leader.status?.store?.level ?? 0) >= NETWORK_LEVEL;
}

export async function withClient<T>(
  cluster: ManagedCluster,
  work: (client: Client) => Promise<T>,
): Promise<T> {
  const client = await cluster.connect();
  return await work(client).finally(() => client.close());
}

interface Step extends MemberChange {
  /** The nodes to remove in this step or a later one. */
  readonly leaving: readonly number[];
}

/**
 * Splits a replacement into one step per node, because several new nodes at once would starve the
 * serving nodes of CPU and disk. Nodes that are down go first, because they reduce the cluster's
 * fault tolerance until they are replaced.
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

/**
 * Resolves once a leader of the new configuration serves and the removed nodes on this host have
 * stopped (M8).
 */
async function takeStep(
  cluster: ManagedCluster,
  provisioner: NodeProvisioner,
  step: Step,
): Promise<Pick<MemberReport, 'configuration' | 'added'>> {
  const { inForce, leader } = await queryMembers(cluster, step);
  if (step.removed.includes(leader.pid)) await replaceLeader(cluster, inForce, step);
  const added = await prepareNodes({ cluster, provisioner }, { inForce, leader }, step);
  const configuration = await new Change({ cluster, provisioner }, step, added).run();
  const pids = step.removed.filter((pid) => cluster.pids.includes(pid));
  if (pids.length > 0) await provisioner.stop(pids);
  const [pid] = portTakersOf(provisioner, step);
  if (pid !== undefined && configuration.members.includes(pid)) {
    // Firewalls and clients know only the old node's ports, which were not free while it ran.
    step.onStep?.(`restarting node ${pid} on the ports of the old node`);
    await provisioner.takePorts(pid, step.removed[0]!);
    await startAndAwait({ cluster, provisioner }, pid, step);
    await queryMembers(cluster, step);
  }
  return { configuration, added };
}

function portTakersOf(
  provisioner: NodeProvisioner,
  { addedCount, removed }: MemberChange,
): readonly number[] {
  const takers =
    addedCount === 0 ? [] : removed.flatMap((old) => provisioner.portTakerOf(old) ?? []);
  return takers.filter((pid) => !removed.includes(pid));
}

/** Starts a node unless it runs, and resolves when it answers. */
async function startAndAwait(
  { cluster, provisioner }: { cluster: ManagedCluster; provisioner: NodeProvisioner },
  pid: number,
  step: Step,
): Promise<void> {
  const { timeoutMs, signal } = step;
  const [node] = await provisioner.start([pid]);
  await askUntil(cluster, timeoutMs, async (answers, isOver) => {
    const failure = await node?.failure();
    if (failure !== undefined) throw failure;
    if (answerOf(answers, pid) !== undefined) return true;
    if (!isOver && signal?.aborted !== true) return undefined;
    const message = `the new node ${pid} is still starting`;
    throw new OmnikvError(isOver ? 'OMNIKV_WAIT_TIMEOUT' : 'OMNIKV_INTERRUPTED', message, {
      suggestions: [resumeHint(step)],
    });
  });
}

interface Members {
  readonly inForce: Configuration;
  readonly leader: NodeAnswer;
  readonly answers: readonly NodeAnswer[];
}

async function queryMembers(
  cluster: ManagedCluster,
  { timeoutMs, signal, onStep }: MemberChange,
): Promise<Members> {
  const { leader, answers } = await findLeader(cluster, Math.min(timeoutMs, QUERY_MS), {
    expectedMs: timeoutMs,
    signal,
    onStep,
  });
  const inForce = newestConfiguration(answers);
  assert(inForce !== undefined, 'a serving leader reports its configuration');
  return { inForce, leader, answers };
}

function validateChange(
  cluster: ManagedCluster,
  inForce: Configuration,
  change: MemberChange,
): void {
  const { members } = inForce;
  const isRemoved = (pid: number): boolean => change.removed.includes(pid);
  if (change.addedCount === 0 && members.every(isRemoved)) {
    const message =
      'a cluster needs at least one member; to remove the whole cluster, use omnikv destroy';
    throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: [omnikv`member list`] });
  }
  if (change.addedCount === 0) requireOwnRights(cluster, change.removed);
  const known = [...members, ...allPids(cluster)];
  const unknown = change.removed.filter((pid) => !known.includes(pid));
  if (unknown.length === 0) return;
  const message = `there is no node ${unknown.join(', ')}; the members are ${members.join(', ')}`;
  throw new OmnikvError('OMNIKV_UNKNOWN_NODE', message);
}

/** Throws if the command would lose its rights halfway, and so could not confirm the removal. */
export function requireOwnRights(cluster: ManagedCluster, removed: readonly number[]): void {
  const isLastHere = cluster.pids.length > 0 && cluster.pids.every((pid) => removed.includes(pid));
  if (!isLastHere || cluster.network.remotePids.length === 0) return;
  const message = `this host reaches the cluster with the certificate of node ${cluster.pids.join(', ')}, which the removal revokes`;
  throw new OmnikvError('OMNIKV_NOT_HERE', message, {
    suggestions: ["Run this command on another node's host, or with an admin's credentials."],
  });
}

/**
 * Moves the leadership off a node that is about to be removed. Otherwise writes would wait for the
 * change and then for an election.
 */
async function replaceLeader(
  cluster: ManagedCluster,
  { members }: Configuration,
  { leaving, onStep }: Step,
): Promise<void> {
  const [first, ...others] = members.filter((pid) => !leaving.includes(pid));
  if (first === undefined) return;
  // If only the leader is leaving, let it choose the successor, since it knows which is most
  // current.
  const to = others.length === members.length - 2 ? undefined : first;
  try {
    const { from, leader } = await moveLeader(cluster, { to, timeoutMs: QUERY_MS });
    onStep?.(`node ${leader} leads instead of node ${from}`);
  } catch (error) {
    // The handover is optional, because the next configuration elects a leader anyway (M11).
    if (errorIdOf(error) === undefined) throw error;
  }
}

/** Returns the nodes to add, reusing joining nodes before it creates new ones. */
async function prepareNodes(
  { cluster, provisioner }: { cluster: ManagedCluster; provisioner: NodeProvisioner },
  { inForce, leader }: Pick<Members, 'inForce' | 'leader'>,
  { addedCount, removed, leaving }: Step,
): Promise<readonly number[]> {
  // On a repeated command, a node that has already been removed needs no further replacement.
  const stillIn = removed.filter((pid) => inForce.members.includes(pid));
  const neededCount = removed.length === 0 ? addedCount : Math.min(addedCount, stillIn.length);
  const joining = provisioner.joiningPids(inForce);
  const left = joining.filter((pid) => !leaving.includes(pid));
  const taken = left.slice(0, neededCount);
  const abovePid = Math.max(inForce.lastPid, ...joining);
  const count = neededCount - taken.length;
  const reserved =
    count > 0 && (await mayGiveOutIds(cluster, { inForce, leader }))
      ? await withClient(cluster, (client) => reserveNodeIds(client, { count, abovePid }))
      : undefined;
  const made = reserved ?? Array.from({ length: count }, (_, at) => abovePid + 1 + at);
  if (made.some((pid) => pid > MAX_PID)) {
    throw new OmnikvError('OMNIKV_USAGE', `no node can have an id above ${MAX_PID}`);
  }
  const pids = [...taken, ...made];
  await provisioner.create(pids, inForce.members, stillIn);
  return pids;
}

/** If the leader recorded its roster only after the choice of an id, it would reject that id (M15). */
async function mayGiveOutIds(
  cluster: ManagedCluster,
  { inForce: { members }, leader }: Pick<Members, 'inForce' | 'leader'>,
): Promise<boolean> {
  await findMembers(cluster);
  if (members.every((pid) => cluster.network.addressOf(pid) === undefined))
    return mayHaveRoster(leader);
  await withClient(cluster, (client) => recordRoster(client, members));
  return true;
}

/** Drives one reconfiguration until a leader serves with the new members (M8). */
class Change {
  readonly #cluster: ManagedCluster;
  readonly #provisioner: NodeProvisioner;
  readonly #change: Step;
  /** The nodes that are to become members. */
  readonly #added: readonly number[];
  /** The nodes of `#added` that have been started. */
  readonly #joining: JoiningNode[] = [];
  readonly #applyWatch = new ApplyWatch();
  #mayBeProposed = false;
  /** What the change is waiting for. */
  #problem = 'the leader has not answered yet';
  /** The highest percentage shown for each new node. The real one can drop as the log grows. */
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
    const deadlineMs = this.#cluster.network.isEnabled ? REMOTE_ATTEMPT_MS : ATTEMPT_MS;
    const notice = waitNotice(this.#change.onStep);
    try {
      return await askUntil(this.#cluster, this.#change.timeoutMs, async (answers, isOver) => {
        await this.#throwIfEnded();
        const inForce = newestConfiguration(answers);
        const leader = servingLeader(answers);
        const isChanged = inForce !== undefined && this.#isAsWanted(inForce);
        // An earlier command may have made them members, and one of them may have died since.
        if (isChanged) await this.#launch(this.#added.slice(this.#joining.length));
        const isLed = leader?.status?.configuration?.configurationId === inForce?.configurationId;
        if (isChanged && isLed) return inForce;
        if (isOver || this.#change.signal?.aborted === true) throw this.#unfinished();
        this.#throwIfDiskFull(answers);
        this.#showProgress(answers);
        notice(this.#problem);
        if (this.#joining.length < this.#added.length) {
          await this.#launchNext();
          return undefined;
        }
        if (inForce === undefined || isChanged || leader === undefined) {
          this.#problem = describeLeaderless(this.#cluster, answers);
          return undefined;
        }
        if (this.#isAnySilent(answers) || this.#isAnyApplying(answers)) return undefined;
        await this.#propose(inForce, answers, (next) =>
          client.send({ kind: 'reconfigure', ...next }, { deadlineMs }),
        );
        return undefined;
      });
    } finally {
      client.close();
    }
  }

  /**
   * Starts new nodes one at a time, so that they do not starve the serving nodes of CPU and disk.
   */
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
    if (pids.length === 0) return;
    try {
      this.#joining.push(...(await this.#provisioner.start(pids)));
    } catch (error) {
      if (!(error instanceof OmnikvError) || error.code !== 'OMNIKV_NODE_EXITED') throw error;
      // Restarting the node by itself would not complete the change.
      const suggestions = [resumeHint(this.#change), showLogs(...pids)];
      throw new OmnikvError(error.code, error.message, { suggestions });
    }
  }

  #isAnySilent(answers: readonly NodeAnswer[]): boolean {
    const isAnySilent = this.#added.some((pid) => answerOf(answers, pid) === undefined);
    if (isAnySilent) this.#problem = SILENT;
    return isAnySilent;
  }

  /** Whether a new node is still applying its log. All new nodes must have responded. */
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
    answers: readonly NodeAnswer[],
    reconfigure: (next: {
      readonly ends: number;
      readonly members: readonly number[];
      readonly flexibleQuorum: FlexibleQuorum | undefined;
    }) => Promise<unknown>,
  ): Promise<void> {
    const staying = inForce.members.filter((pid) => !this.#change.removed.includes(pid));
    const members = [...staying, ...this.#added];
    // Keep custom quorum sizes only if the number of members stays the same.
    const flexibleQuorum = members.length === inForce.members.length ? inForce : undefined;
    const { readQuorumSize = 0, writeQuorumSize = 0 } = flexibleQuorum ?? {};
    try {
      await reconfigure({
        ends: inForce.configurationId,
        members,
        flexibleQuorum: flexibleQuorum && { readQuorumSize, writeQuorumSize },
      });
      this.#mayBeProposed = true;
      this.#problem = 'the members have not stored the change yet';
    } catch (error) {
      const code = errorIdOf(error);
      if (code === undefined || !TRANSIENT.has(code)) throw error;
      const next = answers.filter(({ pid }) => members.includes(pid));
      const silent = describeSilent(this.#cluster, next);
      // The leader also rejects the change while a new node is behind, even if a quorum remains.
      const upCount = next.filter(({ status }) => status !== undefined).length;
      this.#problem =
        code === 'OMNIKV_MEMBERS_BEHIND' && silent !== undefined && 2 * upCount <= members.length
          ? `the change would leave no quorum: ${silent}`
          : (error as OmnikvError).message;
      if (code === 'OMNIKV_UNKNOWN_OUTCOME') this.#mayBeProposed = true;
    }
  }

  async #throwIfEnded(): Promise<void> {
    for (const node of this.#joining) {
      const error = await node.failure();
      if (error === undefined) continue;
      // Once the node may be a member, do not suggest repeating `add`, which would add another one.
      const canResume = !this.#mayBeProposed || this.#change.leaving.length > 0;
      if (error.code !== 'OMNIKV_NODE_EXITED' || !canResume) throw error;
      const suggestions = [...adviceOf(error), resumeHint(this.#change)];
      throw new OmnikvError(error.code, error.message, { suggestions });
    }
  }

  #throwIfDiskFull(answers: readonly NodeAnswer[]): void {
    for (const { pid } of this.#mayBeProposed ? [] : this.#joining) {
      const step = snapshotStepOf(answerOf(answers, pid)?.status);
      if (step?.kind !== 'noRoom') continue;
      throw new OmnikvError('OMNIKV_DISK_FULL', describeSnapshotStep(step), {
        suggestions: [
          'free space on that disk: a node needs up to three times the snapshot size, plus 100 MB',
          resumeHint(this.#change),
          advice`to abandon the new node: ${omnikv`member remove ${pid}`}`,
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
    if (this.#mayBeProposed) {
      const message = `the change may have been proposed, but was not confirmed ${when}`;
      return new UnknownOutcomeError(message, {
        requestId: undefined,
        // `replace` and `remove` are safe to repeat, but repeating `add` could add too many nodes.
        suggestions:
          this.#change.removed.length === 0
            ? [omnikv`member list`]
            : [omnikv`member list`, resumeHint(this.#change)],
      });
    }
    // Name only this step's node, because earlier steps may already have replaced others.
    const { removed } = this.#change;
    const what =
      removed.length === 0
        ? 'the members did not change'
        : `node ${removed.join(', ')} did not leave`;
    const message = `${what} ${when}: ${this.#problem}`;
    return new OmnikvError(isInterrupted ? 'OMNIKV_INTERRUPTED' : 'OMNIKV_WAIT_TIMEOUT', message, {
      suggestions: [resumeHint(this.#change), omnikv`member list`],
    });
  }
}

/** The hint uses ids rather than selectors, because `leader` may mean another node by now. */
function resumeHint({ addedCount, leaving }: Step): Advice {
  const pids = leaving.join(',');
  const replaced = addedCount > 0 ? 'replace' : 'remove';
  const command =
    leaving.length === 0
      ? omnikv`member add --count ${addedCount}`
      : omnikv`member ${replaced} ${pids}`;
  return advice`to resume the change: ${command}`;
}

function answerOf(answers: readonly NodeAnswer[], pid: number): NodeAnswer | undefined {
  return answers.find((answer) => answer.pid === pid && answer.status !== undefined);
}
