/**
 * A seeded model of rotations of the authority. It runs the real state machine of the access state
 * and the real code of the nodes, with one agreed log that each node applies at its own pace.
 *
 * Processes die and hosts lose power between any two file operations. Calls fail, are delayed, or
 * lose their result. Nodes join, share a directory and leave, and the admin takes any step at any
 * time. After the faults end, one more rotation must finish.
 */

import { fail } from 'node:assert';
import { setImmediate as settled } from 'node:timers/promises';

import {
  afterStopSign,
  executeAccess,
} from '../../../../src/core/store/kv/execute/execute-access.ts';
import { AssertionError } from '../../../../src/core/base/assert.ts';
import { NO_ACCESS, type Offer } from '../../../../src/core/store/kv/model/access.ts';
import { trustedIn } from '../../../../src/core/store/kv/model/authority.ts';
import type { AccessChange } from '../../../../src/core/store/kv/operations/access.ts';
import type { AuthorityStep } from '../../../../src/core/store/kv/operations/authority.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { checkClient, ModelChecks, type ModelClient } from './model-checks.ts';
import { ModelHost } from './model-host.ts';
import {
  authorityNumber,
  authorityOfKey,
  CLUSTER_ID,
  keyOf,
  LAYOUT,
  ModelNode,
  type Surroundings,
} from './model-node.ts';

const FAULTY_STEPS = 1_200;
const MAX_CALM_STEPS = 20_000;
const MAX_NODES = 4;
const MAX_CLIENTS = 2;
const FIRST = authorityNumber(1);

/** Throws if an invariant is broken. Resolves to how often each notable event has happened. */
export async function runRotations(seed: number): Promise<Readonly<Record<string, number>>> {
  const world = new ModelWorld(seed);
  await world.run().catch((error: unknown) => {
    if (error instanceof Error) error.message = `seed ${seed}: ${error.message}`;
    throw error;
  });
  return world.counts;
}

