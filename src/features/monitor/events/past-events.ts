/**
 * Reconstructs the past events of a cluster from the logs of its nodes. This module is pure.
 *
 * A killed node logs nothing, so its crash is inferred from its peers losing the connection, or
 * else from its next start. A paused node keeps its connections, and logs the pause when it resumes. The length of a write
 * outage is reported only if the logs show when the leader was lost.
 */

import { parseBallot } from '../../../core/log/omnipaxos/model/ballot.ts';
import type { LinkFault } from '../../../core/store/wire/link-fault.ts';
import type { Symptom, SYMPTOM_EVENTS } from '../../../core/store/wire/node-status.ts';
import type { SickNode } from '../../../core/admin/status/symptoms.ts';

/** A line of a node's log. */
export interface LoggedLine {
  readonly pid: number;
  /** Undefined if the line is not a JSON object. */
  readonly fields: Readonly<Record<string, unknown>> | undefined;
}

/** The events found in the logs at the time `nowEpochMs`. */
export interface PastEvents {
  readonly nowEpochMs: number;
  /** Oldest first. */
  readonly events: readonly PastEvent[];
}

export type PastEvent = { readonly atEpochMs: number } & (
  | { readonly kind: NodeChange; readonly pids: readonly number[] }
  | (LinkChange & { readonly links: readonly Direction[] })
  | { readonly kind: 'membersChanged'; readonly members: readonly number[] }
  | { readonly kind: 'symptomBegan' | 'symptomEnded'; readonly symptom: SickNode }
  | {
      readonly kind: 'flushed';
      readonly command: string;
      readonly user: string | null;
      readonly credential?: string;
      /** The position of the flush in the log. */
      readonly index?: number;
      /** Set if an undo or an import has replaced keys after the flush. */
      readonly isReplacedSince?: true;
    }
  | { readonly kind: 'quorumLost'; readonly pid: number }
  | { readonly kind: 'quorumBack'; readonly pid: number; readonly gapMs: number }
  | {
      readonly kind: 'leads';
      readonly pid: number;
      readonly n: number | undefined;
      readonly before: number | undefined;
      readonly wasPaused: boolean;
      /** How long writes were unavailable before this leader took over. */
      readonly gapMs: number | undefined;
    }
);

/** `hadCrashed` is a crash that no peer has logged. Its time is that of the node's next start. */
type NodeChange = 'started' | 'stopped' | 'crashed' | 'hadCrashed' | 'paused' | 'resumed';
type LinkChange =
  | { readonly kind: 'linksCut' | 'linksHealed' }
  | { readonly kind: 'linkFault'; readonly fault: LinkFault };

interface Direction {
  readonly from: number;
  readonly to: number;
}

/** The injected fault on one direction of a link. */
interface Fault extends Direction {
  /** When the fault expires. */
  readonly endsAtEpochMs: number;
  readonly change: LinkChange;
}

interface Entry {
  readonly pid: number;
  readonly atEpochMs: number;
  readonly event: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** Log lines this close together are merged, because nodes log one event at different times. */
const TOGETHER_MS = 1_000;
/** A leader is assumed to notice a lost quorum within this time, from missing heartbeat replies. */
const NOTICED_WITHIN_MS = 2_000;
/** If both ends log a closed connection within this time, neither of them has crashed. */
const BOTH_ENDS_MS = 100;
/** This module may import only types from `wire`. The type keeps the copy equal. */
const EVENTS: typeof SYMPTOM_EVENTS = {
  slowDisk: 'disk-slow',
  stalledDisk: 'disk-stalled',
  starved: 'cpu-starved',
};
/** The kinds of events that can cost a leader its quorum. */
const CAUSES: ReadonlySet<string> = new Set(['linksCut', 'crashed', 'stopped', 'paused']);

/**
 * Returns the events, oldest first. `lines` has the lines of all nodes, each node's in log order.
 * `isNetworked` says that a connection can be lost although both of its nodes run.
 */
export function pastEventsOf(
  lines: readonly LoggedLine[],
  nowEpochMs: number,
  isNetworked = false,
): readonly PastEvent[] {
  const entries = lines.flatMap(toEntry).sort((a, b) => a.atEpochMs - b.atEpochMs);
  const past = new PastReader(entries, isNetworked);
  for (const [index, entry] of entries.entries()) past.take(entry, index);
  return past.endingAt(nowEpochMs);
}

function toEntry({ pid, fields }: LoggedLine): Entry[] {
  const atEpochMs = Date.parse(String(fields?.time));
  if (fields === undefined || Number.isNaN(atEpochMs)) return [];
  const entry = { pid, atEpochMs, event: String(fields.event), fields };
  if (entry.event !== 'resumed') return [entry];
  return [{ ...entry, event: 'paused', atEpochMs: atEpochMs - Number(fields.pausedForMs) }, entry];
}

class PastReader {
  readonly #entries: readonly Entry[];
  readonly #isNetworked: boolean;
  readonly #events: PastEvent[] = [];
  readonly #up = new Set<number>();
  /** The nodes whose last start is in the logs. Only their next start proves a crash. */
  readonly #started = new Set<number>();
  /** Keyed by direction, such as `1>2`. */
  readonly #faults = new Map<string, Fault>();
  /** The latest pause of each node. */
  readonly #pauses = new Map<number, { readonly fromMs: number; readonly toMs: number }>();
  #leader: number | undefined;
  #configurationId = 0;
  /** When the current write outage began; undefined if there is none. */
  #lostAtMs: number | undefined;

