/**
 * Sends calls to nodes until they settle: chooses a node, follows redirects, retries, and enforces
 * deadlines.
 *
 * Each call has an exchange, which builds its requests and interprets the responses. Retrying is
 * always safe here, because an exchange resends the same (session, sequence), the same nonce, or a
 * query that is safe to repeat. outcome.ts decides which error the caller gets. There is no promise
 * or timer per call: all calls share one timer, which runs only while calls are pending. Long polls
 * (watches and lock waiters, which a node holds for seconds) share a second, slower timer.
 */

import { recoverNodes } from '../../base/advice/index.ts';
import { OmnikvError, UnknownOutcomeError } from '../../base/errors.ts';
import type { Timer } from '../../base/platform/ports/index.ts';
import type { ServerReplyBody } from '../../store/wire/client-messages.ts';
import { AbortWatch } from './abort-watch.ts';
import type { AddressBook } from './address-book.ts';
import { BusyLeader } from './busy-leader.ts';
import { Call, CallList, type CallLimits, type CallRoute } from './call.ts';
import { Cancellation } from './cancellation.ts';
import { ClusterReplacedError, ClusterReplacement } from './cluster-replacement.ts';
import type { ClientPorts, Connector, NodeHello } from './connector.ts';
import type { Exchange } from '../exchanges/exchange.ts';
import { ReadExchange } from '../exchanges/read-exchange.ts';
import { MemberFollower } from './member-follower.ts';
import { NodeLink, REMOTE_CONNECT_TIMEOUT_MS, type LinkEnd, type LinkOwner } from './node-link.ts';
import { NodeSearch } from './node-search.ts';
import {
  abortedError,
  actionAfter,
  causeAfter,
  errorOf,
  isQuorumMissing,
  type Refusal,
} from './outcome.ts';
import { CONNECT_BACKOFF_MAX_MS, NO_NODE, Routing } from './routing.ts';

const TICK_MS = 10;
/** A tick may visit every call, and a handle may have tens of thousands of long polls. */
const LONG_POLL_TICK_MS = 50;
/** How many redirects a call follows without backing off (C6). */
const MAX_HOPS = 4;
/**
 * A call that was told "no quorum" fails early if a majority refuses connections and it has waited
 * this long, unless it is persistent or may have taken effect. This is longer than an election with
 * the default timeouts.
 */
const NO_QUORUM_TIMEOUT_MS = 1_500;

/**
 * How long calls are relayed before the client tries the leader directly again. By then there may
 * be a new leader that is reachable (X7).
 */
const RELAY_PERIOD_MS = 1_000;

/** A node that answers pings, but not a request this long after its deadline, is working on it. */
const HELD_AFTER_MS = 200;

/** The deadline of a call moves in such steps while the leader is busy, which may end at any time. */
const BUSY_STEP_MS = 1_000;

/** The minimum interval between two calls of `findNodes`, unless the addresses may have changed. */
const FIND_NODES_PERIOD_MS = 250;

/** The limits of the client's own requests for the members. */
const MEMBERS_LIMITS: CallLimits = { deadlineMs: 5_000, signal: undefined };

export interface DispatcherOptions {
  /**
   * Lists the node ids. Members change, so this is called again when no node is available or a node
   * names an unknown leader.
   */
  readonly findNodes: () => readonly number[];
  /** The source of `findNodes`, if the cluster may have nodes on other hosts. */
  readonly addresses?: AddressBook | undefined;
  readonly connector: Connector;
  readonly ports: ClientPorts;
}

/** Calls that share a timer. */
interface CallGroup {
  readonly calls: CallList;
  readonly tickMs: number;
  timer: Timer | undefined;
  /** No call needs attention before this time, so earlier ticks do not visit the calls. */
  dueAtMs: number;
}

