/**
 * Connects one client's socket to its command pipeline, with back-pressure in both directions. The
 * connection stops reading while the pipeline is full, and the pipeline stops executing while the
 * client has too many unread replies. A client that is blocked in a pop is always read from.
 *
 * Some clients send their unanswered commands again after a reconnect (G6). A connection therefore
 * answers every write that it has started before it closes. The exceptions are a client that is
 * gone or does not read, a write whose outcome can never be known, and a call of `destroy`.
 */

import type { Duplex } from 'node:stream';

import { assertRule } from '../../../../core/base/assert.ts';
import { REDIS_SUBSCRIBER_BACKLOG_BYTES } from '../../../../core/base/limits.ts';
import type { Scheduler } from '../../../../core/base/platform/ports/index.ts';
import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Arguments } from '../../engine/model/command.ts';
import type { ProtocolVersion } from '../../engine/model/reply.ts';
import { fullNameOf } from '../../engine/model/signature.ts';
import { ClientSettings } from '../commands/client-settings.ts';
import type { ClientState, GatewayState } from '../commands/client-state.ts';
import { stopTracking } from '../commands/tracking-commands.ts';
import type { ConnectedUser } from '../events/users.ts';
import { CommandTally } from '../model/command-tally.ts';
import type { Connection, Shown } from '../model/connection.ts';
import { startOf, type ReplyBytes } from '../model/encode-reply.ts';
import type { Push, SharedBytes } from '../model/push.ts';
import { memoryOf } from '../model/units.ts';
import { Unreadable } from '../pipeline/inbox.ts';
import type { Pipeline } from '../pipeline/pipeline.ts';
import { isHttp, RequestParser, type RequestError } from '../resp/request-parser.ts';
import type { Tracker } from '../tracking/tracker.ts';
import { InputBeforeAuth, type Unauthenticated } from './unauthenticated.ts';
import type { MemoryBudget, MemoryUser } from './memory-budget.ts';
import { ReplyQueue } from './reply-queue.ts';
import { SocketTimers, type TimedConnection } from './socket-timers.ts';

export interface ConnectionContext {
  readonly gateway: GatewayState;
  readonly budget: MemoryBudget;
  readonly unauthenticated: Unauthenticated;
  readonly scheduler: Scheduler;
  newClientId(): number;
  openPipeline(connection: GatewayConnection): Pipeline<GatewayConnection>;
  warn(event: string, fields: Readonly<Record<string, unknown>>): void;
  onClosed(connection: GatewayConnection): void;
}

export interface Peer {
  readonly address: ByteString;
  /** The gateway's end of the connection. Default: `address`. */
  readonly localAddress?: ByteString;
  readonly needsPassword: boolean;
}

/**
 * `finishing` accepts no more commands, and answers those that it has. `flushing` sends the last
 * replies. `ending` has handed them all to the socket, and waits for the client to close.
 */
type Phase = 'open' | 'finishing' | 'flushing' | 'ending' | 'closed';

/** Output is passed on at about this size, so that congestion shows within a series of replies. */
const PIECE_BYTES = 64 * 1024;

export class GatewayConnection implements Connection, ClientState, MemoryUser, TimedConnection {
  readonly gateway: GatewayState;
  readonly id: number;
  readonly address: ByteString;
  readonly host: ByteString;
  readonly localAddress: ByteString;
  readonly needsPassword: boolean;
  readonly connectedAtMs: number;
  readonly topics: ClientState['topics'] = {
    channel: new Set(),
    pattern: new Set(),
    shard: new Set(),
  };
  readonly settings = new ClientSettings();
  readonly traffic = { commandCount: 0, inputBytes: 0, outputBytes: 0 };
  readonly tally = new CommandTally();
  activeAtMs: number;
  isAuthenticated = false;
  login: ConnectedUser | undefined;
  tracker: Tracker | undefined;
  user = 0;
  lastCommand = 'NULL';

