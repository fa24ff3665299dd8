/**
 * Why no scenario is recorded for a generated mutant. These reasons are model-labelled arguments from
 * the source, not proofs. The tests that they name are in test/core/log/omnipaxos/.
 */

interface Reason {
  readonly kind: 'same' | 'safe' | 'slow' | 'crashes' | 'outOfReach';
  readonly why: string;
}

const reason =
  (kind: Reason['kind']) =>
  (why: string): Reason => ({ kind, why });

/** The mutant behaves like the source, as long as its peers follow the protocol. */
const same = reason('same');
/** The mutant behaves differently, but still correctly. */
const safe = reason('safe');
/** The mutant may delay or prevent progress, but decides and reads nothing wrong. */
const slow = reason('slow');
/** The search cannot run the mutant, so it does not pass either. */
const crashes = reason('crashes');
/** The mutant may do harm, but only after an input that the search never produces. */
const outOfReach = reason('outOfReach');

const NO_HIGHER = same(
  'A reply goes to the owner of its ballot, which has no higher one than it leads.',
);
const EARLY_ENTRY = outOfReach(
  'An early first entry does harm only if its leader loses its storage (Z26).',
);
const SHORTCUT = same('The comparison only skips work that changes nothing.');
const ROUND_BELOW_PROMISE = same('An accepted round is never above the promise.');
const NO_LONGER = same('The log returns no more entries than were requested.');
const AHEAD = same("The log is ahead of the candidate's, so its round is not lower.");
const LONG_SUFFIX = safe('The Promise carries entries that the candidate does not need.');
const EARLY_SYNC = safe(
  'The AcceptSync begins earlier, and the follower keeps what it has decided.',
);
const NEVER_TRIMS = safe('The log keeps entries that it could drop.');
const REWRITES = safe('The same value is stored again.');
const TOO_LARGE = slow('The message has the right entries, but may be too large to send.');
const REQUEST = slow(
  'A request is sent needlessly, or not at all. Its answer is checked as usual.',
);
const NO_REPAIR = slow('A heartbeat no longer makes up for a lost message (H5).');
const ASKS = slow('This chooses between a truthful Promise and a PrepareRequest.');
const REJECTION = slow('A NotAccepted is sent needlessly, or not at all. It is only a hint.');
const SHORT_SUFFIX = slow(
  'The suffix begins too late, so the candidate waits for the entries before it.',
);
const READ_QUORUM = slow(
  'A prepare quorum also meets every quorum that can decide, but may be harder to reach.',
);
const STEPS_DOWN = slow('A leader steps down needlessly.');
const OFFER = slow('This chooses between entries and a snapshot, which the sender may not have.');
const FETCHES = slow('The candidate waits for decided entries, although it could adopt the log.');
const NOT_FIRST = slow(
  'The first ballot waits for the disk and spreads like any other (M10, M13).',
);
const THROWS = crashes('The server throws an error that ends the search without a transcript.');
const LOOPS = crashes('The server loops without end.');
const COMPACTION = outOfReach(
  'Each snapshot of the search is newer and trims all that it covers. rules/snapshots.test.ts fails.',
);

