/** Real `Kv` handles on real replicas, in virtual time. */

import type { Kv } from '../../../src/client.ts';
import {
  openHandle,
  type ConnectionHandlers,
  type Connector,
} from '../../../src/core/client/index.ts';
import { KvHandle } from '../../../src/core/client/kv/kv-handle.ts';
import { unixEndpoint } from '../../../src/core/base/endpoint.ts';
import { OmnikvError } from '../../../src/core/base/errors.ts';
import type { SnapshotDistances } from '../../../src/core/node/replica/snapshot/snapshotter.ts';
import type { ChangeHistorySizes } from '../../../src/core/node/replica/watch/change-history.ts';
import type {
  ClientRequest,
  ClientRequestBody,
  ServerReplyBody,
} from '../../../src/core/store/wire/client-messages.ts';
import {
  encodeClientRequest,
  isReplicaRequest,
} from '../../../src/core/store/wire/client-request-codec.ts';
import { PROTOCOL_VERSIONS } from '../../../src/core/store/wire/index.ts';
import { ReplicaWorld } from '../../support/replica-world.ts';

const TICK_MS = 10;

export interface Sent {
  readonly pid: number;
  readonly body: ClientRequestBody;
}

/** The network between one handle and the nodes. */
export class Wire {
  readonly sent: Sent[] = [];
  /** Nodes whose connections stay open while nothing passes. */
  readonly silent = new Set<number>();
  /** The round trip from the handle to a node. */
  roundTripMs = 0;
  /** How long a node needs to decide a write. It answers "unknown" if its deadline is shorter. */
  decideMs = 0;
  /** Replaces the reply to a request that the node has served. */
  rewrite: (sent: Sent, reply: ServerReplyBody) => ServerReplyBody = (_sent, reply) => reply;

  count(kind: string): number {
    return this.sent.filter(({ body }) => kindOf(body) === kind).length;
  }
}

/** The kind of the operation for a write, and otherwise of the request. */
export function kindOf(body: ClientRequestBody): string {
  if (body.kind !== 'execute') return body.kind;
  return body.command.kind === 'register' ? 'register' : body.command.operation.kind;
}

export class VirtualCluster {
  readonly world: ReplicaWorld;
  /** The timers of all handles that have neither fired nor been cancelled. */
  timerCount = 0;
  readonly #connections = new Map<ConnectionHandlers, number>();
  #seed = 1;

  constructor(historySizes?: ChangeHistorySizes, distances?: SnapshotDistances) {
    const versionOf = () => PROTOCOL_VERSIONS.highest;
    this.world = new ReplicaWorld(3, distances, { versionOf, historySizes });
    this.world.elect();
    this.world.ticks(2);
  }

  get leader(): number {
    return this.world.serving()!.pid;
  }

  get nowMs(): number {
    return this.world.scheduler.nowMs();
  }

  connect(wire = new Wire()): Kv {
    const { client, ports } = this.open(wire);
    return new KvHandle(client, { ports, isPersistent: true });
  }

