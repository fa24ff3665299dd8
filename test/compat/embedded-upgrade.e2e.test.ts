/**
 * Processes that embed the log library or `replicate` upgrade from the previous release, roll back,
 * and upgrade again, while all of them write.
 */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, expect, it, onTestFinished } from 'vitest';

import { ROOT } from '../style/sources.ts';
import { releasedBuild, SUPPORTED_COMMIT } from '../support/released-build.ts';
import { LOAD_PAUSE_MS, until } from '../support/until.ts';

const IDS = [1, 2, 3];
const TIMEOUT_MS = 600_000;
const current = join(ROOT, 'dist/esm/index.js');
let released: string;

beforeAll(async () => {
  released = join(await releasedBuild(SUPPORTED_COMMIT), 'dist/esm/index.js');
}, TIMEOUT_MS);

/** One run of embedding-program.js. A call that the process does not live to answer never settles. */
class Program {
  readonly #child;
  readonly #closed;
  readonly #calls = new Map<number, (answer: { value: unknown; error?: string }) => void>();

  constructor(cwd: string, settings: object, onWarning: (text: string) => void) {
    const path = join(ROOT, 'test/compat/embedding-program.js');
    this.#child = fork(path, [JSON.stringify(settings)], { cwd, execArgv: [], silent: true });
    this.#closed = once(this.#child, 'close');
    this.#child.stderr!.on('data', (bytes) => onWarning(String(bytes)));
    this.#child.on('message', (answer: { callId: number; value: unknown }) => {
      this.#calls.get(answer.callId)!(answer);
    });
  }

  call<Value>(name: string, ...parameters: unknown[]): Promise<Value> {
    return new Promise((resolve, reject) => {
      const callId = this.#calls.size;
      this.#calls.set(callId, ({ value, error }) =>
        error === undefined ? resolve(value as Value) : reject(new Error(error)),
      );
      this.#child.send({ callId, name, parameters }, () => undefined);
    });
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }
}

/** A random release stores a fraction with each number, which no replay could compute again. */
interface Release {
  readonly isRandom?: boolean;
  readonly isForgetful?: boolean;
}

class Cluster {
  readonly kind: 'log' | 'machine';
  readonly directory = mkdtempSync(join(tmpdir(), 'omnikv-embedded-upgrade-'));
  readonly programs = new Map<number, Program>();
  readonly #warnings: string[] = [];
  readonly #acknowledged: { number: number; program: Program }[] = [];
  #count = 0;

  constructor(kind: 'log' | 'machine') {
    this.kind = kind;
    let isWriting = true;
    const writer = (async () => {
      // The writes do not wait for each other, so some are in flight whenever a process stops.
      while (isWriting) {
        for (const id of this.programs.keys()) this.write(id).catch(() => undefined);
        await sleep(Math.max(LOAD_PAUSE_MS, 10));
      }
    })();
    onTestFinished(async () => {
      isWriting = false;
      await writer;
      await Promise.all(IDS.map((id) => this.stop(id)));
      rmSync(this.directory, { recursive: true });
    });
  }

