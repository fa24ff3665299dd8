/**
 * One seeded history in which a server loses its storage, on a network that loses, delays and repeats
 * messages.
 */

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';

import type * as current from '../../../src/core/index.js';
import { Prng } from '../../../src/core/tools/simulator/base/prng.js';
import { CrashingStorage } from './crashing-storage.js';

export type Library = typeof current;
type Sent = current.ClusterMessage<unknown>;

const TIMEOUT = 5;
const MAX_CALM_TICKS = 200 * TIMEOUT;
const REFUSAL = /QUORUM|LEADER|BEHIND|RECONFIGURING|ID_USED/;

interface Host {
  readonly pid: number;
  readonly peers: readonly number[];
  storage: current.Storage<unknown>;
  server?: current.NamedOmniPaxos<unknown> | undefined;
  readIdx: number;
  isOff?: boolean;
}

export class EmptyingRun {
  readonly counts = { emptiedFirst: 0, emptiedJoiner: 0, refusals: 0, changes: 0 };
  readonly #library: Library;
  readonly #prng: Prng;
  readonly #hosts = new Map<number, Host>();
  readonly #inFlight = new Map<number, Sent[]>();
  readonly #log: unknown[] = [];
  readonly #appended: unknown[] = [];
  readonly #decidedIds = new Set<number>();
  readonly #settings;
  #members: readonly number[];
  #configurationId = 1;
  #cut = new Set<number>();
  #isEmptied = false;
  #hadReadyLeader = false;
  #now = 0;

  constructor(library: Library, seed: number) {
    const prng = (this.#prng = new Prng(seed));
    const firstCount = prng.pick([3, 3, 3, 5]);
    // A short run has its faults around the founding.
    const isShort = prng.chance(0.4);
    this.#library = library;
    this.#members = [1, 2, 3, 4, 5].slice(0, firstCount);
    this.#settings = {
      firstCount,
      lastPid: isShort ? firstCount : firstCount + prng.int(0, 2),
      victim: !isShort && prng.chance(0.5) ? firstCount + 1 : prng.int(1, firstCount),
      faultyTicks: isShort ? prng.int(20, 150) : 350,
      crash: isShort ? 0.02 : 0.005,
      loss: prng.pick([0, 0.05, 0.2]),
      appendsFrom: prng.chance(0.7) ? 0 : prng.int(0, 100),
      clusterName: prng.chance(0.25) ? 'shop' : undefined,
      hasSlowDisks: prng.chance(0.3),
    };
  }

