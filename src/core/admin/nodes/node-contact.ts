/**
 * Requests the status of nodes, once or repeatedly.
 *
 * A running process may still be unresponsive (N4), so only a response proves that a node is up.
 */

import { omnikv, recoverNodes } from '../../base/advice/index.ts';
import type { Client } from '../../client/index.ts';
import { nodeStatus } from '../../client/results.ts';
import { errorIdOf, OmnikvError } from '../../base/errors.ts';
import { nowMs, realScheduler, sleep } from '../../base/platform/node/real-time.ts';
import {
  allPids,
  type ManagedCluster,
  type NodeAnswer,
  type NodeState,
} from './managed-cluster.ts';
import { RemoteContact, withHearsay } from './remote-contact.ts';
import { requireSupportedNodes, unsupportedAnswer } from './unsupported-nodes.ts';

const POLL_MS = 20;
/** The poll interval grows with the time already waited, because each poll slows the nodes. */
const POLL_SHARE = 0.05;
const MAX_PAUSE_MS = 300;
const STATE_POLL_MS = 50;
/** The timeout of one poll, so that a hung node does not hold back the others' responses. */
const MAX_ASK_MS = 1_000;
/** The same for a node on another host, whose first response follows a handshake over the network. */
const MAX_REMOTE_ASK_MS = 2_500;
const MAX_SLOWNESS = 8;
/** Even the last poll before a deadline gives a node time to respond, because it decides the error. */
const MIN_ASK_MS = 500;
/** A starved node that is still suspended after this time counts as paused. */
const MAX_THROTTLED_MS = 3_000;

/**
 * Polls all nodes until `evaluate` returns something other than undefined. Once `isOver` is true,
 * the timeout has expired and `evaluate` must return a result or throw. Throws
 * `OMNIKV_UNSUPPORTED_VERSION` if too many nodes run a release that cannot be polled.
 */
export async function askUntil<Result>(
  cluster: ManagedCluster,
  timeoutMs: number,
  evaluate: (
    answers: readonly NodeAnswer[],
    isOver: boolean,
    contact: NodeContact,
  ) => Result | undefined | Promise<Result | undefined>,
): Promise<Result> {
  const startedAtMs = nowMs();
  const deadlineMs = startedAtMs + timeoutMs;
  using contact = new NodeContact(cluster);
  for (;;) {
    const leftMs = Math.max(deadlineMs - nowMs(), 1);
    const askedAtMs = nowMs();
    const answers = await contact.poll(leftMs).catch((error: unknown) => {
      // No seed has answered yet, so there are no nodes to evaluate.
      if (errorIdOf(error) === 'OMNIKV_UNREACHABLE' && nowMs() < deadlineMs) return undefined;
      throw error;
    });
    const pauseMs = pauseAfter(nowMs() - askedAtMs);
    await requireSupportedNodes(cluster, answers ?? []);
    const result = answers && (await evaluate(answers, nowMs() >= deadlineMs, contact));
    if (result !== undefined) return result;
    const pollMs = Math.max(POLL_MS, pauseMs, POLL_SHARE * (nowMs() - startedAtMs));
    await sleep(Math.min(pollMs, MAX_PAUSE_MS, leftMs));
  }
}

/** Nodes that respond slowly are busy, so the next poll waits longer. */
export function pauseAfter(tookMs: number): number {
  return Math.min(3 * tookMs, MAX_PAUSE_MS);
}

export class NodeContact {
  readonly #cluster: ManagedCluster;
  readonly #remote: RemoteContact;
  #client: Promise<Client> | undefined;
  /** The factor by which a poll's timeouts have grown. */
  #slowness = 1;

  constructor(cluster: ManagedCluster) {
    this.#cluster = cluster;
    this.#remote = new RemoteContact(cluster, () => (this.#client ??= cluster.connect()));
  }

