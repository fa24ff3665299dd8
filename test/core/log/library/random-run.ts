/** One seeded history of the public class, with loss, reordering, crashes and changes of members. */

import assert from 'node:assert/strict';

import {
  encodeMessage,
  jsonCodec,
  MemoryStorage,
  MessageReader,
  OmnikvError,
  type Configuration,
} from '../../../../src/index.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { CrashingStorage } from './crashing-storage.ts';
import { Programs, type Program, type Sent } from './programs.ts';

const FAULTY_TICKS = 1_500;
const MAX_TICKS = 5_000;
const codec = jsonCodec();
const SERIALISERS: ((message: Sent) => Sent)[] = [
  (message) => message,
  (message) => JSON.parse(JSON.stringify(message)),
  (message) => new MessageReader(codec).push(encodeMessage(message, codec))[0]!,
];

function attempt(call: () => void) {
  try {
    call();
  } catch (error) {
    const isRefusal =
      error instanceof OmnikvError && /QUORUM|LEADER|BEHIND|RECONFIGURING|ID_USED/.test(error.code);
    if (!isRefusal) throw error;
  }
}

export class RandomRun {
  readonly counts = { crashes: 0, changes: 0, installations: 0, trims: 0 };
  readonly cluster: Programs;
  readonly #prng: Prng;
  readonly #isTrimming: boolean;
  readonly #isInMemory: boolean;
  readonly #loops = new Map<Program, ReturnType<Program['take']>>();
  readonly #configurations: Configuration[] = [];
  #members: readonly number[] = [1, 2, 3];
  #lastPid = 0;
  #joiner: number | undefined;
  #cut: number[] = [];

