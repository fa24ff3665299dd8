/**
 * Keeps a cache at its limit with bursts of writes, whose rounds overlap at the leader (G57).
 * Under a quota, the bursts also delete keys, and include the writes of a native client.
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import { CallbackClient } from '../../../core/client/callback-client.ts';
import { Client, type Request } from '../../../core/client/client.ts';
import type { CachePlan } from '../../simulator/base/plan.ts';
import { seededRandom } from '../../simulator/base/prng.ts';
import { InvariantViolation } from '../../simulator/invariants/invariant-violation.ts';
import type { Application, RedisClient } from './application.ts';
import type { Connection } from '../process/connection.ts';

const NATIVE_CLIENT_ID = 99;
const CACHE_DB = 1;
/** A value of either size takes at least as much memory as it counts under a quota. */
const [SMALL_BYTES, LARGE_BYTES] = [600, 4_000];
/** Few bursts have the timing for a race, so a step has several. */
const BURSTS_AT_ONCE = 4;
const MAX_LATENCY_MS = 50;
const NATIVE_PUT: Request = {
  kind: 'put',
  key: 'native',
  value: { kind: 'text', value: 'x'.repeat(1_000) },
  condition: undefined,
};

export function startCache(application: Application, plan: CachePlan): void {
  const cache = new CacheUser(application, plan);
  application.repeat('cache', (client) => cache.step(client));
}

class CacheUser {
  readonly #application: Application;
  readonly #plan: CachePlan;
  readonly #native: Client;
  /** The keys that were written, the latest last. */
  readonly #pages: string[] = [];
  #pool: Connection[] = [];
  #hasPolicy = false;
  /** How long the first write of the previous burst took. */
  #latencyMs = 1;

  constructor(application: Application, plan: CachePlan) {
    const { world, life, prng } = application;
    this.#application = application;
    this.#plan = plan;
    this.#native = new Client(
      new CallbackClient({
        maxSessions: 1,
        findNodes: () => world.clientNetwork.pids,
        connector: world.clientNetwork.connectorFor(NATIVE_CLIENT_ID, life),
        ports: { clock: life, scheduler: life, random: seededRandom(prng.split('native')) },
      }),
    );
  }

  async step(client: RedisClient): Promise<void> {
    const { limit, limitBytes } = this.#plan;
    if (!this.#hasPolicy) {
      const quotaBytes = limit === 'quota' ? limitBytes : undefined;
      const eviction = { policy: 'allkeys-random', db: CACHE_DB, keepsQuota: false } as const;
      const reply = await this.#sendNative({ kind: 'setQuota', quotaBytes, eviction });
      this.#hasPolicy = reply !== undefined;
      return;
    }
    if (this.#pool.length === 0 || !this.#pool.every(({ isOpen }) => isOpen)) {
      for (const connection of this.#pool) connection.close();
      const { process } = await client.connect();
      this.#pool = [0, 1].map(() => client.open(process));
      for (const connection of this.#pool) connection.send(`SELECT ${CACHE_DB}`);
    }
    if (this.#pages.length < limitBytes / LARGE_BYTES) await this.#fill();
    else for (let count = 0; count < BURSTS_AT_ONCE; count++) await this.#burst(client);
  }

  async #fill(): Promise<void> {
    const lines = Array.from({ length: 8 }, () => this.#newPage(LARGE_BYTES));
    await this.#pool[0]!.send(...lines).at(-1)!.ended;
  }

  /** The second write leaves while the first is replicated, and the native one while the second is. */
  async #burst(client: RedisClient): Promise<void> {
    const { prng } = client;
    const { life } = this.#application;
    const isQuota = this.#plan.limit === 'quota';
    const drawPage = (): string => this.#newPage(prng.pick([SMALL_BYTES, LARGE_BYTES]));
    const [startedMs, latencyMs] = [life.nowMs(), this.#latencyMs];
    const line = isQuota && prng.chance(0.7) ? `DEL ${this.#pages.pop()}` : drawPage();
    const first = this.#pool[0]!.send(line)[0]!.ended.then(() => {
      this.#latencyMs = Math.min(life.nowMs() - startedMs, MAX_LATENCY_MS);
    });
    await client.sleep(prng.fraction() * latencyMs);
    const second = this.#pool[1]!.send(drawPage())[0]!.ended;
    await client.sleep(prng.fraction() * latencyMs);
    await Promise.all([first, second, isQuota && this.#writeNative()]);
  }

  /** SETRANGE creates a large value with a small entry, which keeps the run cheap. */
  #newPage(sizeBytes: number): string {
    this.#pages.push(`page${this.#application.nextId()}`);
    return `SETRANGE ${this.#pages.at(-1)} ${sizeBytes} x`;
  }

  /** The key is deleted afterwards, because it cannot be evicted. */
  async #writeNative(): Promise<void> {
    const { world, plan } = this.#application;
    const sentUs = world.queue.nowUs;
    const reply = await this.#sendNative(NATIVE_PUT);
    // A write that is proposed again after a change of leader gets no evictions (G38).
    if (reply?.kind === 'quotaExceeded' && world.leaderReadyUs < sentUs && !plan.mayBeFull) {
      const message = 'the quota rejected a native write, although keys could be evicted for it';
      world.violation ??= new InvariantViolation(40, message);
    }
    await this.#sendNative({ kind: 'delete', keys: ['native'] });
  }

  /** Resolves to undefined if the request fails. */
  async #sendNative(request: Request): Promise<{ readonly kind: string } | undefined> {
    try {
      return await this.#native.send(request);
    } catch (error) {
      if (error instanceof OmnikvError) return undefined;
      throw error;
    }
  }
}
