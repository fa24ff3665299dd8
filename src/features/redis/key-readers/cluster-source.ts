/**
 * A Redis Cluster as the source of an import. Its primaries are read one after the other. A slot that
 * moved meanwhile could be missed at both of its owners, so each primary must claim the same slots,
 * in the same epoch, before the first key is read and after the last one.
 */

import { isIP } from 'node:net';

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { formatEndpoint, tcpEndpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { REDIS_CLUSTER_SLOTS } from '../engine/model/cluster-slots.ts';
import type { Answer, Exchange } from './exchange.ts';
import type { Finding, Writes } from './import-source.ts';
import type { WallClock } from './leader-clock.ts';
import { pairsOf } from './read-key.ts';
import type { RedisAddress } from './redis-address.ts';
import { RedisSource, writesBetween, type Overview } from './redis-source.ts';

interface Connection {
  readonly exchange: Exchange;
  close(): void;
}

/** Opens a connection and logs in. */
type Connect = (address: RedisAddress) => Promise<Connection>;

/** What a node says about itself in CLUSTER NODES. */
interface Claim {
  readonly id: string;
  /** Rises when the node gains a slot, so it also shows a slot that has left and come back. */
  readonly epoch: string;
  /** Each is `FIRST-LAST`, one slot, or a migration in square brackets. A replica has none. */
  readonly slots: readonly string[];
}

interface Surveyed {
  readonly primary: Primary;
  readonly claim: Claim;
  /** The latest one. */
  overview: Overview;
}

const SHOWN_RANGES = 5;

/** A server may close an idle connection, so each step of the import opens its own. */
class Primary {
  readonly id: string;
  /** The last one is the address that the cluster announces. */
  readonly #addresses: readonly RedisAddress[];
  readonly #connect: Connect;
  #connection: Connection | undefined;
  readonly source: RedisSource;

  constructor(id: string, addresses: readonly RedisAddress[], connect: Connect, clock?: WallClock) {
    this.id = id;
    this.#addresses = addresses;
    this.#connect = connect;
    const exchange: Exchange = (db, commands) => this.#connection!.exchange(db, commands);
    this.source = new RedisSource(exchange, addresses.at(-1)!, clock);
  }

  get name(): string {
    return this.#addresses.at(-1)!.name;
  }

  /** Checks who answers, because a load balancer or a translated address can lead to another node. */
  async open(): Promise<Claim> {
    for (const address of this.#addresses) {
      this.close();
      this.#connection = await this.#connect(address);
      const claim = await claimOf(this.#connection.exchange);
      if (claim?.id === this.id) return claim;
    }
    throw new OmnikvError('OMNIKV_UNREACHABLE', `${this.name} does not answer as node ${this.id}`);
  }

  async visit<Result>(step: (claim: Claim) => Result | Promise<Result>): Promise<Result> {
    try {
      return await step(await this.open());
    } finally {
      this.close();
    }
  }

  close(): void {
    this.#connection?.close();
  }
}

export class RedisClusterSource {
  readonly #surveyed: readonly Surveyed[];
  readonly #obstacles: readonly string[];

  private constructor(surveyed: readonly Surveyed[], obstacles: readonly string[]) {
    this.#surveyed = surveyed;
    this.#obstacles = obstacles;
  }

  /** Resolves to undefined if the server at `seed` does not tell this user about the other nodes. */
  static async discover(
    seed: RedisAddress,
    exchange: Exchange,
    connect: Connect,
    clock?: WallClock,
  ): Promise<RedisClusterSource | undefined> {
    const seedClaim = await claimOf(exchange);
    const [ranges] = await exchange(0, [['CLUSTER', 'SLOTS']]);
    if (seedClaim === undefined || !Array.isArray(ranges)) return undefined;
    const surveyed: Surveyed[] = [];
    const obstacles: string[] = [];
    for (const [id, announced] of primariesOf(ranges as Answer[][], seed)) {
      const primary = new Primary(
        id,
        id === seedClaim.id ? [seed, announced] : [announced],
        connect,
        clock,
      );
      try {
        await primary.visit(async (claim) => {
          surveyed.push({ primary, claim, overview: await primary.source.overview() });
        });
      } catch (error) {
        if (!(error instanceof OmnikvError)) throw error;
        obstacles.push(`the keys of a primary: ${error.message}`);
      }
    }
    const missing = missingSlots(surveyed);
    if (missing !== undefined)
      obstacles.push(`the slots ${missing}: no primary that answers has them`);
    return new RedisClusterSource(surveyed, obstacles);
  }

  get keyCount(): number {
    return this.#surveyed.reduce((sum, { overview }) => sum + overview.keyCount, 0);
  }

  /** Throws `OMNIKV_SOURCE_CHANGED` after the last key if a slot has moved. */
  async *read(): AsyncGenerator<readonly Finding[], void> {
    const overviews = this.#surveyed.map(({ overview }) => overview);
    const count = overviews.length;
    const notes = [
      `this is a Redis Cluster; reading ${count === 1 ? '1 primary' : `${count} primaries`}`,
      ...new Set(overviews.flatMap((overview) => overview.notes)),
    ];
    yield notes.map((note) => ({ note }));
    const obstacles = [...this.#obstacles, ...overviews.flatMap((each) => each.obstacles)];
    yield obstacles.map((obstacle) => ({ obstacle }));
    if (this.#obstacles.length > 0) yield [{ isPartial: true }];
    const libraries = new Map<string, ByteString>();
    for (const each of this.#surveyed) yield* this.#readPrimary(each, libraries);
    await this.#checkClaims();
  }

  /** Says whether any primary has accepted writes since the last call, or since the cluster was discovered. */
  async writes(): Promise<Writes> {
    const all: Writes[] = [];
    for (const each of this.#surveyed) {
      const { primary, overview } = each;
      each.overview = await primary.visit(() => primary.source.overview());
      all.push(writesBetween(overview, each.overview));
    }
    return (['some', 'unknown'] as const).find((each) => all.includes(each)) ?? 'none';
  }

  async *#readPrimary(
    { primary, claim, overview }: Surveyed,
    libraries: Map<string, ByteString>,
  ): AsyncGenerator<readonly Finding[], void> {
    try {
      checkClaim(primary, claim, await primary.open());
      const found = await primary.source.libraries(overview);
      yield found.flatMap((finding) => unlessRepeated(finding, libraries));
      yield* primary.source.read(overview.databases);
    } catch (error) {
      // A key of a moving slot is answered with a redirection, which says less than the claims do.
      if (error instanceof OmnikvError) await this.#checkClaims();
      throw error;
    } finally {
      primary.close();
    }
  }

  async #checkClaims(): Promise<void> {
    for (const { primary, claim } of this.#surveyed)
      await primary.visit((latest) => checkClaim(primary, claim, latest));
  }
}

async function claimOf(exchange: Exchange): Promise<Claim | undefined> {
  const [text] = await exchange(0, [['CLUSTER', 'NODES']]);
  if (typeof text !== 'string') return undefined;
  const own = text
    .split(/\r?\n/)
    .map((line) => line.trim().split(' '))
    .find(([, , flags]) => flags?.split(',').includes('myself'));
  return own && { id: own[0]!, epoch: own[6] ?? '', slots: own.slice(8) };
}

/** Takes the reply to CLUSTER SLOTS, which names the port that suits the connection's use of TLS. */
function primariesOf(ranges: readonly Answer[][], seed: RedisAddress): Map<string, RedisAddress> {
  const primaries = new Map<string, RedisAddress>();
  for (const [, , node] of ranges) {
    const [endpoint, port, id, more = []] = node as [string | null, number, string, string[]?];
    const { hostname, ip } = Object.fromEntries(pairsOf(more)) as Record<
      string,
      string | undefined
    >;
    // Without an endpoint, a client uses the host that it has asked. `?` stands for a missing name.
    const given = (endpoint === '?' ? ip : endpoint) ?? '';
    const named = given === '' ? seed.host : given;
    const host = seed.isTls && isIP(named) !== 0 && hostname ? hostname : named;
    const scheme = seed.socketPath ? 'redis:' : seed.name.slice(0, seed.name.indexOf('//'));
    const name = `${scheme}//${formatEndpoint(tcpEndpoint(host, port))}`;
    primaries.set(id, { ...seed, host, port, name, socketPath: undefined });
  }
  return primaries;
}

/** Returns the first ranges that no primary claims. Throws if two claim a slot, or one is moving. */
function missingSlots(surveyed: readonly Surveyed[]): string | undefined {
  const isClaimed = new Uint8Array(REDIS_CLUSTER_SLOTS);
  for (const { primary, claim } of surveyed) {
    checkClaim(primary, claim, claim);
    for (const range of claim.slots) {
      const [first = 0, last = first] = range.split('-').map(Number);
      if (isClaimed.subarray(first, last + 1).includes(1))
        throw slotsMoved(`${primary.name} and another primary both claim a slot of ${range}`);
      isClaimed.fill(1, first, last + 1);
    }
  }
  const ranges = Array.from(isClaimed.join('').matchAll(/0+/g), ({ index, 0: { length } }) =>
    length === 1 ? String(index) : `${index}-${index + length - 1}`,
  );
  if (ranges.length > SHOWN_RANGES) ranges.splice(SHOWN_RANGES, Infinity, 'and more');
  return ranges.length === 0 ? undefined : ranges.join(', ');
}

function checkClaim({ name }: Primary, before: Claim, now: Claim): void {
  const [, moving] = /\[(\d+)/.exec(now.slots.join(' ')) ?? [];
  if (moving !== undefined) throw slotsMoved(`slot ${moving} is moving to or from ${name}`);
  if (now.epoch !== before.epoch || now.slots.join() !== before.slots.join())
    throw slotsMoved(`slots have moved to or from ${name} during the import`);
}

function slotsMoved(problem: string): OmnikvError {
  const message = `${problem}, so the import could lack keys; nothing was written`;
  return new OmnikvError('OMNIKV_SOURCE_CHANGED', message, {
    suggestions: ['Import again when redis-cli --cluster check finds no open slot.'],
  });
}

/** Each primary has its own copy of a function library. `seen` has the code by the library's name. */
function unlessRepeated(finding: Finding, seen: Map<string, ByteString>): Finding[] {
  if (!('code' in finding)) return [finding];
  const [, name = finding.code] = /^#![^\n]*\sname=(\S+)/i.exec(finding.code) ?? [];
  const known = seen.get(name);
  if (known === undefined) seen.set(name, finding.code);
  else if (known === finding.code) return [];
  else
    return [{ obstacle: `a second version of the function library ${name}, on another primary` }];
  return [finding];
}