  constructor(entries: readonly Entry[], isNetworked: boolean) {
    this.#isNetworked = isNetworked;
    this.#entries = entries;
    // Only the tail of each log is read, so a node was already up unless its first line shows
    // otherwise.
    for (const pid of new Set(entries.map((entry) => entry.pid))) {
      const first = entries.find((entry) => entry.pid === pid);
      if (first?.event !== 'starting' && first?.event !== 'stopped') this.#up.add(pid);
    }
  }

  take(entry: Entry, index: number): void {
    const { pid, atEpochMs, event, fields } = entry;
    this.#healExpired(atEpochMs);
    switch (event) {
      case 'starting':
        if (this.#started.has(pid) && this.#up.delete(pid)) this.#nodes('hadCrashed', entry);
        break;
      case 'started':
        this.#up.add(pid);
        this.#started.add(pid);
        this.#nodes('started', entry);
        break;
      case 'stopping':
        this.#up.delete(pid);
        if (this.#up.size === 0) this.#lostAtMs = undefined;
        this.#nodes('stopped', entry);
        break;
      case 'paused':
        this.#pauses.set(pid, {
          fromMs: atEpochMs,
          toMs: atEpochMs + Number(fields.pausedForMs),
        });
        this.#nodes('paused', entry);
        break;
      case 'resumed':
        this.#nodes('resumed', entry);
        break;
      case 'peer-down':
        this.#peerDown(entry, index, Number(fields.peer));
        break;
      case 'configuration-entered':
        this.#configuration(entry);
        break;
      case 'link-faults-found':
      case 'link-faults':
        this.#linkFaults(entry);
        break;
      case 'redis-flushed':
        this.#flushed(entry);
        break;
      case 'quorum-lost':
        this.#quorumLost(entry, index);
        break;
      case 'quorum-back':
        if (pid !== this.#leader || this.#lostAtMs === undefined) return;
        this.#events.push({
          kind: 'quorumBack',
          pid,
          atEpochMs,
          gapMs: this.#endGap(atEpochMs) ?? 0,
        });
        return;
      case 'leader-ready':
        this.#leaderReady(entry);
        break;
      default:
        this.#events.push(...symptomEventsOf(entry));
    }
  }

  endingAt(nowEpochMs: number): readonly PastEvent[] {
    this.#healExpired(nowEpochMs);
    return this.#events.sort((a, b) => a.atEpochMs - b.atEpochMs);
  }

  /**
   * Every node logs a new configuration when it learns of it. Only the first line becomes an event.
   */
  #configuration({ atEpochMs, fields }: Entry): void {
    const configurationId = Number(fields.configurationId);
    if (configurationId <= this.#configurationId) return;
    this.#configurationId = configurationId;
    const members = String(fields.members).split(',').map(Number);
    this.#events.push({ kind: 'membersChanged', members, atEpochMs });
  }

