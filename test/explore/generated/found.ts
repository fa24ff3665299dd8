/**
 * A scenario that exposes each generated mutant, by comparison and change. It must be a quick one, so
 * that the same mistake in the source fails CI.
 */

import type { ScenarioName } from '../scenarios.ts';

export const FOUND: Readonly<Record<string, Readonly<Record<string, ScenarioName>>>> = {
  'leader.isReady: #isReady': { true: 'leads-twice', false: 'old-votes' },
  'leader.handlePromise: ballotsEqual(message.ballot, ballot)': {
    true: 'stale-candidate',
    false: 'old-votes',
    '<=': 'stale-candidate',
  },
  'leader.handleAccepted: ballotsEqual(ballot, ballot)': {
    true: 'old-votes',
    false: 'old-votes',
    '<=': 'old-votes',
    '>=': 'old-votes',
  },
  'leader.handleAccepted: acceptedIdx <= (#acceptedIdxs.get(from) ?? -1)': { true: 'old-votes' },
  'leader.handleAccepted: #isReady': { true: 'old-votes' },
  'leader.handleAccepted: acceptedIdx <= log.decidedIdx': { true: 'old-votes' },
  'leader.handleDurable: ballotsEqual(acceptedRound, ballot)': { false: 'old-votes' },
  'leader.tryFinishPrepare: log.durablePosition >= log.ownBallotPosition': {
    false: 'old-votes',
    '>': 'old-votes',
  },
  'leader.tryFinishPrepare: members.isPrepareQuorum(promiseCount)': {
    true: 'old-votes',
    false: 'old-votes',
    fewer: 'stale-candidate',
    swapped: 'few-voters',
  },
  'leader.syncFollower: ballotsEqual(follower.acceptedRound, ballot)': {
    true: 'old-votes',
    '<=': 'old-votes',
  },
  'leader.syncFollower: firstIdx < log.compactedIdx': {
    true: 'old-votes',
    false: 'compacted-gap',
    '<=': 'old-votes',
  },
  'leader.syncFollower: Math.max(firstIdx, #adopted.length)': { first: 'lagging-follower' },
  'leader.syncFollower: firstIdx + sizedEntries.length === endIdx': {
    true: 'lagging-follower',
    '<=': 'lagging-follower',
  },
  'leader.decideChosen: Math.max(log.decidedIdx, chosenIdx)': { first: 'old-votes' },
  'leader.decideChosen: #isReady': { true: 'old-votes' },
  'leader.decideChosen: chosenIdx < #adopted.length': { true: 'old-votes', '<=': 'old-votes' },
  'leader.decideChosen: members.isAcceptQuorum(#acceptedIdxs.size)': { false: 'old-votes' },
  'replication.sendAll: follower.nextIdx < #log.compactedIdx': {
    true: 'old-votes',
    '<=': 'old-votes',
  },
  'replication.sendAll: Math.min(#log.decidedIdx, follower.nextIdx)': { second: 'old-votes' },
  'replication.sendAll: decidedIdx > follower.announcedDecidedIdx': { false: 'old-votes' },
  'follower.handlePrepare: order < 0': { true: 'old-votes' },
  'follower.handlePrepare: order > 0': { true: 'old-votes', '>=': 'old-votes' },
  'follower.handlePrepare: order > 0 (2)': { false: 'old-confirmations' },
  'follower.handleAcceptSync: ballotsEqual(log.acceptedRound, message.ballot)': {
    false: 'late-chunk',
  },
  'follower.handleAcceptSync: message.firstIdx > log.acceptedIdx': {
    true: 'old-votes',
    '>=': 'old-votes',
  },
  'follower.handleAcceptSync: Math.max(message.firstIdx, log.decidedIdx)': {
    first: 'old-votes',
    second: 'shared-prefix',
  },
  'follower.handleProgress: order > 0': { true: 'lagging-follower', '>=': 'lagging-follower' },
  'follower.handleProgress: order !== 0': { false: 'stale-follower', '<': 'stale-follower' },
  'follower.handleProgress: log.isSynced': { true: 'stale-follower' },
  'follower.appendNew: message.firstIdx > log.acceptedIdx': {
    true: 'stale-below-suffix',
    false: 'reordered-writes',
    '>=': 'stale-below-suffix',
  },
  'follower.appendNew: knownCount > 0': { false: 'old-confirmations' },
  'follower.decide: Math.min(decidedIdx, log.acceptedIdx)': {
    first: 'stale-follower',
    second: 'old-votes',
  },
  'follower.isAcceptedRound: log.isSynced': { true: 'stale-follower', false: 'stale-below-suffix' },
  'follower.isPromised: order === 0': {
    true: 'rival-candidates',
    false: 'stale-below-suffix',
    '<=': 'rival-candidates',
    '>=': 'next-configuration',
  },
  'participant.prepareMessages: leadership.isReady': {
    true: 'leads-twice',
    false: 'stale-below-suffix',
  },
  'participant.handleReadRequest: order === 0': {
    true: 'old-confirmations',
    false: 'stale-below-suffix',
    '<=': 'old-confirmations',
  },
  'heartbeats.durableAccepted: ballotsEqual(acceptedRound, log.promise)': {
    true: 'fetched-vote',
    '<=': 'fetched-vote',
  },
  'reads.confirm: round > #lastRound': { true: 'stale-below-suffix', '>=': 'stale-below-suffix' },
  'reads.confirm: Math.max(round, #confirmed.get(from) ?? 0)': { second: 'stale-below-suffix' },
  'reads.isConfirmed: confirmed >= round': {
    true: 'second-read',
    false: 'stale-below-suffix',
    '>': 'stale-below-suffix',
  },
  'reads.isConfirmed: #members.isAcceptQuorum(count)': {
    true: 'old-confirmations',
    false: 'stale-below-suffix',
    fewer: 'old-confirmations',
  },
  'leader-reads.handleConfirmation: ballotsEqual(ballot, leadership.ballot)': {
    true: 'old-confirmations',
    false: 'stale-below-suffix',
    '<=': 'old-confirmations',
  },
  'catch-up.installSnapshot: compareBallots(offer.decidedRound, log.promise) > 0': {
    false: 'deposed-by-snapshot',
  },
  'catch-up.handleDecidedEntries: compareBallots(message.decidedRound, log.promise) > 0': {
    false: 'deposed-by-snapshot',
  },
  'catch-up.handleSnapshotOffer: compareBallots(offer.decidedRound, log.promise) > 0': {
    false: 'deposed-by-snapshot',
  },
  'catch-up.takeDecidedIdx: Math.min(decidedIdx, log.acceptedIdx)': { second: 'old-offer' },
  'catch-up.isOfUse: snapshot.snapshotIdx <= log.decidedIdx': {
    true: 'stale-below-suffix',
    false: 'deposed-by-snapshot',
    '<': 'deposed-by-snapshot',
  },
  'decided-transfer.sendChunk: fromIdx >= log.decidedIdx': { true: 'replace-all' },
  'decided-transfer.sendChunk: fromIdx < log.compactedIdx': {
    true: 'replace-all',
    false: 'compacted-gap',
  },
  'decided-transfer.sendChunk: Math.min(decidedIdx, fromIdx + MAX_TRANSFER_ENTRIES)': {
    second: 'lagging-follower',
  },
  'decided-transfer.sendChunk: stopSignAt < 0': {
    true: 'next-configuration',
    '<=': 'next-configuration',
  },
  'decided-transfer.handleDecidedRequest: message.fromIdx > context.log.decidedIdx': {
    true: 'replace-all',
  },
  'decided-transfer.installChunk: message.firstIdx > log.decidedIdx': {
    true: 'replace-all',
    false: 'relayed-change',
    '>=': 'replace-all',
  },
  'decided-transfer.installChunk: endIdx <= log.decidedIdx': {
    true: 'replace-all',
    false: 'few-voters',
    '<': 'few-voters',
  },
  'log-sync.promiseSuffix: Math.max(Math.min(agreedIdx, log.acceptedIdx), log.compactedIdx)': {
    first: 'stale-below-suffix',
  },
  'log-sync.bestPromise: compareLogs(promise, best ?? own) > 0': {
    true: 'stale-follower',
    false: 'stale-candidate',
  },
  'log-sync.planAdoption: firstIdx + entries.length !== best.acceptedIdx': {
    true: 'stale-below-suffix',
  },
  'log-sync.planAdoption: ballotsEqual(best.acceptedRound, own.acceptedRound)': {
    true: 'stale-below-suffix',
    '>=': 'stale-below-suffix',
  },
  'log-sync.planAdoption: firstIdx > agreedIdx': { false: 'stale-below-suffix' },
  'log-sync.planAdoption: Math.max(firstIdx, own.decidedIdx)': {
    first: 'fetching-candidate',
    second: 'shared-prefix',
  },
  'log-sync.syncIdx: ballotsEqual(follower.acceptedRound, adopted.acceptedRound)': {
    true: 'older-follower',
    '<=': 'older-follower',
    '>=': 'newer-follower',
  },
  'log-sync.syncIdx: Math.min(follower.acceptedIdx, adopted.length)': { first: 'stale-follower' },
  'replicated-log.constructor: Math.min(state.decidedIdx, state.acceptedIdx)': {
    second: 'slow-follower',
  },
  'replicated-log.decidedRound: maxBallot(#acceptedRound, #decidedRound)': {
    first: 'relayed-decision',
    second: 'deposed-by-snapshot',
  },
  'replicated-log.isFirst: n === FIRST_N': {
    true: 'forgotten-later-ballot',
    '>=': 'forgotten-later-ballot',
  },
  'replicated-log.isFirst: sinceIdx > 0': { true: 'forgotten-ballot', '>=': 'forgotten-ballot' },
  'replicated-log.isSynced: ballotsEqual(#promise, #acceptedRound)': {
    true: 'stale-follower',
    false: 'old-votes',
    '>=': 'stale-follower',
  },
  'replicated-log.isSynced: ballotsEqual(#promise, ZERO_BALLOT)': {
    true: 'old-votes',
    '>=': 'old-votes',
  },
  'replicated-log.stopSign: stopSign.ends === ours.configurationId': {
    true: 'relayed-change',
    false: 'relayed-change',
    '<=': 'relayed-change',
  },
  'replicated-log.entries: fromIdx >= toIdx': { true: 'old-votes' },
  'replicated-log.append: Math.min(decidedIdx, #acceptedIdx)': {
    first: 'late-follower',
    second: 'old-votes',
  },
  'replicated-log.acceptRound: Math.min(sync.decidedIdx, #acceptedIdx)': {
    first: 'stale-follower',
    second: 'lone-entry',
  },
  'replicated-log.installDecided: fromIdx < endIdx': {
    true: 'late-chunk',
    false: 'few-voters',
    '<=': 'late-chunk',
  },
  'replicated-log.enter: maxBallot(#acceptedRound, #decidedRound)': {
    first: 'relayed-change',
    second: 'relayed-change',
  },
  'replicated-log.installSnapshot: snapshotIdx >= #acceptedIdx': {
    true: 'late-chunk',
    false: 'compacted-gap',
    '>': 'stale-stop-sign',
  },
  'replicated-log.decide: idx <= #decidedIdx': { true: 'stale-below-suffix', false: 'late-chunk' },
  'replicated-log.markDurable: position <= #durablePosition': { true: 'stale-below-suffix' },
  'replicated-log.takeConfiguration: configuration.configurationId <= ownId': {
    true: 'next-configuration',
    false: 'next-configuration',
    '<': 'next-configuration',
  },
  'replicated-log.stopSignBefore: idx > #compactedIdx': { false: 'stored-stop-sign' },
  'replicated-log.raiseRounds: compareBallots(round, #decidedRound) > 0': {
    false: 'relayed-decision',
  },
  'replicated-log.raiseRounds: compareBallots(round, #promise) > 0': {
    true: 'stale-below-suffix',
    false: 'relayed-decision',
  },
  'replicated-log.firstDisagreement: Math.min(slice.firstIdx + slice.entries.length, #acceptedIdx)':
    { first: 'few-voters' },
  'replicated-log.firstDisagreement: at < 0': {
    true: 'deposed-by-snapshot',
    false: 'few-voters',
    '<=': 'deposed-by-snapshot',
  },
  'replicated-log.firstDisagreement: Math.max(to, fromIdx)': { second: 'late-chunk' },
  'replicated-log.appendOnPrefix: fromIdx < #acceptedIdx': { false: 'dropped-stop-sign' },
  'replicated-log.markDurable: next.position > position': {
    true: 'stale-below-suffix',
    false: 'slow-follower',
    '>=': 'stale-below-suffix',
  },
  'members.isPrepareQuorum: serverCount >= prepareSize': {
    true: 'stale-candidate',
    false: 'stale-below-suffix',
    '>': 'stale-below-suffix',
  },
  'members.isPrepareQuorum: prepareSize': { fewer: 'stale-candidate', swapped: 'few-voters' },
  'members.isAcceptQuorum: serverCount >= acceptSize': {
    true: 'old-confirmations',
    false: 'stale-below-suffix',
    '>': 'stale-below-suffix',
  },
  'members.isAcceptQuorum: acceptSize': { fewer: 'old-confirmations' },
  'members.chosenIdx: acceptSize': { fewer: 'old-votes', swapped: 'few-followers' },
  'members.reachedBy: other >= value': {
    true: 'old-votes',
    false: 'stale-below-suffix',
    '>': 'stale-below-suffix',
  },
  'members.reachedBy: servers >= count': {
    true: 'old-votes',
    false: 'stale-below-suffix',
    '>': 'stale-below-suffix',
  },
  'ballot.compareBallots: a.configurationId - b.configurationId': { ignored: 'relayed-change' },
  'ballot.compareBallots: a.n - b.n': { ignored: 'old-votes' },
  'ballot.compareBallots: a.pid - b.pid': { ignored: 'stale-below-suffix' },
  'ballot.compareLogs: compareBallots(a.acceptedRound, b.acceptedRound)': {
    ignored: 'stale-candidate',
  },
  'ballot.compareLogs: a.acceptedIdx - b.acceptedIdx': { ignored: 'lagging-candidate' },
  'ballot.ballotsEqual: compareBallots(a, b) === 0': {
    true: 'old-votes',
    false: 'stale-below-suffix',
    '<=': 'stale-below-suffix',
    '>=': 'old-votes',
  },
  'ballot.maxBallot: compareBallots(a, b) >= 0': {
    true: 'relayed-decision',
    false: 'deposed-by-snapshot',
  },
};