export class Dispatcher implements LinkOwner {
  readonly busyLeader = new BusyLeader();
  readonly #options: DispatcherOptions;
  readonly #ports: ClientPorts;
  readonly #routing: Routing;
  readonly #follower: MemberFollower | undefined;
  readonly #replacement = new ClusterReplacement();
  readonly #links = new Map<number, NodeLink>();
  readonly #ordinary = newGroup(TICK_MS);
  readonly #longPolls = newGroup(LONG_POLL_TICK_MS);
  readonly #abort = (call: Call): void => {
    const { isInDoubt, requestId } = call.exchange;
    this.#end(call, abortedError(call.signal, { isInDoubt, requestId }));
  };
  readonly #aborts = new AbortWatch<Call>(this.#abort);
  #floorIdx = 0;
  #isClosed = false;
  /** While the leader is unreachable, nodes are asked to relay calls to it until this time (X7). */
  #relayUntilMs = 0;
  #findNodesAtMs = -Infinity;

  constructor(options: DispatcherOptions) {
    this.#options = options;
    this.#ports = options.ports;
    this.#routing = new Routing(options.ports.random);
    const { addresses, ports } = options;
    this.#follower =
      addresses && new MemberFollower(addresses, ports, (node) => this.#askForMembers(node));
    this.#findNodes(this.nowMs());
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The highest applied index that any node has reported. */
  get floorIdx(): number {
    return this.#floorIdx;
  }

  needsRelayAt(nowMs: number): boolean {
    return nowMs < this.#relayUntilMs;
  }

  nowMs(): number {
    return this.#ports.clock.nowMs();
  }

  /** Lists the nodes again before it returns false, because the members may just have changed. */
  hasNode(pid: number): boolean {
    if (!this.#routing.pids.includes(pid)) this.#findNodesNow();
    return this.#routing.pids.includes(pid);
  }

  /** Whether the node is unknown, but may be a member on another host. */
  mayLearnOf(pid: number): boolean {
    return !this.hasNode(pid) && this.#options.addresses?.isNetworked === true;
  }

  isRemote(pid: number): boolean {
    return this.#options.addresses?.isRemote(pid) === true;
  }

  nameOf(pid: number): string {
    return this.#options.addresses?.describe(pid) ?? `node ${pid}`;
  }

  /** Starts the deadline of the call. Call `send` when it can be sent. */
  admit(exchange: Exchange, route: CallRoute, limits: CallLimits): Call {
    const call = new Call(exchange, route, this.nowMs(), limits);
    const group = this.#groupOf(call);
    group.calls.add(call);
    group.dueAtMs = Math.min(group.dueAtMs, call.deadlineAtMs);
    if (call.signal instanceof Cancellation) call.signal.attach(call, this.#abort);
    else if (call.signal !== undefined) this.#aborts.add(call, call.signal);
    if (group.timer === undefined) this.#scheduleTick(group);
    return call;
  }

  /**
   * Sends the call to the best available node. A caller that has just read the clock passes
   * `nowMs`.
   */
  send(call: Call, nowMs = this.nowMs()): void {
    if (this.#isClosed || call.isEnded) return;
    if (call.search !== undefined) {
      this.#continueSearch(call, call.search, nowMs);
      return;
    }
    const pinned = pinnedOf(call);
    const pid =
      pinned === undefined
        ? this.#routing.choose(nowMs, call.avoid)
        : this.#routing.chooseOnly(pinned, nowMs);
    if (pid !== NO_NODE) this.#links.get(pid)!.submit(call, nowMs);
    else if (this.#findNodes(nowMs)) this.send(call, nowMs);
    else if (this.#isHopeless(call)) this.#fail(call);
    else {
      const pids = pinned === undefined ? this.#routing.pids : [pinned];
      // A slow connection attempt can fail, and end its node's backoff, before its timeout.
      this.#wakeAt(
        call,
        Math.min(this.#routing.earliestRetryMs(pids), nowMs + CONNECT_BACKOFF_MAX_MS),
      );
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#follower?.close();
    this.#ordinary.timer?.cancel();
    this.#longPolls.timer?.cancel();
    for (const link of this.#links.values()) link.close();
    for (const call of this.#allCalls()) {
      // Ending one call can end others through its callback.
      if (call.isEnded) continue;
      if (call.exchange.isInDoubt) this.#fail(call);
      else this.#end(call, closedError());
    }
  }

  linkOpened(link: NodeLink, hello: NodeHello): void {
    this.#routing.opened(link.pid);
    this.#replacement.reset();
    // Stop relaying: this node may be the leader, or may know of a new one.
    this.#relayUntilMs = 0;
    this.#floorIdx = Math.max(this.#floorIdx, hello.appliedIdx);
    this.#wakeAll();
    if (this.#routing.leader === 0) this.#routing.learnLeader(hello.leader, this.nowMs());
    const isFollower = hello.leader !== 0 && hello.leader !== (hello.pid ?? link.pid);
    const unsent = isFollower ? link.takeUnsent() : [];
    // This request goes first, so that the members are known when any other response arrives.
    this.#follower?.connected(link.pid);
    for (const call of unsent) {
      // The node is not the leader and would only redirect the call. Calls that name their first
      // node, or that any node can answer, stay on this link.
      if (call.exchange.isForLeader && call.route.first === undefined) this.send(call);
      else link.submit(call, this.nowMs());
    }
  }

  linkAnswered(link: NodeLink, call: Call, body: ServerReplyBody): void {
    if (body.kind === 'refused') {
      call.exchange.attemptRefused();
      this.#refused(link, call, body);
      return;
    }
    if (body.kind === 'unknown') {
      // The server does not know the outcome either. A retry may reveal it.
      call.exchange.attemptLost();
      this.#routing.askOthersFirst(link.pid);
      this.#pause(call, link.pid);
      return;
    }
    this.#floorIdx = Math.max(this.#floorIdx, appliedIdxIn(body));
    if (body.kind === 'members') {
      this.#options.addresses?.learn(body);
      this.#findNodesNow();
    }
    if (call.exchange.isForLeader) this.#routing.served(link.pid);
    const { isInDoubt, requestId } = call.exchange;
    // The exchange runs the caller's callback, which may abort the signal of this very call.
    call.isEnded = true;
    const step = call.exchange.answered(body);
    call.isEnded = false;
    switch (step) {
      case 'settled':
        this.#leave(call);
        return;
      case 'sendAgain':
        link.submit(call, this.nowMs());
        return;
      case 'retry':
        this.#pause(call, undefined);
        return;
      case 'unknown':
        this.#fail(call, { isInDoubt: true });
        return;
      case 'broken':
        this.#end(call, brokenAnswer(this.nameOf(link.pid), body, { isInDoubt, requestId }));
        return;
    }
  }

  /** The next tick ends the call, or sends it if a busy leader extends its deadline. */
  linkSkipped(call: Call): void {
    this.#wakeAt(call, 0);
  }

  linkClosed(link: NodeLink, ended: LinkEnd): void {
    const nowMs = this.nowMs();
    const wasOpen = this.#routing.isOpen(link.pid);
    this.#routing.closed(link.pid, nowMs, ended.cause);
    this.busyLeader.onDisconnected(link.pid, nowMs);
    if (wasOpen) this.#replacement.reset();
    else if (this.isRemote(link.pid)) this.#replacement.dialFailed(ended.cause, nowMs);
    if (ended.cause.code === 'OMNIKV_WRONG_CLUSTER' && this.isRemote(link.pid)) {
      this.#options.addresses?.displace(link.pid);
      this.#findNodesNow();
    }
    if (ended.isHung) this.#routing.suspect(link.pid, nowMs);
    for (const call of ended.sent) {
      call.exchange.attemptLost();
      this.#pause(call, link.pid);
    }
    this.#sendElsewhere(link, ended.unsent);
    if (!wasOpen && this.isRemote(link.pid)) this.#failHopelessCalls();
    if (wasOpen) this.#follower?.disconnected();
  }

  linkSlow(link: NodeLink, unsent: readonly Call[]): void {
    // A distant node's redirect takes longer than a backoff, and would lead back to this link. So
    // the link is avoided until its attempt has succeeded or failed.
    const forMs = this.isRemote(link.pid) ? REMOTE_CONNECT_TIMEOUT_MS : undefined;
    this.#routing.suspect(link.pid, this.nowMs(), forMs);
    this.#sendElsewhere(link, unsent);
  }

  /**
   * A slow link has returned its calls before its attempt fails. They could wake only after each
   * backoff has ended, and would then start attempts until their deadline.
   */
  #failHopelessCalls(): void {
    for (const call of this.#allCalls()) {
      if (!call.isEnded && call.wakeAtMs !== undefined && this.#isHopeless(call)) this.#fail(call);
    }
  }

  /** `linkAnswered` takes the list from the response. After a failure, the old list stays. */
  #askForMembers(node: number | undefined): void {
    if (this.#isClosed) return;
    const ignore = { resolve: () => undefined, reject: () => undefined };
    const exchange = new ReadExchange({ kind: 'members' }, ignore);
    const call = this.admit(exchange, { lane: 'urgent' }, MEMBERS_LIMITS);
    if (node === undefined) this.send(call);
    else this.#links.get(node)!.submit(call, call.startedAtMs);
  }

  #findNodesNow(): void {
    this.#findNodesAtMs = -Infinity;
    this.#findNodes(this.nowMs());
  }

  /**
   * Refreshes the list of nodes unless that was just done, and returns true if it has new ones.
   * Nodes that are no longer listed are dropped unless their connection is open.
   */
  #findNodes(nowMs: number): boolean {
    if (nowMs < this.#findNodesAtMs) return false;
    this.#findNodesAtMs = nowMs + FIND_NODES_PERIOD_MS;
    const pids = this.#options.findNodes();
    // The cluster directory may be unreadable at the moment, so keep the known nodes.
    if (pids.length === 0) return false;
    const added = pids.filter((pid) => !this.#links.has(pid));
    for (const pid of added) this.#links.set(pid, new NodeLink(pid, this.#options.connector, this));
    const open = [...this.#links.values()].filter((link) => link.isOpen).map(({ pid }) => pid);
    this.#routing.setNodes([...new Set([...pids, ...open])]);
    return added.length > 0;
  }

  #groupOf(call: Call): CallGroup {
    return call.isLongPoll ? this.#longPolls : this.#ordinary;
  }

  #allCalls(): readonly Call[] {
    return [...this.#ordinary.calls.snapshot(), ...this.#longPolls.calls.snapshot()];
  }

  #continueSearch(call: Call, search: NodeSearch, nowMs: number): void {
    const next = search.next(this.#routing.pids, nowMs);
    if (next === 'none')
      this.#end(call, new OmnikvError(search.refusal.code, search.refusal.message));
    else if (next === 'later') this.#pause(call, undefined);
    else this.#links.get(next)!.submit(call, nowMs);
  }

  #sendElsewhere(link: NodeLink, unsent: readonly Call[]): void {
    for (const call of unsent) {
      call.avoid = link.pid;
      call.failedAttempts += 1;
      this.send(call);
    }
  }

  /** Retries all waiting calls on the next tick, because a node has become reachable. */
  #wakeAll(): void {
    for (const call of this.#allCalls()) {
      if (call.wakeAtMs !== undefined) this.#wakeAt(call, 0);
    }
  }

  #refused(link: NodeLink, call: Call, refusal: Refusal): void {
    const action = actionAfter(refusal.code);
    if (action === 'askAnother') this.#follower?.redirectedBy(link.pid);
    if (call.isLongPoll && call.route.only === undefined) {
      // A removed node rejects a long poll without naming the nodes that replaced it.
      this.#findNodes(this.nowMs());
      if (action === 'fail') {
        call.search ??= new NodeSearch(refusal, this.nowMs());
        call.search.rejectedBy(link.pid);
        this.send(call);
        return;
      }
    }
    // If an earlier attempt may have taken effect, a rejection does not settle the call (C4).
    if (action === 'fail' && !call.exchange.isInDoubt) {
      this.#end(call, new OmnikvError(refusal.code, refusal.message));
      return;
    }
    const cause = causeAfter(call.refusal, refusal);
    if (!isQuorumMissing(call.refusal)) call.refusal = cause;
    this.#groupOf(call).dueAtMs = -Infinity;
    if (action !== 'askAnother') {
      this.#pause(call, undefined);
      return;
    }
    this.#routing.askOthersFirst(link.pid);
    const { leader } = refusal;
    const isRedirect = leader !== 0 && leader !== link.pid;
    if (isRedirect && !this.#routing.pids.includes(leader)) {
      // Another client may have added the node to the address book, which clients can share.
      if (this.isRemote(leader)) this.#findNodesNow();
      else this.#findNodes(this.nowMs());
    }
    const canBeAsked = isRedirect && this.#routing.learnLeader(leader, this.nowMs());
    const nowMs = this.nowMs();
    if (isRedirect && !canBeAsked && !this.needsRelayAt(nowMs)) {
      // The leader is unreachable from here, so resend the call for another node to relay (X7).
      this.#relayUntilMs = nowMs + RELAY_PERIOD_MS;
      this.send(call, nowMs);
      return;
    }
    if (canBeAsked) {
      // The leader is known and reachable, so an earlier "no quorum" no longer applies.
      call.refusal = cause;
      if (call.hopCount < MAX_HOPS) {
        call.hopCount += 1;
        call.avoid = link.pid;
        this.send(call);
        return;
      }
    }
    this.#pause(call, link.pid);
  }

  #pause(call: Call, avoid: number | undefined): void {
    call.avoid = avoid;
    call.hopCount = 0;
    this.#wakeAt(call, this.nowMs() + this.#routing.retryDelayMs(call.failedAttempts));
    call.failedAttempts += 1;
  }

  #wakeAt(call: Call, atMs: number): void {
    const group = this.#groupOf(call);
    call.wakeAtMs = atMs;
    group.dueAtMs = Math.min(group.dueAtMs, atMs);
  }

  /**
   * Node runs timers before it reads sockets, so after a pause of the program a response may be waiting
   * unread. A tick therefore notes the time, lets the sockets be read, and only then checks that time (C4).
   */
  #scheduleTick(group: CallGroup): void {
    const { scheduler } = this.#ports;
    group.timer = scheduler.after(group.tickMs, () => {
      const nowMs = this.nowMs();
      scheduler.defer(() => this.#tick(group, nowMs));
    });
  }

  /**
   * `group.timer` stays set meanwhile, so that a call admitted by a callback starts no second
   * timer.
   */
  #tick(group: CallGroup, nowMs: number): void {
    try {
      this.#checkCalls(group, nowMs);
      for (const link of this.#links.values()) link.closeUnneeded();
    } finally {
      if (group.calls.isEmpty) group.timer = undefined;
      else this.#scheduleTick(group);
    }
  }

  #checkCalls(group: CallGroup, nowMs: number): void {
    for (const link of this.#links.values()) link.tick(nowMs);
    if (nowMs < group.dueAtMs) return;
    const calls = group.calls.snapshot();
    // Expire the newest calls first: ending an older call frees a session, which would send a
    // waiting call.
    for (const call of calls.toReversed()) {
      if (!call.isEnded && nowMs >= call.deadlineAtMs) this.#expire(call);
    }
    for (const call of calls) {
      if (call.isEnded) continue;
      if (this.#isWithoutQuorum(call, nowMs)) this.#fail(call);
      else if (call.wakeAtMs !== undefined && nowMs >= call.wakeAtMs) {
        call.wakeAtMs = undefined;
        this.send(call);
      }
    }
    group.dueAtMs = group.calls
      .snapshot()
      .reduce((atMs, call) => Math.min(atMs, dueAtOf(call)), Infinity);
  }

  #expire(call: Call): void {
    if (call.stallsAtMs > this.nowMs()) {
      call.deadlineAtMs = call.stallsAtMs;
      return;
    }
    // A leader with slow disks is still opening the session, so the write is about to be sent (E13).
    const isHeld = call.requestId !== 0 && this.nowMs() - call.answerDueAtMs >= HELD_AFTER_MS;
    if (call.extensionMs > 0 && (call.exchange.isInDoubt || isHeld)) {
      call.deadlineAtMs = this.nowMs() + call.extensionMs;
      return;
    }
    if (this.busyLeader.prolongs(call, this.nowMs())) {
      call.deadlineAtMs = this.nowMs() + BUSY_STEP_MS;
      return;
    }
    if (call.link !== undefined && call.exchange.isForLeader) {
      this.#routing.askOthersFirst(call.link.pid);
    }
    this.#fail(call);
  }

  /**
   * Whether the call should fail early: it is not persistent, none of its attempts may have taken
   * effect, and two connections in a row have failed to each node that could serve it. A lockout ends
   * any call, because a watch would otherwise wait silently forever.
   */
  #isHopeless(call: Call): boolean {
    if (this.#lockoutOf(call) !== undefined) return true;
    if (call.isPersistent || call.exchange.isInDoubt) return false;
    return this.#routing.isHopelessSince(call.startedAtMs, this.#pidsOf(call));
  }

  /** Returns an error if the cluster was replaced, or rejects the client's certificate (C10). */
  #lockoutOf(call: Call): OmnikvError | undefined {
    const { startedAtMs } = call;
    const routing = this.#routing;
    return (
      this.#replacement.errorFor(startedAtMs, (sinceMs) => routing.haveAllFailedSince(sinceMs)) ??
      this.#localReplacementOf(call) ??
      routing.rejectionSince(startedAtMs)
    );
  }

  /** Unlike a network address, a socket in the cluster directory belongs to no stray server. */
  #localReplacementOf(call: Call): OmnikvError | undefined {
    const cause = this.#routing.lastErrorOf(
      this.#routing.pids.filter((pid) => !this.isRemote(pid)),
    );
    if (cause?.code !== 'OMNIKV_WRONG_CLUSTER') return undefined;
    if (!this.#routing.isHopelessSince(call.startedAtMs, this.#pidsOf(call))) return undefined;
    return new ClusterReplacedError(cause.code, cause.message);
  }

  #isWithoutQuorum(call: Call, nowMs: number): boolean {
    return (
      nowMs - call.startedAtMs >= NO_QUORUM_TIMEOUT_MS &&
      !call.isPersistent &&
      call.exchange.isForLeader &&
      !call.exchange.isInDoubt &&
      isQuorumMissing(call.refusal) &&
      this.#routing.isMajorityDown()
    );
  }

  #pidsOf(call: Call): readonly number[] {
    return call.route.only === undefined ? this.#routing.pids : [call.route.only];
  }

  #fail(call: Call, known?: { readonly isInDoubt: boolean }): void {
    const isInDoubt = known?.isInDoubt ?? call.exchange.isInDoubt;
    const pids = this.#pidsOf(call);
    const ending = {
      isInDoubt,
      requestId: call.exchange.requestId,
      refusal: call.refusal,
      isLinkMoving:
        call.link?.isMovingAt(this.nowMs()) === true && this.nowMs() >= call.deadlineAtMs,
      waitedMs: this.nowMs() - call.startedAtMs,
      nodeCount: this.#routing.nodeCount,
      reachableCount: this.#routing.reachableCount,
      connectError: this.#routing.lastErrorOf(pids),
      lockout: this.#lockoutOf(call),
    };
    const { only } = call.route;
    const isDown = only !== undefined && !this.#links.get(only)!.isOpen;
    this.#end(call, isDown ? this.#nodeDown(only, ending.connectError) : errorOf(ending));
  }

  #nodeDown(pid: number, cause: OmnikvError | undefined): OmnikvError {
    if (cause !== undefined && cause.code !== 'OMNIKV_UNREACHABLE') return cause;
    // A client cannot tell whether a node on another host is down.
    if (this.isRemote(pid)) {
      return cause ?? new OmnikvError('OMNIKV_UNREACHABLE', `${this.nameOf(pid)} does not answer`);
    }
    return new OmnikvError('OMNIKV_NODE_DOWN', `node ${pid} does not answer`, {
      cause,
      suggestions: [recoverNodes(pid)],
    });
  }

  #end(call: Call, error: OmnikvError): void {
    if (call.isEnded) return;
    this.#leave(call);
    call.link?.forget(call);
    call.exchange.end(error);
  }

  #leave(call: Call): void {
    call.isEnded = true;
    this.#groupOf(call).calls.remove(call);
    if (call.signal instanceof Cancellation) call.signal.detach(call);
    else if (call.signal !== undefined) this.#aborts.remove(call, call.signal);
  }
}

