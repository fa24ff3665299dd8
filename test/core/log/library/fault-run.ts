/**
 * One seeded history of the public class. Servers crash and lose their unflushed writes, one may lose its
 * whole storage, and the network loses, delays and repeats messages. Meanwhile the programs append, take
 * snapshots or trim, and change the members. After the faults, a bare quorum must go on.
 */

import assert from 'node:assert/strict';

import { MAX_LEADERLESS_TIMEOUTS } from '../../../../src/core/base/limits.ts';
import type * as current from '../../../../src/index.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { CrashingStorage } from './crashing-storage.ts';
import { isMember, RunHistory, type Call, type Life } from './run-history.ts';

export type Library = typeof current;
type Sent = current.ClusterMessage<unknown>;

const TIMEOUT = 5;
const MAX_CALM_TICKS = 200 * TIMEOUT;
const REFUSAL = /QUORUM|LEADER|BEHIND|RECONFIGURING|ID_USED/;

interface Host {
  readonly pid: number;
  readonly peers: readonly number[];
  storage: current.Storage<unknown>;
  life?: Life | undefined;
  isOff?: boolean;
}

export interface RunOptions {
  /** Each start of a server picks this release or the current one. */
  readonly oldLibrary?: Library;
  /** A control's mistake: after the faults, all servers return with older copies of their storages. */
  readonly restoresCopies?: boolean;
}

function drawSettings(prng: Prng) {
  const firstCount = prng.pick([3, 3, 3, 5]);
  // A short run has its faults around the founding. A steady one spares the leader, so that no
  // change of leader excuses an unknown outcome.
  const weather = prng.pick(['short', 'short', 'stormy', 'stormy', 'steady'] as const);
  const isShort = weather === 'short';
  return {
    firstCount,
    isSteady: weather === 'steady',
    lastPid: isShort ? firstCount : firstCount + prng.int(weather === 'steady' ? 1 : 0, 2),
    victim: !isShort && prng.chance(0.5) ? firstCount + 1 : prng.int(1, firstCount),
    faultyTicks: isShort ? prng.int(20, 150) : 350,
    // The hardest moment for a bare quorum is just after the first leader has become ready.
    endsWhenReady: isShort && prng.chance(0.4),
    crash: isShort ? 0.02 : 0.005,
    loss: prng.pick([0, 0.05, 0.2]),
    appendsFrom: prng.chance(isShort ? 0.5 : 0.8) ? 0 : prng.int(0, isShort ? 200 : 100),
    compaction: prng.pick(['unnamed', 'unnamed', 'snapshots', 'snapshots', 'trims'] as const),
    hasSlowDisks: prng.chance(0.5),
    batchSize: prng.pick([1, 1, 1, 4]),
    // JSON takes much of a run's time.
    usesJson: prng.chance(0.25),
  };
}

class FaultRun {
  readonly #library: Library;
  readonly #oldLibrary: Library | undefined;
  readonly #options: RunOptions;
  readonly #count: (name: string) => void;
  readonly #prng: Prng;
  readonly #settings;
  readonly #history: RunHistory;
  readonly #hosts = new Map<number, Host>();
  readonly #inFlight = new Map<number, Sent[]>();
  readonly #calls = new Set<Call>();
  readonly #settled: (() => void)[] = [];
  /** The members that were proposed for each configuration, any of which may still be decided. */
  readonly #proposed: { readonly configurationId: number; readonly members: number[] }[] = [];
  #cut = { side: new Set<number>(), endTick: 0 };
  #readyPid: number | undefined;
  #isEmptied = false;
  #isAppending = true;
  #now = 0;

  constructor(library: Library, seed: number, options: RunOptions, count: (name: string) => void) {
    this.#prng = new Prng(seed);
    this.#library = library;
    this.#oldLibrary = options.oldLibrary;
    this.#options = options;
    this.#count = count;
    this.#settings = drawSettings(this.#prng);
    this.#history = new RunHistory([1, 2, 3, 4, 5].slice(0, this.#settings.firstCount));
  }

