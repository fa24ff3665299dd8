/**
 * Records what the playground's servers really do, including the events that the page hides. It
 * listens inside the protocol, so that it shares no reasoning with the page's explanations.
 */

import { onTestFinished } from 'vitest';

import type { Message, MessageBody } from '../../../src/core/log/omnipaxos/model/messages.ts';
import { LeaderElection } from '../../../src/core/log/omnipaxos/roles/leader-election.ts';
import { Outbox } from '../../../src/core/log/omnipaxos/roles/outbox.ts';
import { Proposals } from '../../../src/core/log/omnipaxos/roles/proposals.ts';
import { Server } from '../../../src/lab/playground/model/server.ts';
import type { Entry, ServerState } from '../../../src/lab/playground/model/state.ts';

/** One input to one server. */
export interface Turn {
  readonly before: ServerState;
  readonly after: ServerState;
  readonly received: Message<Entry> | undefined;
  /** The messages that the input created, even if they wait for the disk. */
  readonly created: readonly { readonly to: number; readonly body: MessageBody<Entry> }[];
  readonly sent: readonly Message<Entry>[];
  /** The entries that the server admitted to its queue of proposals. */
  readonly proposed: readonly Entry[];
}

export class Witness {
  /** The turns since the last `reset`, oldest first. */
  turns: Turn[] = [];
  readonly #elections = new Map<number, LeaderElection>();
  /** The peers whose replies each election has counted in its current round, with their happiness. */
  readonly #replies = new WeakMap<LeaderElection, Map<number, boolean>>();
  #received: Turn['received'];
  #created: Turn['created'][number][] = [];
  #proposed: Entry[] = [];

  constructor() {
    listen(Server.prototype, 'receive', (_, [message]) => (this.#received = message));
    listen(Outbox.prototype, 'send', (_, [to, body]) => this.#created.push({ to, body }));
    listen(Proposals.prototype, 'propose', (_, [{ entries }]) => this.#proposed.push(...entries));
    listen(LeaderElection.prototype, 'startRound', (election) => {
      this.#elections.set(election.ballot.pid, election);
      this.#replies.set(election, new Map());
    });
    listen(LeaderElection.prototype, 'handleReply', (election, [from, reply]) => {
      if (reply.heartbeatRound === election.round)
        this.#replies.get(election)!.set(from, reply.isHappy);
    });
    // The cluster collects a server's messages once after each input.
    listen(Server.prototype, 'takeMessages', ({ state }, _, sent) => this.#endTurn(state, sent));
  }

  reset(): void {
    this.turns = [];
  }

  electionOf(pid: number): LeaderElection {
    return this.#elections.get(pid)!;
  }

  /** Whether each peer was happy, by its reply in the current round or else in the last one. */
  heardBy(pid: number, pids: readonly number[]): Map<number, boolean> {
    const election = this.electionOf(pid);
    const last = pids.flatMap((peer) => {
      const reply = election.lastReplyOf(peer);
      return reply === undefined ? [] : [[peer, reply.isHappy] as const];
    });
    return new Map([...last, ...this.#replies.get(election)!]);
  }

  #endTurn(after: ServerState, sent: Turn['sent']): void {
    this.turns.push({
      before: this.turns.findLast((turn) => turn.after.pid === after.pid)?.after ?? after,
      after,
      received: this.#received,
      created: this.#created.splice(0),
      sent,
      proposed: this.#proposed.splice(0),
    });
    this.#received = undefined;
  }
}

type Method = (...args: never[]) => unknown;

/** Calls `listener` after each call of the method, until the test ends. A spy would keep every call. */
function listen<Name extends string, Target extends Record<Name, Method>>(
  prototype: Target,
  name: Name,
  listener: (
    target: Target,
    args: Parameters<Target[Name]>,
    result: ReturnType<Target[Name]>,
  ) => void,
): void {
  const original = prototype[name];
  prototype[name] = function (this: Target, ...args: Parameters<Target[Name]>) {
    const result = original.apply(this, args) as ReturnType<Target[Name]>;
    listener(this, args, result);
    return result;
  } as Target[Name];
  onTestFinished(() => void (prototype[name] = original));
}
