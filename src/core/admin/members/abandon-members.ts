/**
 * `omnikv member abandon`: lets the surviving members go on as the same cluster, although they are
 * too few for a quorum.
 *
 * The command first asks every survivor whether it agrees, which changes nothing. It then has them
 * narrow their configuration (M18), and proposes an ordinary stop sign to the leader that they
 * elect. It keeps no state: each step follows from the nodes' status, so repeating the command
 * finishes an interrupted run.
 */

import { omnikv } from '../../base/advice/index.ts';
import { adviceOf, errorIdOf, OmnikvError, UnknownOutcomeError } from '../../base/errors.ts';
import type { Configuration } from '../../base/membership.ts';
import { nowMs } from '../../base/platform/node/real-time.ts';
import type { Client } from '../../client/index.ts';
import { nodeList } from '../diagnosis/describe-diagnosis.ts';
import type { ManagedCluster, NodeAnswer, OnStep } from '../nodes/managed-cluster.ts';
import { askUntil } from '../nodes/node-contact.ts';
import { waitNotice } from '../nodes/wait-notice.ts';
import { newestConfiguration } from '../nodes/current-members.ts';
import { planAbandonment, type Abandonment } from './abandon-plan.ts';
import {
  requireOwnRights,
  withClient,
  type MemberReport,
  type NodeProvisioner,
} from './change-members.ts';

export interface AbandonRequest {
  readonly named: readonly number[];
  readonly timeoutMs: number;
  readonly onStep?: OnStep | undefined;
  readonly signal?: AbortSignal | undefined;
}

const ATTEMPT_MS = 5_000;
/** How long the survivors get to answer, and to learn of the last change of the members. */
const SETTLE_MS = 10_000;

/**
 * Returns what `abandonMembers` would do, or undefined if the nodes are not members any more. It
 * changes nothing, and throws if the command or a survivor rejects the request.
 */
export async function checkAbandonment(
  cluster: ManagedCluster,
  { named, timeoutMs, onStep }: AbandonRequest,
): Promise<Abandonment | undefined> {
  const notice = waitNotice(onStep);
  try {
    const plan = await askUntil(cluster, Math.min(timeoutMs, SETTLE_MS), (answers, isOver) => {
      const found = planAbandonment(answers, named);
      if (found.kind !== 'rejected' || found.isPassing !== true || isOver) return found;
      notice(found.error.message);
      return undefined;
    });
    if (plan.kind === 'rejected') throw plan.error;
    if (plan.kind === 'gone') return undefined;
    requireOwnRights(cluster, plan.lost);
    if (!plan.isUnderWay)
      await withClient(cluster, (client) => askSurvivors(client, plan, 'check'));
    return plan;
  } catch (error) {
    throw error instanceof OmnikvError ? withPrefix('nothing was changed', error) : error;
  }
}

/**
 * Resolves once a leader serves without the named nodes, and those on this host are moved aside.
 * Throws `OMNIKV_UNKNOWN_OUTCOME` if a survivor may have narrowed, and the change was not confirmed.
 */
export async function abandonMembers(
  cluster: ManagedCluster,
  provisioner: Pick<NodeProvisioner, 'lock' | 'stop' | 'retire'>,
  request: AbandonRequest,
): Promise<MemberReport> {
  const guard = await provisioner.lock();
  try {
    const client = await cluster.connect();
    const run = new AbandonRun(client, request);
    const configuration = await run.finish(cluster).finally(() => client.close());
    const here = request.named.filter((pid) => cluster.pids.includes(pid));
    if (here.length > 0) await provisioner.stop(here);
    const retired = here.length > 0 ? await provisioner.retire(here) : [];
    const elsewhere = run.lost.filter((pid) => !here.includes(pid));
    const removed = [...retired, ...elsewhere.map((pid) => ({ pid, movedTo: null }))];
    return { configuration, added: [], removed };
  } finally {
    await guard.release();
  }
}

class AbandonRun {
  /** The named nodes that were members when the survivors were first asked to narrow. */
  lost: readonly number[] = [];
  readonly #client: Client;
  readonly #request: AbandonRequest;
  /** The last configuration that a survivor may have narrowed. */
  #narrowedId: number | undefined;
  /** When the command first saw that another stop sign had ended that configuration. */
  #overtakenAtMs: number | undefined;
  #problem = 'the survivors have elected no leader';

  constructor(client: Client, request: AbandonRequest) {
    this.#client = client;
    this.#request = request;
  }

