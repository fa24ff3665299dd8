/**
 * What a gateway tells the clients that ask it as a Sentinel or as a node of a Redis Cluster. Every
 * gateway can serve every command, so the "master" is only a choice on which all agree: the gateway
 * that has been announced the longest.
 * An announcement is a write with a TTL, so it ends when its gateway dies or loses the quorum.
 *
 * A leader that is busy answers no announcement, and may let it expire. That is no lost quorum (G30):
 * the master then takes its place back, and the other gateways wait for it before they name another.
 *
 * Gateways on loopback addresses form a group of their own, because other hosts cannot reach them. They
 * write nothing until a client has asked one of them, so that an unused cluster stays idle.
 *
 * Gateways in cluster mode form separate groups too, because their clients cannot use the others. They
 * announce themselves from the start, since a cluster client asks first and waits only briefly.
 */

import {
  formatEndpoint,
  readTcpEndpoint,
  type TcpEndpoint,
} from '../../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { lastAnswerOf } from '../../engine/batch/answers.ts';
import type { Unit } from '../../engine/batch/batch.ts';
import { HIDDEN } from '../../engine/batch/hidden-commands.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { REDIS_ANNOUNCE_MS, REDIS_ANNOUNCEMENT_TTL_MS } from '../../../../core/base/limits.ts';
import type { Timer } from '../../../../core/base/platform/ports/index.ts';
import { commandUnit, GATEWAY, transactionUnit } from '../model/units.ts';
import type { Batcher } from '../requests/batcher.ts';
import type { ClusterPorts } from '../requests/cluster.ts';
import { isUnavailable } from '../requests/failures.ts';
import type { Quorum } from '../requests/quorum.ts';
import { KnownGateways, type Listing } from './known-gateways.ts';
import { eventsBetween, type GatewayGroup } from './sentinel-events.ts';

export interface DiscoveryOptions extends Pick<ClusterPorts, 'clock' | 'scheduler'> {
  readonly batcher: Batcher;
  readonly quorum: Quorum;
  readonly masterName: string;
  readonly isClusterMode: boolean;
  /** The address at which clients reach this gateway. */
  readonly endpoint: TcpEndpoint;
  /** Sends a Sentinel's message to the subscribers of this gateway. */
  readonly publish: (channel: string, message: string) => void;
  /** The gateway has had no quorum for long, and its clients know other gateways. */
  readonly onIsolated: () => void;
}

/** The quorum counts as lost before the other gateways can see the announcement end. */
const QUORUM_MS = REDIS_ANNOUNCEMENT_TTL_MS - REDIS_ANNOUNCE_MS;
/** By this time, the other gateways have usually named another master. */
const ISOLATED_MS = REDIS_ANNOUNCEMENT_TTL_MS + 2 * REDIS_ANNOUNCE_MS;
/** A client that gets no master asks the next Sentinel, so it should not wait long. */
const WAIT_MS = 1_000;
/** After this long without an answer, the gateway asks a node whether there is a quorum. */
const LATE_MS = 2 * REDIS_ANNOUNCE_MS;
/** A quorum that has answered no announcement for this long is of no use to clients. */
const MAX_DELAY_MS = 120_000;
/** For how many answers after a delay a gateway waits for the master to take its place back. */
const HELD_ANSWERS = 3;
const LOOPBACK = /^(?:localhost|127\.[\d.]+|::1)$/;

