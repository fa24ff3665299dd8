/**
 * Compares this server's name, members and data with what its peers know. A library server sees no
 * connections, so it repeats the handshake in rounds, once per election timeout.
 *
 * The protocol gets no message from a peer until that peer has answered this run. A server with the
 * wrong settings or with lost data therefore learns of it before it votes for that peer. A peer
 * without a name never answers, and is admitted after a few rounds, so that the servers of a running
 * cluster can get their name one by one.
 */

import { OmnikvError } from '../../../base/errors.ts';
import { differenceOf, type Configuration } from '../../../base/membership.ts';
import type { LogIndex, Pid } from '../../omnipaxos/model/ballot.ts';
import type { Hello, HelloReply, ServerReport } from './control-messages.ts';
import { entryDigest } from './entry-digest.ts';
import type { ServerContext } from './server-context.ts';

/** A peer that takes part in the protocol for this many rounds without a report has no name. */
const UNNAMED_ROUNDS = 3;
/** Giving a cluster its name takes a while, so the warning about such a peer comes much later. */
const UNNAMED_WARNING_ROUNDS = 200;
/** For this many rounds, a silent peer counts as active, and a peer that differed stays ignored. */
const RECENT_ROUNDS = 10;
/** A server's start ends this many rounds after the first answer of a member. */
const START_ROUNDS = 10;

const OLDER_STORAGE_ADVICE = [
  'Run only one server with this pid, on its own latest storage.',
  'If that storage is lost, start a server with a new pid and isJoining, and replace this one with reconfigure.',
];

/** Describes how the members or quorums of a peer differ, or returns undefined if they may be right. */
export function memberDifference(
  ours: Configuration | undefined,
  theirs: Configuration | undefined,
): string | undefined {
  if (ours === undefined || theirs === undefined) return undefined;
  // After a change of members, one of the two servers may simply be behind.
  const areFirst = ours.sinceIdx === 0 && theirs.sinceIdx === 0;
  if (!areFirst && ours.configurationId !== theirs.configurationId) return undefined;
  const found = differenceOf(ours, theirs);
  return found && `${found.key} ${found.theirs} instead of ${found.ours}`;
}

export function ignoringWarning(pid: Pid, difference: string): string {
  return `it ignores server ${pid}, which has ${difference}. Check the settings, storages and addresses of both; a server that joins later needs isJoining`;
}

export class Handshake<T> {
  readonly #context: ServerContext<T>;
  readonly #clusterName: string;
  readonly #isComparable: (entry: T) => boolean;
  readonly #peers = new Map<Pid, Peer>();
  /** The decided index that this run found in its storage. */
  readonly #startIdx: LogIndex;
  #startEndsAtTick = Infinity;
  #nextRoundAtTick = 0;
  #durableIdx: LogIndex;
  /** The decided index that becomes durable with the batch at `position`. */
  #storing: { readonly idx: LogIndex; readonly position: number };
  #sample: { readonly idx: LogIndex; readonly digest: number | undefined } | undefined;

  constructor(context: ServerContext<T>, clusterName: string, isComparable: (entry: T) => boolean) {
    this.#context = context;
    this.#clusterName = clusterName;
    this.#isComparable = isComparable;
    this.#startIdx = context.server.getDecidedIdx();
    this.#durableIdx = this.#startIdx;
    this.#storing = { idx: this.#startIdx, position: 0 };
    this.tick();
  }