  /**
   * Like `ask`, with the short timeouts of a repeated poll. `leftMs` shortens them further, but not
   * below `MIN_ASK_MS`. They double while no leader has answered and a running node is silent,
   * because on an overloaded host every poll could time out although the cluster serves.
   */
  async poll(leftMs = Number.POSITIVE_INFINITY): Promise<readonly NodeAnswer[]> {
    const allowedMs = Math.max(leftMs, MIN_ASK_MS);
    const within = (askMs: number): number => Math.min(allowedMs, askMs * this.#slowness);
    const answers = await this.ask(within(MAX_ASK_MS), within(MAX_REMOTE_ASK_MS));
    const isSlow = answers.some(({ unresponsive }) => unresponsive !== undefined);
    const hasLeader = servingLeader(answers) !== undefined;
    if (isSlow && !hasLeader) this.#slowness = Math.min(2 * this.#slowness, MAX_SLOWNESS);
    // One hung node beside a leader must not slow every later poll down.
    else if (isSlow) this.#slowness = Math.max(1, this.#slowness / 2);
    return answers;
  }

  /**
   * Requests the status of all nodes, in order of id. For a node on this host that is not running,
   * only the process state is returned. Throws as `RemoteContact.askAll` does.
   */
  async ask(timeoutMs: number, remoteMs = timeoutMs): Promise<readonly NodeAnswer[]> {
    const cluster = this.#cluster;
    const { pids, network } = cluster;
    const askLocal = Promise.all(pids.map((pid) => this.askOne(pid, timeoutMs)));
    if (!network.isEnabled) return await askLocal;
    const answers = await this.#remote.askAll(askLocal, remoteMs);
    const current = [...pids, ...allPids(cluster)];
    return withHearsay(answers.filter(({ pid }) => current.includes(pid)));
  }

  /** Asks a node on this host. */
  async askOne(pid: number, timeoutMs: number): Promise<NodeAnswer> {
    const { isListening, isServedUnseen, isStarved, isRunnable } = this.#cluster;
    const askedAtMs = nowMs();
    const stateOf = async (node: number): Promise<NodeState> => {
      const state = await this.#cluster.stateOf(node);
      if ((await isServedUnseen?.(node)) === true) return 'running';
      // A tool that throttles a node suspends it most of the time, and yet the node answers.
      const mayRunSoon = nowMs() - askedAtMs < Math.min(timeoutMs, MAX_THROTTLED_MS);
      return state === 'paused' && mayRunSoon && isStarved?.(node) === true ? 'running' : state;
    };
    const process = { kind: await stateOf(pid) };
    const silent = { pid, process, status: undefined };
    if (process.kind !== 'running') return { ...silent, problem: undefined };
    if (!isListening(pid)) return { ...silent, problem: 'it is not listening yet' };
    const ended = new AbortController();
    const check = async () => {
      if ((await stateOf(pid)) !== 'running') ended.abort();
    };
    // The client would retry a node that exits meanwhile until the deadline. If the check itself
    // fails, its error is thrown again below.
    const poll = (): void => {
      timer = realScheduler.after(STATE_POLL_MS, poll);
      check().catch(() => ended.abort());
    };
    let timer = realScheduler.after(STATE_POLL_MS, poll);
    try {
      const client = await (this.#client ??= this.#cluster.connect());
      const options = { deadlineMs: timeoutMs, signal: ended.signal };
      return { pid, process, status: await nodeStatus(client, pid, options), problem: undefined };
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      const unsupported = unsupportedAnswer(pid, error);
      if (unsupported !== undefined) return unsupported;
      const forMs = Math.round(nowMs() - askedAtMs);
      const kind = await stateOf(pid);
      if (ended.signal.aborted || kind === 'paused') {
        return { ...silent, process: { kind }, problem: undefined };
      }
      // Any other error than a timeout comes at once.
      const hasWaited = forMs >= MIN_ASK_MS;
      const unresponsive = hasWaited
        ? { forMs, isRunnable: isRunnable?.(pid), isStarved: isStarved?.(pid) }
        : undefined;
      return { ...silent, problem: error.message, unresponsive };
    } finally {
      timer.cancel();
    }
  }

  /**
   * Asks the nodes for a digest at `atIdx`. Throws `OMNIKV_NOT_ALLOWED`. Other errors are ignored,
   * because the next status shows the outcome.
   */
  async requestDigests(pids: readonly number[], atIdx: number): Promise<void> {
    const client = await (this.#client ??= this.#cluster.connect());
    const options = { deadlineMs: MAX_ASK_MS };
    const request = async (node: number): Promise<void> => {
      await client.send({ kind: 'digest', atIdx }, { ...options, node }).catch((error: unknown) => {
        if (errorIdOf(error) === 'OMNIKV_NOT_ALLOWED') throw error;
      });
    };
    await Promise.all(pids.map(request));
  }

  close(): void {
    void this.#client?.then(
      (client) => client.close(),
      () => undefined,
    );
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/**
 * Returns the serving leader. If several nodes claim to serve, the one with most followers wins.
 */
export function servingLeader(answers: readonly NodeAnswer[]): NodeAnswer | undefined {
  const followers = (pid: number) =>
    answers.filter((answer) => answer.status?.leader === pid).length;
  const serving = answers.filter((answer) => answer.status?.isServing === true);
  return [...serving].sort((a, b) => followers(b.pid) - followers(a.pid))[0];
}

/** Looks only at the nodes on this host. */
export async function nodesThatAre(
  cluster: ManagedCluster,
  ...states: readonly NodeState[]
): Promise<readonly number[]> {
  const { pids } = cluster;
  const found = await Promise.all(pids.map(cluster.stateOf));
  return pids.filter((_, at) => states.includes(found[at]!));
}

/**
 * Throws `OMNIKV_NODE_DOWN` for the first node that is not running, and suggests how to bring it
 * back.
 */
export async function requireRunning(
  cluster: ManagedCluster,
  describe: (pid: number, state: NodeState) => string,
  pids = cluster.pids,
): Promise<void> {
  for (const pid of pids) {
    const state = await cluster.stateOf(pid);
    if (state === 'running') continue;
    const next = state === 'paused' ? omnikv`resume ${pid}` : recoverNodes(pid);
    throw new OmnikvError('OMNIKV_NODE_DOWN', describe(pid, state), { suggestions: [next] });
  }
}