  #leaderReady({ pid, atEpochMs, fields }: Entry): void {
    const n = parseBallot(String(fields.ballot))?.n;
    const before = this.#leader;
    const pausedAtMs = this.#pausedAtMs(before, atEpochMs);
    this.#lostAtMs ??= pausedAtMs;
    const gapMs = this.#endGap(atEpochMs);
    const wasPaused = pausedAtMs !== undefined;
    this.#events.push({ kind: 'leads', pid, n, before, wasPaused, gapMs, atEpochMs });
    this.#leader = pid;
  }

  /** Only the last flush is kept, because an application that flushes often would hide all other events. */
  #flushed({ atEpochMs, fields }: Entry): void {
    const command = String(fields.command).toUpperCase();
    const at = this.#events.findIndex(({ kind }) => kind === 'flushed');
    // The leader logs a replacement under the same name.
    if (!command.startsWith('FLUSH')) {
      const flush = this.#events[at];
      if (flush?.kind === 'flushed') this.#events[at] = { ...flush, isReplacedSince: true };
      return;
    }
    if (at !== -1) this.#events.splice(at, 1);
    const user = typeof fields.user === 'string' ? fields.user : null;
    const credential = typeof fields.credential === 'string' && { credential: fields.credential };
    const index = typeof fields.index === 'number' && { index: fields.index };
    this.#events.push({ kind: 'flushed', command, user, ...credential, ...index, atEpochMs });
  }

  #endGap(atEpochMs: number): number | undefined {
    const gapMs = this.#lostAtMs === undefined ? undefined : atEpochMs - this.#lostAtMs;
    this.#lostAtMs = undefined;
    return gapMs;
  }

  /**
   * Returns when the node's pause began, if it is still paused or has only just resumed. The
   * effects of a pause appear in the logs slightly after it ends.
   */
  #pausedAtMs(pid: number | undefined, atEpochMs: number): number | undefined {
    const pause = pid === undefined ? undefined : this.#pauses.get(pid);
    return pause && atEpochMs - pause.toMs < TOGETHER_MS ? pause.fromMs : undefined;
  }

  #nodes(kind: NodeChange, { pid, atEpochMs }: Omit<Entry, 'event' | 'fields'>) {
    const at = this.#recent({ kind }, String(pid), atEpochMs);
    const last = this.#events[at];
    if (last === undefined || !('pids' in last))
      this.#events.push({ kind, pids: [pid], atEpochMs });
    else {
      const pids = [...new Set([...last.pids, pid])].sort((a, b) => a - b);
      this.#events[at] = { ...last, pids };
    }
  }

  /**
   * Treats a lost connection as a crash of `pid` if that node's next log line, if any, is a start.
   * Across a network, only that start proves a crash. There is no crash if `pid` has just logged
   * the same lost connection.
   */
  #peerDown({ pid: witness, atEpochMs }: Entry, index: number, pid: number): void {
    if (!this.#up.has(pid)) return;
    const next = this.#entries.slice(index + 1).find((entry) => entry.pid === pid);
    const last = this.#entries.slice(0, index).findLast((entry) => entry.pid === pid);
    const sawItToo =
      last?.event === 'peer-down' &&
      last.fields.peer === witness &&
      atEpochMs - last.atEpochMs < BOTH_ENDS_MS;
    const isCrash = next === undefined ? !this.#isNetworked : next.event === 'starting';
    if (sawItToo || !isCrash) return;
    this.#up.delete(pid);
    this.#nodes('crashed', { pid, atEpochMs });
    if (pid === this.#leader) this.#lostAtMs ??= atEpochMs;
  }

  /** Each node logs the faults of its outgoing directions only. */
  #linkFaults({ pid, atEpochMs, event, fields }: Entry): void {
    // Older versions do not log which faults are cuts.
    if (typeof fields.cutForMs !== 'object') return;
    const now = new Map(faultsIn(fields, atEpochMs).map((fault) => [nameOf(fault), fault]));
    const before = [...this.#faults].filter(([, { from }]) => from === pid);
    for (const [name] of before) this.#faults.delete(name);
    for (const [name, fault] of now) this.#faults.set(name, fault);
    // Faults that a node finds at startup are not new events.
    if (event === 'link-faults-found') return;
    const known = new Map(before);
    for (const [name, fault] of known) {
      if (!now.has(name)) this.#link({ kind: 'linksHealed' }, atEpochMs, fault);
    }
    for (const [name, fault] of now) {
      const { change } = fault;
      if (!isSame(known.get(name)?.change, change)) this.#link(change, atEpochMs, fault);
    }
  }

  #healExpired(nowEpochMs: number): void {
    for (const [name, fault] of this.#faults) {
      if (fault.endsAtEpochMs > nowEpochMs) continue;
      this.#faults.delete(name);
      this.#link({ kind: 'linksHealed' }, fault.endsAtEpochMs, fault);
    }
  }

  #link(change: LinkChange, atEpochMs: number, { from, to }: Direction): void {
    const at = this.#recent(change, nameOf({ from, to }), atEpochMs);
    const last = this.#events[at];
    if (last === undefined || !('links' in last)) {
      this.#events.push({ ...change, links: [{ from, to }], atEpochMs });
    } else {
      const links = [...last.links, { from, to }].sort((a, b) => a.from - b.from || a.to - b.to);
      this.#events[at] = { ...last, links };
    }
  }

  #quorumLost({ pid, atEpochMs }: Entry, index: number): void {
    // Ignore a quorum that the leader loses only because the whole cluster is stopping.
    const isStopping = this.#entries.slice(index).some((entry) => {
      const isOwn = entry.pid === pid && entry.event === 'stopping';
      return isOwn && entry.atEpochMs - atEpochMs < NOTICED_WITHIN_MS;
    });
    if (pid !== this.#leader || isStopping) return;
    const cause = this.#events.findLast(({ kind }) => CAUSES.has(kind));
    const isCause = cause !== undefined && atEpochMs - cause.atEpochMs < NOTICED_WITHIN_MS;
    this.#lostAtMs ??= this.#pausedAtMs(pid, atEpochMs) ?? (isCause ? cause.atEpochMs : atEpochMs);
    this.#events.push({ kind: 'quorumLost', pid, atEpochMs });
  }

  /**
   * Returns the index of a recent event that this change of a node or link should be merged into, or
   * -1. If one of their nodes or links has changed in between, as by a recovery, a merged event would
   * claim that separate faults overlapped.
   */
  #recent(
    change: LinkChange | { readonly kind: NodeChange },
    subject: string,
    atEpochMs: number,
  ): number {
    const at = this.#events.findLastIndex((event) => {
      if (atEpochMs - event.atEpochMs >= TOGETHER_MS) return false;
      const fault = 'fault' in event ? { fault: event.fault } : {};
      return isSame({ kind: event.kind, ...fault }, change);
    });
    if (at === -1) return at;
    const subjects = [subject, ...subjectsOf(this.#events[at]!)];
    const changed = this.#events.slice(at + 1).flatMap(subjectsOf);
    return changed.some((name) => subjects.includes(name)) ? -1 : at;
  }
}

