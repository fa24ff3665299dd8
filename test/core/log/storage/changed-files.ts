/** A running log whose files another program replaces, overwrites, moves and cuts (D50). */

import assert from 'node:assert/strict';
import { setImmediate as yieldLoop } from 'node:timers/promises';
import { crc32 } from '../../../../src/core/base/codec/checksum.ts';
import type { FileHandle, FileStatus } from '../../../../src/core/base/platform/ports/index.ts';
import { ClockFile } from '../../../../src/core/node/replica/time/clock-file.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { changeAt, readKeptEntries } from '../../../support/kept-run.ts';
import { MemoryFileSystem } from '../../../support/memory-file-system.ts';
import { entry, StorageBench, texts } from '../../../support/storage-bench.ts';
import { readSnapshot, snapshotChunks, writeSnapshot } from '../../../support/write-snapshot.ts';
import { settle } from './deleted-files.ts';
import { undoFilesOf } from '../../../../src/core/store/undo/undo-files.ts';

type Log = Awaited<ReturnType<StorageBench['open']>>;
/** The contents of a file or folder by path. A folder has no bytes, and precedes its files. */
type Copy = ReadonlyMap<string, Uint8Array | undefined>;

/** A disk with times of change and with inode numbers for open files, and the tools of a shell. */
export class InodeDisk extends MemoryFileSystem {
  /** Is appended to the inode number of each file, as on a file system that renumbers them. */
  generation: () => number = () => 0;
  /** Changes the time of all files, as `chmod -R` does. */
  touchCount = 0;

  override status(path: string): FileStatus | undefined {
    const status = super.status(path);
    if (status?.kind !== 'file') return status;
    const changedAt = `${status.identity} ${crc32(this.bytesOf(path))} ${this.touchCount}`;
    return { ...status, identity: `${status.identity}.${this.generation()}`, changedAt };
  }

  override open(path: string, mode: 'read' | 'readWrite' | 'create'): FileHandle {
    const handle = super.open(path, mode);
    const identity = `${this.identityOf(path)}.${this.generation()}`;
    return { ...handle, identity: () => identity };
  }

  /** Reports a missing folder through `done`, as a real system does. */
  override startDirectorySync(path: string, done: (error: Error | undefined) => void): void {
    try {
      this.syncDirectory(path);
      setImmediate(done, undefined);
    } catch (error) {
      setImmediate(done, error as Error);
    }
  }

  take(path: string): Copy {
    const kind = this.status(path)?.kind;
    if (kind !== 'directory') return new Map(kind && [[path, this.readFile(path)]]);
    const inner = this.list(path).flatMap((name) => [...this.take(`${path}/${name}`)]);
    return new Map([[path, undefined], ...inner]);
  }

  delete(path: string): void {
    for (const each of [...this.take(path).keys()].reverse()) this.remove(each);
  }

  /** Writes into the existing files, as `cp` does. */
  overwrite(copy: Copy): void {
    for (const [path, bytes] of copy) {
      if (bytes !== undefined) this.setBytes(path, bytes);
      else if (this.status(path) === undefined) this.makeDirectory(path);
    }
  }

  /** Gives the names to new files, as rsync does. */
  replace(copy: Copy): void {
    for (const [path, bytes] of copy) if (bytes !== undefined) this.delete(path);
    this.overwrite(copy);
  }
}

export class RunningLog {
  readonly maxHandles;
  readonly disk = new InodeDisk();
  readonly bench: StorageBench;
  log!: Log;
  confirmedCount = 0;
  snapshotCheckCount = 0;
  #clock!: ClockFile;

  /** With 0 handles, the files are not watched, as in the library. */
  constructor(maxHandles = 100, segmentBytes = 4096) {
    this.maxHandles = maxHandles;
    this.bench = new StorageBench({ fileSystem: this.disk, logOptions: { segmentBytes } });
  }

  get segments(): string[] {
    return this.named('.seg');
  }

  get tail(): string {
    return this.segments.at(-1)!;
  }

  named(suffix: string): string[] {
    return [...this.disk.take('/data').keys()].filter((path) => path.endsWith(suffix)).sort();
  }

  async create(): Promise<this> {
    this.#use(await this.bench.create());
    await this.append(30);
    await this.compact(1);
    await this.inspect();
    return this;
  }

