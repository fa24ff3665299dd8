/**
 * Keeps a companion running beside the node of `omnikv run`. The companion is a child process, so
 * that its work never delays a heartbeat and its death costs no election. It stops by itself when
 * the node's process is gone.
 */

import { appendFile } from 'node:fs/promises';

import type { Companion } from '../../base/companion.ts';
import { errorIdOf, reasonOf } from '../../base/errors.ts';
import { COMPANION_KILL_MS, COMPANION_STOP_MS } from '../../base/limits.ts';
import { realClock, realScheduler, sleep } from '../../base/platform/node/real-time.ts';
import type { Logger } from '../../base/platform/ports/index.ts';
import { findProgram } from '../../base/platform/programs/own-programs.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { spawnWithoutExeca, type Detached } from '../processes/spawn-detached.ts';
import { awaitReady, spawnCompanion, type CompanionKind } from './companion-process.ts';

const FIRST_DELAY_MS = 100;
/** The delay doubles up to this. A child that has run for longer starts the series anew. */
const MAX_DELAY_MS = 5_000;
const START_TIMEOUT_MS = 60_000;

export interface SupervisorOptions {
  readonly cluster: Cluster;
  readonly kind: CompanionKind;
  /** The base name of the child's files. */
  readonly name: string;
  readonly logger: Logger;
  /** Returns the settings for a restart, or undefined if no child is wanted now. It must not block or reject. */
  readonly nextSettings: () => Promise<object | undefined>;
  /** Runs while the child stops. It must not reject. */
  readonly onStop?: () => Promise<void>;
}

export class CompanionSupervisor implements Companion {
  restartCount = 0;
  lacksSettings = false;
  firstStart: Promise<void> | undefined;

  readonly #options: SupervisorOptions;
  readonly #stopping = new AbortController();
  #child: Detached['child'] | undefined;
  #exit: Promise<string> = Promise.resolve('not started');
  /** Until the child has reported, it may have no signal handlers yet. */
  #isReady = false;

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  get name(): string {
    return this.#options.name;
  }

  get osPid(): number | undefined {
    const child = this.#child;
    return child?.exitCode === null && child.signalCode === null ? child.pid : undefined;
  }

  /** Rejects if the first start fails, such as for a port that is taken. Later ones are repeated. */
  async start(settings: object): Promise<void> {
    await this.#spawn(settings);
    void this.#keepRunning();
  }

  /** Like `start`, but waits for nothing, and also repeats the first start. */
  startInBackground(settings: object = {}, after?: Promise<unknown>): void {
    const spawn = () => this.#tryToSpawn(settings);
    this.firstStart = after?.then(spawn, spawn) ?? spawn();
    void this.firstStart.then(() => this.#keepRunning());
  }

  /** Like `startInBackground`, but first waits until `nextSettings` wants a child. */
  startWhenWanted(): void {
    void this.#awaitSettings(MAX_DELAY_MS).then(async (settings) => {
      if (settings === undefined) return;
      await this.#tryToSpawn(settings);
      await this.#keepRunning();
    });
  }

  reload(): void {
    if (this.#isReady) this.#signal('SIGHUP');
  }

  /** Asks the child to exit, after which a new one starts. */
  replace(): void {
    this.#signal('SIGTERM');
  }

  kill(): void {
    this.#signal('SIGKILL');
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#signal('SIGTERM');
    const timer = realScheduler.after(COMPANION_STOP_MS, () => this.kill());
    await Promise.race([
      Promise.all([this.#exit, this.#options.onStop?.()]),
      sleep(COMPANION_STOP_MS + COMPANION_KILL_MS),
    ]);
    timer.cancel();
  }

  #signal(signal: NodeJS.Signals): void {
    if (this.osPid !== undefined) this.#child?.kill(signal);
  }

  async #spawn(settings: object): Promise<void> {
    const { cluster, kind } = this.#options;
    const program = await findProgram(kind.script);
    // Spawning opens the log file synchronously. If the disk is stalled, this call waits instead,
    // in a pool thread, and the node keeps running (R8).
    await appendFile(kind.logFile(cluster.layout), '', { mode: 0o600 }).catch(() => undefined);
    this.#stopping.signal.throwIfAborted();
    const options = { program, spawn: spawnWithoutExeca, isSupervised: true };
    const spawned = spawnCompanion(cluster, kind, options);
    this.#child = spawned.child;
    this.#exit = spawned.ended;
    try {
      const links = cluster.layout.links && [...cluster.layout.links];
      const message = { ...settings, isForeground: true, supervisedAs: this.name, links };
      await awaitReady(kind, spawned, message, START_TIMEOUT_MS);
      this.#isReady = true;
    } catch (error) {
      this.kill();
      throw error;
    }
  }

  async #tryToSpawn(settings: object): Promise<void> {
    const { kind, logger } = this.#options;
    await this.#spawn(settings).catch((error: unknown) => {
      if (this.#stopping.signal.aborted) return;
      logger.error(`${kind.event}-not-started`, {
        code: errorIdOf(error),
        reason: reasonOf(error),
      });
    });
  }

  async #keepRunning(): Promise<void> {
    const { kind, logger } = this.#options;
    for (let delayMs = FIRST_DELAY_MS; ; delayMs = Math.min(2 * delayMs, MAX_DELAY_MS)) {
      const sinceMs = realClock.nowMs();
      const cause = await this.#exit;
      this.#isReady = false;
      if (this.#stopping.signal.aborted) return;
      if (realClock.nowMs() - sinceMs > MAX_DELAY_MS) delayMs = FIRST_DELAY_MS;
      logger.warn(`${kind.event}-exited`, { cause, restartInMs: delayMs });
      const settings = await this.#awaitSettings(delayMs);
      if (settings === undefined) return;
      this.restartCount++;
      await this.#tryToSpawn(settings);
    }
  }

  /** Resolves to undefined if the node stops first. */
  async #awaitSettings(firstDelayMs: number): Promise<object | undefined> {
    const { signal } = this.#stopping;
    for (let delayMs = firstDelayMs; ; delayMs = MAX_DELAY_MS) {
      await sleep(delayMs, signal).catch(() => undefined);
      if (signal.aborted) return undefined;
      const settings = await this.#options.nextSettings();
      if (settings !== undefined) return settings;
    }
  }
}
