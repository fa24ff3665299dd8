/**
 * A cluster without consensus: several fake nodes share one log and one state machine. Each node
 * can be down, unresponsive or slow, or can lose its responses.
 */

import type {
  ConnectionHandlers,
  Connector,
  HandleOptions,
} from '../../../src/core/client/index.ts';
import { OmnikvError, type ErrorId } from '../../../src/core/base/errors.ts';
import { KvStateMachine } from '../../../src/core/store/kv/index.ts';
import { busyNoticeReply } from '../../../src/core/store/wire/client-busy-notice.ts';
import type {
  ClientRequest,
  ClientRequestBody,
  ServerReplyBody,
} from '../../../src/core/store/wire/client-messages.ts';
import { OtherClusterError } from '../../../src/core/store/wire/other-cluster-error.ts';
import { CountingRandom, VirtualTime } from './virtual-time.ts';
import { unixEndpoint } from '../../../src/core/base/endpoint.ts';
import { openHandle, type Client } from '../../support/handle.ts';

/** What a node does with a request instead of serving it normally. */
export type Fault =
  | { readonly kind: 'serve' }
  | { readonly kind: 'answer'; readonly body: ServerReplyBody }
  /** Executed, and the connection breaks before the answer. */
  | { readonly kind: 'executeAndBreak' }
  /** The connection breaks before anything is executed. */
  | { readonly kind: 'break' }
  /** Executed, and the answer is "unknown". */
  | { readonly kind: 'executeAndForget' }
  /** Executed, and never answered. */
  | { readonly kind: 'executeAndBeSilent' }
  /** Executed, and answered after this time. */
  | { readonly kind: 'executeAndAnswerLate'; readonly afterMs: number }
  | { readonly kind: 'beSilent' };

export interface FakeNode {
  readonly pid: number;
  /** `deaf`: the kernel accepts connections, but the node never responds. */
  state: 'up' | 'down' | 'deaf';
  /** The leader that the node names in the handshake, or 0 if it knows none. */
  leaderHint: number;
  /** The requests that reached this node, in order. */
  readonly received: ClientRequestBody[];
  connectCount: number;
  script: (request: ClientRequest, count: number) => Fault;
  connectError: ErrorId;
  /** Whether a node of another cluster answers while this one is down. */
  isOtherCluster?: boolean;
}

const SERVE: Fault = { kind: 'serve' };

export class FakeCluster {
  readonly time = new VirtualTime();
  readonly machine = new KvStateMachine();
  readonly nodes = new Map<number, FakeNode>();
  leader = 1;
  readonly #open = new Map<FakeNode, Set<ConnectionHandlers>>();

  constructor(pids: readonly number[] = [1, 2, 3]) {
    this.machine.apply(0, { kind: 'configure', sessionLimit: 1_024, oneShotLimit: 1_024 });
    for (const pid of pids) {
      const node: FakeNode = {
        pid,
        state: 'up',
        leaderHint: 1,
        received: [],
        connectCount: 0,
        script: () => SERVE,
        connectError: 'OMNIKV_UNREACHABLE',
      };
      this.nodes.set(pid, node);
      this.#open.set(node, new Set());
    }
  }

  node(pid: number): FakeNode {
    return this.nodes.get(pid)!;
  }

  connect(options: Partial<HandleOptions> = {}): Client {
    return openHandle({
      clusterId: '0'.repeat(32),
      nodes: new Map(
        [...this.nodes.keys()].map((pid) => [pid, () => unixEndpoint(`/nowhere/${pid}`)]),
      ),
      ports: { clock: this.time, scheduler: this.time, random: new CountingRandom() },
      connector: this.connector,
      deadlineMs: 5_000,
      ...options,
    });
  }

  /** Everything that reached any node, in order per node. */
  get received(): ClientRequestBody[] {
    return [...this.nodes.values()].flatMap((node) => node.received);
  }

  openCount(pid: number): number {
    return this.#open.get(this.node(pid))!.size;
  }

  lead(pid: number): void {
    this.leader = pid;
    for (const node of this.nodes.values()) node.leaderHint = pid;
  }

  /** The process dies: its connections end. */
  kill(pid: number): void {
    const node = this.node(pid);
    node.state = 'down';
    this.breakConnections(node);
  }