  readonly #socket: Duplex;
  readonly #context: ConnectionContext;
  readonly #parser: RequestParser;
  readonly #queue: ReplyQueue;
  readonly #timers: SocketTimers;
  readonly #pipeline: Pipeline<GatewayConnection>;
  /** The replies that `flush` has not sent yet. */
  #output: ByteString = '';
  #phase: Phase = 'open';
  #hasUnparsedInput = false;
  #hasInputEnded = false;
  #isPaused = false;
  #isAdvancing = false;
  #isQuitting = false;
  #isLoginOverdue = false;
  #keepsSocket = false;
  /** The size of each command that has no reply yet, from index `#answeredCount` on. */
  #commandSizes: number[] = [];
  #answeredCount = 0;
  #unansweredBytes = 0;
  #beforeAuth = new InputBeforeAuth();

  constructor(socket: Duplex, peer: Peer, context: ConnectionContext) {
    this.gateway = context.gateway;
    this.id = context.newClientId();
    context.gateway.totals.connections++;
    this.address = peer.address;
    this.localAddress = peer.localAddress ?? peer.address;
    this.connectedAtMs = this.activeAtMs = context.gateway.uptimeMs;
    this.host = peer.address.replace(/:\d+$/, '');
    this.needsPassword = peer.needsPassword;
    this.#socket = socket;
    this.#context = context;
    this.#queue = new ReplyQueue(socket, context.budget);
    this.#timers = new SocketTimers(socket, context.scheduler, this);
    this.#parser = new RequestParser(context.gateway.limits);
    this.#pipeline = context.openPipeline(this);
    this.#logOut();
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('drain', () => this.#onDrain());
    socket.on('end', () => {
      this.#hasInputEnded = true;
      this.#pipeline.endInput();
      this.#timers.probeLater();
      this.#advance();
    });
    socket.on('error', () => this.destroy());
    socket.on('close', () => this.destroy());
  }

  get protocol(): ProtocolVersion {
    return this.settings.protocol;
  }

  get db(): number {
    return this.settings.db;
  }

  get waiter(): ClientState['waiter'] {
    return this.#pipeline.waiter;
  }

  get queuedCount(): number | undefined {
    return this.#pipeline.queuedCount;
  }

  get watchedKeyCount(): number {
    return this.#pipeline.watchedKeyCount;
  }

  get isSubscribed(): boolean {
    const { channel, pattern, shard } = this.topics;
    return channel.size + pattern.size + shard.size > 0;
  }

  /** RESP2 cannot tell a message from a reply, so a subscriber may send only a few commands. */
  get isInSubscriberMode(): boolean {
    return this.protocol === 2 && this.isSubscribed;
  }

  get isEnding(): boolean {
    return this.#phase !== 'open' || this.#hasInputEnded;
  }

  get isClosing(): boolean {
    return this.#phase !== 'open' && this.#phase !== 'finishing';
  }

  get isClosed(): boolean {
    return this.#phase === 'closed';
  }

  get inputBytes(): number {
    return this.#parser.heldBytes + this.#unansweredBytes;
  }

  get unreadBytes(): number {
    return this.#queue.sizeBytes;
  }

  /**
   * Whether commands must wait for the client to read. This is false while the socket is below its
   * own high-water mark, because no `drain` event would then resume them.
   */
  get isCongested(): boolean {
    if (!this.#socket.writableNeedDrain) return false;
    return this.unreadBytes > this.#context.budget.unreadLimit(this, this.isAuthenticated);
  }

  awaitFirstAttempt(): Promise<void> | undefined {
    return this.#pipeline.awaitFirstAttempt();
  }

  noteCommand(command: Shown, args: Arguments): void {
    this.lastCommand = fullNameOf(command, args);
    this.tally.add(command, args);
    this.gateway.monitors.show(this, command, args);
  }

  /** The first two words of a command that MONITOR hides are no secret. */
  noteDuration({ redact }: Shown, args: Arguments, durationMs: number): void {
    const shown = redact === undefined ? args : (redact(args) ?? args.slice(0, 2));
    if (this.isAuthenticated) this.gateway.slowCommands.note(this, shown, durationMs);
  }

  audit(command: Shown, args: Arguments, reply?: ByteString): void {
    this.gateway.audit.command(this, command, args, reply);
  }

  get wantsScriptCalls(): boolean {
    return this.gateway.monitors.watches(this.user);
  }

  noteScriptCalls(calls: readonly Arguments[]): void {
    for (const [db, ...args] of calls)
      this.gateway.monitors.show({ user: this.user, db: Number(db), address: 'lua' }, {}, args);
  }

  reply(bytes: ReplyBytes): void {
    if (this.isClosing) return;
    const sizeBytes = this.#commandSizes[this.#answeredCount++];
    // The client would take this reply for that of its next command.
    assertRule(sizeBytes !== undefined, 'G3', 'a reply belongs to no command');
    this.gateway.totals.countReply(startOf(bytes));
    this.traffic.commandCount++;
    this.#unansweredBytes -= sizeBytes;
    if (this.settings.takesReply()) {
      if (typeof bytes === 'string') this.#write(bytes);
      else for (const buffer of bytes) this.#write({ buffer, holderCount: 0 });
    }
    this.tracker?.afterReply();
    if (this.#isQuitting || this.#isLoginOverdue) this.#stopExecuting();
  }

  push(message: Push): void {
    this.pushBytes(message.encodedFor(this.protocol));
  }

  /** Messages cannot wait as commands do, so a client that reads them too slowly is disconnected. */
  pushBytes(bytes: ByteString | SharedBytes): void {
    if (this.isClosing) return;
    if (this.unreadBytes > this.gateway.limits.unreadBytes) this.evict();
    else this.#write(bytes);
  }

  flush(): void {
    this.#sendOutput();
    this.#advance();
  }

  abort(reason?: string): void {
    if (reason !== undefined) this.#context.warn('connection-aborted', { client: this.id, reason });
    const staysOpen = this.#pipeline.hasWriteInDoubt;
    // The receiver stays connected, and would keep values that are no longer tracked (G35).
    if (staysOpen || this.tracker?.redirect !== undefined) {
      this.tracker?.invalidate();
      this.tracker?.send();
    }
    if (staysOpen) this.#finishWrite();
    else this.#stopExecuting();
  }

  authenticate(login: ConnectedUser | undefined): void {
    if (this.isClosing) return;
    this.#setLogin(login);
    this.isAuthenticated = true;
    this.#isLoginOverdue = false;
    this.#context.unauthenticated.remove(this);
  }

  reset(): void {
    this.#pipeline.reset();
    stopTracking(this);
    this.gateway.monitors.remove(this);
    this.settings.reset();
    this.#logOut();
  }

  quit(): void {
    this.#isQuitting = true;
  }

  quitAtExit(): void {
    this.#keepsSocket = true;
    this.quit();
  }

  /** Accepts no more commands, and closes once the accepted ones are answered. */
  finish(): void {
    if (this.#phase === 'open') this.#phase = 'finishing';
    this.#pipeline.stopBlocking();
    this.#advance();
  }

  abandonCommand(): void {
    const message = 'ERR OMNIKV_OVERLOADED too many large commands are arriving at once';
    if (this.#pipeline.openTransactionBytes > this.#parser.heldBytes) {
      this.#context.warn('transaction-abandoned', { client: this.id });
      this.#pipeline.abandonTransaction();
    } else this.#reject(this.#parser.abandon(message));
    this.wake();
  }

  evict(): void {
    this.#context.warn('client-not-reading', { client: this.id, unreadBytes: this.unreadBytes });
    this.destroy();
  }

  /** The client's limit of unread replies may have risen since the deadline was set. */
  onStalled(): void {
    if (this.#waitsForReader()) this.evict();
    else this.#advance();
  }

  /** A login that is being checked may finish, because the client would only repeat it (R14). */
  onLoginDeadline(): void {
    if (this.isClosing || this.#pipeline.isIdle) this.destroy();
    else this.#isLoginOverdue = true;
  }

  wake(): void {
    this.#context.scheduler.defer(() => this.#advance());
  }

  destroy(): void {
    if (this.#phase === 'closed') return;
    this.#phase = 'closed';
    this.#pipeline.close();
    void this.gateway.subscriptions.remove(this);
    stopTracking(this);
    this.#timers.cancelAll();
    this.#queue.clear();
    if (!this.#keepsSocket) this.#socket.destroy();
    this.#context.budget.release(this);
    this.#context.unauthenticated.remove(this);
    this.gateway.users.remove(this.user, this);
    this.#context.onClosed(this);
  }

  #logOut(): void {
    if (this.isAuthenticated) this.#beforeAuth = new InputBeforeAuth();
    this.#setLogin(undefined);
    this.isAuthenticated = !this.needsPassword;
    if (this.needsPassword) this.#context.unauthenticated.add(this);
  }

  #setLogin(login: ConnectedUser | undefined): void {
    if (login?.serial === this.login?.serial) return;
    this.gateway.monitors.remove(this);
    this.gateway.users.remove(this.user, this);
    this.login = login;
    this.user = login?.serial ?? 0;
    if (login !== undefined) this.gateway.users.add(login.serial, this);
  }

  #onData(chunk: Buffer): void {
    this.gateway.totals.inputBytes += chunk.length;
    this.traffic.inputBytes += chunk.length;
    if (!this.isAuthenticated) this.#beforeAuth.sizeBytes += chunk.length;
    // A closing connection reads and discards its input. Unread input would reset a TCP connection,
    // and the client could lose the last replies.
    if (this.#phase !== 'open') {
      if (!this.isAuthenticated && this.#beforeAuth.hasTooManyBytes) this.destroy();
      return;
    }
    this.activeAtMs = this.gateway.uptimeMs;
    this.#parser.feed(chunk.toString('latin1'));
    this.#hasUnparsedInput = true;
    this.#advance();
  }

  #onDrain(): void {
    if (this.#phase === 'ending' || this.#phase === 'closed') return;
    this.#timers.cancelDeadline();
    this.#queue.send();
    this.#context.budget.setUnread(this, this.unreadBytes);
    this.#advance();
  }

  #write(bytes: ByteString | SharedBytes): void {
    if (typeof bytes === 'string' && bytes.length < PIECE_BYTES) {
      this.#output += bytes;
      if (this.#output.length >= PIECE_BYTES) this.#sendOutput();
    } else {
      this.#sendOutput();
      this.#send(bytes);
    }
  }

  #sendOutput(): void {
    const bytes = this.#output;
    this.#output = '';
    if (bytes !== '') this.#send(bytes);
  }

  #send(bytes: ByteString | SharedBytes): void {
    if (this.#phase === 'closed') return;
    const { length } = typeof bytes === 'string' ? bytes : bytes.buffer;
    this.gateway.totals.outputBytes += length;
    this.traffic.outputBytes += length;
    this.#queue.push(bytes);
    this.#context.budget.setUnread(this, this.unreadBytes);
  }

  /** Does all the work that is possible now. The pipeline may call `flush` from within `run`. */
  #advance(): void {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    try {
      do {
        while (this.#canParse()) this.#parseOne();
        this.#pipeline.run();
      } while (this.#canParse());
    } catch (error) {
      this.#context.warn('connection-failed', { client: this.id, error });
      this.destroy();
    } finally {
      this.#isAdvancing = false;
    }
    if (this.#phase !== 'closed') this.#controlFlow();
  }

  /** Before AUTH, commands are parsed one at a time, because each may lift the parser's limits. */
  #canParse(): boolean {
    if (!this.#hasUnparsedInput || this.#phase !== 'open') return false;
    if (!this.isAuthenticated) return this.#pipeline.isIdle;
    return !this.#pipeline.isFull || this.#isWaitingToPop();
  }

  /**
   * A disconnect shows only after all earlier input has been read. If the connection stopped reading
   * now, it could pop an element for a client that is gone (G17).
   */
  #isWaitingToPop(): boolean {
    return this.#phase === 'open' && this.#pipeline.waiter?.isRead === false;
  }

  #parseOne(): void {
    this.#parser.isAuthenticated = this.isAuthenticated;
    const request = this.#parser.next();
    if (!this.isAuthenticated && !this.#beforeAuth.admit(request !== undefined)) {
      this.abort('the client has sent too much without authenticating');
    }
    if (request === undefined) this.#hasUnparsedInput = false;
    else if (!Array.isArray(request)) this.#reject(request);
    else if (isHttp(request)) {
      this.#context.warn('http-request', { client: this.id });
      if (this.#phase === 'open') this.#phase = 'finishing';
    } else {
      const sizeBytes = memoryOf(request);
      this.#commandSizes.push(sizeBytes);
      this.#unansweredBytes += sizeBytes;
      this.#pipeline.push(request);
    }
  }

  #reject({ kind, message, name = '' }: RequestError): void {
    if (this.#phase !== 'open') return;
    this.#context.warn('bad-request', { client: this.id, message });
    this.#commandSizes.push(0);
    this.#pipeline.push(new Unreadable(message, name));
    if (kind === 'protocol') this.#phase = 'finishing';
  }

  #controlFlow(): void {
    const { budget } = this.#context;
    if (2 * this.#answeredCount > this.#commandSizes.length) {
      this.#commandSizes = this.#commandSizes.slice(this.#answeredCount);
      this.#answeredCount = 0;
    }
    budget.setUnanswered(this, this.#unansweredBytes + this.#pipeline.executingBytes);
    budget.setIncomplete(this, this.#parser.heldBytes + this.#pipeline.openTransactionBytes);
    if (this.#isWaitingToPop() && !budget.mayRead(this)) {
      this.#context.warn('blocked-client-closed', { client: this.id, inputBytes: this.inputBytes });
      this.finish();
      return;
    }
    if (this.#phase === 'open' && this.#hasInputEnded && !this.#hasUnparsedInput) {
      this.#phase = 'finishing';
    }
    if (this.#phase === 'finishing' && this.#pipeline.isIdle) this.#stopExecuting();
    if (this.#phase === 'flushing' && this.#queue.isEmpty) this.#end();
    this.#setPaused(this.#phase === 'open' && !this.#mayRead());
    if (this.#waitsForReader()) this.#timers.awaitReader();
  }

  #mayRead(): boolean {
    const { budget } = this.#context;
    if (this.#hasUnparsedInput || !budget.mayRead(this)) return false;
    return this.#isWaitingToPop() || budget.hasTurn(this);
  }

  #waitsForReader(): boolean {
    if (this.#phase === 'flushing' || this.isCongested) return true;
    if (this.unreadBytes <= REDIS_SUBSCRIBER_BACKLOG_BYTES) return false;
    return this.isSubscribed || this.gateway.monitors.has(this);
  }

  #setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#socket.pause();
    else this.#socket.resume();
  }

  /** The client gets nothing but the replies to the run in progress, and the connection then closes. */
  #finishWrite(): void {
    this.#phase = 'finishing';
    this.#pipeline.dropWaiting();
    void this.gateway.subscriptions.remove(this);
    this.gateway.monitors.remove(this);
    stopTracking(this);
    this.#sendOutput();
    this.wake();
  }

  #stopExecuting(): void {
    if (this.isClosing) return;
    this.#phase = 'flushing';
    this.#pipeline.close();
    void this.gateway.subscriptions.remove(this);
    this.#sendOutput();
    this.wake();
  }

  #end(): void {
    this.#phase = 'ending';
    if (this.#keepsSocket) this.#context.scheduler.defer(() => this.destroy());
    else this.#timers.endSocket();
  }
}
