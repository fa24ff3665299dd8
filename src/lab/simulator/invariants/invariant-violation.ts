/**
 * The numbered invariants, and the error that reports a broken one.
 *
 * A violation is a bug in omnikv or in the simulator, unless a user's machine causes it, as with
 * 30. Disk and network faults never excuse one, because omnikv must survive them.
 */

/** The invariants, by number. */
export const INVARIANTS = {
  1: 'one value per log position over all nodes ever',
  2: 'what is decided never shrinks and never changes',
  3: 'promise and accepted round never go back, across restarts too',
  4: 'at most one leader per ballot, and no ballot used twice',
  5: 'what is decided is on the disks of an accept quorum, in a round as high',
  6: 'logs of equal accepted rounds agree beyond both decided lengths',
  7: 'the applied state is the decided log, folded',
  8: 'no message leaves before its data is durable, and durable means on the disk',
  9: 'equal prefixes give equal session and one-shot tables',
  10: 'the history of the clients is linearizable',
  11: 'every acknowledged write is present at the end',
  12: 'queues stay within their limits',
  13: 'a process ends for expected reasons only',
  14: 'a call of a client ends by its deadline',
  15: 'a snapshot is the decided log up to there, folded, byte for byte',
  16: 'log and snapshot of a disk are the whole state, whatever was removed',
  17: 'a node that promises or accepts in a configuration has the preceding stop sign decided on its disk',
  18: 'one stop sign counts for each configuration, and all enter the same next one',
  19: 'when a removed node may go, an accept quorum of the members holds everything',
  20: 'in a healed cluster a joining node becomes a member, and no node keeps fetching snapshots',
  21: 'no key, field or ticket expires before its TTL has passed',
  22: 'under a healthy leader, keys, fields and tickets expire soon after their TTL',
  23: 'a lock has no more holders than its limit, they come in order of arrival, and fences grow',
  24: 'a watch delivers exactly the changes of the log, and its view equals the state',
  25: 'the usage is counted exactly, and only workers grow it beyond the quota',
  26: 'no entry is in the log before the feature level that it needs, and no old level serves a write',
  27: 'transfers between accounts keep their sum',
  28: 'no node id is given out twice',
  29: 'an invitation is redeemed once, and exactly the redeemed and unrevoked names have credentials',
  30: "each replica of a user's machine can use its state, whatever release it runs",
  31: "a command of a user's machine that throws changes nothing",
  32: 'the replies and effects of a Redis batch are those of its commands at the index of its entry',
  33: 'a Redis batch takes effect once if it is acknowledged, never if it is rejected, else at most once',
  34: 'a batch of Redis reads sees one applied state between its start and its end',
  35: 'effects are never forwarded, and are decided only at the index for which they were computed',
  36: 'a blocked command is woken by the first entry after which it has a reply',
  37: 'a subscriber gets each published message once and in order, or is told of a gap',
  38: 'the first read after an outage or a suspension finds no key whose time passed in it',
  39: 'the parts of a Redis command count only if their commit follows them directly',
  40: 'a key is evicted only under the policy of its database, and only when a write needs its space',
  41: 'an archive reads exactly the decided log',
  45: 'a replacement shows whole or not at all, and each write is in the store or in the replaced data',
  46: 'a restore gives a state that the cluster had at that moment, or fails',
  47: 'a window that the archiver reported can be restored',
  48: 'an archiver that returns within the bound of the nodes has no gap, and no older log buries an archive',
  49: 'no process spins while it waits',
  50: "a command of a user's machine fails on all nodes or on none, as its one decided record says",
  51: 'a subscriber gets every message from its SUBSCRIBE on, once and in order, and no earlier one',
  52: 'a job is handed out once, returns if its worker has left, and goes to the first waiter',
  53: 'a transaction or function takes effect whole, in order, and as its reply says',
  54: 'a gateway answers every command, and nothing fails in it without a cause',
  55: 'a read waits for only some of the peers for at most one tick',
  56: 'a restore from a survivor and an archive has every entry that either knows to be decided',
  57: 'a preferred node takes over no more often than its doubling wait allows',
  58: 'the survivors alone decide only the log that they adopted, and the stop sign that names them',
  59: 'no assertion fails, not even one whose failure is contained',
  60: 'a node records every flush and swap that it applies, and keeps the log that an undo needs',
  61: 'an accept quorum confirms the ballot of an answer after its read has begun',
  62: 'forked logs are never joined, and logs that have not forked are never kept apart',
  63: 'the variables of a library show the same calls as the keys, and are not reset without a cause',
  64: 'elections move no deadline of a key, and end no lock that is renewed at once',
  65: 'on a full disk, a read returns no expired key and does not hang',
} as const;

export type InvariantNumber = keyof typeof INVARIANTS;

/** A failure that ends a run, such as an `InvariantViolation`. */
export interface Violation {
  /** The guarantee that was broken. */
  readonly title: string;
  readonly message: string;
}

export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
  readonly invariant: InvariantNumber;

  constructor(invariant: InvariantNumber, message: string, options?: ErrorOptions) {
    super(message, options);
    this.invariant = invariant;
  }

  /** The guarantee that was broken. */
  get title(): string {
    return INVARIANTS[this.invariant];
  }
}

/** Finds a violation in an error's chain of causes. */
export function violationIn(error: unknown): InvariantViolation | undefined {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if (cause instanceof InvariantViolation) return cause;
  }
  return undefined;
}
