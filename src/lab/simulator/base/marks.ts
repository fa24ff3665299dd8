/**
 * Coverage marks: counters of rare events that a set of simulation runs must reach.
 *
 * A simulator tests only the situations that its faults produce. The marks show which ones the runs
 * really reached, and a mark that is never hit is a gap in the coverage.
 */

/** Only the runs with Redis clients reach these marks. */
export const REDIS_MARKS = [
  'Redis batch executed',
  'Redis batch answered in part',
  'outcome of a Redis batch unknown',
  'Redis read checked',
  'overdue key deleted by a round',
  'collection expired',
  'EXEC with watched keys committed',
  'EXEC aborted by a watched key',
  'Redis script discarded',
  'Redis command rejected by a full store',
  'key evicted by a command',
  'key evicted by the leader',
  'blocked command served',
  'blocked command left waiting',
  'message delivered',
  'gap in the messages reported',
  'busy notice sent',
] as const;

/** Only the runs with small limits on an entry of Redis effects reach these marks. */
export const PART_MARKS = ['parts committed', 'parts discarded'] as const;

/** The marks of runs with replacements. */
export const REPLACEMENT_MARKS = [
  'selection exchanged',
  'step of an ended replacement rejected',
] as const;

/** The marks of runs with narrowing. */
export const NARROWING_MARKS = [
  'configuration narrowed',
  'entry decided by the survivors alone',
  'lost half abandoned',
  'abandoning rejected',
] as const;

/** The marks of runs with the archiver and its store. */
export const ARCHIVER_MARKS = [
  'archive restored',
  'archive merged',
  'archive began a new history',
] as const;

/** The marks of runs with an archive. */
export const ARCHIVE_MARKS = [
  'log read for an archive',
  'compacted log read for an archive',
] as const;

/** The marks of runs that restore copies of different ages. */
export const COPY_MARKS = ['server with a forked log stopped'] as const;

/** The marks of runs in which clients confirm their reads. */
export const READER_MARKS = [
  'read confirmed by its client',
  'answer confirmed by a later round',
  'unconfirmed answer discarded',
] as const;

/** The marks of runs with flushes. */
export const FLUSH_MARKS = [
  'compacted log read for an undo',
  'record of flushes has a gap',
] as const;

/** Only the runs with slow disks on all nodes reach these marks. */
export const SLOW_DISK_MARKS = ['all disks slow', 'leader replaced on slow disks'] as const;

/** The marks of runs with outages. */
export const OUTAGE_MARKS = [
  'outage',
  'node frozen during an outage',
  'downtime counted by a new leader',
  'downtime not confirmed by a quorum',
  'downtime confirmed by older readings',
  'first read after an outage checked',
  'first read after a staggered restart checked',
  'deadline checked after elections',
  'lock checked after an election',
  'read of an expired key rejected by a full disk',
] as const;

/** The marks of runs in which hosts are suspended. */
export const SUSPENSION_MARKS = [
  'host suspended',
  'first read after a suspension of all hosts checked',
  'first read after a suspension of some hosts checked',
] as const;

/** The marks of runs in which priorities move the leader. */
export const PREFERENCE_MARKS = [
  'preferred node leads again',
  'preferred node lost the leadership',
] as const;

/** The marks of runs with slow links. */
export const SLOW_LINK_MARKS = [
  'large write on slow links',
  'needed follower caught up on slow links',
  'leader replaced on slow links',
] as const;

/** The marks of runs with a host behind a narrow link. */
export const DISTANT_HOST_MARKS = [
  'overload of a distant gateway ended',
  'distant node joined by the log',
  'distant node joined by a snapshot',
  'large write of a distant gateway',
  'log read by a distant archiver',
] as const;

