/** One life of a gateway in a seed, with what the simulator has seen of its requests to the cluster. */

import type { Duplex } from 'node:stream';

import { tcpEndpoint } from '../../../core/base/endpoint.ts';
import { reasonOf, UnknownOutcomeError } from '../../../core/base/errors.ts';
import type { Operation } from '../../../core/store/kv/operations/index.ts';
import { BatchReader } from '../../../features/redis/engine/batch/batch.ts';
import type { Life } from '../../simulator/base/life.ts';
import { drawClockRate } from '../../simulator/base/plan.ts';
import type { Prng } from '../../simulator/base/prng.ts';
import { InvariantViolation } from '../../simulator/invariants/invariant-violation.ts';
import type { Gateway } from '../../../features/redis/gateway/gateway/gateway.ts';
import type { EventLoop } from './event-loop.ts';
import { startGatewayProcess } from './gateway-process.ts';
import { SentWrites } from './sent-writes.ts';

/** The ids of gateways follow those of the simulator's other clients. */
export const FIRST_CLIENT_ID = 100;
/** A gateway repeats a write that a full store has rejected more often than this. */
const RECENT_US = 1_000_000;

export class ObservedGateway {
  readonly number: number;
  readonly life: Life;
  readonly gateway: Gateway;
  readonly sentWrites = new SentWrites();
  /** The functions that end the open connections when the process dies. */
  readonly onDeath = new Set<() => void>();
  isShuttingDown = false;
  /** The process has died before it could finish a shutdown. */
  wasKilled = false;
  /** The cluster has forgotten the session of a write, so its outcome can never be known (G5). */
  hasLostOutcome = false;
  /** The nodes no longer had the messages that the gateway asked for (G16). */
  hasLostMessages = false;
  /** The gateway has told its clients to move on to the others. */
  hasLostQuorum = false;
  readonly #loop: EventLoop;
  #recentWrites: { readonly atUs: number; readonly batch: Uint8Array }[] = [];

  constructor(number: number, loop: EventLoop, prng: Prng, hasCrowds = false) {
    this.number = number;
    const { world } = loop;
    this.#loop = loop;
    this.life = loop.startLife(drawClockRate(prng.split('clock')));
    const isOneHost = hasCrowds && prng.split('one host').chance(0.5);
    this.gateway = startGatewayProcess({
      id: FIRST_CLIENT_ID + number,
      world,
      life: this.life,
      prng,
      // A seed has few clients, so two of them already count as a crowd.
      crowdPolicy: { isOneHost: () => isOneHost, minRuns: 2 },
      onAttempt: (body) => {
        if (body.kind !== 'execute' || body.command.kind !== 'request') return;
        const { operation } = body.command;
        this.sentWrites.note(requestIdOf(body.command), operation, () => loop.nextMomentUs());
        this.#noteWrite(operation);
      },
      onFailure: (request, error) => {
        this.hasLostOutcome ||= error instanceof UnknownOutcomeError;
        const isFeed = request.kind === 'redisEvents' || request.kind === 'redisMessages';
        this.hasLostMessages ||= isFeed && error.code === 'OMNIKV_HISTORY_GONE';
      },
      onLog: (event, fields = {}) => {
        const details = Object.values(fields).map((value) => reasonOf(value));
        const line = [event, ...details].join(' ');
        world.trace.record('client', `g${number}`, [number, event.length], () => line);
        this.hasLostQuorum ||= event === 'quorum-lost';
        // An audit line is no failure. The check of closed connections decides whether an abort had a cause.
        const isExcused = event === 'pop-not-returned' && this.hasLostOutcome;
        if (!isExcused && !['audit', 'connection-aborted', 'quorum-lost'].includes(event))
          world.violation ??= new InvariantViolation(54, `gateway ${number} has logged: ${line}`);
      },
    }).gateway;
  }

  get isAccepting(): boolean {
    return !this.life.isDead && !this.isShuttingDown;
  }

  /** Whether the gateway has just sent a write with this argument. */
  isWriting(argument: string): boolean {
    return this.#recentWrites.some(({ atUs, batch }) => {
      if (!this.#isRecent(atUs)) return false;
      const reader = new BatchReader(batch);
      for (let unit; (unit = reader.next()) !== undefined;)
        if (unit.commands.some((args) => args.includes(argument))) return true;
      return false;
    });
  }

  #noteWrite(operation: Operation): void {
    if (operation.kind !== 'redis') return;
    this.#recentWrites = this.#recentWrites.filter(({ atUs }) => this.#isRecent(atUs));
    this.#recentWrites.push({ atUs: this.#loop.world.queue.nowUs, batch: operation.batch });
  }

  #isRecent(atUs: number): boolean {
    return this.#loop.world.queue.nowUs - atUs < RECENT_US;
  }

  announce(): void {
    this.life.run(() => this.gateway.announce(tcpEndpoint(`g${this.number}`, 6379)));
  }

  /** The connection is one to the TCP port, and has logged in. */
  accept(socket: Duplex, address: string): void {
    this.gateway.accept(socket, { address, needsPassword: true });
    [...this.gateway.clients].at(-1)!.authenticate(undefined);
  }

  exit(how: 'killed' | 'stopped'): void {
    this.wasKilled = how === 'killed';
    this.life.end();
    for (const end of this.onDeath) end();
  }
}

export function requestIdOf(request: { sessionId: number; sequence: number }): string {
  return `${request.sessionId} ${request.sequence}`;
}
