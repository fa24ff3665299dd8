/**
 * Keeps a Redis gateway running beside the node of `omnikv run`. The gateway is a child process, so
 * that its work never delays a heartbeat and its death costs no election. It stops by itself when
 * the node's process is gone.
 */

import { appendFile } from 'node:fs/promises';

import { spawnWithoutExeca, type Detached } from '../processes/spawn-detached.js';
import type { RedisConfig } from '../../../io/config/redis-config.js';
import { errorIdOf, OmnikvError, reasonOf } from '../../../base/errors.js';
import { SHUTDOWN_GRACE_MS } from '../../../base/limits.js';
import { realClock, realScheduler, sleep } from '../../../io/platform/node/real-time.js';
import type { Logger } from '../../../io/platform/ports/index.js';
import type { GatewayCompanion } from '../../../base/gateway-companion.js';
import type { Cluster } from '../directory/find-cluster.js';
import { waitUntilGone } from '../processes/node-process.js';
import { awaitReady, findGatewayProgram, spawnGateway } from './gateway-process.js';
import { findGateway } from './gateway-record.js';
import {
  gatewaySettings,
  rereadGatewaySettings,
  type GatewaySettings,
} from './gateway-settings.js';

const FIRST_DELAY_MS = 100;
/** The delay doubles up to this. A gateway that has run for longer starts the series anew. */
const MAX_DELAY_MS = 5_000;
const START_TIMEOUT_MS = 60_000;
/** The node needs the rest of `SHUTDOWN_GRACE_MS` to hand over. */
const STOP_MS = 2_000;

export class GatewaySupervisor implements GatewayCompanion {
  restartCount = 0;

  readonly #cluster: Cluster;
  readonly #flags: RedisConfig;
  readonly #logger: Logger;
  readonly #stopping = new AbortController();
  #settings: GatewaySettings;
  #child: Detached['child'] | undefined;
  #exit: Promise<string> = Promise.resolve('not started');
  /** Until the child has reported, it may have no signal handlers yet. */
  #isServing = false;

  /** Throws `OMNIKV_INVALID_CONFIG`. */
  constructor(cluster: Cluster, flags: RedisConfig, logger: Logger) {
    this.#cluster = cluster;
    this.#flags = flags;
    this.#logger = logger;
    this.#settings = gatewaySettings(cluster, flags);
  }

  get name(): string {
    return this.#cluster.layout.gatewayName;
  }

  get osPid(): number | undefined {
    const child = this.#child;
    return child?.exitCode === null && child.signalCode === null ? child.pid : undefined;
  }

  /** Rejects if the first start fails, such as for a port that is taken. Later ones are repeated. */
  async start(): Promise<void> {
    const other = await findGateway(this.#cluster);
    // The gateway of a node that has just died may still be answering its last commands.
    const waitMs = other?.isSupervised === true ? 2 * SHUTDOWN_GRACE_MS : 0;
    if (other !== undefined && !(await waitUntilGone(other, waitMs))) {
      throw new OmnikvError(
        'OMNIKV_GATEWAY_RUNS',
        `process ${other.osPid} already serves ${other.socket}`,
      );
    }
    await this.#spawn();
    void this.#keepRunning();
  }

  reload(): void {
    if (this.#isServing) this.#child?.kill('SIGHUP');
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#child?.kill('SIGTERM');
    const timer = realScheduler.after(STOP_MS, () => this.#child?.kill('SIGKILL'));
    await this.#exit;
    timer.cancel();
  }

  async #spawn(): Promise<void> {
    const program = await findGatewayProgram();
    this.#stopping.signal.throwIfAborted();
    const gateway = spawnGateway(this.#cluster, program, spawnWithoutExeca, { isSupervised: true });
    this.#child = gateway.child;
    this.#exit = gateway.ended;
    try {
      const message = { ...this.#settings, isForeground: true, supervisedAs: this.name };
      await awaitReady(gateway, message, START_TIMEOUT_MS);
      this.#isServing = true;
    } catch (error) {
      gateway.child.kill('SIGKILL');
      throw error;
    }
  }

  async #keepRunning(): Promise<void> {
    const { signal } = this.#stopping;
    const isStopping = (): boolean => signal.aborted;
    for (let delayMs = FIRST_DELAY_MS; ; delayMs = Math.min(2 * delayMs, MAX_DELAY_MS)) {
      const sinceMs = realClock.nowMs();
      const cause = await this.#exit;
      this.#isServing = false;
      if (isStopping()) return;
      if (realClock.nowMs() - sinceMs > MAX_DELAY_MS) delayMs = FIRST_DELAY_MS;
      this.#logger.warn('gateway-exited', { cause, restartInMs: delayMs });
      await sleep(delayMs, signal).catch(() => undefined);
      if (isStopping()) return;
      // Spawning opens the log file synchronously. If the disk is stalled, this call waits instead,
      // in a pool thread, and the node keeps running (R8).
      await appendFile(this.#cluster.layout.redisLogFile, '', { mode: 0o600 }).catch(
        () => undefined,
      );
      await this.#readSettings();
      if (isStopping()) return;
      this.restartCount++;
      await this.#spawn().catch((error: unknown) => {
        if (isStopping()) return;
        this.#logger.error('gateway-not-started', {
          code: errorIdOf(error),
          reason: reasonOf(error),
        });
      });
    }
  }

  /** A mistake in a file that was edited meanwhile must not keep the gateway down. */
  async #readSettings(): Promise<void> {
    try {
      this.#settings = await rereadGatewaySettings(this.#cluster, this.#flags, this.#settings);
    } catch (error) {
      this.#logger.warn('gateway-settings-kept', { reason: reasonOf(error) });
    }
  }
}
