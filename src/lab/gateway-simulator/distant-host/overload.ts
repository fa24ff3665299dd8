/**
 * Readers that give up and try again fill half of a gateway's link, apart from one burst. Their retries
 * alone need more than the link, so they must not keep the overload alive after the burst (G98).
 */

import type { Life } from '../../simulator/base/life.ts';
import type { Prng } from '../../simulator/base/prng.ts';
import { Connection, type Call } from '../process/connection.ts';
import type { EventLoop } from '../process/event-loop.ts';
import type { ObservedGateway } from '../process/observed-gateway.ts';

/** Each load is a multiple of what the link can carry. */
const STEADY_LOAD = 0.5;
const BURST_LOAD = 5;
const BURST_MS = 4_000;
const RECOVERY_MS = 8_000;
const CHECK_MS = 3_000;
const CLIENT_TIMEOUT_MS = 1_000;
const MAX_ATTEMPTS = 3;

export interface OverloadOptions {
  readonly key: string;
  /** How many replies the link can carry. */
  readonly readsPerSecond: number;
  readonly prng: Prng;
}

export class Overload {
  readonly #loop: EventLoop;
  readonly #gateway: ObservedGateway;
  readonly #options: OverloadOptions;
  readonly #idle: Connection[] = [];
  #connectionCount = 0;
  #departureCount = 0;

  constructor(loop: EventLoop, gateway: ObservedGateway, options: OverloadOptions) {
    this.#loop = loop;
    this.#gateway = gateway;
    this.#options = options;
  }

  /** Runs the readers in this process. Resolves to what went wrong, or to undefined. */
  async run(life: Life): Promise<string | undefined> {
    await this.#offer(life, STEADY_LOAD, CHECK_MS);
    await this.#offer(life, BURST_LOAD, BURST_MS / 2);
    const patient = this.#send(this.#connect());
    await this.#offer(life, BURST_LOAD, BURST_MS / 2);
    await this.#offer(life, STEADY_LOAD, RECOVERY_MS);
    const beforeCount = this.#departureCount;
    await this.#offer(life, STEADY_LOAD, CHECK_MS);
    await this.#loop.run(CLIENT_TIMEOUT_MS);
    if (beforeCount === 0) return 'the burst has caused no overload';
    if (patient.reply === undefined) return 'a patient reader got no reply';
    const lateCount = this.#departureCount - beforeCount;
    if (lateCount === 0) return undefined;
    return `${lateCount} readers still gave up, ${RECOVERY_MS} ms after a burst`;
  }

  /** Starts reads at nearly even intervals, whatever becomes of the earlier ones. */
  async #offer(life: Life, load: number, durationMs: number): Promise<void> {
    const { readsPerSecond, prng } = this.#options;
    const gapMs = 1_000 / (load * readsPerSecond);
    for (let atMs = 0; atMs < durationMs; atMs += gapMs)
      life.after(atMs + prng.fraction() * gapMs, () => this.#read(life, 1));
    await this.#loop.run(durationMs);
  }

  #read(life: Life, attempt: number): void {
    const connection = this.#idle.pop() ?? this.#connect();
    const timer = life.after(CLIENT_TIMEOUT_MS, () => {
      this.#departureCount++;
      connection.close();
      if (attempt < MAX_ATTEMPTS) this.#read(life, attempt + 1);
    });
    void this.#send(connection).ended.then((reply) => {
      if (reply === undefined) return;
      timer.cancel();
      this.#idle.push(connection);
    });
  }

  #connect(): Connection {
    return new Connection(`reader ${++this.#connectionCount}`, this.#gateway, this.#loop);
  }

  #send(connection: Connection): Call {
    return connection.send(['GET', this.#options.key])[0]!;
  }
}
