/**
 * One connection between a simulated client and a node. It carries real frames, delayed but in
 * order, like `transport/client-connection.ts` without sockets.
 *
 * When a node dies, the responses that it had sent arrive before the close. A node that is stopped
 * (SIGSTOP) still accepts connections, as its kernel would, but does not respond (N4). A connection
 * that breaks loses what is in flight in both directions.
 */

import { assert } from '../../../core/base/assert.ts';
import type {
  ConnectionHandlers,
  NodeConnection,
} from '../../../core/client/dispatch/connector.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { MAX_REDIS_FRAME_BYTES } from '../../../core/base/limits.ts';
import { Receipts } from '../../../core/transport/receipts.ts';
import { RECEIPT } from '../../../core/store/wire/client-receipt.ts';
import type { Replica } from '../../../core/node/replica/replica.ts';
import { isReplicaRequest } from '../../../core/store/wire/client-request-codec.ts';
import {
  decodeClientRequest,
  decodeServerReply,
  encodeClientRequest,
  encodeServerReply,
  type ClientRequest,
  type Decoded,
  type ReceivedRequest,
  type ServerReply,
  type ServerReplyBody,
} from '../../../core/store/wire/index.ts';
import { FrameReader } from '../../../core/log/wire/frame-reader.ts';
import type { EventQueue } from '../base/event-queue.ts';
import type { Life } from '../base/life.ts';
import type { Bottleneck } from '../network/host-link.ts';
import type { SimulatedNode } from '../node/simulated-node.ts';
import type { RequestOf } from '../../../core/store/wire/requests.ts';

type Direction = 'toNode' | 'toClient';

export interface SimulatedConnectionOptions {
  /** A frame that crosses the link of a distant host arrives in pieces. */
  readonly bottlenecks: Readonly<Record<Direction, Bottleneck | undefined>>;
  readonly queue: EventQueue;
  readonly client: Life;
  readonly node: SimulatedNode;
  readonly handlers: ConnectionHandlers;
  /** `send` signals backpressure once this many bytes are in flight to the node. */
  readonly highWaterBytes: number;
  readonly drawLatencyUs: () => number;
  /** Decides whether the next frame breaks the connection instead of arriving. */
  readonly drawBreak: () => boolean;
  readonly onRequest: (request: ReceivedRequest) => (answer: ServerReplyBody) => void;
  readonly onFrame: (frame: Uint8Array, content: ClientRequest | ServerReply) => void;
}

export class SimulatedConnection implements NodeConnection {
  readonly #options: SimulatedConnectionOptions;
  /** The life (start count) of the process that accepted the connection, or 0 if none has. */
  #life = 0;
  #isClosedHere = false;
  #hasEnded = false;
  /** Frames to the client are dropped if this count has changed since they were sent. */
  #breakCount = 0;
  /** The latest scheduled arrival in each direction. Later frames never arrive before it. */
  readonly #lastArrivalUs = { toNode: 0, toClient: 0 };
  #waitingBytes = 0;
  #isClogged = false;
  #receivedBytes = 0;
  readonly #receipts = new Receipts();

  constructor(options: SimulatedConnectionOptions) {
    this.#options = options;
    this.#arrive('toNode', () => this.#accept());
  }

