/**
 * Every gateway that a group has had. Like a Sentinel, a gateway goes on counting the peers that are
 * down, because redis-py distrusts a Sentinel that knows too few others.
 *
 * The addresses are also stored, as the announcements of a second group with a long TTL, so that a
 * gateway that restarts still knows a peer that died before.
 */

import type { Unit } from '../../engine/batch/batch.ts';
import type { Clock } from '../../../../core/base/platform/ports/index.ts';
import { HIDDEN } from '../../engine/batch/hidden-commands.ts';
import { commandUnit, GATEWAY, transactionUnit } from '../model/units.ts';

/** The addresses that the unit's last command has listed, or why there are none. */
export type Listing = readonly string[] | 'rejected' | 'unavailable';

const HOUR_MS = 3_600_000;
const STORED_MS = 30 * 24 * HOUR_MS;
/** Gateways whose addresses change at each start would otherwise add up. */
const MAX_DOWN = 16;

export class KnownGateways {
  readonly #groupName: string;
  readonly #clock: Clock;
  readonly #execute: (unit: Unit, isRead: boolean) => Promise<Listing>;
  /** The oldest comes first. */
  #addresses = new Set<string>();
  #announced: readonly string[] = [];
  #isLoaded = false;
  #storeAtMs = -Infinity;
  /** The request in progress. */
  #syncing: Promise<void> | undefined;

  constructor(
    groupName: string,
    clock: Clock,
    execute: (unit: Unit, isRead: boolean) => Promise<Listing>,
  ) {
    this.#groupName = `known:${groupName}`;
    this.#clock = clock;
    this.#execute = execute;
  }

  /** The known gateways that are not announced now. */
  get down(): string[] {
    return [...this.#addresses].filter((address) => !this.#announced.includes(address));
  }

  /** Resolves when the stored addresses have been read. Undefined unless that is in progress. */
  get loading(): Promise<void> | undefined {
    return this.#isLoaded ? undefined : this.#syncing;
  }

  /** Takes note of the gateways that are announced now. */
  update(announced: readonly string[]): void {
    if (announced.some((address) => !this.#announced.includes(address)))
      this.#storeAtMs = -Infinity;
    this.#announced = announced;
    for (const address of announced) this.#addresses.add(address);
    for (const address of this.down.slice(0, -MAX_DOWN)) this.#addresses.delete(address);
    this.#syncing ??= this.#sync().finally(() => (this.#syncing = undefined));
  }

  /** Forgets the gateways that are down. */
  async forgetDown(): Promise<void> {
    await this.#syncing;
    const { down } = this;
    for (const address of down) this.#addresses.delete(address);
    if (down.length > 0) await this.#store(down, 0);
  }

  async #sync(): Promise<void> {
    if (!this.#isLoaded) {
      const stored = await this.#execute(
        commandUnit(HIDDEN.listGateways.encode([this.#groupName]), GATEWAY),
        true,
      );
      if (stored === 'unavailable') return;
      this.#isLoaded = true;
      if (stored === 'rejected') return;
      this.#addresses = new Set([...stored.slice(-2 * MAX_DOWN), ...this.#addresses]);
    } else if (this.#announced.length > 1 && this.#clock.nowMs() >= this.#storeAtMs) {
      this.#storeAtMs = this.#clock.nowMs() + HOUR_MS;
      const outcome = await this.#store(this.#announced, STORED_MS);
      if (outcome === 'unavailable') this.#storeAtMs = -Infinity;
    }
  }

  #store(addresses: readonly string[], ttlMs: number): Promise<Listing> {
    const commands = addresses.map((each) =>
      HIDDEN.announceGateway.encode([this.#groupName, each, ttlMs]),
    );
    return this.#execute(transactionUnit(commands, GATEWAY), false);
  }
}
