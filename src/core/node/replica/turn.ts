/**
 * The work at the end of a turn of the event loop, for everything that arrived during it: one
 * append, one batch of messages, one flush unless one is in flight, and then the responses. A write
 * gets its result only after its entry is decided and applied (P8).
 */

import type { StoragePosition } from '../../log/omnipaxos/model/ballot.ts';
import { admitRequests } from './admission.ts';
import { handleEvents } from './protocol-events.ts';
import type { PartsOwner, ReplicaParts } from './replica-parts.ts';

export class Turn {
  readonly #parts: ReplicaParts;
  readonly #owner: PartsOwner;
  #isFlushing = false;

  constructor(parts: ReplicaParts, owner: PartsOwner) {
    this.#parts = parts;
    this.#owner = owner;
  }

  get isFlushing(): boolean {
    return this.#isFlushing;
  }

  /** Returns true if work is left for another turn. */
  run(): boolean {
    const parts = this.#parts;
    const { consensus, logClock, reader, nativePolls, redis, snapshots } = parts;
    handleEvents(parts);
    logClock.beginTurn();
    const isDraining = admitRequests(parts);
    parts.machine?.afterWrites();
    const nowMs = parts.nowMs();
    parts.handOver.poll(nowMs);
    // Send AcceptDecide before the local flush, so that all disks write in parallel. This is safe
    // because the leader counts its own vote only after the flush (P5).
    this.#sendMessages();
    const durable = this.#startFlush();
    // The flush may have failed synchronously. The disk may then lack what the protocol believes to
    // be written, so nothing more may leave this node (D17).
    if (this.#owner.hasStopped()) return false;
    if (durable !== undefined) {
      consensus.durable(durable);
      // Send Accepted now. It must wait for the disk, but not for entries to be applied (P3).
      this.#sendMessages();
    }
    const hasMore = parts.applier.applySlice();
    for (const outcome of consensus.takeReadyReads()) reader.handleOutcome(outcome);
    reader.answerScans();
    reader.answerConfirmed();
    if (parts.isReadable()) nativePolls.answer(nowMs, snapshots?.startedIdx);
    redis.answer(nowMs, snapshots?.startedIdx ?? 0);
    parts.busyPeriods.endTurn();
    const hasAppended = parts.levels.afterApply() || redis.rounds.afterApply();
    const hasNews = handleEvents(parts);
    parts.options.handlers.onTurnEnd();
    const hasNext = hasMore || hasNews || (durable !== undefined && this.#isWaiting());
    // Reads must wait while a snapshot is loading. The end of the load schedules a turn.
    const hasReads = (nativePolls.hasDue || reader.hasScans) && !parts.isLoading;
    const hasWork = redis.hasWork || (!isDraining && logClock.hasWork);
    return hasNext || hasAppended || hasReads || hasWork || parts.machine?.hasWork === true;
  }

  /**
   * Starts a group commit of everything submitted so far. Later batches wait for the next one.
   * Returns the durable position if the flush completed synchronously.
   */
  #startFlush(): StoragePosition | undefined {
    const { consensus, options, blockedFlush } = this.#parts;
    if (this.#isFlushing || !consensus.hasUnflushed) return undefined;
    this.#isFlushing = true;
    const startedAtMs = options.ports.clock.nowMs();
    let isStarting = true;
    let durable: StoragePosition | undefined;
    options.storage.startFlush((outcome) => {
      this.#isFlushing = false;
      if (outcome.kind === 'failed') this.#owner.fail(outcome.error);
      else if (isStarting) durable = outcome.position;
      else this.#owner.input(() => consensus.durable(outcome.position));
    });
    isStarting = false;
    if (durable !== undefined) blockedFlush.completed(startedAtMs);
    return durable;
  }

  /** Whether there is work that needs another turn, and that a flush may have unblocked. */
  #isWaiting(): boolean {
    const parts = this.#parts;
    return parts.consensus.hasUnflushed || parts.handOver.isUnderWay || parts.hasRequests;
  }

  #sendMessages(): void {
    const { consensus, decideDelay, options } = this.#parts;
    const messages = decideDelay.pass(consensus.takeOutgoingMessages());
    if (messages.length > 0) options.handlers.onMessages(messages);
  }
}
