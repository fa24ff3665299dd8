/** Programs that embed the public class, on a network in virtual time. Every step checks that they agree. */

import assert from 'node:assert/strict';
import { crc32 } from 'node:zlib';
import { afterEach, beforeEach, vi } from 'vitest';

import {
  OmniPaxosConfig,
  type ClusterMessage,
  type Decided,
  type NamedOmniPaxos,
  type OmniPaxosConfigOptions,
  type Storage,
} from '../../../../src/index.ts';
import { CrashingStorage } from './crashing-storage.ts';

export const TIMEOUT = 10;
export type Sent = ClusterMessage<unknown>;

export interface Settings {
  readonly clusterName?: string | undefined;
  /** Turns snapshots on. */
  readonly everyEntries?: number | undefined;
  readonly paddingBytes?: number;
  readonly config?: Partial<OmniPaxosConfigOptions>;
  readonly isJoining?: boolean;
  readonly storage?: Storage<unknown>;
}

/** Returns the list of what the servers print during each test of the file. */
export function collectWarnings(): string[] {
  const warnings: string[] = [];
  beforeEach(() => {
    warnings.length = 0;
    vi.spyOn(console, 'warn').mockImplementation((_, text: string) => void warnings.push(text));
  });
  afterEach(() => vi.restoreAllMocks());
  return warnings;
}

/** One run of one server. Its state is a checksum of all entries. */
export class Program {
  readonly cluster: Programs;
  readonly pid: number;
  readonly settings: Settings;
  readonly server: NamedOmniPaxos<unknown>;
  readonly storage: Storage<unknown>;
  readonly startIdx: number;
  readonly events: string[] = [];
  state = { idx: 0, sum: 0 };
  /** The end of the last gap that this run has skipped. */
  gapIdx = 0;
  isReading = true;

  constructor(cluster: Programs, pid: number, settings: Settings) {
    this.cluster = cluster;
    this.pid = pid;
    this.settings = settings;
    const { clusterName, everyEntries, paddingBytes = 0, isJoining = pid > 3 } = settings;
    this.storage = settings.storage ?? new CrashingStorage();
    this.startIdx = this.storage.state().compactedIdx;
    const snapshots = {
      // The padding differs between servers, as the order of a map's keys may.
      save: () => Buffer.from(JSON.stringify(this.state) + ' \t\n'[pid % 3]!.repeat(paddingBytes)),
      restore: (bytes: Uint8Array) => {
        this.state = JSON.parse(Buffer.from(bytes).toString());
        bytes.fill(0);
      },
      everyEntries,
    };
    const log = (event: string) => void this.events.push(event);
    this.server = new OmniPaxosConfig({
      configurationId: 1,
      pid,
      peers: [1, 2, 3].filter((peer) => peer !== pid),
      electionTickTimeout: TIMEOUT,
      resendMessageTickTimeout: 8,
      ...settings.config,
    }).build(this.storage, {
      clusterName: clusterName!,
      snapshots: everyEntries === undefined ? undefined : snapshots,
      isJoining,
      logger: { info: log, warn: log, error: log },
    });
  }

  get disk() {
    return this.storage as CrashingStorage<unknown>;
  }

  get installCount() {
    return this.events.filter((event) => event === 'snapshot-installed').length;
  }

  take() {
    return this.server.takeDecided({ acceptsGaps: this.settings.everyEntries === undefined });
  }

  apply(item: Decided<unknown>) {
    const { sums } = this.cluster;
    if (item.kind === 'trimmed') {
      this.gapIdx = item.nextIdx;
      this.state = { idx: item.nextIdx, sum: NaN };
    } else if (item.kind !== 'snapshot') {
      assert.equal(item.idx, this.state.idx, 'items come in order');
      const text = JSON.stringify(item.kind === 'entry' ? item.entry : item.stopSign.next.members);
      const { log } = this.cluster;
      assert.equal(text, (log[item.idx] ??= text), 'all servers decide the same entries');
      this.state = { idx: item.idx + 1, sum: this.gapIdx > 0 ? NaN : crc32(text, this.state.sum) };
    }
    assert.equal(this.state.idx, item.nextIdx, 'a snapshot has the state at its index');
    if (this.gapIdx === 0) assert.equal(this.state.sum, (sums[item.nextIdx] ??= this.state.sum));
  }
}

