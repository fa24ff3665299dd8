/**
 * The network, the disks and the clock around the servers.
 *
 * Messages and disk syncs wait in one queue, and each step completes the oldest. The clocks tick,
 * one server at a time, only while nothing in that queue can complete. A timeout therefore never
 * interrupts an exchange unless the user holds a message or stalls a disk.
 */

import { Agreement } from './agreement.ts';
import {
  changesOf,
  inactionOf,
  QUEUES,
  refusalOf,
  sendingsOf,
  sentenceOf,
  unsyncedText,
  type Input,
} from './explain.ts';
import { demand, MAX_PUTS, MAX_TEXT_LENGTH } from './moves.ts';
import type { Action, LinkAction, PacketAction, ServerAction } from './moves.ts';
import { Server } from './server.ts';
import { isHeartbeat, linkBetween, type Packet, type State } from './state.ts';
import { entriesText, kindText, named } from './wording.ts';

interface Report {
  readonly sentence: string;
  readonly actor?: number;
  /** The messages that were delivered or lost. */
  readonly ended?: readonly Packet[];
  /** True if the event changed nothing that the page shows. */
  readonly isQuiet?: boolean;
  readonly isIdle?: boolean;
}

interface Stimulus {
  readonly input: Input;
  /** The first clause of the sentence. */
  readonly cause: string;
  /** The last clause, if the input has no visible effect. */
  readonly inaction?: string | undefined;
}

export class Cluster {
  state: State;
  readonly #servers: readonly Server[];
  readonly #agreement = new Agreement();
  readonly #cutLinks = new Set<string>();
  /** A server in the queue stands for the next sync of its disk. */
  #queue: (Packet | Server)[] = [];
  #showsHeartbeats = false;
  #tickCount = 0;
  #packetCount = 0;
  #putCount = 0;

  constructor(size: number) {
    const pids = Array.from({ length: size }, (_, index) => index + 1);
    this.#servers = pids.map((pid) => new Server(pid, pids));
    for (const server of this.#servers) this.#send(server);
    this.state = this.#record({ sentence: 'The servers start.' });
  }

  /** Runs until something happens that the page shows. */
  step(): State {
    const idleTicks = Math.max(...this.#servers.map((server) => server.idleTicks));
    const lastTick = this.#tickCount + idleTicks * this.#servers.length;
    while (!this.state.isIdle && this.#tickCount < lastTick) {
      const report = this.#nextEvent();
      if (report.isQuiet !== true) return this.#record(report);
    }
    return this.#record({
      sentence: 'Time passes, and nothing changes until you act.',
      isIdle: true,
    });
  }

  /** Throws a MoveError, and changes nothing, if the action is not possible now. */
  act(action: Action): State {
    if ('pid' in action) return this.#record(this.#actOnServer(action));
    if ('links' in action) return this.#record(this.#actOnLinks(action));
    if ('id' in action) return this.#record(this.#actOnPacket(action));
    this.#showsHeartbeats = !this.#showsHeartbeats;
    const shown = this.#showsHeartbeats ? 'as a step' : 'only if it changes something';
    return this.#record({ sentence: `From now on, a heartbeat is shown ${shown}.` });
  }