class ModelWorld implements Surroundings {
  readonly log = [NO_ACCESS];
  readonly counts: Record<string, number> = {};
  readonly #random: Prng;
  readonly #checks = new ModelChecks();
  readonly #tasks: (() => void)[] = [];
  #nodes: ModelNode[] = [];
  readonly #clients = new Map<number, ModelClient>();
  #configuration = {
    configurationId: 1,
    sinceIdx: 0,
    members: [] as readonly number[],
    lastPid: 0,
    readQuorumSize: 1,
    writeQuorumSize: 1,
  };
  #authorityCount = 1;
  #isCalm = false;
  #failure: AssertionError | undefined;

  constructor(seed: number) {
    this.#random = new Prng(seed);
    const members = Array.from({ length: this.#random.int(1, 3) }, (_, at) => at + 1);
    this.#configuration = { ...this.#configuration, members, lastPid: members.length };
    this.#append({ kind: 'roster', members });
    for (const pid of members) {
      const shared = this.#random.chance(0.3) ? this.#nodes[0]?.host : undefined;
      this.#addNode(pid, shared ?? newHost(keyOf(FIRST), FIRST.certificate));
    }
  }

  get #state() {
    return this.log.at(-1)!;
  }

  async run(): Promise<void> {
    for (let step = 0; step < FAULTY_STEPS; step++) await this.#step();
    this.#isCalm = true;
    const target = (this.counts.finish ?? 0) + 1;
    for (let step = 0; (this.counts.finish ?? 0) < target; step++) {
      if (step === MAX_CALM_STEPS)
        fail(`no progress: ${this.#nodes.map((node) => node.process?.keeper.problem).join()}`);
      await this.#step();
    }
  }

  later<Result>(work: () => Result, mayFail = false): Promise<Result> {
    return new Promise((resolve, reject) => {
      const fails = (): boolean => mayFail && !this.#isCalm && this.#random.chance(0.08);
      const task = (): void => {
        // The caller gives up, and its request may still arrive much later.
        const isLate = fails();
        if (isLate) reject(new Error('timed out'));
        if (isLate && this.#random.chance(0.5)) return;
        if (isLate) void this.#muchLater(work).catch(() => undefined);
        else {
          new Promise<Result>((done) => done(work())).then(resolve, (error: Error) => {
            // A failed assertion would end the node's process, so it ends the run.
            if (error instanceof AssertionError) this.#failure ??= error;
            else reject(error);
          });
        }
      };
      this.#tasks.push(task);
    });
  }

  beforeChange(node: ModelNode): void {
    if (this.#isCalm || !this.#random.chance(0.02)) return;
    this.#count('faultInFiles');
    if (this.#random.chance(0.8)) this.#crash(node);
    throw new Error('the disk or the process has failed');
  }

  keyFrom(pid: number, caller: ModelNode, id: string): string | undefined {
    const keys = this.#nodes.find((node) => node.pid === pid)?.process?.keys;
    const { issuer } = caller.stored;
    return keys?.handle(id, {
      identity: { clusterId: CLUSTER_ID, role: 'node', pid: caller.pid, serial: 0, issuer },
    });
  }

  propose(step: AuthorityStep): boolean {
    const isTaken = this.#append({ kind: 'authority', step }).kind !== 'accessDenied';
    if (isTaken) this.#count(step.kind);
    return isTaken;
  }

  async #muchLater<Result>(work: () => Result): Promise<Result> {
    const delays = this.#isCalm ? 0 : this.#random.pick([0, 0, 5, 40]);
    for (let left = delays; left > 0; left--) await this.later(() => undefined);
    return await this.later(work);
  }

  async #step(): Promise<void> {
    const random = this.#random;
    const node = random.pick(this.#nodes);
    const draw = random.fraction();
    if (draw < 0.6) this.#tasks.splice(random.int(0, this.#tasks.length - 1), 1)[0]?.();
    else if (draw < 0.78) this.#advance(node);
    else if (draw < 0.9) this.#takeStep(node);
    else if (draw < 0.96) this.#renew();
    else if (!this.#isCalm) this.#disturb(node);
    await settled();
    if (this.#failure !== undefined) throw this.#failure;
    this.#checks.check(this.#state, this.#nodes);
    for (const client of this.#clients.values()) checkClient(this.#state, client);
  }

  #advance(node: ModelNode): void {
    const lastIdx = this.log.length - 1;
    if (node.process === undefined) node.start();
    else
      node.applyUpTo(
        this.#random.chance(0.6) ? lastIdx : this.#random.int(node.appliedIdx, lastIdx),
      );
  }

  #disturb(node: ModelNode): void {
    const actions = [
      () => this.#crash(node),
      () => this.#invite(node, { role: 'node', replaces: undefined }),
      () => this.#invite(node, { role: 'reader', name: `c${this.log.length}`, prefix: '' }),
      () => this.#addBeside(node),
      () => this.#admit(node),
      () => this.#admit(node),
      () => this.#remove(node),
      () => this.#remove(node),
    ];
    this.#random.pick(actions)();
  }

  #crash(node: ModelNode): void {
    const isPowerCut = this.#random.chance(0.5);
    const victims = isPowerCut ? this.#nodes.filter(({ host }) => host === node.host) : [node];
    for (const victim of victims) {
      victim.kill();
      // A restarted node may have applied less than before (P6).
      victim.appliedIdx = this.#random.int(0, victim.appliedIdx);
    }
    if (isPowerCut) node.host.cutPower(this.#random);
  }

  /** The admin may try any step in any phase, because only the log enforces their order. */
  #takeStep(node: ModelNode): void {
    const phaseIdx = this.#state.authority?.phase?.idx ?? 0;
    const draw = this.#random.fraction();
    const isOpen = this.#state.authority?.rotation !== undefined;
    if (draw < (isOpen ? 0.04 : 1)) this.#rotate(node, phaseIdx);
    else if (draw < 0.5) this.propose({ kind: 'switch', phaseIdx, isForced: false });
    else if (draw < 0.9 || this.#isCalm) this.propose({ kind: 'finish', phaseIdx });
    else this.propose({ kind: 'back', phaseIdx });
  }

  #rotate({ process }: ModelNode, phaseIdx: number): void {
    if (process === undefined) return;
    const current = this.#state.authority?.phase?.current ?? FIRST;
    const next = authorityNumber(++this.#authorityCount);
    const step = { kind: 'rotate', phaseIdx, current, next, nowMs: 0 } as const;
    void this.later(() => process.directory.storeKey(keyOf(next), phaseIdx))
      .then(() => this.later(() => this.propose(step), true))
      .catch(() => undefined);
  }

  #renew(): void {
    const { phase } = this.#state.authority ?? {};
    if (phase?.next === undefined || this.#clients.size === 0) return;
    const { serial, issuer } = this.#random.pick([...this.#clients.values()]);
    const about = { nextId: phase.next.id, serial };
    if (issuer === phase.next.name) this.propose({ kind: 'renewed', ...about });
    else if (this.propose({ kind: 'issue', ...about, keyHash: FIRST.id })) {
      const trusted = trustedIn(phase).map(({ name }) => name);
      this.#clients.set(serial, { serial, issuer: phase.next.name, trusted });
    }
  }

  /** The node redeems with the key that it had when the caller arrived, and may lag behind. */
  #invite({ host }: ModelNode, offer: Offer): void {
    const key = host.read(LAYOUT.authorityKeyFile)!;
    const { id: authorityId, name, certificate } = authorityOfKey(key);
    void this.#muchLater(() => {
      const isNode = offer.role === 'node';
      if (isNode ? this.#nodes.length >= MAX_NODES : this.#clients.size >= MAX_CLIENTS) return;
      const id = String(this.log.length).padStart(16, '0');
      this.#append({ kind: 'invite', id, offer, nowMs: 0, expiresAtMs: 1 });
      const fields = { id, keyHash: FIRST.id, nowMs: 0, abovePid: 0, authorityId };
      const address = isNode ? 'host:1' : undefined;
      const reply = this.#append({ kind: 'redeemUnder', ...fields, address });
      if (reply.kind !== 'redeemed') return;
      const phase = this.#state.authority?.phase;
      const trusted = phase === undefined ? [{ name, certificate }] : trustedIn(phase);
      const { serial, pid } = reply;
      if (isNode)
        this.#addNode(pid, newHost(key, trusted.map((each) => each.certificate).join('')));
      else
        this.#clients.set(serial, {
          serial,
          issuer: name,
          trusted: trusted.map((each) => each.name),
        });
      this.#count(`${offer.role} joins in ${phase?.name}`);
    });
  }

  /** `member add` creates a node in the directory of another. */
  #addBeside({ host }: ModelNode): void {
    if (this.#nodes.length >= MAX_NODES) return;
    const reply = this.#append({ kind: 'reserve', abovePid: 0 });
    if (reply.kind === 'reserved') this.#addNode(reply.pid, host);
  }

  #addNode(pid: number, host: ModelHost): void {
    const node = new ModelNode(pid, host, this);
    host.install(node.nodeFile, authorityOfKey(host.read(LAYOUT.authorityKeyFile)!).name);
    this.#nodes.push(node);
  }

  #admit({ pid, process, state }: ModelNode): void {
    const { members } = this.#configuration;
    const hasCaughtUp = state.nodes.some((node) => node.pid === pid);
    if (!members.includes(pid) && hasCaughtUp && process?.keeper.lacksKey === false)
      this.#reconfigure([...members, pid]);
  }

  #remove(node: ModelNode): void {
    const members = this.#configuration.members.filter((pid) => pid !== node.pid);
    if (members.length === 0) return;
    this.#reconfigure(members);
    this.#append({ kind: 'remove', pid: node.pid });
    this.#count(`node leaves in ${this.#state.authority?.phase?.name}`);
    node.kill();
    this.#nodes = this.#nodes.filter((other) => other !== node);
    this.#checks.left(node.pid, authorityNumber(this.#authorityCount + 1).id);
  }

  #reconfigure(members: readonly number[]): void {
    const lastPid = Math.max(this.#configuration.lastPid, ...members);
    this.#configuration = { ...this.#configuration, members, lastPid };
    this.log.push(afterStopSign(this.#state, this.#configuration));
  }

  #append(change: AccessChange) {
    const context = { index: this.log.length, configuration: this.#configuration };
    const { state, reply } = executeAccess(this.#state, change, context);
    this.log.push(state);
    return reply;
  }

  #count(event: string): void {
    this.counts[event] = (this.counts[event] ?? 0) + 1;
  }
}

function newHost(key: string, trusted: string): ModelHost {
  const host = new ModelHost();
  host.install(LAYOUT.authorityKeyFile, key);
  host.install(LAYOUT.authorityFile, trusted);
  return host;
}