/** The names of the nodes or directions that an event has changed. */
function subjectsOf(event: PastEvent): readonly string[] {
  if ('links' in event) return event.links.map(nameOf);
  return 'pids' in event ? event.pids.map(String) : [];
}

function symptomEventsOf({ pid, atEpochMs, event, fields }: Entry): PastEvent[] {
  const kinds = Object.keys(EVENTS) as Symptom['kind'][];
  const kind = kinds.find((each) => EVENTS[each] === event.replace(/-ended$/, ''));
  if (kind === undefined) return [];
  const durationMs = Number(fields.durationMs ?? fields.longestMs);
  const symptom = { pid, kind, durationMs };
  return [{ kind: event.endsWith('-ended') ? 'symptomEnded' : 'symptomBegan', symptom, atEpochMs }];
}

function faultsIn(fields: Entry['fields'], atEpochMs: number): readonly Fault[] {
  const faultOf = (name: string, forMs: unknown, change: LinkChange): Fault => {
    const [from = 0, to = 0] = name.split('>').map(Number);
    const endsAtEpochMs = typeof forMs === 'number' ? atEpochMs + forMs : Number.POSITIVE_INFINITY;
    return { from, to, endsAtEpochMs, change };
  };
  const cuts = Object.entries(fields.cutForMs ?? {});
  const shaped = Object.entries((fields.shaped ?? {}) as Record<string, Shaped>);
  return [
    ...cuts.map(([name, forMs]) => faultOf(name, forMs, { kind: 'linksCut' })),
    ...shaped.map(([name, { forMs, fault }]) => faultOf(name, forMs, { kind: 'linkFault', fault })),
  ];
}

interface Shaped {
  readonly forMs: number | null;
  readonly fault: LinkFault;
}

function nameOf({ from, to }: Direction): string {
  return `${from}>${to}`;
}

function isSame(a: object | undefined, b: object): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
