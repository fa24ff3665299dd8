/**
 * The network between simulated clients and nodes. Each client gets a connector, the function with
 * which it opens connections. These may break at random.
 */

import type { Connector } from '../../../core/client/dispatch/connector.ts';
import { CLIENT_HIGH_WATER_BYTES } from '../../../core/base/limits.ts';
import type { ReceivedRequest, ServerReplyBody } from '../../../core/store/wire/index.ts';
import { describeClientFrame } from '../base/describe-message.ts';
import type { EventQueue } from '../base/event-queue.ts';
import { checksumOf, type EventTrace } from '../base/event-trace.ts';
import type { Life } from '../base/life.ts';
import type { RunPlan } from '../base/plan.ts';
import type { Prng } from '../base/prng.ts';
import { bottleneckBetween, type HostLink } from '../network/host-link.ts';
import type { SimulatedNode } from '../node/simulated-node.ts';
import { SimulatedConnection } from './simulated-connection.ts';

export interface ClientNetworkOptions {
  readonly queue: EventQueue;
  readonly prng: Prng;
  readonly plan: RunPlan['clients'];
  readonly nodes: ReadonlyMap<number, SimulatedNode>;
  /** Called when a node receives a request. Returns the listener for the responses to it. */
  readonly onRequest: (node: SimulatedNode, request: ReceivedRequest) => AnswerListener;
  readonly trace: EventTrace;
}

export type AnswerListener = (body: ServerReplyBody) => void;

export class ClientNetwork {
  /** A test sets this to add a one-way latency between all clients and a node. */
  readonly distancesUs = new Map<number, number>();
  /** The clients and the nodes on distant hosts. A change affects only later connections. */
  readonly hosts = { ofClients: new Map<number, HostLink>(), ofNodes: new Map<number, HostLink>() };
  readonly #options: ClientNetworkOptions;
  /** For each node, the connections that must be closed when it dies. */
  readonly #connections = new Map<number, SimulatedConnection[]>();
  #isMended = false;

  constructor(options: ClientNetworkOptions) {
    this.#options = options;
  }

  /** The node ids, as the cluster directory would list them: without permanently lost nodes. */
  get pids(): readonly number[] {
    const there = [...this.#options.nodes.values()].filter(({ state }) => state !== 'lost');
    return there.map(({ pid }) => pid);
  }

  connectorFor(clientId: number, client: Life): Connector {
    return (pid, handlers) => {
      const { queue, prng, plan, nodes, onRequest, trace } = this.#options;
      const node = nodes.get(pid)!;
      const [here, there] = [this.hosts.ofClients.get(clientId), this.hosts.ofNodes.get(pid)];
      const connection = new SimulatedConnection({
        bottlenecks: {
          toNode: bottleneckBetween(here, there),
          toClient: bottleneckBetween(there, here),
        },
        queue,
        client,
        node,
        handlers,
        // With a limit of one byte, the client meets backpressure after every request. On a distant
        // host, that would allow only one request for each crossing.
        highWaterBytes:
          here === there ? prng.pick([1, CLIENT_HIGH_WATER_BYTES]) : CLIENT_HIGH_WATER_BYTES,
        drawLatencyUs: () => {
          const distanceUs = this.distancesUs.get(pid) ?? 0;
          return (
            distanceUs + Math.round(plan.meanLatencyUs * (0.2 - Math.log(1 - prng.fraction())))
          );
        },
        drawBreak: () => !this.#isMended && prng.chance(plan.breakProbability),
        onRequest: (request) => onRequest(node, request),
        onFrame: (frame, content) => {
          const ends = [`c${clientId}`, `n${pid}`];
          if (!('deadlineMs' in content)) ends.reverse();
          trace.record('client', ends.join(' → '), checksumOf(frame), () => {
            return describeClientFrame(content);
          });
        },
      });
      this.#connections.set(pid, [...(this.#connections.get(pid) ?? []), connection]);
      return connection;
    };
  }

  /**
   * Closes the connections of a dead node. Each client first receives the responses already sent.
   */
  nodeDied(pid: number): void {
    const { life } = this.#options.nodes.get(pid)!;
    const connections = this.#connections.get(pid) ?? [];
    // A connection that has not been accepted yet is kept, because it may reach the next process.
    this.#connections.set(
      pid,
      connections.filter((connection) => !connection.nodeDied(life)),
    );
  }

  /** Stops breaking connections at random. */
  mend(): void {
    this.#isMended = true;
  }
}
