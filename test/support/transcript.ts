/**
 * The messages between the servers of a test cluster, as lines that a newcomer can read.
 *
 * One message to several servers is one line. A message that is lost repeatedly is shown once, and
 * heartbeats are shown only on request.
 */

import type { Message, MessageBody } from '../../src/core/log/omnipaxos/model/messages.ts';
import type { ProtocolEvent } from '../../src/core/log/omnipaxos/omnipaxos.ts';
import { describeMessage } from '../../src/lab/simulator/base/describe-message.ts';
import type { Cluster } from './cluster.ts';

/** An event has no receivers, and may belong to several nodes. */
interface Line {
  readonly from: Set<number>;
  readonly to: Set<number>;
  readonly text: string;
}

const LEGEND = [
  '# Each line: milliseconds, sender → receivers, message; or * and what has become of a node.',
  '# 2@3 is ballot 2 of node 3. [5, 7) are the entries 5 and 6. "decided 5": entries 0 to 4 are.',
];

export class Transcript {
  hasHeartbeats = false;
  readonly #cluster: Cluster;
  readonly #beganAtMs: number;
  readonly #lines: string[];
  /** The current instant. Its lines list node events first, and then messages. */
  #moment = '';
  #events: Line[] = [];
  #messages: Line[] = [];
  readonly #lost = new Set<string>();

  constructor(cluster: Cluster, title: string) {
    this.#cluster = cluster;
    this.#beganAtMs = cluster.nowMs;
    this.#lines = [`# ${title}`, '#', ...LEGEND];
    cluster.network.onSent = (message) => this.#sent(message);
    cluster.onEvent = (pid, event) => {
      this.#enterMoment();
      const text = `* ${describeEvent(pid, event)}`;
      const same = this.#events.find((line) => line.text === text);
      if (same === undefined) this.#events.push({ from: new Set([pid]), to: new Set(), text });
      else same.from.add(pid);
    };
  }

  /** Explains what comes next. */
  say(...text: readonly string[]): void {
    this.#endMoment();
    this.#lines.push('', ...text.map((line) => `# ${line}`));
  }

  toString(): string {
    this.#endMoment();
    // Configuration 1 and priority 0 are the same in all ballots.
    const text = this.#lines.join('\n').replaceAll('c0.n0.p0@0', 'none');
    return `${text.replaceAll(/c1\.n(\d+)\.p0@/g, '$1@')}\n`;
  }

  #sent(message: Message<string>): void {
    const { from, to, body } = message;
    if (!this.hasHeartbeats && isHeartbeat(body)) return;
    const { network } = this.#cluster;
    const isLost = !network.isUp(from, to) || network.drops?.(message) === true;
    const loss = `${from} ${to} ${body.kind}`;
    if (isLost && this.#lost.has(loss)) return;
    if (isLost) this.#lost.add(loss);
    this.#enterMoment();
    const text = `${describeMessage(message)}${isLost ? '   ✕ lost' : ''}`;
    const same = this.#messages.find((line) => line.from.has(from) && line.text === text);
    if (same === undefined) this.#messages.push({ from: new Set([from]), to: new Set([to]), text });
    else same.to.add(to);
  }

  #enterMoment(): void {
    const now = (this.#cluster.nowMs - this.#beganAtMs).toFixed(1);
    if (now !== this.#moment) this.#endMoment();
    this.#moment = now;
  }

  #endMoment(): void {
    for (const { from, to, text } of [...this.#events, ...this.#messages]) {
      const who = to.size === 0 ? names(from) : `${names(from)} → ${names(to)}`;
      this.#lines.push(`${this.#moment.padStart(7)}  ${who.padEnd(14)} ${text}`);
    }
    this.#events = [];
    this.#messages = [];
  }
}

function names(pids: ReadonlySet<number>): string {
  return `n${[...pids].sort((a, b) => a - b).join(',')}`;
}

function describeEvent(pid: number, event: ProtocolEvent): string {
  switch (event.kind) {
    case 'becameLeader':
      return 'takes over, in a ballot of its own';
    case 'leaderKnown':
      return event.ballot.pid === pid ? 'has adopted the best log' : 'follows the leader';
    case 'ready':
      return 'is ready: a quorum has what it adopted on disk';
    case 'lostLeadership':
      return 'leads no more';
    case 'tookOver':
      return 'was told to take over';
    case 'quorumLost':
      return 'notices that it has lost its quorum: it refuses proposals';
    case 'quorumBack':
      return 'has its quorum back';
    case 'decidedTransfer':
      return `has got decided entries from node ${event.from}`;
    case 'logsDiffer':
      return `finds that the log of node ${event.pid} has forked`;
    case 'configurationEntered':
      return `enters configuration ${event.configuration.configurationId}`;
    case 'snapshotOffered':
      return `is offered a snapshot by node ${event.from}`;
  }
}

function isHeartbeat({ kind }: MessageBody<string>): boolean {
  return kind === 'heartbeatRequest' || kind === 'heartbeatReply';
}