  async open(): Promise<void> {
    this.#use(await this.bench.open());
  }

  /** Appends entries one by one, until the log has failed or holds its writes. */
  async append(count = 1, sizeBytes = 200): Promise<void> {
    for (let i = 0; i < count && this.log.failure === undefined; i++) {
      const fromIdx = this.log.state().acceptedIdx;
      this.log.submit([{ kind: 'appendOnPrefix', fromIdx, entries: [entry(fromIdx, sizeBytes)] }]);
      this.log.startFlush(({ kind }) => {
        if (kind === 'durable') this.confirmedCount = Math.max(this.confirmedCount, fromIdx + 1);
      });
      await this.#until(() => this.confirmedCount > fromIdx);
    }
  }

  async compact(idx: number): Promise<void> {
    await writeSnapshot(this.log.snapshots, idx);
    this.log.submit([
      { kind: 'setDecidedIdx', idx },
      { kind: 'setSnapshot', snapshotIdx: idx, compactedIdx: idx },
    ]);
    this.log.snapshots.removeCovered();
    await this.append(2);
  }

  /** Writes the files that a start does not need: an anchor, and a flush with what its undo needs. */
  async writeOptionalFiles(): Promise<void> {
    const ballot = { configurationId: 1, n: 1, priority: 0, pid: 1 };
    const nowMs = this.confirmedCount;
    this.#clock.save({
      reading: { ballot, logMs: nowMs },
      cover: { decidedIdx: 0, lastEntry: undefined },
      host: { wallMs: nowMs, bootId: undefined, uptimeMs: nowMs },
    });
    await this.append(15);
    undoFilesOf(this.log.keptLog).add(changeAt(this.confirmedCount - 1));
    await this.compact(this.confirmedCount);
    undoFilesOf(this.log.keptLog).describe();
    await settle();
    await readKeptEntries(this.log);
  }

  /** Runs the periodic check, and the repair that it starts. */
  async inspect(isThorough = false): Promise<void> {
    if (this.maxHandles === 0) return;
    const { disk, log } = this;
    const logNames = disk.status('/data/log') ? disk.list('/data/log') : [];
    const listing = { logNames, statusOf: (path: string) => disk.status(path) };
    await new Promise<void>((resolve) => log.repair.inspect(resolve, listing, isThorough));
  }

  /** What a start finds if the process dies now. Throws if the log is shorter than confirmed. */
  async nextStart(): Promise<'whole' | 'refused'> {
    let log: Log;
    try {
      log = await StorageBench.after(this.disk.copy()).open();
      log.holdToMembership(1, MEMBERSHIP);
    } catch (error) {
      assert.match((error as { code: string }).code, /CORRUPT_DATA|DATA_MISSING/);
      return 'refused';
    }
    const { acceptedIdx, snapshotIdx } = log.state();
    assert.ok(acceptedIdx >= this.confirmedCount, 'the log is shorter');
    const names = Array.from({ length: acceptedIdx - snapshotIdx }, (_, i) => `${snapshotIdx + i}`);
    assert.deepEqual(texts(log.entries(snapshotIdx, acceptedIdx)), names);
    // The kept log may have gaps, but never a wrong entry.
    await readKeptEntries(log);
    // The replica verifies the snapshot when it loads it.
    const snapshot = await readSnapshot(log.snapshots, snapshotIdx);
    return Buffer.concat(snapshotChunks(snapshotIdx)).equals(snapshot) ? 'whole' : 'refused';
  }

  #use(log: Log): void {
    this.log = log;
    this.#clock = new ClockFile(this.disk, '/data', this.bench.options.ports.logger!);
    const anchor = this.#clock.load();
    assert.equal(anchor?.reading.logMs, anchor?.host.uptimeMs, 'the anchor was never saved');
    const appliedIdx = (): number => this.confirmedCount;
    undoFilesOf(log.keptLog).attach({
      appliedIdx,
      forgottenIdx: () => 0,
      wallMs: () => 1_000 * appliedIdx(),
    });
    log.holdToMembership(1, MEMBERSHIP);
    if (this.maxHandles > 0) log.repair.watch(this.maxHandles, () => this.snapshotCheckCount++);
  }

  async #until(isReached: () => boolean): Promise<void> {
    const { log } = this;
    while (!isReached() && (log.failure ?? log.repair.obstacle) === undefined) await yieldLoop();
  }
}

