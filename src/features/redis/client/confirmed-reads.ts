/**
 * Lets a batch of Redis reads take one round trip instead of two. The leader answers without a
 * confirmation round, while this client asks the rest of an accept quorum which ballot they follow.
 *
 * Invariant: an unconfirmed answer is delivered only if every member of an accept quorum has had its
 * ballot as its promise at some moment after the read began (Q8). That quorum intersects every prepare
 * quorum, so no higher ballot had decided anything when the read began. Each read asks anew. Clocks
 * decide only which nodes are asked, and never whether an answer counts.
 *
 * If a follower is late or disagrees, the leader is asked for an ordinary round, which confirms the same
 * answer. A read is executed again only if that fails too. A ballot is unique only within one cluster, so
 * the wrapped sender must never move to another.
 */

import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../../core/base/limits.ts';
import type { Timer } from '../../../core/base/platform/ports/index.ts';
import type { AnswerTo, RequestOf } from '../../../core/store/wire/requests.ts';
import type { Request, ResponseTo, Sender } from '../../../core/client/client.ts';
import type { ClientPorts } from '../../../core/client/dispatch/connector.ts';
import type { Settle } from '../../../core/client/exchanges/exchange.ts';
import { askFollower, askLeader, FollowerChoice, type ChosenFollowers } from './follower-choice.ts';
import type { SendOptions } from '../../../core/client/options.ts';

type Read = RequestOf<'redisRead'>;
type Answer = AnswerTo<'redisRead'>;
type Ports = Pick<ClientPorts, 'clock' | 'scheduler'>;

/**
 * Under a heavier load, the leader confirms the further reads, because they share its rounds. The
 * count also bounds the reads that a failing follower can delay.
 */
const MAX_OPEN_READS = 4;
const MAX_BATCH_BYTES = 4_096;
/** A leader allows its own fastest peers one tick of this length (Q7). */
const MIN_WAIT_MS = 10;
/** A busy leader prolongs a deadline, so a read that must be repeated may have no time left. */
const MIN_REPEAT_MS = 500;

export class ConfirmedReads implements Sender {
  readonly #sender: Sender;
  readonly #ports: Ports;
  readonly #choice: FollowerChoice;
  #openCount = 0;

  constructor(sender: Sender, ports: Ports) {
    this.#sender = sender;
    this.#ports = ports;
    this.#choice = new FollowerChoice(sender, ports.clock);
  }

  get leaderBusyUntilMs(): number {
    return this.#sender.leaderBusyUntilMs ?? -Infinity;
  }

  send<R extends Request>(request: R, options: SendOptions, settle: Settle<ResponseTo<R>>): void {
    const any: Request = request;
    const settleAny = settle as Settle<unknown>;
    if (any.kind === 'redisRead' && any.isShort === true && any.batch.length <= MAX_BATCH_BYTES)
      this.#read(any, options, settleAny);
    else this.#sender.send(request, options, settle);
  }

  close(): void {
    this.#sender.close();
  }

  #read(read: Read, options: SendOptions, settle: Settle<Answer>): void {
    const followers = this.#openCount++ < MAX_OPEN_READS ? this.#choice.current : undefined;
    const counted: Settle<Answer> = {
      resolve: (answer) => {
        this.#openCount--;
        settle.resolve(answer);
        this.#choice.onRead();
      },
      reject: (error) => {
        this.#openCount--;
        settle.reject(error);
      },
    };
    if (followers === undefined) this.#sender.send(read, options, counted);
    else
      new OpenRead(this.#sender, this.#ports, followers, {
        read,
        options,
        settle: counted,
      }).start();
  }
}

interface ReadCall {
  readonly read: Read;
  readonly options: SendOptions;
  readonly settle: Settle<Answer>;
}

/** One read, with the confirmations that were requested for it alone. */
class OpenRead {
  readonly sender: Sender;
  readonly ports: Ports;
  readonly followers: ChosenFollowers;
  readonly call: ReadCall;
  readonly #startedAtMs: number;
  #missingCount: number;
  #hasFollowerFailed = false;
  /** The leader's answer, while it waits for the followers. */
  #held: { readonly answer: Answer; readonly sinceMs: number; readonly timer: Timer } | undefined;

  constructor(sender: Sender, ports: Ports, followers: ChosenFollowers, call: ReadCall) {
    this.sender = sender;
    this.ports = ports;
    this.followers = followers;
    this.call = call;
    this.#startedAtMs = ports.clock.nowMs();
    this.#missingCount = followers.pids.length;
  }

  start(): void {
    const { read, options, settle } = this.call;
    const { ballot, pids } = this.followers;
    this.sender.send({ kind: 'redisRead', batch: read.batch, isShort: true, ballot }, options, {
      resolve: (answer) => this.#onAnswer(answer),
      reject: (error) => settle.reject(error),
    });
    for (const pid of pids) {
      askFollower(this.sender, pid, (followed) => {
        if (followed === ballot) this.#onConfirmation();
        else this.#giveUpFollowers();
      });
    }
  }

  #onAnswer(answer: Answer): void {
    if (answer.isUnconfirmed !== true) {
      // The node does not serve under our ballot, so it has run a round of its own.
      this.followers.drop();
      this.call.settle.resolve(answer);
    } else if (this.#missingCount === 0) this.#deliver(answer, 0);
    else if (this.#hasFollowerFailed) this.#confirmAtLeader(answer);
    else {
      const waitMs = Math.max(MIN_WAIT_MS, Math.ceil(this.followers.ordinaryReadMs));
      const timer = this.ports.scheduler.after(waitMs, () => this.#giveUpFollowers());
      this.#held = { answer, sinceMs: this.ports.clock.nowMs(), timer };
    }
  }

  #onConfirmation(): void {
    if (--this.#missingCount > 0) return;
    const held = this.#takeHeld();
    if (held !== undefined) this.#deliver(held.answer, this.ports.clock.nowMs() - held.sinceMs);
  }

  #giveUpFollowers(): void {
    this.#hasFollowerFailed = true;
    this.followers.drop();
    const held = this.#takeHeld();
    if (held !== undefined) this.#confirmAtLeader(held.answer);
  }

  #takeHeld(): { readonly answer: Answer; readonly sinceMs: number } | undefined {
    const held = this.#held;
    this.#held = undefined;
    held?.timer.cancel();
    return held;
  }

  #deliver(answer: Answer, waitedMs: number): void {
    this.followers.noteWait(waitedMs);
    this.call.settle.resolve(answer);
  }

  /** Promises only rise, so a leader that has our ballot before and after a round has confirmed it. */
  #confirmAtLeader(answer: Answer): void {
    const { read, options, settle } = this.call;
    askLeader(this.sender, this.#leftMs(), (leadership) => {
      if (leadership?.ballot === this.followers.ballot) settle.resolve(answer);
      else this.sender.send(read, { ...options, deadlineMs: this.#leftMs() }, settle);
    });
  }

  #leftMs(): number {
    const { deadlineMs = DEFAULT_COMMAND_TIMEOUT_MS } = this.call.options;
    const elapsedMs = this.ports.clock.nowMs() - this.#startedAtMs;
    return Math.max(deadlineMs - elapsedMs, Math.min(deadlineMs, MIN_REPEAT_MS));
  }
}