/** By comparison, and then by changes, which are separated by spaces. */
export const SURVIVORS: Readonly<Record<string, Readonly<Record<string, Reason>>>> = {
  'leader.handlePromise: ballotsEqual(message.ballot, ballot)': { '>=': NO_HIGHER },
  'leader.handleAccepted: acceptedIdx <= (#acceptedIdxs.get(from) ?? -1)': {
    'false <': safe('A lower or repeated vote undoes no decision.'),
  },
  'leader.handleAccepted: #isReady': { false: SHORTCUT },
  'leader.handleAccepted: acceptedIdx <= log.decidedIdx': { 'false <': SHORTCUT },
  'leader.handleDurable: ballotsEqual(acceptedRound, ballot)': {
    'true <= >=': same('`handleAccepted` compares the ballots again.'),
  },
  'leader.isLogOpen: #isReady': {
    true: EARLY_ENTRY,
    false: slow('A ready leader with an empty log also waits for its own disk.'),
  },
  'leader.isLogOpen: log.acceptedIdx === 0': {
    false: EARLY_ENTRY,
    'true >=': slow('A leader with adopted entries also waits until a quorum has the founding.'),
    '<=': same('An index is never negative.'),
  },
  'leader.hasChosenStopSign: chosenIdx >= #stopSignEndIdx': {
    true: same(
      'A leader that learns the decision from a higher round has stepped down before (X2).',
    ),
    'false >': safe('The next configuration begins with an ordinary Prepare phase.'),
  },
  'leader.tryFinishPrepare: log.durablePosition >= log.ownBallotPosition': {
    true: safe('The messages and the vote of the leader still wait for its disk (P2, P5).'),
  },
  'leader.handleTransfer: log.decidedIdx >= #fetch.upToIdx': {
    'true false >': slow(
      'The adoption is planned again too early or too late, and the plan checks the indices itself.',
    ),
  },
  'leader.adopt: Math.max(log.decidedIdx, ...decidedIdxs)': {
    'first second': safe(
      'The leader decides these entries once a quorum accepts them, and `decide` ignores a lower index.',
    ),
  },
  'leader.syncFollower: ballotsEqual(follower.acceptedRound, ballot)': {
    false: safe('The follower gets another AcceptSync, which truncates nothing (H2).'),
    '>=': ROUND_BELOW_PROMISE,
  },
  'leader.syncFollower: Math.max(firstIdx, #adopted.length)': {
    second: safe('The leader resends entries that the follower has, or offers a snapshot.'),
  },
  'leader.syncFollower: firstIdx + sizedEntries.length === endIdx': {
    false: slow('The leader sends decided entries first, although all would fit.'),
    '>=': NO_LONGER,
  },
  'leader.syncFollower: follower.decidedIdx < log.decidedIdx': {
    'true <=': slow(
      'A follower that lacks only undecided entries gets no AcceptSync if they are large.',
    ),
    false: TOO_LARGE,
  },
  'leader.syncFollower: Math.min(decidedIdx, endIdx)': {
    'first second': slow('A Decide is left out, and the next heartbeat makes up for it.'),
  },
  'leader.decideChosen: Math.max(log.decidedIdx, chosenIdx)': {
    second: same('`decide` ignores a lower index.'),
  },
  'leader.decideChosen: #isReady': {
    false: safe('The leader repeats the event that it is ready.'),
  },
  'leader.decideChosen: chosenIdx < #adopted.length': {
    false: same(
      'Every vote in this ballot covers the adopted log (P4), and the next line counts the votes.',
    ),
  },
  'leader.decideChosen: members.isAcceptQuorum(#acceptedIdxs.size)': {
    'true fewer': safe(
      'The line above demands a quorum unless the adopted log is empty, and then nothing was chosen.',
    ),
    swapped: slow(
      'The line above demands an accept quorum, so the leader at most waits for more votes.',
    ),
  },
  'replication.sendAll: follower.nextIdx < #log.compactedIdx': {
    false: outOfReach('No scenario fills a window. rules/snapshots.test.ts fails.'),
  },
  'replication.sendAll: Math.min(#log.decidedIdx, follower.nextIdx)': {
    first: safe('The follower limits the index to its own log.'),
  },
  'replication.sendAll: decidedIdx > follower.announcedDecidedIdx': {
    'true >=': safe('The leader repeats a Decide.'),
  },
  'follower.handlePrepare: order < 0': {
    false: safe('The Promise goes to the promised leader, which checks where its suffix begins.'),
    '<=': slow('A repeated Prepare gets no second Promise.'),
  },
  'follower.handlePrepare: order > 0': { false: THROWS },
  'follower.handlePrepare: order > 0 (2)': {
    'true >=': same('A leader never receives the Prepare of its own ballot.'),
  },
  'follower.handleAcceptSync: ballotsEqual(log.acceptedRound, message.ballot)': {
    'true <=': THROWS,
    '>=': ROUND_BELOW_PROMISE,
  },
  'follower.handleAcceptSync: message.firstIdx > log.acceptedIdx': {
    false: same('The leader derives the index from a durable Promise, so it leaves no gap.'),
  },
  'follower.handleProgress: order > 0': { false: REQUEST },
  'follower.handleProgress: order !== 0': {
    true: NO_REPAIR,
    '>': safe('A synchronised log has everything that a lower ballot has decided (P4).'),
  },
  'follower.handleProgress: log.isSynced': { false: NO_REPAIR },
  'follower.handleProgress: progress.acceptedIdx <= log.acceptedIdx': { 'true false <': REQUEST },
  'follower.handleProgress: #shortSince?.acceptedIdx !== log.acceptedIdx': {
    true: REQUEST,
    'false < >': THROWS,
  },
  'follower.canPromiseAgain: log.isSynced': { 'true false': ASKS },
  'follower.canPromiseAgain: ballotsEqual(#prepare.ballot, log.promise)': {
    'true false <= >=': ASKS,
  },
  'follower.appendNew: knownCount > 0': { 'true >=': same('`slice(0)` returns the same entries.') },
  'follower.isPromised: order < 0': { 'true false <=': REJECTION },
  'follower.isPromised: decidedIdx > log.decidedIdx': { 'true false >=': REQUEST },
  'follower.isPromised: order > 0': { 'true false >=': REQUEST },
  'follower.sendPromise: log.isSynced': { true: SHORT_SUFFIX, false: LONG_SUFFIX },
  'participant.mayEndConfiguration: leadership?.isReady': {
    true: safe('A stop sign follows the adopted log like any entry, and needs the same quorum.'),
    false: slow('The members cannot be changed.'),
  },
  'participant.handlePrepareRequest: compareBallots(ballot, #leadership.ballot) <= 0': {
    'true false <': slow('A Prepare is repeated needlessly, or not at all.'),
  },
  'participant.handleNotAccepted: compareBallots(promise, #leadership.ballot) <= 0': {
    'true false <': slow(
      'The leader keeps sending to a follower that rejects it, or pauses for one that does not.',
    ),
  },
  'participant.handleReadRequest: order === 0': {
    '>=': safe('A server with a lower promise has not promised a later leader either.'),
  },
  'participant.handleReadRequest: order < 0': { 'true false <=': REJECTION },
  'heartbeats.durableAccepted: log.isSynced': {
    true: safe(
      'The other comparison implies this one, except for the zero ballot, which has no leader.',
    ),
    false: NO_REPAIR,
  },
  'heartbeats.durableAccepted: ballotsEqual(acceptedRound, log.promise)': {
    false: NO_REPAIR,
    '>=': ROUND_BELOW_PROMISE,
  },
  'reads.confirm: round > #lastRound': {
    false: same('A peer confirms only rounds that this ballot has started.'),
  },
  'reads.confirm: Math.max(round, #confirmed.get(from) ?? 0)': {
    first: slow('A late confirmation hides a newer one, so the read waits for a repetition.'),
  },
  'reads.isConfirmed: #members.isAcceptQuorum(count)': { swapped: READ_QUORUM },
  'leader-reads.handleConfirmation: ballotsEqual(ballot, leadership.ballot)': { '>=': NO_HIGHER },
  'leader-reads.handleConfirmation: race?.round === readRound': {
    'true false <= >=': safe('This only selects the peers that are asked first (Q7).'),
  },
  'catch-up.installSnapshot: compareBallots(offer.decidedRound, log.promise) > 0': {
    'true >=': STEPS_DOWN,
  },
  'catch-up.handleDecidedEntries: compareBallots(message.decidedRound, log.promise) > 0': {
    'true >=': STEPS_DOWN,
  },
  'catch-up.handleDecidedEntries: message.decidedIdx > log.decidedIdx': {
    'true false >=': REQUEST,
  },
  'catch-up.handleDecidedEntries: log.decidedIdx < message.decidedIdx': {
    'true false <=': REQUEST,
  },
  'catch-up.handleSnapshotOffer: compareBallots(offer.decidedRound, log.promise) > 0': {
    'true >=': slow('The leader ignores the decided index of an offer.'),
  },
  'catch-up.takeDecidedIdx: Math.min(decidedIdx, log.acceptedIdx)': {
    first: same('The log of a leader has everything that was chosen up to its ballot.'),
  },
  'catch-up.isOfUse: compareBallots(decidedRound, log.promise) > 0': {
    'true >=': safe('The leader installs a snapshot of entries that its log has.'),
    false: slow('A deposed leader ignores snapshots until it has stepped down.'),
  },
  'decided-transfer.sendChunk: fromIdx >= log.decidedIdx': {
    'false >': safe('The server sends an empty chunk, which only announces its decided index.'),
  },
  'decided-transfer.sendChunk: fromIdx < log.compactedIdx': { '<=': OFFER },
  'decided-transfer.sendChunk: fromIdx === 0': { 'true false <= >=': OFFER },
  'decided-transfer.sendChunk: Math.min(decidedIdx, fromIdx + MAX_TRANSFER_ENTRIES)': {
    first: TOO_LARGE,
  },
  'decided-transfer.sendChunk: endIdx < toIdx': {
    'true false <=': safe('This only adjusts the size of the next chunk.'),
  },
  'decided-transfer.sendChunk: stopSignAt < 0': {
    false: slow('A chunk without a stop sign is empty.'),
  },
  'decided-transfer.handleDecidedRequest: message.fromIdx > context.log.decidedIdx': {
    'false >=': REQUEST,
  },
  'decided-transfer.installChunk: endIdx >= message.decidedIdx': {
    'true false >': safe('This only describes the transfer in an event.'),
  },
  'log-sync.promiseSuffix: compareLogs(log, prepare) <= 0': {
    true: SHORT_SUFFIX,
    'false <': LONG_SUFFIX,
  },
  'log-sync.promiseSuffix: ballotsEqual(log.acceptedRound, prepare.acceptedRound)': {
    'true >=': SHORT_SUFFIX,
    false: LONG_SUFFIX,
    '<=': AHEAD,
  },
  'log-sync.promiseSuffix: Math.max(Math.min(agreedIdx, log.acceptedIdx), log.compactedIdx)': {
    second: LONG_SUFFIX,
  },
  'log-sync.promiseSuffix: Math.min(agreedIdx, log.acceptedIdx)': {
    first: same("A log that is ahead of the candidate's has at least the agreed entries."),
    second: SHORT_SUFFIX,
  },
  'log-sync.promiseSuffix: firstIdx + entries.length === log.acceptedIdx': {
    'true <=': slow('The candidate rejects the incomplete suffix, and asks again.'),
    false: SHORT_SUFFIX,
    '>=': NO_LONGER,
  },
  'log-sync.promiseSuffix: Math.max(firstIdx, log.decidedIdx)': { 'first second': TOO_LARGE },
  'log-sync.bestPromise: compareLogs(promise, best ?? own) > 0': {
    '>=': safe('Either of two logs with the same round and length may be adopted.'),
  },
  'log-sync.planAdoption: firstIdx + entries.length !== best.acceptedIdx': {
    'false < >': same("A follower's suffix always ends where its log does."),
  },
  'log-sync.planAdoption: ballotsEqual(best.acceptedRound, own.acceptedRound)': {
    false: FETCHES,
    '<=': AHEAD,
  },
  'log-sync.planAdoption: firstIdx > agreedIdx': { 'true >=': FETCHES },
  'log-sync.syncIdx: ballotsEqual(follower.acceptedRound, adopted.acceptedRound)': {
    false: EARLY_SYNC,
  },
  'log-sync.syncIdx: Math.max(decidedIdx, Math.min(follower.acceptedIdx, adopted.length))': {
    'first second': EARLY_SYNC,
  },
  'log-sync.syncIdx: Math.min(follower.acceptedIdx, adopted.length)': {
    second: slow('The AcceptSync leaves a gap, so the follower rejects it.'),
  },
  'replicated-log.constructor: Math.min(state.decidedIdx, state.acceptedIdx)': {
    first: outOfReach(
      "The model's disk never stores a decided index beyond its log. rules/durability.test.ts fails.",
    ),
  },
  'replicated-log.decidedRound: #decidedIdx > (#configuration?.sinceIdx ?? 0)': {
    'true >=': slow(
      'A server may promise a ballot of a configuration that its leader then forgets (M10).',
    ),
    false: safe(
      'The round of the stop sign is sent instead, and no ballot of the new configuration is below its first.',
    ),
  },
  'replicated-log.isFirst: n === FIRST_N': {
    false: NOT_FIRST,
    '<=': same('The ballots of a configuration begin at `FIRST_N`.'),
  },
  'replicated-log.isFirst: configurationId === ownId': {
    'true <= >=': same(
      'Own ballots belong to the configuration, and the decided round covers earlier accepted rounds.',
    ),
    false: NOT_FIRST,
  },
  'replicated-log.isFirst: sinceIdx > 0': { false: NOT_FIRST },
  'replicated-log.isSynced: ballotsEqual(#promise, #acceptedRound)': { '<=': ROUND_BELOW_PROMISE },
  'replicated-log.isSynced: ballotsEqual(#promise, ZERO_BALLOT)': {
    false: safe('No leader has the zero ballot, so no message matches it.'),
    '<=': same('No ballot is below the zero ballot.'),
  },
  'replicated-log.stopSign: stopSign.ends === ours.configurationId': {
    '>=': outOfReach(
      'No scenario gives a member the stop sign of a later configuration. rules/members.test.ts fails.',
    ),
  },
  'replicated-log.entries: fromIdx >= toIdx': {
    false: outOfReach("The model's disk accepts a reversed range. rules/durability.test.ts fails."),
    '>': safe('The storage returns nothing for an empty range within the log.'),
  },
  'replicated-log.compact: snapshotIdx < #snapshotIdx': {
    true: NEVER_TRIMS,
    'false <=': COMPACTION,
  },
  'replicated-log.compact: snapshotIdx === #snapshotIdx': {
    'true >=': COMPACTION,
    false: REWRITES,
    '<=': same('The function has returned for an older snapshot.'),
  },
  'replicated-log.compact: compactedIdx <= #compactedIdx': {
    true: NEVER_TRIMS,
    'false <': REWRITES,
  },
  'replicated-log.compact: Math.max(#compactedIdx, compactedIdx)': {
    first: NEVER_TRIMS,
    second: COMPACTION,
  },
  'replicated-log.decide: idx <= #decidedIdx': {
    '<': same('Deciding the same index again changes nothing.'),
  },
  'replicated-log.markDurable: position <= #durablePosition': { 'false <': LOOPS },
  'replicated-log.stopSignBefore: idx > #compactedIdx': { 'true >=': THROWS },
  'replicated-log.reportFetchedRound: compareBallots(round, #acceptedRound) > 0': {
    'true >=': safe('More calls of appendNotify get an unknown outcome.'),
    false: outOfReach('Only appendNotify reads this report, and the search never calls it.'),
  },
  'replicated-log.raiseRounds: compareBallots(round, #decidedRound) > 0': {
    true: safe('The round that comes with a longer decided log is high enough for all of it.'),
    '>=': REWRITES,
  },
  'replicated-log.raiseRounds: compareBallots(round, #promise) > 0': { '>=': REWRITES },
  'replicated-log.firstDisagreement: Math.min(slice.firstIdx + slice.entries.length, #acceptedIdx)':
    {
      second: same(
        'The first entry beyond the slice differs from `undefined`, which gives the same index.',
      ),
    },
  'replicated-log.firstDisagreement: Math.max(to, fromIdx)': {
    first: same('The slice and the log both reach at least to `fromIdx`.'),
  },
  'replicated-log.appendOnPrefix: fromIdx < #acceptedIdx': {
    'true <=': same('The last entry is unchanged, and is read again.'),
  },
  'members.isAcceptQuorum: acceptSize': { swapped: READ_QUORUM },
  'members.reachedBy: value <= reached': {
    'true false': slow(
      'The result is an index that a quorum has reached, but not the highest one.',
    ),
    '<': SHORTCUT,
  },
  'ballot.compareBallots: a.priority - b.priority': {
    ignored: safe('A server uses each number once, so the ballots are still totally ordered.'),
  },
  'ballot.maxBallot: compareBallots(a, b) >= 0': { '>': same('The two ballots are equal.') },
};