const MEMBERSHIP = { configurationId: 1, members: [1], readQuorumSize: 1, writeQuorumSize: 1 };

/** The loss of these files may cost an undo or prolong a TTL, but never prevents a start. */
export const OPTIONAL_TARGETS = {
  'a kept segment': (run) => run.named('.kept').at(-1)!,
  'a kept snapshot': (run) => run.named('.snap').at(-2)!,
  CLOCK: () => '/data/CLOCK',
  FLUSHES: () => '/data/FLUSHES',
} satisfies Record<string, (run: RunningLog) => string>;

export const TARGETS = {
  ...OPTIONAL_TARGETS,
  'the first segment': (run) => run.segments[0]!,
  'the last segment': (run) => run.tail,
  'the spare segment': () => '/data/log/next.tmp',
  'the snapshot': (run) => run.named('.snap').at(-1)!,
  LOCK: () => '/data/LOCK',
  IDENTITY: () => '/data/IDENTITY',
  'members.json': () => '/data/members.json',
  'log/': () => '/data/log',
  'snap/': () => '/data/snap',
  'the data directory': () => '/data',
} satisfies Record<string, (run: RunningLog) => string>;

/** Each accident has two steps, between which the log goes on. It returns the second. */
export const ACCIDENTS = {
  deleted: (disk, path) => () => disk.delete(path),
  replaced: (disk, path) => {
    const copy = disk.take(path);
    return () => disk.replace(copy);
  },
  'exchanged for a copy': (disk, path) => {
    const copy = disk.take(path);
    return () => {
      disk.delete(path);
      disk.overwrite(copy);
    };
  },
  overwritten: (disk, path) => {
    const copy = disk.take(path);
    return () => disk.overwrite(copy);
  },
  'moved back': (disk, path) => {
    disk.rename(path, '/away');
    return () => {
      disk.delete(path);
      disk.rename('/away', path);
    };
  },
  truncated: (disk, path, prng) => () => {
    for (const [file, bytes] of disk.take(path))
      if (bytes) disk.setBytes(file, bytes.slice(0, prng.pick([0, prng.int(0, bytes.length)])));
  },
} satisfies Record<string, (disk: InodeDisk, path: string, prng: Prng) => () => void>;

export interface Story {
  readonly target: keyof typeof TARGETS;
  readonly accident: keyof typeof ACCIDENTS;
  readonly seed: number;
  /** For the control: no check runs after the accident, and the process is killed. */
  readonly isUnchecked?: boolean;
}

/** Repeats an accident between writes, checks, trims and clean restarts. */
export async function runStory({
  target,
  accident,
  seed,
  isUnchecked = false,
}: Story): Promise<'whole' | 'refused'> {
  const prng = new Prng(`${target} ${accident} ${seed}`);
  const run = await new RunningLog().create();
  const isOptional = target in OPTIONAL_TARGETS;
  const goOn = async (): Promise<void> => {
    if (isOptional) await run.writeOptionalFiles();
    await run.append(prng.pick([0, 1, 3, 20]));
    if (prng.chance(0.5)) {
      await run.inspect();
      await run.nextStart();
    }
    await run.append(prng.int(0, 2));
  };
  for (let round = 0; round < 3; round++) {
    await goOn();
    const path = TARGETS[target](run);
    assert.ok(!isOptional || run.disk.status(path), 'the target does not exist');
    const complete = ACCIDENTS[accident](run.disk, path, prng);
    await goOn();
    const canTrim = run.log.failure === undefined && run.disk.status('/data') !== undefined;
    if (prng.chance(0.3) && canTrim) await run.compact(run.confirmedCount);
    const inFlight = run.append(prng.int(0, 1));
    complete();
    await inFlight;
    if (isUnchecked) return await run.nextStart();
    // The log would write some optional files again, so that no start saw the accident.
    if (!isOptional || round !== seed % 3) await goOn();
    await run.log.close().catch(() => undefined);
    if (isOptional) assert.ifError(run.log.failure);
    if ((await run.nextStart()) === 'refused') {
      const isSegment = target.endsWith('segment') || target === 'log/';
      assert.ok(!isSegment || run.log.failure !== undefined, 'the log has not noticed the damage');
      return 'refused';
    }
    await run.open();
    await run.append();
  }
  return 'whole';
}