  #nextEvent(): Report {
    const next = this.#queue.find((item) => item instanceof Server || item.fate !== 'held');
    if (next === undefined) {
      const server = this.#servers[this.#tickCount++ % this.#servers.length]!;
      return this.#input(server, { input: 'tick', cause: 'reaches a timeout' }, () =>
        server.tick(),
      );
    }
    this.#remove(next);
    return next instanceof Server ? this.#sync(next) : this.#deliver(next);
  }

  #sync(server: Server): Report {
    const what = unsyncedText(server.state);
    const cause = what === '' ? 'syncs its disk' : `syncs ${what} to disk`;
    const report = this.#input(server, { input: 'sync', cause }, () => server.sync());
    return { ...report, isQuiet: report.isQuiet === true && what === '' };
  }

  #deliver(packet: Packet): Report {
    const isHidden = !this.#isShown(packet);
    const obstacle = this.#obstacleTo(packet);
    if (obstacle !== undefined) {
      const sentence = `${subjectOf(packet)} is lost, because ${obstacle}.`;
      return { sentence, ended: [{ ...packet, fate: 'lost' }], isQuiet: isHidden };
    }
    const server = this.#servers[packet.to - 1]!;
    const cause = `receives ${kindText(packet)} from server ${packet.from}`;
    const inaction = inactionOf(server.state, packet);
    const report = this.#input(server, { input: packet.body.kind, cause, inaction }, () =>
      server.receive(packet),
    );
    const ended: Packet[] = [{ ...packet, fate: 'delivered' }, ...(report.ended ?? [])];
    return { ...report, ended, isQuiet: report.isQuiet === true && isHidden };
  }

  #actOnServer(action: ServerAction): Report {
    const { kind, pid } = action;
    const server = this.#servers[pid - 1];
    demand(server !== undefined, `There is no server ${pid}.`);
    const { paxos } = server;
    const act = (cause: string, give: () => void, inaction?: string) =>
      this.#input(server, { input: 'action', cause, inaction }, give);
    if (kind === 'stall' || kind === 'resume') {
      const cause = kind === 'stall' ? 'can no longer sync its disk' : 'can sync its disk again';
      return act(cause, () => (server.isStalled = kind === 'stall'));
    }
    if (kind === 'recover') {
      demand(paxos === undefined, `Server ${pid} is already running.`);
      return act('restarts from its disk', () => server.recover());
    }
    demand(paxos !== undefined, `Server ${pid} has crashed. Recover it first.`);
    if (kind === 'crash') return act('crashes', () => server.crash());
    if (kind !== 'put')
      return act('is asked to lead', () => paxos.tryBecomeLeader(), 'keeps its ballot');

    const { key, value } = action;
    const fits = [key, value].every(({ length }) => length > 0 && length <= MAX_TEXT_LENGTH);
    demand(fits, `A key and a value must each have 1 to ${MAX_TEXT_LENGTH} characters.`);
    demand(this.#putCount < MAX_PUTS, `A run can have at most ${MAX_PUTS} puts.`);
    const entry = { id: ++this.#putCount, key, value };
    const cause = `is asked to put ${entriesText([entry])}`;
    if (paxos.refusal(0) === 'OMNIKV_NO_QUORUM') {
      return {
        sentence: sentenceOf(pid, [cause, `rejects it ${refusalOf(server.state)}`]),
        actor: pid,
      };
    }
    return act(cause, () => paxos.append(entry), QUEUES);
  }

  #actOnLinks({ kind, links }: LinkAction): Report {
    const pids = this.#servers.map(({ pid }) => pid);
    const known = pids.flatMap((a) => pids.slice(a).map((b) => linkBetween(a, b)));
    for (const link of links) demand(known.includes(link), `There is no link ${link}.`);
    for (const link of links) this.#cutLinks[kind === 'cut' ? 'add' : 'delete'](link);
    const verb = `${links.length === 1 ? 'is' : 'are'} ${kind === 'cut' ? 'cut' : 'healed'}`;
    return { sentence: `The ${named('link', links)} ${verb}.` };
  }

  #actOnPacket({ kind, id }: PacketAction): Report {
    const packet = this.#packets().find((each) => each.id === id);
    demand(packet !== undefined, `Message ${id} is not in flight.`);
    const subject = subjectOf(packet);
    if (kind === 'drop') {
      this.#remove(packet);
      return { sentence: `${subject} is dropped.`, ended: [{ ...packet, fate: 'lost' }] };
    }
    const fate = kind === 'hold' ? 'held' : 'flying';
    this.#queue[this.#queue.indexOf(packet)] = { ...packet, fate };
    return {
      sentence: `${subject} ${kind === 'hold' ? 'is held up in the network' : 'moves on'}.`,
    };
  }

  /** Gives a server one input, queues its outputs, and reports its effects, or else `inaction`. */
  #input(server: Server, { input, cause, inaction }: Stimulus, give: () => void): Report {
    const before = server.state;
    give();
    // The leader's own sync starts before its messages arrive anywhere.
    if (server.disk !== 'syncing') this.#remove(server);
    else if (!this.#queue.includes(server)) this.#queue.push(server);
    const sent = this.#send(server).filter((packet) => this.#isShown(packet));
    const lost = sent.filter(({ fate }) => fate === 'lost');
    const changes = changesOf({ before, after: server.state, input, size: this.#servers.length });
    const effects = [...changes, ...sendingsOf(sent)];
    if (effects.length === 0 && inaction !== undefined) effects.push(inaction);
    return {
      sentence: sentenceOf(server.pid, [cause, ...effects]),
      actor: server.pid,
      ended: lost,
      isQuiet: changes.length === 0 && sent.length === lost.length,
    };
  }

  /** Identical messages that leave together, such as resends after a stall, travel as one. */
  #send(server: Server): Packet[] {
    const messages = server.takeMessages();
    const distinct = new Map(messages.map((message) => [JSON.stringify(message), message]));
    const packets = [...distinct.values()].map((message): Packet => {
      const fate = this.#obstacleTo(message) === undefined ? 'flying' : 'lost';
      return { id: ++this.#packetCount, fate, ...message };
    });
    this.#queue.push(...packets.filter(({ fate }) => fate === 'flying'));
    return packets;
  }

  #obstacleTo({ from, to }: Pick<Packet, 'from' | 'to'>): string | undefined {
    if (this.#cutLinks.has(linkBetween(from, to))) return 'the link is cut';
    return this.#servers[to - 1]?.paxos === undefined ? `server ${to} has crashed` : undefined;
  }

  #isShown(packet: Packet): boolean {
    return this.#showsHeartbeats || packet.fate === 'held' || !isHeartbeat(packet);
  }

  #packets(): Packet[] {
    return this.#queue.filter((item) => 'body' in item).filter((item) => this.#isShown(item));
  }

  #remove(item: Packet | Server): void {
    this.#queue = this.#queue.filter((other) => other !== item);
  }

  #record({ sentence, actor, ended = [], isIdle = false }: Report): State {
    const servers = this.#servers.map(({ state }) => state);
    this.#agreement.check(servers);
    this.state = {
      servers,
      packets: [...ended, ...this.#packets()],
      cutLinks: [...this.#cutLinks],
      showsHeartbeats: this.#showsHeartbeats,
      sentence,
      actor,
      isIdle,
      decided: this.#agreement.decided,
      violation: this.#agreement.violation,
    };
    return this.state;
  }
}

function subjectOf(packet: Packet): string {
  return `The ${kindText(packet)} from server ${packet.from} to server ${packet.to}`;
}