  get quietTicks(): number {
    return Math.max(0, this.#nextRoundAtTick - this.#context.nowTicks() - 1);
  }

  /** The servers that need this log: all other members, and the joiners that are active. */
  get dependants(): Peer[] {
    const { members = [], lastPid = 0 } = this.#context.server.getConfiguration() ?? {};
    const joiners = [...this.#peers.values()].filter(
      (peer) => peer.pid > lastPid && this.isActive(peer),
    );
    const others = members.filter((pid) => pid !== this.#context.pid);
    return [...others.map((pid) => this.#peer(pid)), ...joiners];
  }

  isActive(peer: Peer): boolean {
    return this.#isRecent(peer.heardAtTick) && !this.#isRecent(peer.differedAtTick);
  }

  /** Returns whether a message from `pid` may be handled. It runs for every message. */
  admits(pid: Pid): boolean {
    const peer = this.#peers.get(pid);
    if (peer === undefined) return false;
    peer.isHeardInRound = true;
    return peer.isAdmitted;
  }

  /** Notes a valid message from `pid`, and greets a peer that was unknown or silent at once. */
  heard(pid: Pid): Peer {
    const peer = this.#peer(pid);
    if (!peer.hasAnswered && !this.#isRecent(peer.heardAtTick)) this.#sendHello(pid);
    peer.heardAtTick = this.#context.nowTicks();
    return peer;
  }

  tick(): void {
    const { nowTicks, timeoutTicks, server } = this.#context;
    if (nowTicks() < this.#nextRoundAtTick) return;
    this.#nextRoundAtTick = nowTicks() + timeoutTicks + server.roundTripTicks;
    this.#storeDecidedIdx();
    const { dependants } = this;
    for (const peer of this.#peers.values()) {
      if (peer.isHeardInRound) this.#countUnreportedRound(peer);
      if (dependants.includes(peer) || this.#isRecent(peer.heardAtTick)) this.#sendHello(peer.pid);
    }
  }

  handle(from: Pid, body: Hello | HelloReply): void {
    const { server, send, warn, nowTicks } = this.#context;
    const peer = this.heard(from);
    peer.isNamed = true;
    peer.unreportedRounds = 0;
    if (body.kind === 'hello') {
      const otherRunIdx = peer.otherRunIdx(body.runId);
      send(from, { kind: 'helloReply', ...this.#report(), toRunId: body.runId, otherRunIdx });
    }
    const difference = this.#differenceTo(body);
    if (difference !== undefined) {
      peer.isAdmitted = false;
      peer.differedAtTick = nowTicks();
      warn(ignoringWarning(from, difference));
      return;
    }
    peer.record(body);
    // The log does not list the first members, and a joiner's peers may lack the leader, which
    // admits only a joiner that polls it (M6).
    if (server.getConfiguration() === undefined)
      server.addLearnerSources(body.configuration?.members ?? []);
    if (body.kind === 'hello') this.#compareEntry(from, body);
    else if (body.toRunId === this.#context.runId) {
      this.#checkOwnData(peer, body);
      peer.hasAnswered = true;
      this.#admit(peer);
    }
  }

  #countUnreportedRound(peer: Peer): void {
    peer.isHeardInRound = false;
    peer.heardAtTick = this.#context.nowTicks();
    peer.unreportedRounds += 1;
    if (peer.unreportedRounds >= (peer.isNamed ? RECENT_ROUNDS : UNNAMED_ROUNDS)) this.#admit(peer);
    if (peer.unreportedRounds !== UNNAMED_WARNING_ROUNDS) return;
    this.#context.warn(
      `server ${peer.pid} answers no hello, so it is not checked and gets no snapshots. ` +
        'Give it the clusterName, and let your network carry every kind of message',
    );
  }

  #admit(peer: Peer): void {
    // If a server of another cluster uses this pid too, their messages cannot be told apart.
    if (peer.isAdmitted || this.#isRecent(peer.differedAtTick)) return;
    peer.isAdmitted = true;
    // The protocol then repeats what was dropped.
    this.#context.server.reconnected(peer.pid);
  }

  /**
   * Every earlier run of this pid reported only what was on its disk, so a healthy server starts
   * with at least that much. After the start, such a report may also come from a copy of this
   * server, which must not be able to stop the original (Z14).
   */
  #checkOwnData(peer: Peer, { otherRunIdx, configuration: theirs }: HelloReply): void {
    const { server, pid, nowTicks, timeoutTicks, warn } = this.#context;
    const ours = server.getConfiguration();
    const current = (ours?.configurationId ?? 0) > (theirs?.configurationId ?? 0) ? ours : theirs;
    const isFirstOfMember = !peer.hasAnswered && current?.members.includes(peer.pid) === true;
    if (isFirstOfMember && this.#startEndsAtTick === Infinity)
      this.#startEndsAtTick = nowTicks() + START_ROUNDS * timeoutTicks;
    if (otherRunIdx <= this.#startIdx) return;
    if (isFirstOfMember && nowTicks() < this.#startEndsAtTick) {
      const message =
        `server ${pid} started with ${this.#startIdx} decided entries, but server ${peer.pid} knows that it had stored ${otherRunIdx}: ` +
        'its storage was emptied, is an older copy or has lost writes, or two servers have this pid';
      const suggestions = server.isBlank ? this.#context.lossAdvice() : OLDER_STORAGE_ADVICE;
      server.haltWith(new OmnikvError('OMNIKV_DATA_MISSING', message, { suggestions }));
    }
    warn(
      'another process has run with this pid, and stored more than this one started with. ' +
        'If two servers have this pid, stop the copy. If this one has lost data, replace it under a new pid',
    );
  }

  #differenceTo({ clusterName, configuration: theirs }: ServerReport): string | undefined {
    if (clusterName !== this.#clusterName)
      return `the clusterName ${JSON.stringify(clusterName)} instead of ${JSON.stringify(this.#clusterName)}`;
    return memberDifference(this.#context.server.getConfiguration(), theirs);
  }

  #compareEntry(from: Pid, { decidedIdx, entryDigest: theirs }: Hello): void {
    if (theirs === undefined || theirs === (this.#digestAt(decidedIdx - 1) ?? theirs)) return;
    this.#context.warn(
      `a decided entry differs on server ${from}. Your network, codec or storage may alter entries, ` +
        'as JSON.stringify does with an instance of a class. Use encodeMessage with a lossless codec',
    );
  }

  #digestAt(idx: LogIndex): number | undefined {
    if (this.#sample?.idx === idx) return this.#sample.digest;
    const read = this.#context.server.read(idx);
    if (read?.kind !== 'decided') return undefined;
    const digest = this.#isComparable(read.entry) ? entryDigest(read.entry) : undefined;
    this.#sample = { idx, digest };
    return digest;
  }

  #sendHello(to: Pid): void {
    const report = this.#report();
    const digest = this.#digestAt(report.decidedIdx - 1);
    this.#context.send(to, { kind: 'hello', ...report, entryDigest: digest });
  }

  #report(): ServerReport {
    const { server } = this.#context;
    return {
      clusterName: this.#clusterName,
      runId: this.#context.runId,
      configuration: server.getConfiguration(),
      decidedIdx: server.getDecidedIdx(),
      durableIdx: this.#readDurableIdx(),
    };
  }

  #readDurableIdx(): LogIndex {
    const { idx, position } = this.#storing;
    if (this.#context.storage.durablePosition >= position) this.#durableIdx = idx;
    return this.#durableIdx;
  }

  /** The protocol stores its decided index only with the next entries, which may never come (P6). */
  #storeDecidedIdx(): void {
    const { server } = this.#context;
    const idx = server.getDecidedIdx();
    if (this.#readDurableIdx() === this.#storing.idx && idx > this.#storing.idx)
      this.#storing = { idx, position: server.storeDecidedIdx() };
  }

  #isRecent(tick: number): boolean {
    const { nowTicks, timeoutTicks, server } = this.#context;
    return nowTicks() - tick < RECENT_ROUNDS * (timeoutTicks + server.roundTripTicks);
  }

  #peer(pid: Pid): Peer {
    return this.#peers.getOrInsertComputed(pid, () => new Peer(pid));
  }
}

/** What this run of a server has learned about another pid. Nothing of it is stored. */
class Peer {
  readonly pid: Pid;
  /** Whether the protocol may see this peer's messages. */
  isAdmitted = false;
  /** Whether the peer has answered a hello of this run. */
  hasAnswered = false;
  /** Whether the peer has ever shown that it has a `clusterName`. */
  isNamed = false;
  /** Whether a message of the protocol has arrived in the current round of hellos. */
  isHeardInRound = false;
  /** The rounds since the peer's last report in which messages of the protocol arrived. */
  unreportedRounds = 0;
  heardAtTick = -Infinity;
  differedAtTick = -Infinity;
  decidedIdx: LogIndex = 0;
  durableIdx: LogIndex = 0;
  #runId: number | undefined;
  /** The two runs that have stored the most as a member, the furthest first. */
  #furthestRuns: readonly Pick<ServerReport, 'runId' | 'durableIdx'>[] = [];

  constructor(pid: Pid) {
    this.pid = pid;
  }

  record({ runId, configuration, decidedIdx, durableIdx }: ServerReport): void {
    // Reports may be reordered, but the indices of one run only grow.
    const isSameRun = runId === this.#runId;
    this.#runId = runId;
    this.decidedIdx = Math.max(decidedIdx, isSameRun ? this.decidedIdx : 0);
    this.durableIdx = Math.max(durableIdx, isSameRun ? this.durableIdx : 0);
    // A joining server has not voted yet, so it may start again without its data.
    if (configuration?.members.includes(this.pid) !== true) return;
    this.#furthestRuns = [...this.#furthestRuns, { runId, durableIdx }]
      .sort((a, b) => b.durableIdx - a.durableIdx)
      .filter((run, at, runs) => at === 0 || run.runId !== runs[0]?.runId)
      .slice(0, 2);
  }

  /** The highest durable index that any run but `runId` has reported. */
  otherRunIdx(runId: number): LogIndex {
    return this.#furthestRuns.find((run) => run.runId !== runId)?.durableIdx ?? 0;
  }
}