  start(id: number, library: string, release: Release = {}): Program {
    const settings = { kind: this.kind, id, library, ...release };
    const program = new Program(this.directory, settings, (text) => this.#warnings.push(text));
    this.programs.set(id, program);
    return program;
  }

  async stop(id: number): Promise<void> {
    await this.programs.get(id)?.kill();
    this.programs.delete(id);
  }

  async write(id: number, paddingBytes = 0): Promise<void> {
    const [number, program] = [this.#count++, this.programs.get(id)!];
    const stored = await program.call<number>('write', number, paddingBytes);
    this.#acknowledged.push({ number: stored, program });
  }

  /** Waits until each running process has acknowledged a write that begins after this call. */
  async serves(): Promise<void> {
    const first = this.#count;
    const hasServed = (each: Program) =>
      this.#acknowledged.some(({ number, program }) => program === each && number >= first);
    await until(
      () => [...this.programs.values()].every(hasServed),
      () => `a write at each process: ${this.#warnings.join('')}`,
    );
  }

  /** Restarts the processes one at a time. The two others serve meanwhile. */
  async roll(library: string, release?: Release): Promise<void> {
    for (const id of IDS) {
      if (this.kind === 'machine' && id !== 2) await this.programs.get(id)!.call('close');
      await this.stop(id);
      await this.serves();
      this.start(id, library, release);
      await this.serves();
    }
    await this.verify();
  }

  async verify(): Promise<void> {
    const acknowledged = this.#acknowledged.map(({ number }) => number);
    // A process that has applied a later write has applied all of those.
    await this.serves();
    const lists = await Promise.all(
      [...this.programs.values()].map((program) => program.call<number[]>('numbers')),
    );
    const length = Math.min(...lists.map((list) => list.length));
    for (const list of lists) {
      const present = new Set(list);
      expect(
        acknowledged.filter((number) => !present.has(number)),
        'lost',
      ).toEqual([]);
      expect(list.length - new Set(list.map(Math.floor)).size, 'repeated').toBe(0);
      expect(list.slice(0, length), 'reordered').toEqual(lists[0]!.slice(0, length));
    }
  }
}

/** The check must notice a process that loses the first number of its snapshot. */
async function expectControlToFail(cluster: Cluster): Promise<void> {
  await cluster.stop(3);
  cluster.start(3, current, { isForgetful: true });
  await expect(cluster.verify()).rejects.toThrow(/^(lost|reordered)/);
}

it(
  'servers of the log lose and repeat no entry, and catch up from the snapshots of either release',
  { timeout: TIMEOUT_MS },
  async () => {
    const cluster = new Cluster('log');
    const compactedIdxOf = (id: number) => cluster.programs.get(id)!.call<number>('compactedIdx');
    /** Keeps server 3 down until the others have discarded entries that it lacks. */
    const catchUpAs = async (library: string) => {
      await cluster.stop(3);
      await cluster.serves();
      const missedIdx = (await cluster.programs.get(1)!.call<number[]>('numbers')).length;
      for (const id of [1, 2])
        await until(async () => (await compactedIdxOf(id)) > missedIdx, 'a compaction');
      cluster.start(3, library);
      await cluster.verify();
    };
    for (const id of IDS) cluster.start(id, released);
    await cluster.serves();
    await cluster.roll(current);
    await catchUpAs(released);
    await cluster.roll(released);
    await catchUpAs(current);
    await cluster.roll(current);
    await expectControlToFail(cluster);
  },
);

it(
  'nodes of replicate lose and repeat no command, can roll back until the level is raised, and then deploy any release',
  { timeout: TIMEOUT_MS },
  async () => {
    const cluster = new Cluster('machine');
    const snapshotsOf = (id: number): string[] =>
      readdirSync(join(cluster.directory, `${id}/data/snap`)).filter((name) =>
        name.endsWith('.snap'),
      );
    const passSnapshot = async () => {
      const before = new Set(IDS.flatMap(snapshotsOf));
      for (let count = 0; count < 10; count++) await cluster.write(1, 1_000_000);
      const hasNew = (id: number) => snapshotsOf(id).some((name) => !before.has(name));
      await until(() => IDS.every(hasNew), 'all nodes have a new snapshot');
    };
    for (const id of IDS) cluster.start(id, released);
    await cluster.serves();
    await passSnapshot();
    await cluster.roll(current);
    await passSnapshot();
    await cluster.roll(released);
    await cluster.roll(current);

    await cluster.programs.get(1)!.call('finishUpgrade');
    // A node stores its decided index with the next entries, and flushes them when it is closed.
    await cluster.serves();
    await cluster.serves();
    await cluster.programs.get(3)!.call('close');
    await cluster.stop(3);
    const earlier = cluster.start(3, released);
    await expect(earlier.call('numbers')).rejects.toThrow('version 10 of snapshots is not known');
    await cluster.stop(3);
    cluster.start(3, current);
    await cluster.verify();
    await cluster.roll(current, { isRandom: true });
    await cluster.roll(current);
    await expectControlToFail(cluster);
  },
);
