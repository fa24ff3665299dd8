/**
 * Hosts of `omnikv run --members` whose data gets damaged, around the real decisions (M23 to M27, M32).
 *
 * Each answer, redemption and change to a disk is a step of its own, so a host can be killed between
 * any two, and can act on stale answers. The log is modelled by its length: an entry is decided when
 * a majority of running members has it, and a minority may lag. The checks use only what the model
 * knows, and never what a decision has claimed.
 */

import assert from 'node:assert/strict';

import {
  answerToDamaged,
  answerWhileDamaged,
  answerWithData,
  answerWithoutData,
  isRepeatedDamage,
  nextStep,
  nextStepWhileDamaged,
  nextStepWhileWithdrawn,
  planRelease,
  wait,
  whyNotReplaced,
  type Answer,
  type DamageAnswer,
  type DamagedNode,
} from '../../src/features/hosts/founding/index.ts';
import type { RosterNode } from '../../src/core/store/kv/model/access.ts';
import { admitByAddress } from '../../src/features/hosts/access/founding-admission.ts';
import { Prng } from '../../src/lab/simulator/base/prng.ts';

export const DAY_MS = 86_400_000;

interface Data {
  readonly clusterId: string;
  readonly pid: number;
  isDamaged: boolean;
  markedAtMs?: number;
  isDeleted?: boolean;
}

interface Cluster {
  readonly id: string;
  members: readonly number[];
  nodes: (RosterNode & { readonly address: string; readonly replaces?: number | undefined })[];
  lastPid: number;
  length: number;
  /** How much of the log each node has stored. */
  readonly stored: Map<number, number>;
}

interface Host {
  readonly address: string;
  /** The node that `config/cluster.toml` names. */
  data: Data | undefined;
  copies: Data[];
  hasSpace: boolean;
  /** Yields the name of the step that it has finished. Undefined while the host is down. */
  process: Generator<string, void> | undefined;
  step: string;
  isInstalling: boolean;
  /** Why the last process has exited by itself. */
  exit: string | undefined;
}

export class DamageModel {
  readonly hosts: readonly Host[];
  readonly clusters: Cluster[] = [];
  /** The steps after which a host was killed. */
  readonly killedAfter = new Set<string>();
  readonly prng: Prng;
  nowMs = 0;
  /** A control replaces this decision. */
  nextStepWhileWithdrawn = nextStepWhileWithdrawn;
  readonly #list: readonly string[];