  /** The node tells its clients that the leader will be silent for this long. */
  announceBusy(pid: number, forMs: number): void {
    const reply = busyNoticeReply({ leader: this.leader, forMs });
    for (const handlers of this.#open.get(this.node(pid))!) handlers.replied(reply);
  }

  breakConnections(node: FakeNode): void {
    for (const handlers of [...this.#open.get(node)!]) {
      this.#open.get(node)!.delete(handlers);
      this.time.defer(() => handlers.closed(unreachable(node)));
    }
  }

  readonly connector: Connector = (pid, handlers) => {
    const node = this.node(pid);
    node.connectCount += 1;
    this.time.after(1, () => this.#accept(node, handlers));
    return {
      send: (request) => {
        this.time.after(1, () => this.#receive(node, handlers, request));
        return true;
      },
      close: () => this.#open.get(node)!.delete(handlers),
    };
  };

  #accept(node: FakeNode, handlers: ConnectionHandlers): void {
    if (node.state === 'down') handlers.closed(unreachable(node));
    if (node.state !== 'up') return;
    this.#open.get(node)!.add(handlers);
    handlers.opened({ appliedIdx: this.machine.appliedIdx, leader: node.leaderHint });
  }

  #receive(node: FakeNode, handlers: ConnectionHandlers, request: ClientRequest): void {
    if (!this.#open.get(node)!.has(handlers) || node.state !== 'up') return;
    if (request.body.kind !== 'ping') node.received.push(request.body);
    const fault = node.script(request, node.received.length);
    const answer = (body: ServerReplyBody, afterMs = 1) => {
      this.time.after(afterMs, () => {
        if (this.#open.get(node)!.has(handlers)) handlers.replied({ id: request.id, body });
      });
    };
    switch (fault.kind) {
      case 'serve':
        answer(this.#serve(node, request.body));
        return;
      case 'answer':
        answer(fault.body);
        return;
      case 'executeAndBreak':
        this.#serve(node, request.body);
        this.breakConnections(node);
        return;
      case 'break':
        this.breakConnections(node);
        return;
      case 'executeAndForget':
        this.#serve(node, request.body);
        answer({ kind: 'unknown', message: 'leadership was lost' });
        return;
      case 'executeAndBeSilent':
        this.#serve(node, request.body);
        return;
      case 'executeAndAnswerLate':
        answer(this.#serve(node, request.body), fault.afterMs);
        return;
      case 'beSilent':
        return;
    }
  }

  #serve(node: FakeNode, body: ClientRequestBody): ServerReplyBody {
    const { machine } = this;
    if (body.kind === 'ping' || body.kind === 'digest') return { kind: 'pong' };
    if (body.kind === 'status') return { kind: 'status', json: JSON.stringify({ pid: node.pid }) };
    const isLocal = 'consistency' in body && body.consistency === 'local';
    if (!isLocal && node.pid !== this.leader) return refused('OMNIKV_NOT_LEADER', this.leader);
    const { appliedIdx } = machine;
    if (body.kind === 'get')
      return { kind: 'value', found: machine.store.get(body.key), appliedIdx };
    if (body.kind === 'handOver') {
      if (body.to !== 0 && !this.nodes.has(body.to))
        return refused('OMNIKV_UNKNOWN_NODE', node.pid);
      this.leader = body.to === 0 ? (node.pid % this.nodes.size) + 1 : body.to;
      return { kind: 'handedOver', leader: this.leader };
    }
    if (body.kind === 'reloadFaults') return { kind: 'faultsReloaded' };
    if (body.kind === 'reconfigure') return { kind: 'reconfiguring' };
    if (body.kind === 'snapshot') {
      return { kind: 'snapshotMade', node: node.pid, snapshotIdx: appliedIdx };
    }
    if (body.kind === 'scan')
      return { kind: 'items', ...machine.store.scan(body.range), appliedIdx };
    if (body.kind !== 'execute') throw new Error(`the fake cluster does not serve ${body.kind}`);
    return { kind: 'executed', reply: machine.apply(appliedIdx, structuredClone(body.command)) };
  }
}

export function refused(code: ErrorId, leader = 0): ServerReplyBody & { kind: 'refused' } {
  return { kind: 'refused', code, message: `refused: ${code}`, leader };
}

export function answerOf(body: ServerReplyBody): Fault {
  return { kind: 'answer', body };
}

/** Applies the faults in order, then serves normally. Pings are always answered. */
export function inTurn(...faults: readonly Fault[]): FakeNode['script'] {
  return (request, count) => (request.body.kind === 'ping' ? SERVE : (faults[count - 1] ?? SERVE));
}

export function always(fault: Fault): FakeNode['script'] {
  return (request) => (request.body.kind === 'ping' ? SERVE : fault);
}

function unreachable(node: FakeNode): OmnikvError {
  if (node.isOtherCluster === true)
    return new OtherClusterError('OMNIKV_CERTIFICATE', 'it belongs to another cluster');
  return new OmnikvError(node.connectError, `node ${node.pid} cannot be reached`);
}
