/**
 * The run in which a gateway, a new node and an archiver share the narrow link of one distant host.
 *
 * Nothing fails in this run, so no work may be repeated: each transfer must end in a small multiple of
 * the time that the link needs, and may send little more than its useful bytes (R14). The bytes also
 * expose a transfer that is repeated but still ends.
 */

import { reasonOf } from '../../../core/base/errors.ts';
import { LOG_READ_OPTIONS, readLogPages } from '../../../features/backup/archive/archive-calls.ts';
import { CallbackClient } from '../../../core/client/callback-client.ts';
import { Client } from '../../../core/client/client.ts';
import type { Life } from '../../simulator/base/life.ts';
import type { Mark } from '../../simulator/base/marks.ts';
import type { DistantHostPlan } from '../../simulator/base/plan.ts';
import { seededRandom, type Prng } from '../../simulator/base/prng.ts';
import { askForMember } from '../../simulator/liveness.ts';
import { HostLink } from '../../simulator/network/host-link.ts';
import type { World } from '../../simulator/world.ts';
import { Connection } from '../process/connection.ts';
import type { EventLoop } from '../process/event-loop.ts';
import { readyLeaderOf } from '../process/gateway-process.ts';
import { FIRST_CLIENT_ID, ObservedGateway } from '../process/observed-gateway.ts';
import { Overload } from './overload.ts';

const MAX_BYTES_FACTOR = 1.5;
const MAX_TIME_FACTOR = 3;
const VALUE_BYTES = 10_000;
/** The share of the link that the writes during a join need. */
const WRITE_SHARE = 0.15;
const SETTLE_MS = 3_000;
const RETRY_MS = 100;
const [NEAR_GATEWAY, DISTANT_GATEWAY] = [1, 2];
const ARCHIVER_ID = 99;

export class DistantHost {
  readonly #loop: EventLoop;
  readonly #world: World;
  readonly #plan: DistantHostPlan;
  readonly #prng: Prng;
  readonly #link: HostLink;
  /** The process of the Redis clients and of the archiver. */
  readonly #life: Life;

  constructor(loop: EventLoop, plan: DistantHostPlan, prng: Prng) {
    this.#loop = loop;
    this.#world = loop.world;
    this.#plan = plan;
    this.#prng = prng;
    this.#link = new HostLink(loop.world.queue, plan);
    this.#life = loop.startLife();
  }