export class Programs {
  readonly settings: Settings;
  readonly running = new Set<Program>();
  readonly log: string[] = [];
  readonly sums: number[] = [];
  now = 0;
  /** Returns the delay of each copy of a message in ticks. It may also change the message. */
  route: (message: Sent, sender: Program) => readonly number[] = () => [0];
  serialise = (message: Sent): Sent => message;
  readonly #latest = new Map<number, Program>();
  readonly #inFlight = new Map<number, Sent[]>();
  #entryCount = 0;

  constructor(settings: Settings = {}) {
    this.settings = settings;
  }

  /** Three servers with a leader. */
  static async three(settings: Settings = {}, own: (pid: number) => Settings = () => ({})) {
    const cluster = new Programs(settings);
    for (const pid of [1, 2, 3]) cluster.start(pid, own(pid));
    await cluster.run(10 * TIMEOUT);
    return cluster;
  }

  at(pid: number) {
    return this.#latest.get(pid)!;
  }

  get leader() {
    return [...this.running].find(({ server }) => server.status().isServing);
  }

  start(pid: number, settings: Settings = {}) {
    const program = new Program(this, pid, { clusterName: 'shop', ...this.settings, ...settings });
    this.running.add(program);
    this.#latest.set(pid, program);
    return program;
  }

  kill(pid: number) {
    this.running.delete(this.at(pid));
  }

  restart(pid: number, changes: Settings = {}) {
    this.kill(pid);
    const { storage: old, settings } = this.at(pid);
    const storage = old instanceof CrashingStorage ? old.afterCrash() : old;
    return this.start(pid, { ...settings, storage, ...changes });
  }

  send(program: Program) {
    for (const message of program.server.takeOutgoingMessages()) {
      for (const delay of this.route(message, program)) {
        const due = this.#inFlight.get(this.now + delay) ?? [];
        due.push(this.serialise(message));
        this.#inFlight.set(this.now + delay, due);
      }
    }
  }

  /** Delivers the messages that are due, and ends the tick. */
  deliver() {
    const due = this.#inFlight.get(this.now) ?? [];
    this.#inFlight.delete(this.now++);
    for (const message of due)
      for (const { pid, server } of this.running)
        if (pid === message.to) server.handleIncoming(message);
  }

  async run(ticks: number) {
    for (let tick = 0; tick < ticks; tick++) {
      for (const program of this.running) {
        const { server, storage } = program;
        server.tick();
        if (storage instanceof CrashingStorage) storage.finishCall();
        else await new Promise(setImmediate);
        server.durable(await storage.flush());
        if (program.isReading) for (const item of program.take()) program.apply(item);
        this.send(program);
      }
      this.deliver();
    }
  }

  async until(isDone: () => unknown, step = () => this.run(1)) {
    for (const end = this.now + 500 * TIMEOUT; !isDone(); await step())
      assert(this.now < end, `timed out: ${String(isDone)}`);
  }

  nextEntry() {
    return { value: this.#entryCount++ };
  }

  /** Proposes one entry in each tick. */
  async write(count: number) {
    for (let done = 0; done < count; done++) {
      await this.until(() => this.leader);
      this.leader!.server.append(this.nextEntry());
      await this.run(1);
    }
  }

  /** Writes, and then waits until the servers have reported their progress. */
  async settle(count: number) {
    await this.write(count);
    await this.run(15 * TIMEOUT);
  }

  async reconfigure(members: number[]) {
    await this.run(15 * TIMEOUT);
    this.leader!.server.reconfigure({ members });
    await this.run(15 * TIMEOUT);
  }

  async caughtUp(pid: number) {
    const { length } = this.log;
    await this.until(() => this.at(pid).state.idx >= length);
  }
}
