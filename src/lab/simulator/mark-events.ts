/**
 * Maps the events of a simulation run to coverage marks, the counters that show which rare
 * situations the runs have reached.
 */

import type { Message } from '../../core/log/omnipaxos/model/messages.ts';
import type { ConfigurationHistory } from './invariants/configuration-history.ts';
import type { CrashSummary } from './disk/crash.ts';
import type { DiskEvent } from './disk/faults.ts';
import type { SideMessage, ServerReplyBody } from '../../core/store/wire/index.ts';
import type { NetworkEvent } from './network/frame-fate.ts';
import type { LinkWeather } from './network/path.ts';
import type { NamedSnapshot } from './invariants/observed-storage.ts';
import type { Mark, MarkCounter } from './base/marks.ts';

export const OF_MESSAGES: Partial<Record<Message<unknown>['body']['kind'], Mark>> = {
  notAccepted: 'prepare refused',
  acceptSync: 'follower synced by AcceptSync',
  prepareRequest: 'follower asked for a Prepare',
  proposalForward: 'proposal forwarded',
  readRequest: 'read round started',
  handOver: 'leader told another to lead',
};

export const OF_NETWORK_EVENTS: Partial<Record<NetworkEvent['kind'], Mark>> = {
  lost: 'message lost',
  duplicated: 'message duplicated',
  reordered: 'message reordered',
  broken: 'connection broken',
};

export const OF_LOG_EVENTS: Readonly<Record<string, Mark>> = {
  'leader-ready': 'leader ready',
  'lost-leadership': 'leadership lost',
  'took-over': 'lead handed over',
  'quorum-lost': 'quorum lost',
  'quorum-back': 'quorum back',
  'downtime-counted': 'downtime counted by a new leader',
  'downtime-not-confirmed': 'downtime not confirmed by a quorum',
  'decided-transfer': 'decided transfer installed',
  'storage.tornTailCut': 'torn tail cut',
  'snapshot-damaged': 'damaged snapshot noticed',
  'snapshot-ended': 'snapshot ended by a full disk',
};

export const OF_DISK_EVENTS: Partial<Record<DiskEvent['kind'], Mark>> = {
  error: 'disk error',
  syncError: 'sync error',
  shortWrite: 'short write',
  full: 'disk full',
};

export function markAnswer(marks: MarkCounter, answer: ServerReplyBody): void {
  if (answer.kind === 'unknown') {
    marks.hit('outcome unknown');
    if (answer.message.startsWith('a snapshot')) marks.hit('request ended by a snapshot');
  }
  if (answer.kind === 'refused') {
    if (answer.code === 'OMNIKV_DISK_FULL') marks.hit('write refused by a full disk');
    if (answer.code === 'OMNIKV_NO_QUORUM') marks.hit('request refused without a quorum');
  }
  if (answer.kind !== 'executed') return;
  if (answer.reply.kind === 'sessionExpired') marks.hit('session expired');
  if (answer.reply.kind === 'requestExpired') marks.hit('one-shot expired');
}

export function markPowerCut(marks: MarkCounter, summary: CrashSummary): void {
  marks.hit('sector dropped at a power cut', summary.dropped);
  marks.hit('sector torn at a power cut', summary.torn);
  marks.hit('garbage at a power cut', summary.garbage);
  marks.hit('directory entry lost at a power cut', summary.entriesLost);
}

export function markWeather(marks: MarkCounter, weather: LinkWeather): void {
  if (weather.lossProbability > 0) marks.hit('lossy link');
  if (weather.extraLatencyUs > 0) marks.hit('slow link');
}

export function markRenamed(marks: MarkCounter, path: string): void {
  if (path.endsWith('.seg')) marks.hit('segment renamed into place');
}

export function markNamed(marks: MarkCounter, snapshot: NamedSnapshot): void {
  const { isInstalled, isBelowEnd, hasNextMembers } = snapshot;
  if (hasNextMembers) marks.hit('configuration entered by a snapshot');
  marks.hit(isInstalled ? 'snapshot installed' : 'snapshot made');
  if (isInstalled && isBelowEnd) marks.hit('snapshot installed below the end of the log');
}

export class MemberMarks {
  readonly #marks: MarkCounter;
  readonly #history: ConfigurationHistory;
  /** The last leader of each configuration. */
  readonly #leaders = new Map<number, number>();
  #lastId: number;

  constructor(marks: MarkCounter, history: ConfigurationHistory) {
    this.#marks = marks;
    this.#history = history;
    this.#lastId = history.inForce.configurationId;
  }

  leaderReady(configurationId: number, pid: number): void {
    this.#leaders.set(configurationId, pid);
  }

  /** Called when any node enters a configuration. Each configuration is counted once. */
  entered(): void {
    while (this.#lastId < this.#history.inForce.configurationId) {
      const before = this.#history.withId(this.#lastId)!;
      this.#lastId += 1;
      const { members } = this.#history.withId(this.#lastId)!;
      this.#marks.hit('configuration entered');
      const leader = this.#leaders.get(before.configurationId);
      if (leader !== undefined && !members.includes(leader)) this.#marks.hit('leader removed');
      const staying = before.members.filter((pid) => members.includes(pid));
      if (staying.length * 2 < before.members.length) this.#marks.hit('majority replaced');
    }
  }
}

export class RelayMarks {
  readonly #marks: MarkCounter;
  /** The sender of the last snapshot chunk, keyed by receiver and snapshot index. */
  readonly #sources = new Map<string, number>();

  constructor(marks: MarkCounter) {
    this.#marks = marks;
  }

  sent(from: number, to: number, message: SideMessage): void {
    if (message.kind === 'request') {
      const isFar = message.hopsLeft === 1;
      this.#marks.hit(isFar ? 'request relayed over two hops' : 'request relayed');
    }
    if (message.kind === 'busy') this.#marks.hit('busy notice sent');
    if (message.kind !== 'chunk' || message.bytes === undefined) return;
    const key = `${to} ${message.snapshotIdx}`;
    if ((this.#sources.get(key) ?? from) !== from) {
      this.#marks.hit('snapshot fetched from two nodes');
    }
    this.#sources.set(key, from);
  }
}