  async run(): Promise<void> {
    const { ofClients } = this.#world.clientNetwork.hosts;
    ofClients.set(FIRST_CLIENT_ID + DISTANT_GATEWAY, this.#link).set(ARCHIVER_ID, this.#link);
    const [near, distant] = [this.#startGateway(NEAR_GATEWAY), this.#startGateway(DISTANT_GATEWAY)];
    const writer = new Connection('writer', near, this.#loop);
    this.#wakeLoop();
    await this.#fill(writer);
    await this.#requireRecovery(distant);
    await this.#requireJoin(writer);
    await this.#requireLargeWrite(new Connection('distant writer', distant, this.#loop));
    await this.#requireArchive();
    for (const life of [near.life, distant.life, this.#life]) life.end();
  }

  /** The event loop checks a goal only after an event of one of its processes. */
  #wakeLoop(): void {
    this.#life.after(RETRY_MS, () => this.#wakeLoop());
  }

  #startGateway(number: number): ObservedGateway {
    return new ObservedGateway(number, this.#loop, this.#prng.split(`gateway ${number}`));
  }

  async #fill(writer: Connection): Promise<void> {
    for (let at = 0; at * VALUE_BYTES < this.#plan.storeBytes; at++) {
      const [call] = writer.send(['SET', `key:${at}`, 'x'.repeat(VALUE_BYTES)]);
      if (!(await this.#loop.run(SETTLE_MS, () => call!.reply !== undefined)))
        this.#fail('a write in the central site got no reply');
    }
    await this.#loop.run(SETTLE_MS);
  }

  async #requireRecovery(gateway: ObservedGateway): Promise<void> {
    const readsPerSecond = this.#plan.bytesPerSecond / VALUE_BYTES;
    const prng = this.#prng.split('overload');
    const overload = new Overload(this.#loop, gateway, { key: 'key:0', readsPerSecond, prng });
    const failure = await overload.run(this.#life);
    if (failure === undefined) this.#world.marks.hit('overload of a distant gateway ended');
    else this.#fail(failure);
  }

  async #requireJoin(writer: Connection): Promise<void> {
    const world = this.#world;
    const { storeBytes, bytesPerSecond, joinsBySnapshot } = this.#plan;
    const pid = world.join();
    world.node(pid).disk.mend();
    world.network.place(pid, this.#link);
    world.clientNetwork.hosts.ofNodes.set(pid, this.#link);
    world.start(pid);
    const hasJoined = (): boolean => world.inForce.members.includes(pid);
    let writtenBytes = 0;
    const sizeBytes = Math.round((WRITE_SHARE * bytesPerSecond * RETRY_MS) / 1_000);
    const write = (): void => {
      if (hasJoined()) return;
      writer.send(['SET', 'steady', 'x'.repeat(sizeBytes)]);
      writtenBytes += sizeBytes;
      askForMember(world, pid);
      this.#life.after(RETRY_MS, write);
    };
    write();
    await this.#require(`distant node joined by ${joinsBySnapshot ? 'a snapshot' : 'the log'}`, {
      linkBytes: storeBytes / (1 - WRITE_SHARE),
      usefulBytes: () => storeBytes + writtenBytes,
      isDone: () => hasJoined() && this.#isCurrent(),
    });
  }

  /** The value crosses the link twice: to the leader, and back to the distant node. */
  async #requireLargeWrite(writer: Connection): Promise<void> {
    const { largeBytes } = this.#plan;
    const { repeatedCount } = writer.process.sentWrites;
    const [call] = writer.send(['SET', 'large', 'x'.repeat(largeBytes)]);
    await this.#require('large write of a distant gateway', {
      linkBytes: 2 * largeBytes,
      isDone: () => call!.reply === '+OK' && this.#isCurrent(),
    });
    // The node on the gateway's own host can relay a second attempt, which then costs few bytes.
    if (writer.process.sentWrites.repeatedCount > repeatedCount)
      this.#fail('a large write was sent again');
  }

  /** Reads the log as an archiver does, with several pages in flight. */
  async #requireArchive(): Promise<void> {
    const world = this.#world;
    const life = this.#life;
    const client = new Client(
      new CallbackClient({
        findNodes: () => world.clientNetwork.pids,
        connector: world.clientNetwork.connectorFor(ARCHIVER_ID, life),
        ports: { clock: life, scheduler: life, random: seededRandom(this.#prng.split('archiver')) },
        maxSessions: 1,
      }),
    );
    const entries = [...world.invariants.decided];
    // The first node has the whole log, and is in the central site.
    const options = { ...LOG_READ_OPTIONS, node: 1 };
    let fromIdx = 0;
    const follow = async (): Promise<void> => {
      const range = { fromIdx, toIdx: entries.length };
      for await (const page of readLogPages((request) => client.send(request, options), range))
        fromIdx += page.length;
    };
    follow().catch((error: unknown) => this.#fail(`an archiver has failed: ${reasonOf(error)}`));
    await this.#require('log read by a distant archiver', {
      linkBytes: entries.reduce((sum, { length }) => sum + length, 0),
      isDone: () => fromIdx >= entries.length,
    });
  }

  /** Whether every node has the leader's whole log. */
  #isCurrent(): boolean {
    const world = this.#world;
    const leader = readyLeaderOf(world);
    const lengthOf = (pid: number): number => world.node(pid).consensus.getAcceptedIdx();
    return leader !== undefined && world.pids.every((pid) => lengthOf(pid) >= lengthOf(leader));
  }

  /** `linkBytes` is what the link must at least carry, and `usefulBytes` includes what was added meanwhile. */
  async #require(
    work: Mark,
    goal: { linkBytes: number; usefulBytes?: () => number; isDone: () => boolean },
  ): Promise<void> {
    const { linkBytes, usefulBytes = () => linkBytes, isDone } = goal;
    const beforeBytes = this.#link.carriedBytes;
    const budgetMs = Math.round((MAX_TIME_FACTOR * 1_000 * linkBytes) / this.#plan.bytesPerSecond);
    if (!(await this.#loop.run(budgetMs, isDone))) this.#fail(`no ${work} within ${budgetMs} ms`);
    // Copies that are still on their way count too.
    await this.#loop.run(SETTLE_MS);
    const carriedBytes = this.#link.carriedBytes - beforeBytes;
    if (carriedBytes > MAX_BYTES_FACTOR * usefulBytes())
      this.#fail(`${work}: ${carriedBytes} bytes were sent for ${usefulBytes()} useful ones`);
    if (this.#world.violation === undefined) this.#world.marks.hit(work);
  }

  #fail(what: string): void {
    const { bytesPerSecond, roundTripMs } = this.#plan;
    const message = `${what}, at ${bytesPerSecond} bytes a second and round trips of ${roundTripMs} ms`;
    this.#world.violation ??= { title: 'slow work ends, and is done only once', message };
  }
}
