/**
 * A Redis client's connection to a simulated gateway. It records when each command reached the gateway
 * and when the gateway answered it, which a real client cannot know.
 */

import { Duplex } from 'node:stream';

import type { Arguments } from '../../../features/redis/engine/model/command.ts';
import { InvariantViolation } from '../../simulator/invariants/invariant-violation.ts';
import type { EventLoop } from './event-loop.ts';
import type { ObservedGateway } from './observed-gateway.ts';
import { argumentsOf, encodeArguments, ReplyParser, type CommandLine } from './resp.ts';

/** One command. A time is Infinity while its event has not happened. */
export interface Call {
  readonly connection: Connection;
  readonly args: Arguments;
  arrivedUs: number;
  /** How many entries some node had applied when the command arrived. */
  floorIdx: number;
  answeredUs: number;
  reply: unknown;
  /** The reply that the gateway wrote after the client had left, and when it did so. */
  missedUs?: number;
  missedReply?: unknown;
  /** Resolves to the reply, or to undefined if the connection ends first. */
  readonly ended: Promise<unknown>;
}

export class Connection {
  readonly name: string;
  readonly process: ObservedGateway;
  readonly calls: Call[] = [];
  /** The side that ended the connection, or the death of the gateway. */
  endedBy: 'client' | 'gateway' | 'death' | undefined;
  /** When the gateway learned of the end, or died. */
  endedUs = Infinity;
  onMessage: ((message: unknown[]) => void) | undefined;

  readonly #loop: EventLoop;
  readonly #socket: Duplex;
  readonly #resolvers: ((reply: unknown) => void)[] = [];
  /** What the client has sent and the gateway has not read. Null is the end of the input. */
  readonly #unread: (readonly Call[] | null)[] = [];
  #answeredCount = 0;

  constructor(name: string, process: ObservedGateway, loop: EventLoop) {
    this.name = name;
    this.process = process;
    this.#loop = loop;
    const parser = new ReplyParser({
      onReply: (reply) => this.#onReply(reply),
      onMessage: (message) => this.#onMessage(message),
    });
    let text = '';
    this.#socket = new Duplex({
      read: () => undefined,
      write: (chunk: Buffer, _encoding, done) => {
        if (this.isOpen || this.endedBy === 'client')
          text = parser.parse(text + chunk.toString('latin1'));
        done();
      },
    });
    const onClosed = (): void => this.#end('gateway');
    this.#socket.on('finish', onClosed).on('close', onClosed);
    process.onDeath.add(this.#onDeath);
    process.life.defer(() => {
      // The listener of a gateway that shuts down is closed, which resets the connection.
      if (process.isShuttingDown) this.#end('death');
      else process.accept(this.#socket, name);
    });
  }

  get isOpen(): boolean {
    return this.endedBy === undefined;
  }

  /** Whether the gateway has queued the client as a waiter, and is not trying its command right now. */
  get isResting(): boolean {
    return this.#own?.waiter?.isAttemptOpen === false;
  }

  /** The gateway's side of this connection. */
  get #own() {
    return [...this.process.gateway.clients].find(({ address }) => address === this.name);
  }

  /** Pipelines the commands. */
  send(...lines: readonly CommandLine[]): Call[] {
    const calls = lines.map((line): Call => {
      const ended = new Promise((resolve) => {
        if (this.isOpen) this.#resolvers.push(resolve);
        else resolve(undefined);
      });
      const times = { arrivedUs: Infinity, answeredUs: Infinity };
      const args = argumentsOf(line);
      return { ...times, connection: this, args, floorIdx: 0, reply: undefined, ended };
    });
    if (this.isOpen) {
      this.calls.push(...calls);
      this.#transmit(calls);
    }
    return calls;
  }

  /** Closes the connection, as a client does that exits or gives up. */
  close(): void {
    this.#end('client');
  }

  #transmit(input: readonly Call[] | null): void {
    this.#unread.push(input);
    this.process.life.defer(() => this.#arrive(this.#unread.shift() ?? null));
  }

  #arrive(calls: readonly Call[] | null): void {
    const nowUs = this.#loop.nextMomentUs();
    if (calls === null) {
      this.endedUs = Math.min(this.endedUs, nowUs);
      this.#socket.push(null);
      return;
    }
    for (const call of calls) {
      call.arrivedUs = nowUs;
      call.floorIdx = this.#loop.world.invariants.coordination.appliedIdx;
      this.#trace('→', call.args);
    }
    const text = calls.map(({ args }) => encodeArguments(args)).join('');
    this.#socket.push(Buffer.from(text, 'latin1'));
  }

  #onReply(reply: unknown): void {
    if (this.isOpen) this.#trace('←', reply);
    const at = this.#answeredCount++;
    const call = this.calls[at];
    if (call === undefined) this.#fail(`got ${JSON.stringify(reply)} without a command`);
    else if (!this.isOpen) {
      call.missedUs = this.#loop.world.queue.nowUs;
      call.missedReply = reply;
    } else {
      call.answeredUs = this.#loop.nextMomentUs();
      call.reply = reply;
      if (this.process.hasLostQuorum && this.#own?.isEnding === true && typeof reply === 'number')
        this.#loop.world.marks.hit('write answered by a gateway that had lost its quorum');
      this.#resolvers[at]!(reply);
    }
  }

  #onMessage(message: unknown[]): void {
    if (!this.isOpen) return;
    this.#trace('←', message);
    if (this.onMessage !== undefined) this.onMessage(message);
    else this.#fail(`got ${JSON.stringify(message)} without a subscription`, 51);
  }

  readonly #onDeath = (): void => this.#end('death');

  #end(by: NonNullable<Connection['endedBy']>): void {
    if (!this.isOpen) return;
    this.endedBy = by;
    if (by !== 'client') this.endedUs = this.#loop.nextMomentUs();
    this.#trace('×', `ended by: ${by}`);
    if (by === 'gateway') this.#checkCause();
    this.process.onDeath.delete(this.#onDeath);
    this.#transmit(null);
    for (const resolve of this.#resolvers.slice(this.#answeredCount)) resolve(undefined);
  }

  /** Clients send their commands again after a reconnect, so a gateway needs a cause to close (G6). */
  #checkCause(): void {
    const { isShuttingDown, hasLostOutcome, hasLostMessages, hasLostQuorum } = this.process;
    const isWaiting = this.#answeredCount < this.calls.length;
    const isSubscriber = this.onMessage !== undefined;
    this.#loop.world.marks.hit('connection closed by a gateway');
    if (isShuttingDown || hasLostQuorum) return;
    if ((hasLostOutcome && isWaiting) || (hasLostMessages && isSubscriber)) return;
    this.#fail('was closed without a cause');
  }

  #fail(what: string, invariant: 51 | 54 = 54): void {
    this.#loop.world.violation ??= new InvariantViolation(invariant, `${this.name} ${what}`);
  }

  #trace(arrow: string, content: unknown): void {
    const text = JSON.stringify(content);
    let hash = 0;
    for (let at = 0; at < text.length; at++) hash = (31 * hash + text.charCodeAt(at)) | 0;
    const who = `${this.name} ${arrow} g${this.process.number}`;
    this.#loop.world.trace.record('client', who, [this.process.number, hash], () => text);
  }
}

export function describeCall({ connection, args, arrivedUs }: Call): string {
  return `${args.join(' ')} of ${connection.name} (at ${(arrivedUs / 1_000).toFixed(3)} ms)`;
}