  constructor(seed: number) {
    const prng = (this.#prng = new Prng(seed));
    this.#isTrimming = seed % 3 === 0;
    this.#isInMemory = prng.chance(0.2);
    this.cluster = new Programs({
      everyEntries: this.#isTrimming ? undefined : prng.pick([5, 30]),
      paddingBytes: prng.chance(0.15) ? 100_000 : 0,
    });
    this.cluster.serialise = prng.pick(SERIALISERS);
    const loss = prng.pick([0, 0.05, 0.2]);
    const delay = () => prng.int(0, this.#isFaulty && prng.chance(0.03) ? 200 : 2);
    this.cluster.route = ({ from, to }) => {
      const isCut = this.#cut.includes(from) && this.#cut.includes(to);
      if (this.#isFaulty && (isCut || prng.chance(loss))) return [];
      return prng.chance(0.03) ? [delay(), delay()] : [delay()];
    };
  }

  get #isFaulty() {
    return this.cluster.now < FAULTY_TICKS;
  }

  async run() {
    const { cluster } = this;
    while (this.#lastPid < 3) this.#create();
    while (this.#isFaulty) await this.#tick();
    // Without faults, every member must apply new entries and discard the old ones.
    const { length } = cluster.log;
    const isDone = (pid: number) => {
      const { state, server } = cluster.at(pid);
      return state.idx > length + 30 && (pid === this.#joiner || server.getCompactedIdx() > length);
    };
    while (!this.#members.every(isDone) || (this.#joiner && !isDone(this.#joiner))) {
      assert(cluster.now < MAX_TICKS, 'all members catch up');
      await this.#tick();
    }
    for (const program of cluster.running) this.counts.installations += program.installCount;
  }

  #create() {
    const pid = ++this.#lastPid;
    const storage = this.#isInMemory ? new MemoryStorage() : new CrashingStorage();
    this.cluster.start(pid, {
      storage,
      config: { peers: this.#members.filter((peer) => peer !== pid) },
    });
    return pid;
  }

  async #tick() {
    const [cluster, prng] = [this.cluster, this.#prng];
    if (cluster.now % 100 === 0)
      this.#cut = prng.chance(0.4) ? prng.shuffle(this.#members).slice(0, 2) : [];
    if (this.#isFaulty && !this.#joiner && this.#lastPid < 6 && prng.chance(0.004))
      this.#joiner = this.#create();
    for (let pid = 1; pid <= this.#lastPid; pid++) {
      const program = cluster.at(pid);
      if (!cluster.running.has(program)) {
        if (!this.#isFaulty || prng.chance(0.015)) cluster.restart(pid);
      } else if (this.#isFaulty && prng.chance(0.003)) {
        cluster.kill(pid);
        this.counts.crashes += 1;
        this.counts.installations += program.installCount;
      } else this.#step(program);
    }
    cluster.deliver();
    await Promise.resolve();
  }

  #step(program: Program) {
    const [cluster, prng] = [this.cluster, this.#prng];
    const { server, disk } = program;
    server.tick();
    // In the pauses, no further entry carries the decided index to the disk.
    if (cluster.now % 300 < 200 && prng.chance(0.15))
      attempt(() => server.append(cluster.nextEntry()));
    if (!this.#isInMemory && prng.chance(0.6)) server.durable(disk.sync());
    if (!this.#isInMemory && prng.chance(0.2)) disk.finishCall();
    if (prng.chance(0.5)) this.#read(program);
    if (this.#isTrimming && program.state.idx > 0 && prng.chance(0.1))
      attempt(() => this.#trim(program));
    this.#checkConfiguration(program);
    if (
      this.#isFaulty &&
      this.#joiner &&
      server.getCurrentLeader()?.isReady &&
      program.state.idx > 0 &&
      prng.chance(0.1)
    ) {
      const removed = prng.pick([...this.#members, 0]);
      const members = [...this.#members.filter((pid) => pid !== removed), this.#joiner];
      attempt(() => server.reconfigure({ members }));
    }
    cluster.send(program);
  }

  /** Sometimes the loop stays open, as with an `await`, and sometimes the program breaks it off. */
  #read(program: Program) {
    const loop = this.#loops.get(program) ?? program.take();
    this.#loops.delete(program);
    for (let next = loop.next(); !next.done; next = loop.next()) {
      program.apply(next.value);
      if (program.pid <= 3 && this.#members.includes(program.pid))
        assert(program.gapIdx <= program.startIdx, 'a first member never misses an entry');
      if (this.#prng.chance(0.05)) loop.return();
      else if (this.#prng.chance(0.05)) return void this.#loops.set(program, loop);
    }
  }

  #trim({ server, pid }: Program) {
    const before = server.trim(0);
    // A program that retains its latest entries also trims within earlier configurations.
    const idx = server.trim(pid % 2 === 0 ? Math.max(0, server.getDecidedIdx() - 20) : undefined);
    if (idx === before) return;
    this.counts.trims += 1;
    for (const member of server.getConfiguration()!.members) {
      const { storage, disk } = this.cluster.at(member);
      const { decidedIdx } = (this.#isInMemory ? storage : disk.durable).state();
      assert(member === pid || decidedIdx >= idx, "a trim stays within every member's disk");
    }
  }

  #checkConfiguration({ server }: Program) {
    const configuration = server.getConfiguration();
    if (configuration === undefined) return;
    const { configurationId, members, sinceIdx } = configuration;
    if (sinceIdx > 0 && configurationId >= this.#configurations.length) {
      this.counts.changes += 1;
      this.#members = members;
      if (members.includes(this.#joiner!)) this.#joiner = undefined;
    }
    const known = (this.#configurations[configurationId] ??= configuration);
    assert(
      known.sinceIdx === sinceIdx && known.members.join() === members.join(),
      'servers agree on the members',
    );
    const endIdx = this.#configurations[configurationId + 1]?.sinceIdx ?? Infinity;
    assert(server.getDecidedIdx() < endIdx, 'a server has entered the configuration of its log');
    assert(server.getDecidedIdx() >= sinceIdx, 'a server has the log before its configuration');
  }
}
