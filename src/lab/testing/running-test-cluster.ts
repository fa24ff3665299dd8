/**
 * Implements `TestCluster` with the same functions that the CLI commands use, so every fault that a
 * test injects can be reproduced on the command line.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { nameOf } from '../../core/client/kv/call-check.ts';
import type { Kv } from '../../core/client/kv/kv.ts';
import { KvHandle } from '../../core/client/kv/kv-handle.ts';
import { startRecording } from '../checker/recording.ts';
import type { Client } from '../../core/client/index.ts';
import { CHAOS_KINDS, DEFAULT_CHAOS_MIX, parseChaosKinds } from '../faults/chaos-draws.ts';
import {
  connectToCluster,
  crashNodes,
  discardCluster,
  localProvisioner,
  manage,
  pauseNodes,
  recoverNodes,
  resumeNodes,
  type Cluster,
  type LocalCluster,
} from '../../core/cluster/index.ts';
import { runChaos } from '../faults/chaos.ts';
import { breakDisks, healAll, healDisks } from '../faults/disk-faults.ts';
import { breakLinks, healLinks, injectConfirmed } from '../faults/link-faults.ts';
import {
  changeMembers,
  MAX_FAULT_DELAY_MS,
  moveLeader,
  parseWaitCondition,
  resolveSelectors,
  verifyCluster,
  waitFor,
} from '../../core/admin/index.ts';
import { resolveLinks } from '../faults/resolve-links.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { DEFAULT_SNAPSHOT_TIMEOUT_MS, DEFAULT_START_TIMEOUT_MS } from '../../core/base/limits.ts';
import { nowMs, sleep } from '../../core/base/platform/node/real-time.ts';
import { randomOf } from '../simulator/base/seed.ts';
import { withTestSuggestions, refuse } from './advice.ts';
import { judgeHistory, judgeStates } from './judge.ts';
import type { Reaper } from './spawn-reaper.ts';
import type {
  ChaosOptions,
  FaultOptions,
  SlowDiskOptions,
  TestCluster,
  WaitTarget,
} from './test-cluster.ts';
import { CLUSTER_FEATURES } from '../../features/cluster.ts';

export interface TestClusterParts {
  readonly cluster: Cluster;
  readonly reaper: Reaper;
  /** Whether the clients from `connect` record a history for the linearizability check. */
  readonly isRecorded: boolean;
  readonly redisUrl: string | undefined;
}

export class RunningTestCluster implements TestCluster {
  readonly dir: string;
  readonly redisUrl: string | undefined;
  readonly #cluster: LocalCluster;
  readonly #reaper: Reaper;
  /** The recorded history (docs/internals/formats.md), header first. Empty if recording is off. */
  readonly #lines: string[] = [];
  readonly #record: ((handle: Client) => Client) | undefined;
  readonly #handles = new Set<Kv>();
  readonly #pendingCalls = new Set<Promise<void>>();
  readonly #closing = new AbortController();
  #closed: Promise<void> | undefined;
  /** Set when `verify` finds a violation, so that `close` keeps the directory as evidence. */
  #keepsDirectory = false;

  constructor({ cluster, reaper, isRecorded, redisUrl }: TestClusterParts) {
    this.dir = cluster.layout.directory;
    this.redisUrl = redisUrl;
    this.#cluster = manage(cluster);
    this.#reaper = reaper;
    const writeLine = (line: string) => this.#lines.push(line);
    this.#record = isRecorded ? startRecording({ writeLine }) : undefined;
  }

  async connect(): Promise<Kv> {
    return await this.#track(async () => {
      const options = { isPersistent: true };
      const client = await connectToCluster(this.#cluster, options);
      const handle = new KvHandle(this.#record?.(client) ?? client, options);
      this.#handles.add(handle);
      return handle;
    });
  }