  get #isFaulty() {
    return this.#now < this.#settings.faultyTicks;
  }

  /** Throws at a fork, at an error of a healthy server, and if a quorum does not go on. */
  run() {
    for (const pid of this.#members) this.#add(pid);
    while (this.#isFaulty) this.#tick();
    // Until its first leader is ready, a cluster may need the server that was emptied.
    const isFounded = this.#hadReadyLeader || this.#log.length > 0;
    if (!isFounded && this.#isEmptied) return;
    if (isFounded) this.#leaveQuorum();
    const firstId = this.#appended.length;
    while (![...this.#decidedIds].some((id) => id >= firstId)) {
      assert(this.#now < this.#settings.faultyTicks + MAX_CALM_TICKS, 'a quorum goes on deciding');
      this.#tick();
    }
  }

  #leaveQuorum() {
    const { victim, firstCount } = this.#settings;
    const off = new Set(this.#isEmptied ? [victim] : []);
    if (this.#hosts.size === firstCount)
      while (off.size < firstCount >> 1) off.add(this.#prng.int(1, firstCount));
    for (const pid of off) Object.assign(this.#hosts.get(pid)!, { isOff: true, server: undefined });
  }

  #newStorage() {
    return this.#settings.hasSlowDisks ? new CrashingStorage() : new this.#library.MemoryStorage();
  }

  #add(pid: number) {
    const peers = this.#members.filter((peer) => peer !== pid);
    const host = { pid, peers, storage: this.#newStorage(), readIdx: 0 };
    this.#hosts.set(pid, host);
    this.#start(host);
  }

  #start(host: Host) {
    const { pid, peers } = host;
    const { clusterName, firstCount, victim } = this.#settings;
    const timeouts = { electionTickTimeout: TIMEOUT, resendMessageTickTimeout: 4 };
    const config = new this.#library.OmniPaxosConfig({
      configurationId: 1,
      pid,
      peers,
      ...timeouts,
    });
    if (host.storage instanceof CrashingStorage) host.storage = host.storage.afterCrash();
    host.server = config.build(host.storage, {
      clusterName: clusterName!,
      isJoining: pid > firstCount,
    });
    host.readIdx = 0;
    if (this.#prng.chance(pid === victim ? 0.5 : 0.1)) host.server.tryBecomeLeader();
  }

  #crash(host: Host) {
    const { victim, firstCount } = this.#settings;
    host.server = undefined;
    if (host.pid === victim && this.#prng.chance(0.6)) {
      host.storage = this.#newStorage();
      this.#isEmptied = true;
      if (this.#members.includes(victim))
        this.counts[victim > firstCount ? 'emptiedJoiner' : 'emptiedFirst'] += 1;
    }
  }

  #tick() {
    const prng = this.#prng;
    const { crash, lastPid, victim } = this.#settings;
    if (this.#now % 25 === 0)
      this.#cut = new Set([...this.#hosts.keys()].filter(() => prng.chance(0.25)));
    const { size } = this.#hosts;
    if (this.#isFaulty && size < lastPid && this.#members.includes(size) && prng.chance(0.05))
      this.#add(size + 1);
    for (const host of this.#hosts.values()) {
      const isTarget = host.pid === victim && this.#members.includes(victim);
      if (host.server === undefined) {
        if (host.isOff !== true && prng.chance(0.2)) this.#start(host);
      } else if (this.#isFaulty && prng.chance(isTarget ? 0.02 : crash)) this.#crash(host);
      else this.#guarded(host, () => this.#step(host, host.server!));
    }
    for (const message of this.#inFlight.get(this.#now) ?? []) {
      const host = this.#hosts.get(message.to)!;
      this.#guarded(host, () => host.server?.handleIncoming(message));
    }
    this.#inFlight.delete(this.#now++);
  }

  #guarded(host: Host, call: () => void) {
    try {
      call();
    } catch (error) {
      const isVictim = this.#isEmptied && host.pid === this.#settings.victim;
      if (!isVictim || (error as current.OmnikvError).code !== 'OMNIKV_DATA_MISSING') throw error;
      this.counts.refusals += 1;
      host.server = undefined;
    }
  }

  #step(host: Host, server: current.NamedOmniPaxos<unknown>) {
    const prng = this.#prng;
    this.#hadReadyLeader ||= server.getCurrentLeader()?.isReady === true;
    server.tick();
    if (this.#now >= this.#settings.appendsFrom && prng.chance(0.1)) this.#append(server);
    if (host.storage instanceof CrashingStorage && prng.chance(0.6))
      server.durable(host.storage.sync());
    const joiner = this.#hosts.size;
    const mayChange =
      this.#isFaulty && !this.#members.includes(joiner) && server.getDecidedIdx() > 0;
    if (mayChange && server.status().isServing) {
      const removed = prng.pick([...this.#members, 0]);
      const members = [...this.#members.filter((pid) => pid !== removed), joiner];
      attempt(() => server.reconfigure({ members }));
    }
    for (const message of server.takeOutgoingMessages()) this.#send(message);
    for (const entry of server.readDecided(host.readIdx)) this.#check(entry, host.readIdx++);
  }

  #append(server: current.NamedOmniPaxos<unknown>) {
    const id = this.#appended.length;
    const isPlain = id % 3 !== 0;
    const entry = isPlain
      ? { id }
      : { id, at: new Date(id), sums: new Map([[BigInt(id), Infinity]]) };
    this.#appended.push(entry);
    attempt(() => server.append(entry));
  }

  #send(message: Sent) {
    const prng = this.#prng;
    const isCut = this.#cut.has(message.from) !== this.#cut.has(message.to);
    if (this.#isFaulty && (isCut || prng.chance(this.#settings.loss))) return;
    const text = JSON.stringify(message);
    const isRepeated = prng.chance(0.05);
    for (let copies = isRepeated ? 2 : 1; copies > 0; copies--) {
      const at = this.#now + prng.int(0, this.#isFaulty && prng.chance(0.03) ? 100 : 1);
      this.#inFlight.set(at, [...(this.#inFlight.get(at) ?? []), JSON.parse(text)]);
    }
  }

  #check(entry: unknown, idx: number) {
    if (idx < this.#log.length) {
      assert(isDeepStrictEqual(entry, this.#log[idx]), `the log forks at ${idx}`);
      return;
    }
    this.#log.push(entry);
    if (this.#library.isStopSign(entry)) {
      if (entry.stopSign.ends !== this.#configurationId) return;
      ({ members: this.#members, configurationId: this.#configurationId } = entry.stopSign.next);
      this.counts.changes += 1;
      return;
    }
    const { id } = entry as { id: number };
    assert(isDeepStrictEqual(entry, this.#appended[id]), `entry ${id} was altered`);
    assert(!this.#decidedIds.has(id), `entry ${id} is decided twice`);
    this.#decidedIds.add(id);
  }
}

function attempt(call: () => void) {
  try {
    call();
  } catch (error) {
    if (!REFUSAL.test((error as current.OmnikvError).code)) throw error;
  }
}

/** Returns what has failed in the runs of these seeds, and the sums of their counts. */
export function sweepRuns(library: Library, seeds: readonly [number, number]) {
  const failures: string[] = [];
  const counts: Record<string, number> = {};
  for (let [seed] = seeds; seed <= seeds[1]; seed++) {
    const run = new EmptyingRun(library, seed);
    try {
      run.run();
    } catch (error) {
      failures.push(`seed ${seed}: ${(error as Error).message}`);
    }
    for (const [name, count] of Object.entries(run.counts))
      counts[name] = (counts[name] ?? 0) + count;
  }
  return { failures, counts };
}