/** The marks of runs with Redis gateways. */
export const GATEWAY_MARKS = [
  'gateway killed',
  'gateway shut down',
  'gateway paused',
  'connection closed by a gateway',
  'write answered by a gateway that had lost its quorum',
  'command failed for lack of a quorum',
  'message owed to an unconfirmed subscriber',
  'job delivered',
  'job lost with its worker',
  'job put back',
  'order of two waiters checked',
  'order of waiters of several keys checked',
  'transfer committed',
  'transfer aborted by a watched key',
  'function called',
  'variables kept between calls',
  'job polled once',
  'need of an eviction checked',
] as const;

export const MARKS = [
  'leader ready',
  'leadership lost',
  'leader told another to lead',
  'lead handed over',
  'quorum lost',
  'quorum back',
  'prepare refused',
  'follower synced by AcceptSync',
  'follower asked for a Prepare',
  'decided transfer installed',
  'proposal forwarded',
  'read round started',
  'request relayed',
  'request relayed over two hops',
  'process killed',
  'power cut',
  'power cut of all nodes',
  'process stopped',
  'partition',
  'link clogged',
  'lossy link',
  'slow link',
  'connection broken',
  'message lost',
  'message duplicated',
  'message reordered',
  'disk error',
  'sync error',
  'short write',
  'disk full',
  'damage at rest',
  'snapshot damaged under a running node',
  'damaged snapshot noticed',
  'other quorums refused over data',
  'other quorums refused in a handshake',
  'sector dropped at a power cut',
  'sector torn at a power cut',
  'garbage at a power cut',
  'directory entry lost at a power cut',
  'torn tail cut',
  'node stopped by a disk error',
  'node refused damaged data',
  'segment renamed into place',
  'segment removed',
  'snapshot made',
  'snapshot installed',
  'snapshot installed below the end of the log',
  'snapshot fetched from two nodes',
  'snapshot ended by a full disk',
  'request ended by a snapshot',
  'write refused by a full disk',
  'request refused without a quorum',
  'outcome unknown',
  'history too hard to judge',
  'session expired',
  'one-shot expired',
  'progress of a quorum-connected core',
  'node joined',
  'change of the members proposed',
  'change of the members refused',
  'configuration entered',
  'configuration entered by a snapshot',
  'stop sign cut',
  'leader removed',
  'majority replaced',
  'removed node gone',
  'disk of a member lost for good',
  'level raised in a cluster with data',
  'key expired',
  'transaction committed',
  'transaction aborted',
  'statement skipped by a guard',
  'write rejected by the quota',
  'lock passed to a waiter',
  'lock lost by its holder',
  'ticket expired',
  'watch synced with the state',
  'watch history gone',
  'invitation redeemed',
  ...REDIS_MARKS,
  ...SLOW_DISK_MARKS,
  'stalled leader stayed long',
  ...OUTAGE_MARKS,
  ...SUSPENSION_MARKS,
  ...SLOW_LINK_MARKS,
  ...PREFERENCE_MARKS,
  ...PART_MARKS,
  ...REPLACEMENT_MARKS,
  ...ARCHIVE_MARKS,
  ...FLUSH_MARKS,
  ...READER_MARKS,
  ...COPY_MARKS,
  ...ARCHIVER_MARKS,
  ...GATEWAY_MARKS,
  ...NARROWING_MARKS,
  ...DISTANT_HOST_MARKS,
] as const;

export type Mark = (typeof MARKS)[number];

export class MarkCounter {
  readonly #counts = new Map<Mark, number>();

  /** Counts a mark. Undefined is ignored, for events that have no mark. */
  hit(mark: Mark | undefined, times = 1): void {
    if (mark !== undefined && times > 0)
      this.#counts.set(mark, (this.#counts.get(mark) ?? 0) + times);
  }

  /** Returns the counts of the marks that were hit, in the order of `MARKS`. */
  counts(): Readonly<Partial<Record<Mark, number>>> {
    const found: Partial<Record<Mark, number>> = {};
    for (const mark of MARKS) {
      const count = this.#counts.get(mark);
      if (count !== undefined) found[mark] = count;
    }
    return found;
  }
}