  async finish(cluster: ManagedCluster): Promise<Configuration> {
    const { named, timeoutMs, signal, onStep } = this.#request;
    const notice = waitNotice(onStep);
    return await askUntil(cluster, timeoutMs, async (answers, isOver) => {
      const plan = planAbandonment(answers, named);
      if (plan.kind === 'gone' && plan.isServing) return plan.configuration;
      const isEnding = isOver || signal?.aborted === true;
      if (plan.kind === 'gone' && isEnding) {
        const message = `${nodeList(named)} left the members, but no leader serves yet`;
        throw new OmnikvError('OMNIKV_WAIT_TIMEOUT', message, { suggestions: [omnikv`why`] });
      }
      if (plan.kind === 'rejected') notice(plan.error.message);
      else notice(plan.kind === 'gone' ? 'no leader serves yet' : this.#problem);
      const mayWait = plan.kind === 'rejected' && plan.isPassing === true && !isEnding;
      if (mayWait && this.#narrowedId === undefined) return undefined;
      if (plan.kind === 'rejected') this.#noteObstacle(plan.error, answers);
      if (isEnding) throw this.#unfinished();
      if (plan.kind !== 'possible') return undefined;
      await this.#advance(plan, answers).catch((error: unknown) => {
        if (errorIdOf(error) === undefined) throw error;
        this.#noteObstacle(error as OmnikvError, answers);
      });
      return undefined;
    });
  }

  async #advance(plan: Abandonment, answers: readonly NodeAnswer[]): Promise<void> {
    const { configuration, survivors, lost } = plan;
    const { configurationId: ends } = configuration;
    if (!plan.isUnderWay) await askSurvivors(this.#client, plan, 'check');
    this.#narrowedId = ends;
    this.#overtakenAtMs = undefined;
    if (this.lost.length === 0) this.lost = lost;
    if (!plan.isUnderWay) {
      await askSurvivors(this.#client, plan, 'narrow');
      this.#request.onStep?.(`electing a leader among ${nodeList(survivors)}`);
      return;
    }
    const leader = answers.find(({ pid, status }) => {
      return survivors.includes(pid) && status?.role === 'leader';
    });
    if (leader === undefined) return;
    await this.#client.send(
      { kind: 'reconfigure', ends, members: survivors, flexibleQuorum: undefined },
      { node: leader.pid, deadlineMs: ATTEMPT_MS },
    );
    this.#problem = 'the survivors have not stored the change';
  }

  /** Throws unless the survivors may still decide the change, or are entering a configuration. */
  #noteObstacle(error: OmnikvError, answers: readonly NodeAnswer[]): void {
    if (this.#narrowedId === undefined) throw withPrefix('nothing was changed', error);
    this.#problem = error.message;
    const configuration = newestConfiguration(answers);
    if (configuration === undefined || configuration.configurationId <= this.#narrowedId) return;
    if (nowMs() - (this.#overtakenAtMs ??= nowMs()) < SETTLE_MS) return;
    const members = configuration.members.join(', ');
    throw withPrefix(`an earlier change was completed, and the members are now ${members}`, error);
  }

  #unfinished(): OmnikvError {
    const { named, timeoutMs, signal } = this.#request;
    const isInterrupted = signal?.aborted === true;
    const when = isInterrupted ? 'before this was interrupted' : `in ${timeoutMs / 1_000} s`;
    const repeat = omnikv`member abandon ${named}`;
    if (this.#narrowedId === undefined) {
      const code = isInterrupted ? 'OMNIKV_INTERRUPTED' : 'OMNIKV_WAIT_TIMEOUT';
      return new OmnikvError(code, `nothing was changed ${when}`, { suggestions: [repeat] });
    }
    return new UnknownOutcomeError(`the change was not confirmed ${when}: ${this.#problem}`, {
      suggestions: [
        repeat,
        `Repeat the command here, and never on the side of ${nodeList(named)}: the change may still take effect.`,
      ],
    });
  }
}

/** Waits for all survivors, and then throws the first rejection. */
async function askSurvivors(
  client: Client,
  { configuration, survivors }: Abandonment,
  step: 'check' | 'narrow',
): Promise<void> {
  const request = { ends: configuration.configurationId, survivors, isCheck: step === 'check' };
  const results = await Promise.allSettled(
    survivors.map((node) => {
      return client.send({ kind: 'abandon', ...request }, { node, deadlineMs: ATTEMPT_MS });
    }),
  );
  for (const [at, result] of results.entries()) {
    if (result.status === 'fulfilled') continue;
    const code = errorIdOf(result.reason);
    if (code !== 'OMNIKV_UNKNOWN_OUTCOME') throw result.reason;
    throw new OmnikvError('OMNIKV_TIMEOUT', `node ${survivors[at]} did not answer`);
  }
}

function withPrefix(prefix: string, cause: OmnikvError): OmnikvError {
  const { code, message } = cause;
  const suggestions = adviceOf(cause);
  return new OmnikvError(code, `${prefix}: ${message}`, { suggestions, cause });
}