function newGroup(tickMs: number): CallGroup {
  return { calls: new CallList(), tickMs, timer: undefined, dueAtMs: Infinity };
}

/** A call that was told "no quorum" may fail early at any tick. */
function dueAtOf({ refusal, deadlineAtMs, wakeAtMs = Infinity }: Call): number {
  return isQuorumMissing(refusal) ? -Infinity : Math.min(deadlineAtMs, wakeAtMs);
}

/** Returns the applied index that a response implies, or 0 if it implies none. */
function appliedIdxIn(body: ServerReplyBody): number {
  if ('appliedIdx' in body) return body.appliedIdx;
  if (body.kind !== 'executed' || body.reply.kind !== 'executed') return 0;
  // A version is the index of an entry that has been applied.
  const { reply } = body.reply;
  return 'version' in reply ? reply.version : 0;
}

/** Returns the node that the next attempt must go to, or undefined if any node will do. */
function pinnedOf(call: Call): number | undefined {
  const { only, first } = call.route;
  if (only !== undefined) return only;
  return call.failedAttempts === 0 && call.hopCount === 0 ? first : undefined;
}

export function closedError(): OmnikvError {
  return new OmnikvError('OMNIKV_SHUTTING_DOWN', 'the client handle was closed');
}

function brokenAnswer(
  node: string,
  body: ServerReplyBody,
  { isInDoubt, requestId }: { readonly isInDoubt: boolean; readonly requestId: string | undefined },
): OmnikvError {
  const kind = body.kind === 'executed' ? body.reply.kind : body.kind;
  const message = `${node} answered with "${kind}", which is not an answer to the request`;
  const error = new OmnikvError('OMNIKV_PROTOCOL', message);
  // A malformed response does not resolve a write whose outcome was in doubt (C4).
  return isInDoubt ? new UnknownOutcomeError(message, { requestId, cause: error }) : error;
}