  async crash(nodes: string): Promise<void> {
    await this.#track(async () => {
      await crashNodes(this.#cluster, { pids: await this.#named('crash', nodes) });
    });
  }

  async recover(nodes?: string): Promise<void> {
    await this.#track(async () => {
      const pids = await this.#namedOr('down', 'recover', nodes);
      await recoverNodes(this.#cluster, { pids });
    });
  }

  async replace(nodes: string): Promise<void> {
    await this.#track(async () => {
      const removed = await this.#named('replace', nodes);
      const change = { addedCount: removed.length, removed, signal: this.#closing.signal };
      await changeMembers(this.#cluster, localProvisioner(this.#cluster), {
        ...change,
        timeoutMs: DEFAULT_SNAPSHOT_TIMEOUT_MS,
      });
    });
  }

  async pause(nodes: string, options: FaultOptions = {}): Promise<void> {
    const forMs = durationOf('pause', options.forMs);
    const pause = async () => {
      const pids = await this.#named('pause', nodes);
      await pauseNodes(this.#cluster, { pids });
      if (forMs === undefined) return;
      await sleep(forMs, this.#closing.signal);
      await resumeNodes(this.#cluster, { pids });
    };
    await this.#track(() => (forMs === undefined ? pause() : this.#inBackground(pause)));
  }

  async resume(nodes?: string): Promise<void> {
    await this.#track(async () => {
      const pids = await this.#namedOr('paused', 'resume', nodes);
      await resumeNodes(this.#cluster, { pids });
    });
  }

  async cut(links: string, options: FaultOptions = {}): Promise<void> {
    await this.#track(async () => {
      const durationMs = durationOf('cut', options.forMs);
      const resolved = await resolveLinks(this.#cluster, wordsOf('cut', links, "'1-3'"));
      const fault = { links: resolved, change: { kind: 'cut' }, durationMs } as const;
      // The sender applies the fault of a link (N11).
      const senders = resolved.map(({ from }) => from);
      await injectConfirmed(senders, () => breakLinks(this.#cluster, fault));
    });
  }

  async heal(links?: string): Promise<void> {
    await this.#track(async () => {
      if (links === undefined) {
        await healAll(this.#cluster, {});
        return;
      }
      const resolved = await resolveLinks(this.#cluster, wordsOf('heal', links, "'1-3'"));
      await healLinks(this.#cluster, { links: resolved });
    });
  }

  async slowDisk(nodes: string, options: SlowDiskOptions): Promise<void> {
    await this.#track(async () => {
      const fault = { kind: 'delay', delayMs: delayOf(options) } as const;
      const durationMs = durationOf('slowDisk', options.forMs);
      const pids = await this.#named('slowDisk', nodes);
      await injectConfirmed(pids, () => breakDisks(this.#cluster, { pids, fault, durationMs }));
    });
  }

  async stallDisk(nodes: string, options: FaultOptions = {}): Promise<void> {
    await this.#track(async () => {
      const durationMs = durationOf('stallDisk', options.forMs);
      const pids = await this.#named('stallDisk', nodes);
      const fault = { kind: 'stall' } as const;
      await injectConfirmed(pids, () => breakDisks(this.#cluster, { pids, fault, durationMs }));
    });
  }

  async healDisk(nodes = 'all'): Promise<void> {
    await this.#track(async () => {
      await healDisks(this.#cluster, { pids: await this.#named('healDisk', nodes) });
    });
  }

  async moveLeader(): Promise<number> {
    return await this.#track(async () => {
      const options = { isPinned: true, timeoutMs: DEFAULT_START_TIMEOUT_MS };
      return (await moveLeader(this.#cluster, options)).leader;
    });
  }

  async chaos(options: ChaosOptions): Promise<void> {
    await this.#track(async () => {
      const { seed = 1, mix = DEFAULT_CHAOS_MIX } = options;
      const durationMs = durationOf('chaos', options.forMs);
      if (durationMs === undefined) refuse('chaos needs forMs', 'cluster.chaos({ forMs: 1_000 })');
      const kinds = parseChaosKinds(mix);
      if (kinds === undefined) {
        refuse(`chaos: mix is ${JSON.stringify(mix)}`, `mix lists ${CHAOS_KINDS.join(', ')}`);
      }
      if (!Number.isSafeInteger(seed) || seed < 0) {
        refuse(`chaos: seed is ${seed}`, 'seed is a whole number from 0');
      }
      await this.#inBackground(async () => {
        const { problem } = await runChaos(this.#cluster, {
          durationMs,
          mix: kinds,
          // This matches `omnikv chaos`, so that a seed produces the same faults in both.
          randomOf: (lane) => randomOf(BigInt(seed), `lane ${lane}`),
          atOnce: 'minority',
          signal: this.#closing.signal,
          onAction: () => undefined,
        });
        if (problem !== undefined) throw problem;
      });
    });
  }

  async waitFor(what: WaitTarget): Promise<void> {
    await this.#track(async () => {
      const condition = parseWaitCondition(what, this.#cluster.pids);
      const { signal } = this.#closing;
      await waitFor(this.#cluster, { condition, timeoutMs: DEFAULT_START_TIMEOUT_MS, signal });
    });
  }

  async verify(): Promise<void> {
    await this.#track(async () => {
      const timeoutMs = DEFAULT_START_TIMEOUT_MS;
      const deadlineMs = nowMs() + timeoutMs;
      const states = judgeStates(await verifyCluster(this.#cluster, { timeoutMs }));
      const lines = this.#lines;
      const shouldStop = () => nowMs() > deadlineMs;
      const history = lines.length === 0 ? undefined : judgeHistory(lines, { shouldStop });
      // A linearizability violation matters more than a node that cannot be compared.
      const error = history?.code === 'OMNIKV_NOT_LINEARIZABLE' ? history : (states ?? history);
      if (error !== undefined) throw this.#withEvidence(error, lines);
    });
  }

  close(): Promise<void> {
    this.#closed ??= this.#end();
    return this.#closed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #end(): Promise<void> {
    this.#closing.abort();
    for (const handle of this.#handles) await handle.close();
    if (this.#pendingCalls.size > 0) {
      // Killing the nodes makes pending calls end soon. Those calls may still write files or start
      // a node, so the cluster is discarded again afterwards.
      await discardCluster(this.dir, CLUSTER_FEATURES, 'keep');
      await Promise.all(this.#pendingCalls);
    }
    await discardCluster(this.dir, CLUSTER_FEATURES, this.#keepsDirectory ? 'keep' : 'remove');
    await this.#reaper.dismiss();
  }

  /**
   * Runs a call and tracks it, because `close` must wait for calls that may be starting a node. A
   * call that fails after `close` still rejects, so that the test runner reports the missing
   * `await`, unless `#inBackground` has dropped its error.
   */
  async #track<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#isClosed()) refuse('the cluster is closed', AWAIT_ALL);
    const call = work();
    const end = call.then(
      () => undefined,
      () => undefined,
    );
    this.#pendingCalls.add(end);
    try {
      return await call;
    } catch (error) {
      if (!this.#isClosed()) throw withTestSuggestions(error, this.dir);
      return refuse('the cluster was closed before the call had ended', AWAIT_ALL, error);
    } finally {
      this.#pendingCalls.delete(end);
    }
  }

  #isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Runs work that may continue alongside the test, and ignores its errors after `close`. */
  async #inBackground(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!this.#isClosed()) throw error;
    }
  }

  async #named(call: string, nodes: string): Promise<readonly number[]> {
    const selectors = wordsOf(call, nodes, "'leader'");
    return await resolveSelectors(this.#cluster, { selectors, fallback: 'all' });
  }

  async #namedOr(
    fallback: 'down' | 'paused',
    call: string,
    nodes: string | undefined,
  ): Promise<readonly number[]> {
    if (nodes !== undefined) return await this.#named(call, nodes);
    return await resolveSelectors(this.#cluster, { selectors: [], fallback });
  }

  #withEvidence(error: OmnikvError, lines: readonly string[]): OmnikvError {
    const { code, message } = error;
    if (code !== 'OMNIKV_STATES_DIFFER' && code !== 'OMNIKV_NOT_LINEARIZABLE') return error;
    this.#keepsDirectory = true;
    if (lines.length > 0) writeFileSync(join(this.dir, 'history.ndjson'), `${lines.join('\n')}\n`);
    const suggestions = [...error.suggestions, `${this.dir} is kept: report it with this message`];
    return new OmnikvError(code, message, { suggestions });
  }
}

const AWAIT_ALL = 'await every call before cluster.close()';

/** Splits a string into the arguments that the CLI command would receive. */
function wordsOf(call: string, text: unknown, example: string): readonly string[] {
  if (typeof text === 'string') return text.split(/\s+/);
  return refuse(`${call} takes a string, not ${nameOf(text)}`, `cluster.${call}(${example})`);
}

function durationOf(call: string, forMs: unknown): number | undefined {
  if (forMs === undefined) return undefined;
  if (typeof forMs === 'number' && forMs > 0 && forMs < 2 ** 31) return Math.ceil(forMs);
  return refuse(`${call}: forMs is ${nameOf(forMs)}`, 'forMs is a number of milliseconds: 500');
}

function delayOf(options: { readonly delayMs: unknown } | undefined): number {
  const delayMs = options?.delayMs;
  if (typeof delayMs === 'number' && delayMs > 0 && delayMs <= MAX_FAULT_DELAY_MS) return delayMs;
  const advice = "delayMs is up to a day, in milliseconds: cluster.slowDisk('2', { delayMs: 300 })";
  return refuse(`slowDisk: delayMs is ${nameOf(delayMs)}`, advice);
}