export class Discovery {
  readonly #options: DiscoveryOptions;
  readonly #address: string;
  readonly #groupName: string;
  readonly #known: KnownGateways;
  #isAnnouncing: boolean;
  #group: Omit<GatewayGroup, 'down'> | undefined;
  #answeredAtMs = -Infinity;
  /** When a node last confirmed the quorum while an announcement was waiting. */
  #confirmedAtMs = -Infinity;
  #isolatedAtMs = Infinity;
  /** The answers since the last one that the leader delayed, and those in a row that were ignored. */
  #promptCount = Infinity;
  #ignoredCount = 0;
  #refreshing: Promise<void> | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: DiscoveryOptions) {
    const isLoopback = LOOPBACK.test(options.endpoint.host);
    this.#options = options;
    this.#address = formatEndpoint(options.endpoint);
    const reach = isLoopback ? 'loopback' : 'network';
    this.#groupName = `${options.isClusterMode ? 'cluster:' : ''}${reach}:${options.masterName}`;
    this.#known = new KnownGateways(this.#groupName, options.clock, (unit, isRead) =>
      this.#execute(unit, isRead),
    );
    this.#isAnnouncing = !isLoopback || options.isClusterMode;
    this.#onTick();
  }

  /** The address at which clients reach this gateway. */
  get endpoint(): TcpEndpoint {
    return this.#options.endpoint;
  }

  /** Whether the leader has answered this gateway in the last few seconds, or is only busy. */
  get hasQuorum(): boolean {
    return this.#options.clock.nowMs() - this.#heardAtMs < QUORUM_MS;
  }

  get #heardAtMs(): number {
    const excusedAtMs = Math.max(this.#confirmedAtMs, this.#options.quorum.busyUntilMs);
    return Math.max(this.#answeredAtMs, Math.min(excusedAtMs, this.#answeredAtMs + MAX_DELAY_MS));
  }

  /** Resolves to undefined if this gateway has no quorum, and so cannot know the master. */
  async group(): Promise<GatewayGroup | undefined> {
    const isFirstUse = !this.#isAnnouncing;
    this.#isAnnouncing = true;
    if (isFirstUse || !this.hasQuorum) await this.#briefly(this.#refresh());
    if (this.#known.loading !== undefined) await this.#briefly(this.#known.loading);
    return this.hasQuorum ? this.#wholeGroup : undefined;
  }

  get #wholeGroup(): GatewayGroup | undefined {
    return this.#group && { ...this.#group, down: this.#peersAmong(this.#known.down) };
  }

  #peersAmong(addresses: readonly string[]): TcpEndpoint[] {
    return endpointsOf(addresses.filter((address) => address !== this.#address));
  }

  /** Stops counting the gateways that are down. */
  forgetDown(): Promise<void> {
    return this.#briefly(this.#known.forgetDown());
  }

  /** Withdraws the announcement, so that the other gateways name a new master at once. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    if (this.#isAnnouncing && this.hasQuorum) await this.#briefly(this.#announce(0));
  }

  #onTick(): void {
    const { clock, scheduler, onIsolated } = this.#options;
    this.#timer = scheduler.after(REDIS_ANNOUNCE_MS, () => this.#onTick());
    if (this.#refreshing !== undefined && clock.nowMs() - this.#answeredAtMs >= LATE_MS) {
      void this.#confirm();
    }
    void this.#refresh();
    if (clock.nowMs() < Math.max(this.#isolatedAtMs, this.#heardAtMs + ISOLATED_MS)) return;
    this.#isolatedAtMs = clock.nowMs() + ISOLATED_MS;
    onIsolated();
  }

  async #confirm(): Promise<void> {
    const { clock, quorum } = this.#options;
    if (await quorum.isConfirmed()) this.#confirmedAtMs = clock.nowMs();
  }

  #refresh(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    return (this.#refreshing ??= this.#fetch().then((addresses) => {
      this.#refreshing = undefined;
      if (addresses !== undefined && !this.#isClosed) this.#onAnswer(addresses);
    }));
  }

  /** A gateway that may not write, or finds the store full, can still name the others. */
  async #fetch(): Promise<readonly string[] | undefined> {
    let answer = this.#isAnnouncing ? 'rejected' : await this.#list();
    // A gateway that finds others joins them before it answers a client.
    if (typeof answer !== 'string') this.#isAnnouncing ||= this.#peersAmong(answer).length > 0;
    if (this.#isAnnouncing && !this.#isClosed)
      answer = await this.#announce(REDIS_ANNOUNCEMENT_TTL_MS);
    if (answer === 'rejected') answer = await this.#list();
    if (typeof answer === 'string') return undefined;
    const isLate = this.#options.clock.nowMs() - this.#answeredAtMs >= LATE_MS;
    if (!this.hasQuorum) this.#promptCount = Infinity;
    else this.#promptCount = isLate ? 0 : this.#promptCount + 1;
    return this.#isDisplaced(answer) && this.#isMaster ? this.#reclaim(answer) : answer;
  }

  get #isMaster(): boolean {
    return this.#group !== undefined && formatEndpoint(this.#group.master) === this.#address;
  }

  /** Whether the master has lost its place, possibly only because the leader was busy. */
  #isDisplaced(addresses: readonly string[]): boolean {
    if (this.#group === undefined || this.#promptCount >= HELD_ANSWERS) return false;
    return addresses.length > 0 && addresses[0] !== formatEndpoint(this.#group.master);
  }

  /** Announces the gateways that precede this one anew, which moves them to the end. */
  async #reclaim(addresses: readonly string[]): Promise<readonly string[] | undefined> {
    if (this.#isClosed || !addresses.includes(this.#address)) return addresses;
    const commands = addresses
      .slice(0, addresses.indexOf(this.#address))
      .flatMap((address) =>
        [0, REDIS_ANNOUNCEMENT_TTL_MS].map((ttlMs) => this.#announcement(address, ttlMs)),
      );
    const answer = await this.#execute(transactionUnit(commands, GATEWAY), false);
    if (answer === 'unavailable') return undefined;
    return answer === 'rejected' ? addresses : answer;
  }

  #list(): Promise<Listing> {
    return this.#execute(commandUnit(HIDDEN.listGateways.encode([this.#groupName]), GATEWAY), true);
  }

  #announce(ttlMs: number) {
    return this.#execute(commandUnit(this.#announcement(this.#address, ttlMs), GATEWAY), false);
  }

  #announcement(address: string, ttlMs: number): Arguments {
    return HIDDEN.announceGateway.encode([this.#groupName, address, ttlMs]);
  }

  async #execute(unit: Unit, isRead: boolean): Promise<Listing> {
    try {
      const { result } = await this.#options.batcher.execute(unit, isRead);
      return HIDDEN.listGateways.tryDecode(lastAnswerOf(result)) ?? 'rejected';
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      return isUnavailable(error) ? 'unavailable' : 'rejected';
    }
  }

  #onAnswer(addresses: readonly string[]): void {
    const { clock, endpoint, masterName, publish } = this.#options;
    const before = this.#wholeGroup;
    const isIgnored = this.#isDisplaced(addresses) && this.#ignoredCount < HELD_ANSWERS;
    this.#ignoredCount = isIgnored ? this.#ignoredCount + 1 : 0;
    const master = isIgnored ? before!.master : (endpointsOf(addresses)[0] ?? endpoint);
    const others = this.#peersAmong(addresses);
    this.#group = { master, others };
    this.#known.update(addresses);
    this.#answeredAtMs = clock.nowMs();
    this.#isolatedAtMs = others.length > 0 ? this.#answeredAtMs + ISOLATED_MS : Infinity;
    if (before === undefined) return;
    for (const event of eventsBetween(before, this.#wholeGroup!, masterName)) publish(...event);
  }

  #briefly(work: Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#options.scheduler.after(WAIT_MS, resolve);
      void work.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }
}

function endpointsOf(addresses: readonly string[]): TcpEndpoint[] {
  return addresses.map((text) => readTcpEndpoint(text)).filter((each) => typeof each === 'object');
}