  get #isFaulty() {
    const { faultyTicks, endsWhenReady } = this.#settings;
    return this.#now < faultyTicks && !(endsWhenReady && this.#readyPid !== undefined);
  }

  async run() {
    const history = this.#history;
    for (const pid of history.members) this.#add(pid);
    while (this.#isFaulty) await this.#tick();
    if (this.#options.restoresCopies === true) await this.#restoreCopies();
    if (this.#prng.chance(0.2)) for (const host of this.#hosts.values()) this.#stop(host);
    // The founding needs all first members. In omnikv 0.11.0, it lasts until the first entry.
    const isFounded = this.#oldLibrary ? history.decidedIdx > 0 : this.#readyPid !== undefined;
    if (isFounded) this.#leaveQuorum();
    if (isFounded || !this.#isEmptied) {
      const { nextId } = history;
      await this.#calmUntil(() => history.lastDecidedId >= nextId, 'a quorum stalls');
    }
    this.#isAppending = false;
    await this.#calmUntil(() => this.#calls.size === 0, 'a call has no outcome');
    // An entry that was reported as lost gets time to appear.
    for (let tick = 0; tick < 2 * TIMEOUT; tick++) await this.#tick();
    history.checkOutcomes();
    if (history.configurationId > 1) this.#count('runs with a change of members');
  }

  async #calmUntil(isDone: () => boolean, failure: string) {
    for (const endTick = this.#now + MAX_CALM_TICKS; !isDone(); await this.#tick())
      if (this.#now >= endTick) assert.fail(`${failure}, with ${this.#history.decidedIdx} entries`);
  }

  /** Stops as many servers for good as the current members and all proposed ones can spare. */
  #leaveQuorum() {
    const { members, configurationId } = this.#history;
    const proposed = this.#proposed.filter((next) => next.configurationId > configurationId);
    const lists = [members, ...proposed.map((next) => next.members)];
    const off = this.#isEmptied ? [this.#settings.victim] : [];
    for (const pid of this.#prng.shuffle(members)) {
      const isSpared = (list: readonly number[]) =>
        2 * list.filter((each) => each === pid || off.includes(each)).length < list.length;
      if (lists.every(isSpared) && !this.#aloneKnowsChange(pid, off)) off.push(pid);
    }
    for (const pid of off) {
      const host = this.#hosts.get(pid)!;
      this.#stop(host);
      host.isOff = true;
    }
    if (this.#history.decidedIdx === 0) this.#count('bare quorums with an empty log');
  }

  /**
   * Whether only this server knows that the last stop sign was decided, and the earlier members would
   * have no quorum to decide it again. No protocol could go on without that server.
   */
  #aloneKnowsChange(pid: number, off: readonly number[]) {
    const { members, configurationId } = this.#history;
    const isLeft = (each: number) => each !== pid && !off.includes(each);
    const known = members
      .filter(isLeft)
      .map((each) => this.#hosts.get(each)!.life?.server.getConfiguration());
    if (known.some((each) => each?.configurationId === configurationId)) return false;
    return known.some(
      (each) => each && 2 * each.members.filter(isLeft).length <= each.members.length,
    );
  }

  #newStorage() {
    // A release takes snapshots only in its own MemoryStorage.
    const isOwn = this.#settings.hasSlowDisks || this.#oldLibrary || this.#options.restoresCopies;
    return isOwn ? new CrashingStorage() : new this.#library.MemoryStorage();
  }

  #add(pid: number) {
    const peers = this.#history.members.filter((peer) => peer !== pid);
    const host = { pid, peers, storage: this.#newStorage() };
    this.#hosts.set(pid, host);
    this.#start(host);
  }

  #start(host: Host) {
    const { pid, peers } = host;
    const { compaction, firstCount, victim, isSteady, batchSize } = this.#settings;
    const oldLibrary = this.#oldLibrary && this.#prng.chance(0.5) ? this.#oldLibrary : undefined;
    const config = new (oldLibrary ?? this.#library).OmniPaxosConfig({
      configurationId: 1,
      pid,
      peers,
      batchSize,
      flushBatchTickTimeout: 2,
      electionTickTimeout: TIMEOUT,
      resendMessageTickTimeout: 4,
    });
    if (host.storage instanceof CrashingStorage) host.storage = host.storage.afterCrash();
    const snapshots = {
      everyEntries: 10,
      save: () => Buffer.from(JSON.stringify(life.state)),
      restore: (bytes: Uint8Array) => (life.state = JSON.parse(Buffer.from(bytes).toString())),
    };
    const log = (event: string) => {
      if (event === 'snapshot-installed') this.#count(`installed ${compaction}`);
    };
    const server = config.build(host.storage, {
      isJoining: pid > firstCount,
      logger: { info: log, warn: log, error: log },
      ...(compaction !== 'unnamed' && { clusterName: 'shop' }),
      ...(compaction === 'snapshots' && { snapshots }),
    });
    const life: Life = {
      pid,
      server,
      isOld: !('appendNotify' in server),
      state: { idx: 0, sum: 0 },
      isRunning: true,
      lostQuorumAt: -1,
      resolved: { id: -1, idx: -1 },
    };
    host.life = life;
    if (!isSteady && this.#prng.chance(pid === victim ? 0.5 : 0.1)) server.tryBecomeLeader();
  }

  /** The calls of a dead process report nothing. */
  #stop(host: Host) {
    const { life } = host;
    if (life === undefined) return;
    this.#takeEvents(life);
    life.isRunning = false;
    host.life = undefined;
    for (const call of this.#calls) if (call.life === life) this.#calls.delete(call);
  }

  #crash(host: Host) {
    const { victim, firstCount } = this.#settings;
    this.#stop(host);
    if (host.pid !== victim || this.#prng.chance(0.4)) return;
    host.storage = this.#newStorage();
    this.#isEmptied = true;
    if (this.#history.members.includes(victim))
      this.#count(victim > firstCount ? 'emptied joiners' : 'emptied first members');
  }

  async #restoreCopies() {
    const hosts = [...this.#hosts.values()];
    const copies = hosts.map(({ storage }) => (storage as CrashingStorage<unknown>).afterCrash());
    for (let tick = 0; tick < 20 * TIMEOUT; tick++) await this.#tick();
    for (const [at, host] of hosts.entries()) {
      this.#stop(host);
      host.storage = copies[at]!;
    }
  }

  async #tick() {
    const prng = this.#prng;
    const { crash, lastPid, victim, isSteady } = this.#settings;
    const { members } = this.#history;
    if (this.#now >= this.#cut.endTick) this.#drawCut();
    const { size } = this.#hosts;
    if (this.#isFaulty && size < lastPid && members.includes(size) && prng.chance(0.05))
      this.#add(size + 1);
    for (const host of this.#hosts.values()) {
      const { pid, life } = host;
      const mayCrash = this.#isFaulty && !(isSteady && (this.#readyPid ?? pid) === pid);
      if (life === undefined) {
        if (host.isOff !== true && prng.chance(0.2)) this.#start(host);
      } else if (mayCrash && prng.chance(pid === victim && members.includes(pid) ? 0.02 : crash))
        this.#crash(host);
      else this.#guarded(host, () => this.#step(host, life));
    }
    for (const message of this.#inFlight.get(this.#now) ?? []) {
      const host = this.#hosts.get(message.to)!;
      this.#guarded(host, () => host.life?.server.handleIncoming(message));
    }
    this.#inFlight.delete(this.#now++);
    if (this.#calls.size > 0) await new Promise(setImmediate);
    for (const check of this.#settled.splice(0)) check();
  }

  /** A few cuts outlast the timeout of a call. */
  #drawCut() {
    const prng = this.#prng;
    const pids = [...this.#hosts.keys()];
    const side = this.#settings.isSteady
      ? [prng.pick(pids)].filter((pid) => pid !== this.#readyPid)
      : pids.filter(() => prng.chance(0.25));
    const ticks = prng.chance(0.04) ? (MAX_LEADERLESS_TIMEOUTS + 5) * TIMEOUT : 25;
    this.#cut = { side: new Set(side), endTick: this.#now + ticks };
  }

  #isCut(from: number, to: number) {
    return this.#isFaulty && this.#cut.side.has(from) !== this.#cut.side.has(to);
  }

  /** Only the emptied server may stop. */
  #guarded(host: Host, call: () => void) {
    try {
      call();
    } catch (error) {
      const isVictim = this.#isEmptied && host.pid === this.#settings.victim;
      if (!isVictim || (error as current.OmnikvError).code !== 'OMNIKV_DATA_MISSING') throw error;
      this.#count('refusals of the emptied server');
      this.#stop(host);
      host.isOff ||= this.#prng.chance(0.2);
    }
  }

  #step({ storage }: Host, life: Life) {
    const prng = this.#prng;
    const { server } = life;
    const { appendsFrom, compaction } = this.#settings;
    server.tick();
    if (this.#isAppending && this.#now >= appendsFrom && prng.chance(0.1))
      for (let count = prng.pick([1, 1, 1, 3]); count > 0; count--) this.#append(life);
    if (storage instanceof CrashingStorage && prng.chance(0.6)) {
      server.durable(storage.sync());
      storage.finishCall();
    }
    if (this.#isFaulty && life.pid === this.#readyPid) this.#disturbLeader(life);
    for (const message of server.takeOutgoingMessages()) this.#send(message);
    this.#takeEvents(life);
    for (const item of server.takeDecided({ acceptsGaps: compaction === 'trims' }))
      this.#history.apply(life, item);
    if (compaction === 'trims' && life.state.idx > 0 && prng.chance(0.05))
      attempt(() => server.trim());
    if (!this.#reachesQuorum(life)) life.lostQuorumAt = this.#now;
  }

  #disturbLeader({ server, pid, state }: Life) {
    const prng = this.#prng;
    const { isSteady } = this.#settings;
    const { members: current, configurationId } = this.#history;
    if (!isSteady && prng.chance(0.005)) server.handOver(prng.pick(current));
    const joiner = this.#hosts.size;
    if (current.includes(joiner) || joiner <= this.#settings.firstCount || state.idx === 0) return;
    const removed = prng.pick([...current.filter((each) => !isSteady || each !== pid), 0]);
    const members = [...current.filter((each) => each !== removed), joiner];
    attempt(() => {
      server.reconfigure({ members });
      this.#proposed.push({ configurationId: configurationId + 1, members });
    });
  }

  #reachesQuorum({ pid }: Life) {
    const { members } = this.#history;
    const isReached = (peer: number) =>
      this.#hosts.get(peer)!.life !== undefined && !this.#isCut(pid, peer);
    return members.includes(pid) && 2 * members.filter(isReached).length > members.length;
  }

  #takeEvents(life: Life) {
    for (const event of life.server.takeEvents()) {
      if (event.kind === 'ready') this.#readyPid = life.pid;
      if (event.kind === 'leaderKnown' && event.ballot.pid === life.pid)
        this.#history.noteLeader(life, event.ballot);
    }
  }

  #append(life: Life) {
    const history = this.#history;
    const { server } = life;
    const wasMember = isMember(life);
    if (!wasMember && this.#prng.chance(0.9)) return;
    const entry = history.newEntry();
    if (life.isOld || this.#prng.chance(0.3)) return attempt(() => server.append(entry));
    const firstBallot = server.status().acceptedRound;
    const call = { id: entry.id, life, atTick: this.#now, firstBallot, wasMember };
    const settle = (outcome: string, check: () => void) =>
      this.#settled.push(() => {
        if (!this.#calls.delete(call)) return;
        this.#count(`calls: ${outcome}`);
        for (const host of this.#hosts.values()) if (host.life) this.#takeEvents(host.life);
        check();
      });
    const mayGiveUp = () => this.#now - call.atTick >= MAX_LEADERLESS_TIMEOUTS * TIMEOUT;
    this.#calls.add(call);
    server.appendNotify(entry).then(
      (idx) => settle('resolved', () => history.noteResolved(call, idx)),
      (error: current.OmnikvError) =>
        settle(error.code, () => history.noteRejected(call, error, mayGiveUp())),
    );
  }

  #send(message: Sent) {
    const prng = this.#prng;
    if (this.#isCut(message.from, message.to)) return;
    if (this.#isFaulty && prng.chance(this.#settings.loss)) return;
    // A release recognises only its own message objects.
    const isJson = this.#settings.usesJson || this.#oldLibrary !== undefined;
    const sent = isJson ? (JSON.parse(JSON.stringify(message)) as Sent) : message;
    for (let copies = prng.chance(0.05) ? 2 : 1; copies > 0; copies--) {
      const at = this.#now + prng.int(0, this.#isFaulty && prng.chance(0.03) ? 100 : 1);
      if (this.#inFlight.get(at)?.push(sent) === undefined) this.#inFlight.set(at, [sent]);
    }
  }
}

function attempt(call: () => void) {
  try {
    call();
  } catch (error) {
    if (!REFUSAL.test((error as current.OmnikvError).code)) throw error;
  }
}

/** Runs these seeds until one fails, and returns how often each kind of event has happened. */
export async function sweepRuns(
  library: Library,
  [first, last]: readonly [number, number],
  options: RunOptions = {},
) {
  const counts: Record<string, number> = {};
  const count = (name: string) => void (counts[name] = (counts[name] ?? 0) + 1);
  // The servers rightly warn of the faults.
  const { warn } = console;
  for (let seed = first; seed <= last; seed++) {
    try {
      console.warn = () => undefined;
      await new FaultRun(library, seed, options, count).run();
    } catch (error) {
      if (error instanceof Error) error.message = `seed ${seed}: ${error.message}`;
      throw error;
    } finally {
      console.warn = warn;
    }
  }
  return counts;
}
