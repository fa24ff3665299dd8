/**
 * Records this gateway's named clients in the cluster, and lists those of the other gateways. BullMQ
 * finds its workers by their names. The record has a TTL, so it ends if the gateway dies.
 */

import { Buffer } from 'node:buffer';

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { HIDDEN } from '../../engine/batch/hidden-commands.ts';
import { MAX_NAMED_CLIENT_BYTES } from '../../engine/commands/named-clients.ts';
import { REDIS_BATCH_BYTES, REDIS_SUBSCRIBERS_TTL_MS } from '../../../../core/base/limits.ts';
import type { Timer } from '../../../../core/base/platform/ports/index.ts';
import { commandUnit, GATEWAY } from '../model/units.ts';
import type { Batcher } from '../requests/batcher.ts';
import type { ClusterPorts } from '../requests/cluster.ts';
import { briefly, optionalValue } from '../requests/optional.ts';
import { completeLine, steadyLineOf } from './client-line.ts';
import type { ClientState, ListedClient } from './client-state.ts';

interface Entry {
  readonly user: number;
  readonly id: number;
  readonly ageMs: number;
  /** Empty for a client that is removed. */
  readonly line: ByteString;
}

/** Changes are collected for this long, so that short connections cause few writes. */
const CHECK_MS = 500;
const TTL_MS = REDIS_SUBSCRIBERS_TTL_MS;
const RENEWAL_MS = TTL_MS / 3;

export class NamedClients {
  readonly #ports: ClusterPorts;
  readonly #batcher: Batcher;
  readonly #clients = new Set<ClientState>();
  /** The concurrent callers of one user share a read. */
  readonly #readings = new Map<number, Promise<ListedClient[]>>();
  #ownId: string | undefined;
  /** What the cluster has, by user and id. Undefined if the record must be written anew. */
  #recorded: Map<string, Entry> | undefined = new Map();
  #attemptedAtMs = -Infinity;
  #timer: Timer | undefined;
  #writing: Promise<void> | undefined;
  #isClosed = false;

  constructor(ports: ClusterPorts, batcher: Batcher) {
    this.#ports = ports;
    this.#batcher = batcher;
  }

  /** Call this when a client may have got a name. */
  add(client: ClientState): void {
    if (client.settings.name === '') return;
    this.#clients.add(client);
    this.#checkLater();
  }

  remove(client: ClientState): void {
    this.#clients.delete(client);
  }

  /** Resolves to the clients of other gateways that the caller may see, or to none without a leader. */
  others({ user }: ClientState): Promise<ListedClient[]> {
    return this.#readings.getOrInsertComputed(user, () =>
      this.#read(user).finally(() => this.#readings.delete(user)),
    );
  }

  async #read(user: number): Promise<ListedClient[]> {
    const unit = commandUnit(HIDDEN.listClients.encode([this.#id]), { ...GATEWAY, user });
    const request = optionalValue(HIDDEN.listClients, this.#batcher.readFor(unit));
    const clients = (await briefly(this.#ports.scheduler, request)) ?? [];
    return clients.map(({ id, ageMs, line }) => ({
      id,
      isSubscribed: line.includes(' flags=P '),
      line: completeLine(line, id, ageMs),
    }));
  }

  /** Removes the record. The connections must have closed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    const withdraw = async (): Promise<void> => {
      await this.#writing;
      if ((this.#recorded?.size ?? 0) > 0) await this.#write([], 'replace');
    };
    await briefly(this.#ports.scheduler, withdraw());
  }

  get #id(): string {
    return (this.#ownId ??= Buffer.from(this.#ports.random.bytes(12)).toString('hex'));
  }

  #checkLater(): void {
    if (this.#isClosed || this.#writing !== undefined) return;
    this.#timer ??= this.#ports.scheduler.after(CHECK_MS, () => {
      this.#timer = undefined;
      this.#writing = this.#update().then(() => {
        this.#writing = undefined;
        if (this.#clients.size + (this.#recorded?.size ?? 0) > 0) this.#checkLater();
      });
    });
  }

  #current(): Map<string, Entry> {
    const entries = new Map<string, Entry>();
    let sizeBytes = 0;
    for (const client of this.#clients) {
      if (client.settings.name === '' || client.isClosing) {
        this.#clients.delete(client);
        continue;
      }
      const { user, id, gateway, connectedAtMs } = client;
      const line = steadyLineOf(client);
      if ((sizeBytes += line.length) > MAX_NAMED_CLIENT_BYTES) break;
      entries.set(`${user} ${id}`, {
        user,
        id,
        line,
        ageMs: Math.floor(gateway.uptimeMs - connectedAtMs),
      });
    }
    return entries;
  }

  async #update(): Promise<void> {
    const nowMs = this.#ports.clock.nowMs();
    const isDue = nowMs - this.#attemptedAtMs >= RENEWAL_MS;
    const recorded = this.#recorded;
    // A gateway that may not write, or whose leader is too old, would otherwise try at every check.
    if (recorded === undefined && !isDue) return;
    const current = this.#current();
    const removed = [...(recorded ?? [])].filter(([key]) => !current.has(key));
    const changes = [
      ...removed.map(([, entry]) => ({ ...entry, line: '' })),
      ...[...current].flatMap(([key, entry]) =>
        recorded?.get(key)?.line === entry.line ? [] : entry,
      ),
    ];
    if (changes.length === 0 && (!isDue || current.size === 0)) return;
    this.#attemptedAtMs = nowMs;
    this.#recorded = undefined;
    let count = await this.#write(changes, recorded === undefined ? 'replace' : 'update');
    // The record has expired, as it does in an outage.
    if (recorded !== undefined && count !== undefined && count !== recorded.size) {
      count = await this.#write([...current.values()], 'replace');
    }
    if (count !== undefined) this.#recorded = current;
  }

  /** Resolves to the earlier size of the record, or to undefined if a write has failed. */
  async #write(entries: readonly Entry[], mode: 'update' | 'replace'): Promise<number | undefined> {
    let firstCount: number | undefined;
    let at = 0;
    do {
      const partMode = at === 0 ? mode : 'update';
      const items: (ByteString | number)[] = [];
      for (let sizeBytes = 0; at < entries.length && sizeBytes < REDIS_BATCH_BYTES; at++) {
        const { user, id, ageMs, line } = entries[at]!;
        items.push(user, id, ageMs, line);
        sizeBytes += line.length + 128;
      }
      const args = HIDDEN.recordClients.encode([this.#id, TTL_MS, partMode, ...items]);
      const request = this.#batcher.execute(commandUnit(args, GATEWAY), false);
      const count = await optionalValue(HIDDEN.recordClients, request);
      if (count === undefined) return undefined;
      firstCount ??= count;
    } while (at < entries.length);
    return firstCount;
  }
}
