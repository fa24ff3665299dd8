/** What a running node does about damage to its files that it cannot repair (D50, M32). */

import { bytesOfHex } from '../../../core/base/bytes.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import type { LiveNode, Replacer } from '../../../core/base/live-node.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import type { Timer } from '../../../core/base/platform/ports/index.ts';
import type { NodeContext } from '../../../core/node/server/node-feature.ts';
import { ClientConnection } from '../../../core/transport/client-connection.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';
import type { NodeAccess } from '../access/node-access.ts';

const ASK_EVERY_MS = 1_000;
const ASK_MS = 10_000;

export class DamagedNode implements LiveNode {
  readonly #node: NodeContext;
  readonly #access: NodeAccess;
  readonly #credentials: () => Credentials | undefined;
  /** The members whose last status showed files that they cannot repair either. */
  readonly #damagedPeers = new Set<number>();
  /** Ends the request for a member's status that is in flight. */
  readonly #requests = new Map<number, () => void>();
  #timer: Timer | undefined;
  #whyWaiting: string | undefined;

  constructor(node: NodeContext, access: NodeAccess, credentials: () => Credentials | undefined) {
    this.#node = node;
    this.#access = access;
    this.#credentials = credentials;
  }

  get damage(): string | undefined {
    return this.#node.host.dataFiles.damage;
  }

  get isWithdrawn(): boolean {
    return this.#node.host.replica.hasFailed;
  }

  get memberAddresses(): readonly string[] {
    const logged = this.#access.loggedMembers();
    return logged.filter(({ pid }) => this.#peers.includes(pid)).map(({ address }) => address);
  }

  /**
   * A drain must not count on a node that stores nothing. But if no undamaged member is within reach,
   * a load balancer would be left without any node, although this one may still serve reads.
   */
  get whyNotReady(): string | undefined {
    const { damage } = this;
    if (damage === undefined) return undefined;
    const { links } = this.#node.host;
    const isIntact = (pid: number): boolean => links.isUp(pid) && !this.#damagedPeers.has(pid);
    if (!this.isWithdrawn && !this.#peers.some(isIntact)) return undefined;
    const waiting = this.#whyWaiting && `, and it waits to replace itself: ${this.#whyWaiting}`;
    return `the node's data is damaged (${damage})${waiting ?? ''}`;
  }

  start(): void {
    this.#timer = nodeScheduler.after(ASK_EVERY_MS, () => {
      if (this.damage === undefined) this.#damagedPeers.clear();
      else for (const pid of this.#peers) this.#askForStatus(pid);
      this.start();
    });
  }

  /** The new program, or the supervisor's next start, finds the mark and joins with a new id (M32). */
  async endWhenReplaced(replacer: Replacer): Promise<void> {
    const { process } = this.#node;
    const { kind, message } = await replacer(this);
    if (process.isStopping) return;
    if (kind === 'removed') process.fail(new OmnikvError('OMNIKV_NODE_REMOVED', message));
    process.restartOrExit(message);
  }

  stop(): void {
    this.#timer?.cancel();
    for (const end of this.#requests.values()) end();
  }

  waitsFor(reason: string): void {
    this.#whyWaiting = reason;
  }

  async withdrawIfSpare(): Promise<boolean> {
    const { host } = this.#node;
    if (this.isWithdrawn) return true;
    const { readQuorumSize = 1, writeQuorumSize = 1 } = host.replica.configuration ?? {};
    // The others could not elect a leader without this node.
    if (this.#peers.length < Math.max(readQuorumSize, writeQuorumSize)) return false;
    const leads = (): boolean => host.replica.status().role === 'leader';
    const hasLed = leads();
    // The log is suspended, so this node has no vote on the entry. If it leads, the entry also shows
    // that its disk has stalled, after which the others elect a successor if they can (E11).
    const isDecided = await this.#access.probe();
    return isDecided && !hasLed && !leads() && this.withdraw();
  }

  /** Withdraws a damaged node, whose memory a backup can then still read. Returns whether it has. */
  withdraw(): boolean {
    const { damage } = this;
    return damage !== undefined && this.#node.host.withdraw(damage);
  }

  get #peers(): readonly number[] {
    const { host, pid } = this.#node;
    return (host.replica.configuration?.members ?? []).filter((member) => member !== pid);
  }

  /** No message between peers tells of damage, so the node asks as a client does. */
  #askForStatus(pid: number): void {
    const { clusterId, host, endpointOf } = this.#node;
    if (!host.links.isUp(pid) || this.#requests.has(pid)) return;
    const end = (): void => {
      timer.cancel();
      connection.close();
      this.#requests.delete(pid);
    };
    const timer = nodeScheduler.after(ASK_MS, end);
    const connection: ClientConnection = new ClientConnection({
      endpoint: endpointOf(pid),
      clusterId: bytesOfHex(clusterId),
      credentials: this.#credentials(),
      pid,
      scheduler: nodeScheduler,
      handlers: {
        opened: () => void connection.send({ id: 1, deadlineMs: ASK_MS, body: { kind: 'status' } }),
        replied: ({ body }) => {
          end();
          if (body.kind !== 'status') return;
          if (lacksFiles(JSON.parse(body.json) as NodeStatus)) this.#damagedPeers.add(pid);
          else this.#damagedPeers.delete(pid);
        },
        closed: end,
        drained: () => undefined,
      },
    });
    this.#requests.set(pid, end);
  }
}

function lacksFiles({ conditions }: NodeStatus): boolean {
  return conditions.some((condition) => {
    const isStuck = condition.kind === 'filesDeleted' && condition.obstacle !== undefined;
    return isStuck || condition.kind === 'filesDamaged';
  });
}