  constructor(seed: string, size = 3) {
    this.prng = new Prng(seed);
    this.#list = Array.from({ length: size }, (_, at) => `db${at + 1}`);
    this.hosts = this.#list.map((address) => {
      const down = { process: undefined, step: '', isInstalling: false, exit: undefined };
      return { address, data: undefined, copies: [], hasSpace: this.prng.chance(0.5), ...down };
    });
    this.restore(this.hosts);
    this.run(30);
  }

  /** Creates a cluster with the same addresses and ids on these hosts. It lacks the old log. */
  restore(hosts: readonly Host[]): void {
    const nodes = this.#list.map((address, at) => {
      return { pid: at + 1, address, standing: 'member' } as const;
    });
    const [id, members] = [`cluster${this.clusters.length}`, nodes.map(({ pid }) => pid)];
    this.clusters.push({ id, members, nodes, lastPid: nodes.length, length: 0, stored: new Map() });
    for (const host of hosts) {
      this.kill(host);
      if (host.data !== undefined) host.copies.push(host.data);
      host.data = { clusterId: id, pid: this.hosts.indexOf(host) + 1, isDamaged: false };
    }
  }

  damage(host: Host): void {
    this.kill(host);
    if (host.data !== undefined) host.data.isDamaged = true;
  }

  /** The process goes on, and its memory may now be the last copy of a write. */
  damageWhileRunning({ data }: Host): void {
    if (data !== undefined) data.isDamaged = true;
  }

  loseDisk(host: Host): void {
    this.kill(host);
    [host.data, host.copies] = [undefined, []];
  }

  /** Has the effect of `member remove` and of `member abandon`. */
  remove({ data }: Host): void {
    const cluster = this.#cluster(data!.clusterId);
    cluster.members = cluster.members.filter((pid) => pid !== data!.pid);
    cluster.nodes = cluster.nodes.filter(({ pid }) => pid !== data!.pid);
  }

  kill(host: Host): void {
    if (host.process !== undefined) this.killedAfter.add(host.step);
    [host.process, host.isInstalling, host.step] = [undefined, false, ''];
  }

  /** Runs random steps under a load of writes. `killChance` applies after each step of a host. */
  run(stepCount: number, killChance = 0): void {
    for (let count = 0; count < stepCount; count++) {
      const host = this.prng.pick(this.hosts);
      this.step(host);
      if (this.prng.chance(killChance)) this.kill(host);
      const cluster = this.prng.pick(this.clusters);
      if (this.prng.chance(0.3)) this.#append(cluster);
      if (this.prng.chance(0.3)) this.#admit(cluster);
    }
  }

  /** A supervisor starts a process again, whatever its exit status. */
  step(host: Host): void {
    host.process ??= this.#main(host);
    const { done, value } = host.process.next();
    if (done === true) [host.process, host.step] = [undefined, ''];
    else host.step = value;
  }

  /** Whether the hosts are exactly the members of the newest cluster, and all have usable data. */
  get isHealthy(): boolean {
    const { id, members } = this.clusters.at(-1)!;
    const isMember = ({ data }: Host): boolean =>
      data?.clusterId === id && !data.isDamaged && members.includes(data.pid);
    return members.length === this.hosts.length && this.hosts.every(isMember);
  }

  *#main(host: Host): Generator<string, void> {
    const { data } = host;
    host.exit = undefined;
    if (data === undefined) yield* this.#joinAsEmpty(host);
    else if (data.isDeleted === true && data.markedAtMs === undefined) host.exit = 'data missing';
    else if (data.isDamaged) host.exit = yield* this.#replace(host, data);
    if (host.exit !== undefined) return;
    const { clusterId, pid } = host.data!;
    const cluster = this.#cluster(clusterId);
    while (cluster.members.includes(pid) || pid > Math.max(...cluster.members)) {
      if (host.data!.isDamaged) return yield* this.#giveUpMemory(host, host.data!);
      yield 'running';
    }
    // A node with a higher id has entered first, so this one joins again (M5).
    host.data = undefined;
  }

  /** Returns when the process ends. The next one finds the damage or the mark. */
  *#giveUpMemory(host: Host, data: Data): Generator<string, void> {
    const own = { clusterId: data.clusterId, pid: data.pid, address: host.address };
    const cluster = this.#cluster(data.clusterId);
    const isRepeated = isRepeatedDamage(own, markedCopies(host), this.nowMs);
    while (!this.#append(cluster)) yield 'probed';
    yield 'withdrawn';
    const known = { memberAddresses: this.#list, isRepeated };
    for (;;) {
      const answers = new Map<string, DamageAnswer>();
      for (const other of this.#others(host)) {
        answers.set(other.address, this.#answerDamaged(other, own));
        yield 'asked while withdrawn';
      }
      const step = this.nextStepWhileWithdrawn(own, answers, known);
      if (step.kind === 'end') {
        assert.ok(!cluster.members.includes(data.pid), 'M32: a member gives up its memory');
        return;
      }
      const welcome = step.kind === 'join' ? this.#redeem(host, step.invitation) : undefined;
      if (welcome === undefined) continue;
      const { isCovered } = this.#evidenceFor(data, welcome.clusterId);
      yield 'redeemed while withdrawn';
      if (whyNotReplaced(own, welcome) !== undefined) continue;
      assert.ok(isCovered && !isRepeated, 'M32: the memory is given up too early');
      data.markedAtMs = this.nowMs;
      return;
    }
  }

  *#replace(host: Host, data: Data): Generator<string, string | undefined> {
    const own = { clusterId: data.clusterId, pid: data.pid, address: host.address };
    if (isRepeatedDamage(own, markedCopies(host), this.nowMs)) return 'repeated damage';
    for (;;) {
      const answers = new Map<string, DamageAnswer>();
      for (const other of this.#others(host)) {
        answers.set(other.address, this.#answerDamaged(other, own));
        yield 'asked';
      }
      const step = nextStepWhileDamaged(answers);
      if (step.kind === 'stop') return step.reason;
      const welcome = step.kind === 'join' ? this.#redeem(host, step.invitation) : undefined;
      if (welcome === undefined) continue;
      const evidence = this.#evidenceFor(data, welcome.clusterId);
      yield 'redeemed';
      const reason = whyNotReplaced(own, welcome);
      if (reason !== undefined) return reason;
      assert.ok(evidence.isCovered, 'M24: the last copy of a write is given up');
      assert.ok(evidence.isMember, 'M25: a node that is not a member replaces itself');
      yield* this.#release(host, own, data);
      host.copies.push(data);
      host.data = undefined;
      yield 'moved';
      host.data = { clusterId: welcome.clusterId, pid: welcome.pid, isDamaged: false };
      return undefined;
    }
  }

  *#release(host: Host, own: DamagedNode, data: Data): Generator<string, void> {
    const isRecent = ({ clusterId, markedAtMs = -Infinity }: Data): boolean =>
      clusterId === data.clusterId && this.nowMs - markedAtMs < DAY_MS;
    assert.ok(!host.copies.some(isRecent), 'M27: a host replaces itself twice in a day');
    for (const step of planRelease(own, markedCopies(host))) {
      if (step.kind === 'deleteCopy') {
        const { copy } = step;
        assert.equal(copy.clusterId, data.clusterId, 'M26: data of another cluster is deleted');
        host.copies = host.copies.filter((each) => each !== copy.data);
      } else if (step.kind === 'mark') data.markedAtMs = this.nowMs;
      else if (!host.hasSpace) data.isDeleted = true;
      yield step.kind;
    }
  }

  /** What the other nodes hold at the moment of a redemption. */
  #evidenceFor({ clusterId, pid }: Data, redeemedIn: string) {
    const { members, stored } = this.#cluster(clusterId);
    const holders = members.filter((member) => {
      return member !== pid && (stored.get(member) ?? 0) >= (stored.get(pid) ?? 0);
    });
    const isCovered = redeemedIn === clusterId && 2 * holders.length > members.length;
    return { isCovered, isMember: members.includes(pid) };
  }

  *#joinAsEmpty(host: Host): Generator<string, void> {
    while (host.data === undefined) {
      const answers = new Map<string, Answer>();
      for (const other of this.#others(host)) {
        answers.set(other.address, this.#answerEmpty(other, host.address));
        yield 'asked as an empty node';
      }
      const step = nextStep(this.#withoutData(host), answers);
      if (step.kind === 'found') {
        const remains = this.hosts.flatMap(({ data, copies }) => [data ?? [], copies].flat());
        assert.ok(!remains.some((each) => each.isDamaged), 'M23: a cluster hides damaged data');
        this.restore([]);
        host.data = { clusterId: this.clusters.at(-1)!.id, pid: 1, isDamaged: false };
      }
      const welcome = step.kind === 'join' ? this.#redeem(host, step.invitation) : undefined;
      if (welcome === undefined) continue;
      host.isInstalling = true;
      yield 'redeemed as an empty node';
      host.data = { clusterId: welcome.clusterId, pid: welcome.pid, isDamaged: false };
      host.isInstalling = false;
    }
  }

  #withoutData(host: Host) {
    const damagedCopy = markedCopies(host).length > 0 ? 'data.old' : undefined;
    const { address, isInstalling } = host;
    return { address, members: this.#list, damagedCopy, isInstalling };
  }

  #answerEmpty(host: Host, asker: string): Answer {
    const { process, data } = host;
    if (process === undefined) return wait('down');
    const question = { address: asker, members: this.#list };
    if (data === undefined) return answerWithoutData(this.#withoutData(host), question);
    if (data.isDamaged) return answerWhileDamaged();
    const cluster = this.#cluster(data.clusterId);
    const same = cluster.nodes.find((node) => node.address === asker && node.standing === 'member');
    const namesake = same && { pid: same.pid, isReachable: this.#isRunning(cluster, same.pid) };
    const answer = answerWithData({ isMember: cluster.members.includes(data.pid), namesake });
    if (answer.kind !== 'invite') return answer;
    return this.#append(cluster) ? invitation(cluster, answer.replaces) : wait('no quorum');
  }

  #answerDamaged({ process, data }: Host, damaged: DamagedNode): DamageAnswer {
    const later = { kind: 'wait', text: 'no node runs' } as const;
    if (process === undefined || data === undefined || data.isDamaged) return later;
    const cluster = this.#cluster(data.clusterId);
    // A node that lags still counts a removed member.
    const members = [...cluster.members, ...(this.prng.chance(0.3) ? [damaged.pid] : [])];
    const answer = answerToDamaged(damaged, {
      clusterId: cluster.id,
      members: cluster.members.includes(data.pid) ? members : [],
      roster: this.#quorumOf(cluster) === undefined ? 'no quorum' : cluster,
      isReachable: this.#isRunning(cluster, damaged.pid),
    });
    if (answer.kind !== 'invite') return answer;
    return this.#append(cluster) ? invitation(cluster, damaged.pid) : later;
  }

  #redeem({ address }: Host, text: string) {
    const [clusterId, replaces] = JSON.parse(text) as [string, number | null];
    const cluster = this.#cluster(clusterId);
    if (!this.#append(cluster)) return undefined;
    const roster = { idx: cluster.length, lastPid: cluster.lastPid, nodes: cluster.nodes };
    const [pid, offer] = [
      ++cluster.lastPid,
      { role: 'node', replaces: replaces ?? undefined } as const,
    ];
    cluster.nodes = [
      ...cluster.nodes,
      { pid, address, standing: 'invited', replaces: offer.replaces },
    ];
    return { clusterId, offer, roster, pid };
  }

  #admit(cluster: Cluster): void {
    const { members, nodes } = cluster;
    const lastPid = Math.max(...members);
    const candidates = nodes
      .filter(({ pid }) => pid > lastPid && this.#isRunning(cluster, pid))
      .map(({ pid, address, replaces }) => ({ pid, address, replaces, hasCaughtUp: true }));
    if (candidates.length === 0 || !this.#append(cluster)) return;
    const next = admitByAddress(this.#list)({ members, lastPid, nodes, candidates });
    if (next === undefined) return;
    for (const { pid } of candidates) cluster.stored.set(pid, cluster.length);
    cluster.members = next;
    cluster.nodes = nodes
      .filter(({ pid }) => next.includes(pid) || pid > Math.max(...next))
      .map((node) => (next.includes(node.pid) ? { ...node, standing: 'member' } : node));
  }

  /** Decides one more entry on a bare majority, if one runs. */
  #append(cluster: Cluster): boolean {
    const quorum = this.#quorumOf(cluster);
    if (quorum === undefined) return false;
    cluster.length++;
    for (const pid of quorum) cluster.stored.set(pid, cluster.length);
    return true;
  }

  #quorumOf(cluster: Cluster): readonly number[] | undefined {
    const size = Math.floor(cluster.members.length / 2) + 1;
    const running = cluster.members.filter((pid) => this.#isRunning(cluster, pid));
    return running.length < size ? undefined : this.prng.shuffle(running).slice(0, size);
  }

  #isRunning({ id }: Cluster, pid: number): boolean {
    return this.hosts.some(({ step, data }) => {
      return step === 'running' && data?.clusterId === id && data.pid === pid && !data.isDamaged;
    });
  }

  #others(host: Host): readonly Host[] {
    return this.hosts.filter((other) => other !== host);
  }

  #cluster(id: string): Cluster {
    return this.clusters.find((cluster) => cluster.id === id)!;
  }
}