  send(request: ClientRequest): boolean {
    const { onFrame, drawBreak, highWaterBytes } = this.#options;
    const frame = encodeClientRequest(request);
    onFrame(frame, request);
    this.#waitingBytes += frame.length;
    this.#isClogged ||= this.#waitingBytes >= highWaterBytes;
    if (drawBreak()) this.#break();
    this.#transmit('toNode', frame, (_sizeBytes, isLast) => {
      if (isLast) this.#receive(frame);
      else this.#receivePart(frame);
    });
    return !this.#isClogged;
  }

  close(): void {
    this.#isClosedHere = true;
    this.#dropUnsent();
  }

  receivedBytes(): number {
    return this.#receivedBytes;
  }

  /** Closes the connection if it belongs to the process that died, and returns whether it did. */
  nodeDied(life: number): boolean {
    if (this.#life !== life) return false;
    this.#end('the process has ended');
    return true;
  }

  #accept(): void {
    const { node, handlers } = this.#options;
    if (!node.isAlive) {
      this.#end('nobody listens there');
      return;
    }
    this.#life = node.life;
    node.handle(({ appliedIdx, leaderHint }) => {
      this.#arrive('toClient', () => handlers.opened({ appliedIdx, leader: leaderHint }));
    });
  }

  #receive(frame: Uint8Array): void {
    if (this.#hasEnded) return;
    const { node, handlers } = this.#options;
    this.#waitingBytes -= frame.length;
    if (this.#isClogged && this.#waitingBytes === 0) {
      this.#isClogged = false;
      this.#tellClient(() => handlers.drained());
    }
    node.handle((replica) => {
      this.#receipts.onFrame();
      this.#serve(replica, valueOf(decodeClientRequest(bodyOf(frame))));
    });
  }

  #receivePart(frame: Uint8Array): void {
    const { node, queue } = this.#options;
    node.handle(() => {
      if (this.#receipts.onPart(frame.length, queue.nowUs / 1_000)) this.#reply(RECEIPT);
    });
  }

  #serve(replica: Replica, request: ReceivedRequest): void {
    if (request.body.kind === 'followedBallot') {
      const body = { kind: 'followedBallot', ballot: replica.followedBallot } as const;
      this.#options.onRequest(request)(body);
      this.#reply({ id: request.id, body });
      return;
    }
    if (!isReplicaRequest(request)) {
      assert(request.body.kind === 'ping', `the simulator has no ${request.body.kind} request`);
      this.#reply({ id: request.id, body: { kind: 'pong' } });
      return;
    }
    const onAnswer = this.#options.onRequest(request);
    const reply = (id: number, body: ServerReplyBody): void => {
      onAnswer(body);
      this.#reply({ id, body });
    };
    replica.submit({ reply }, request);
    for (const body of companionsOf(request)) {
      const companion = { ...request, body };
      const check = this.#options.onRequest(companion);
      replica.submit({ reply: (_id, answer) => check(answer) }, companion);
    }
  }

  #reply(reply: ServerReply): void {
    if (this.#hasEnded) return;
    const { onFrame, drawBreak, handlers } = this.#options;
    const frame = encodeServerReply(reply);
    onFrame(frame, reply);
    if (drawBreak()) this.#break();
    else {
      this.#transmit('toClient', frame, (sizeBytes, isLast) => {
        this.#receivedBytes += sizeBytes;
        if (isLast) handlers.replied(valueOf(decodeServerReply(bodyOf(frame))));
      });
    }
  }

  #transmit(
    direction: Direction,
    frame: Uint8Array,
    onPiece: (sizeBytes: number, isLast: boolean) => void,
  ): void {
    const bottleneck = this.#options.bottlenecks[direction];
    const arrive = (piece: Uint8Array, isLast: boolean): void =>
      this.#arrive(direction, () => onPiece(piece.length, isLast));
    if (bottleneck === undefined) arrive(frame, true);
    else bottleneck.carry(this, frame, arrive);
  }

  #dropUnsent(): void {
    for (const bottleneck of Object.values(this.#options.bottlenecks)) bottleneck?.drop(this);
  }

  #break(): void {
    if (this.#hasEnded) return;
    this.#breakCount += 1;
    this.#end('it broke');
  }

  #end(reason: string): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#dropUnsent();
    const { node, handlers } = this.#options;
    const message = `The connection to node ${node.pid} ended (${reason}).`;
    this.#arrive('toClient', () => handlers.closed(new OmnikvError('OMNIKV_UNREACHABLE', message)));
  }

  #arrive(direction: Direction, event: () => void): void {
    const { queue, drawLatencyUs, bottlenecks } = this.#options;
    const latencyUs = drawLatencyUs() + (bottlenecks[direction]?.latencyUs ?? 0);
    const arrivalUs = Math.max(queue.nowUs + latencyUs, this.#lastArrivalUs[direction]);
    this.#lastArrivalUs[direction] = arrivalUs;
    const breakCount = this.#breakCount;
    queue.at(arrivalUs, () => {
      if (direction === 'toNode') event();
      else if (breakCount === this.#breakCount) this.#tellClient(event);
    });
  }

  #tellClient(event: () => void): void {
    this.#options.client.run(() => {
      if (!this.#isClosedHere) event();
    });
  }
}

function bodyOf(frame: Uint8Array): Uint8Array {
  const reader = new FrameReader(MAX_REDIS_FRAME_BYTES);
  reader.push(frame);
  const result = reader.next();
  if (result?.kind !== 'frame') throw new Error('a frame between client and server is damaged');
  return result.body;
}

function valueOf<T>(decoded: Decoded<T>): T {
  if (!decoded.ok) throw new Error(`between client and server: ${decoded.error.reason}`);
  return decoded.value;
}

/**
 * Watches that arrive together with this one, with other keys and cursors. The few simulated clients
 * would rarely share a pass over the history by themselves (W9). The responses are only checked.
 */
function companionsOf({ id, body }: ReceivedRequest): readonly RequestOf<'watch'>[] {
  if (body.kind !== 'watch' || id % 3 !== 0) return [];
  const earlier = Math.max(0, body.since - (id % 23));
  return [
    { ...body, since: earlier, waitMs: 0 },
    { ...body, selector: { key: '', isPrefix: true }, since: earlier + (id % 7), waitMs: 0 },
  ];
}