  open(wire = new Wire()) {
    const { scheduler: time } = this.world;
    const fraction = () => (this.#seed = (this.#seed * 48_271) % 2_147_483_647) / 2_147_483_647;
    const bytes = (length: number) => Uint8Array.from({ length }, () => fraction() * 256);
    const after = (delayMs: number, task: () => void) => {
      let isPending = true;
      const end = () => {
        if (isPending) this.timerCount -= 1;
        isPending = false;
      };
      this.timerCount += 1;
      const timer = time.after(delayMs, () => {
        end();
        task();
      });
      return {
        cancel: () => {
          end();
          timer.cancel();
        },
      };
    };
    const scheduler = { after, defer: (task: () => void) => time.defer(task) };
    const ports = { clock: time, scheduler, random: { fraction, bytes } };
    const nodes = new Map([1, 2, 3].map((pid) => [pid, () => unixEndpoint(`/nowhere/${pid}`)]));
    const client = openHandle({
      clusterId: '0'.repeat(32),
      nodes,
      ports,
      isPersistent: true,
      connector: this.#connector(wire),
    });
    return { client, ports };
  }

  crash(pid: number): void {
    for (const [handlers, to] of this.#connections) {
      if (to !== pid) continue;
      this.#connections.delete(handlers);
      this.world.scheduler.defer(() => handlers.closed(unreachable()));
    }
    this.world.crash(pid);
  }

  /** Runs everything that needs no time to pass. */
  async settle(): Promise<void> {
    do {
      this.world.settle();
      await new Promise((resolve) => setImmediate(resolve));
    } while (this.world.scheduler.hasDeferred);
  }

  async pass(durationMs: number): Promise<void> {
    await this.settle();
    for (let passedMs = 0; passedMs < durationMs; passedMs += TICK_MS) {
      this.world.scheduler.advance(TICK_MS);
      for (const node of this.world.nodes) if (!node.isDown) node.replica.tick();
      await this.settle();
    }
  }

  async until<T>(promise: Promise<T>): Promise<T> {
    const outcome = track(promise);
    await this.settle();
    for (let ticks = 0; !outcome.isSettled; ticks++) {
      if (ticks > 6_000) throw new Error('the promise is pending after a minute of virtual time');
      await this.pass(TICK_MS);
    }
    return await promise;
  }

  #connector(wire: Wire): Connector {
    const { world } = this;
    return (pid, handlers) => {
      let isClosed = false;
      const whenOpen = (task: () => void, extraMs = 0) => {
        const deliver = () => {
          if (this.#connections.has(handlers) && !wire.silent.has(pid)) task();
        };
        const delayMs = wire.roundTripMs / 2 + extraMs;
        if (delayMs === 0) world.scheduler.defer(deliver);
        else world.scheduler.after(delayMs, deliver);
      };
      world.scheduler.defer(() => {
        const { isDown, stateMachine, replica } = world.node(pid);
        if (isClosed || wire.silent.has(pid)) return;
        if (isDown) handlers.closed(unreachable());
        else {
          this.#connections.set(handlers, pid);
          handlers.opened({ appliedIdx: stateMachine.appliedIdx, leader: replica.leaderHint ?? 0 });
        }
      });
      const send = (request: ClientRequest): boolean => {
        // The encoder throws on a request that a socket could not carry.
        encodeClientRequest(request);
        const sent = { pid, body: request.body };
        wire.sent.push(sent);
        const decideMs = request.body.kind === 'execute' ? wire.decideMs : 0;
        const isLate = decideMs > request.deadlineMs;
        const reply = (id: number, served: ServerReplyBody) => {
          const body: ServerReplyBody = isLate ? { kind: 'unknown', message: 'late' } : served;
          const deliver = () => handlers.replied({ id, body: wire.rewrite(sent, body) });
          whenOpen(deliver, Math.min(decideMs, request.deadlineMs));
        };
        whenOpen(() => {
          const received = {
            ...request,
            isRelayable: request.isRelayable === true,
            commandBytes: undefined,
          };
          if (isReplicaRequest(received)) world.node(pid).replica.submit({ reply }, received);
          else reply(request.id, { kind: 'pong' });
        });
        return true;
      };
      const close = () => {
        isClosed = true;
        this.#connections.delete(handlers);
      };
      return { send, close };
    };
  }
}

/** A new cluster with two handles, of which `kv` uses `wire`. */
export function opened(historySizes?: ChangeHistorySizes) {
  const cluster = new VirtualCluster(historySizes);
  const wire = new Wire();
  return {
    cluster,
    wire,
    kv: cluster.connect(wire),
    other: cluster.connect(),
    until: <T>(call: Promise<T>) => cluster.until(call),
    tickets: () => cluster.world.serving()!.stateMachine.store.listTickets('', 10_000),
    disconnect: () => [1, 2, 3].forEach((pid) => wire.silent.add(pid)),
  };
}

export interface Outcome<T> {
  isSettled: boolean;
  value?: T;
  error?: unknown;
}

/** Makes the state of a promise visible. */
export function track<T>(promise: Promise<T>): Outcome<T> {
  const outcome: Outcome<T> = { isSettled: false };
  promise.then(
    (value) => Object.assign(outcome, { isSettled: true, value }),
    (error: unknown) => Object.assign(outcome, { isSettled: true, error }),
  );
  return outcome;
}

/** Reads an iterator in the background. */
export function follow<T>(items: AsyncIterable<T>): {
  readonly seen: T[];
  readonly end: Outcome<void>;
} {
  const seen: T[] = [];
  const read = async () => {
    for await (const item of items) seen.push(item);
  };
  return { seen, end: track(read()) };
}

function unreachable(): OmnikvError {
  return new OmnikvError('OMNIKV_UNREACHABLE', 'the node is down');
}