function invitation({ id }: Cluster, replaces: number | undefined) {
  return { kind: 'invited', text: JSON.stringify([id, replaces]) } as const;
}

function markedCopies({ data, copies }: Host) {
  return [...copies, ...(data === undefined ? [] : [data])].flatMap((each) => {
    const { clusterId, pid, markedAtMs } = each;
    return markedAtMs === undefined ? [] : [{ clusterId, pid, atMs: markedAtMs, data: each }];
  });
}

/** Mixes damage with kills, lost disks, removals, restores and the passing of days. */
export function runMixedFaults(seed: string): DamageModel {
  const model = new DamageModel(seed, seed.endsWith('0') ? 5 : 3);
  const { prng, hosts } = model;
  for (let round = 0; round < 10; round++) {
    const host = prng.pick(hosts);
    const draw = prng.fraction();
    if (draw < 0.5) model.damage(host);
    else if (draw < 0.6) for (const other of hosts) if (other !== host) model.loseDisk(other);
    if (draw >= 0.6 && draw < 0.75) model.restore(hosts.filter(({ data }) => !data?.isDamaged));
    if (draw >= 0.75) model.nowMs += DAY_MS;
    const { id, members } = model.clusters.at(-1)!;
    const isRemovable = host.data?.clusterId === id && members.length === hosts.length;
    if (draw < 0.08 && isRemovable) model.remove(host);
    model.run(prng.int(1, 150), prng.pick([0, 0.05, 0.2]));
  }
  return model;
}
