/**
 * Small scenarios for the generated mutants. Most begin from a prepared state, in which the servers'
 * logs or ballots already differ and the messages that were not delivered can still arrive.
 */

import type { MessageKind, Move, Scenario } from './model/scenario.ts';
import { HEARTBEATS, HINTS, REJECTIONS, to, TRANSFERS, USUAL } from './scenario-parts.ts';

const SMALL = { ...USUAL, tier: 'quick', may: {} } as const;
const NO_TRANSFERS = [...HINTS, ...TRANSFERS];

function move(action: Move['action']) {
  return (pid: number, reaches: readonly number[] = [], delays?: MessageKind): Move => ({
    pid,
    action,
    reaches,
    delays,
  });
}

const leads = move('lead');
const writes = move('append');
const reads = move('read');
const compacts = move('compact');
const crashes = move('crash');
const changes = move('change');

export const SMALL_SCENARIOS = {
  'reordered-writes': {
    ...SMALL,
    summary: 'Two writes reach a follower in any order',
    may: { append: { 1: 2 } },
    fixed: [3],
  },
  'stale-candidate': {
    ...SMALL,
    summary: 'A candidate has a longer log than its voter, but from an older round',
    prepared: [writes(1), writes(1), leads(2, [3]), writes(2, [3], 'decide'), leads(1), leads(1)],
    fixed: [2],
  },
  'stale-below-suffix': {
    ...SMALL,
    summary: 'A candidate has a stale entry below the suffix of the best promise',
    prepared: [
      writes(1),
      leads(2, [3]),
      writes(2, [3]),
      compacts(3),
      writes(2, [3], 'decide'),
      leads(1),
      leads(1),
    ],
    fixed: [2],
  },
  'stale-follower': {
    ...SMALL,
    summary: 'A follower has entries that the leader has not adopted',
    prepared: [writes(1, [2], 'decide'), writes(1), leads(2, [3]), writes(2, [3])],
    fixed: [3],
    lost: [],
  },
  'older-follower': {
    ...SMALL,
    summary: 'A follower has missed a whole round, and fetches decided entries',
    prepared: [writes(1), leads(2, [3]), writes(2, [3]), leads(3, [2]), writes(3, [2])],
    fixed: [2],
    fetches: { 1: [3] },
  },
  'leads-twice': {
    ...SMALL,
    summary: 'A server leads again while the votes for its first ballot are under way',
    prepared: [writes(1, [2], 'accepted'), leads(2, [3]), writes(2, [3]), leads(1), leads(1)],
    fixed: [2],
    may: { read: { 1: 1 } },
    lost: NO_TRANSFERS,
  },
  'old-votes': {
    ...SMALL,
    summary: 'A leader of five members gets a vote for an entry that it has replaced since',
    memberCount: 5,
    prepared: [
      writes(1, [2], 'accepted'),
      leads(3, [4, 5]),
      leads(1),
      leads(1, [4, 5]),
      writes(1, [4]),
    ],
    fixed: [2, 3, 4, 5],
  },
  'second-read': {
    ...SMALL,
    summary: 'A deposed leader gets a read, and the confirmations of an earlier one',
    prepared: [reads(1, [2, 3]), leads(2, [3]), writes(2, [3])],
    may: { read: { 1: 1 } },
    fixed: [2, 3],
  },
  'old-confirmations': {
    ...SMALL,
    summary: 'A deposed leader gets a read, and confirmations of its previous ballot',
    prepared: [reads(1, [2, 3]), leads(1, [2, 3]), leads(2, [3]), writes(2, [3]), reads(1)],
    fixed: [2, 3],
  },
  'rival-candidates': {
    ...SMALL,
    summary: 'Two candidates with the same ballot number compete for one voter',
    prepared: [leads(2, [1]), writes(2), leads(3, [1]), writes(3)],
    fixed: [3],
    lost: NO_TRANSFERS,
  },
  'lagging-candidate': {
    ...SMALL,
    summary: 'A candidate fetches decided entries one at a time',
    prepared: [writes(1, [2]), writes(1, [2]), writes(1, [2], 'decide'), leads(3)],
    fixed: [1],
    hasLargeEntries: true,
  },
  'lagging-follower': {
    ...SMALL,
    summary: 'A new leader has adopted more than one message holds',
    lagging: 3,
    firstEntries: 1,
    prepared: [writes(1, [2], 'accepted'), writes(1, [2], 'decide'), leads(2, [1], 'acceptSync')],
    fixed: [1],
    hasLargeEntries: true,
  },
  'deposed-by-snapshot': {
    ...SMALL,
    summary: 'A leader with stale entries gets the snapshot of its successor',
    prepared: [writes(1), writes(1), leads(2, [3]), writes(2, [3]), compacts(2), writes(2, [3])],
    fetches: { 1: [2] },
    fixed: [2, 3],
    may: { append: { 1: 1 } },
  },
  'slow-follower': {
    ...SMALL,
    summary: 'A follower answers heartbeats while it replaces a stale entry on disk',
    prepared: [writes(1), leads(2, [3]), writes(2)],
    may: { crash: { 1: 1 } },
    fixed: [3],
    lost: [...REJECTIONS, ...TRANSFERS],
  },
  'few-voters': {
    ...SMALL,
    summary: 'A candidate reaches an accept quorum, but no prepare quorum',
    memberCount: 4,
    flexibleQuorum: { readQuorumSize: 3, writeQuorumSize: 2 },
    prepared: [writes(1, [2]), leads(3, [4])],
    may: { append: { 3: 1 } },
    fixed: [1, 2],
  },
  'few-followers': {
    ...SMALL,
    summary: 'A leader reaches a prepare quorum, but no accept quorum',
    memberCount: 4,
    flexibleQuorum: { readQuorumSize: 2, writeQuorumSize: 3 },
    prepared: [leads(3, [4])],
    may: { append: { 1: 1 }, read: { 1: 1 } },
    fixed: [3, 4],
  },
  'next-configuration': {
    ...SMALL,
    summary: 'A member has missed a change, and the writes around it',
    firstEntries: 1,
    prepared: [leads(2, [1, 3]), changes(2, [1]), writes(2, [1])],
    changes: [to(1, 2, 3)],
    may: { compact: { 2: 1 } },
    fetches: { 3: [2] },
    fixed: [1],
  },
  'shared-prefix': {
    ...SMALL,
    summary: 'A candidate shares an undecided prefix with its voter, and learns of its decision',
    prepared: [writes(1, [2, 3], 'accepted'), writes(1, [2], 'decide'), leads(3)],
    fetches: { 3: [1] },
    fixed: [1],
  },
  'lone-entry': {
    ...SMALL,
    summary: 'A leader adopts an entry that no other server has',
    prepared: [writes(1), leads(1)],
    fixed: [3],
  },
  'late-chunk': {
    ...SMALL,
    summary: 'Decided entries or a snapshot reach a follower that has voted for more',
    fixed: [3],
    prepared: [writes(1, [2], 'accepted'), writes(1, [2], 'accepted')],
    may: { compact: { 1: 1 } },
    fetches: { 2: [1] },
    lost: [...HINTS, 'decide'],
  },
  'compacted-gap': {
    ...SMALL,
    summary: 'A follower needs entries that the leader has compacted',
    firstEntries: 1,
    prepared: [writes(1, [2]), leads(1, [2]), compacts(1)],
    fetches: { 3: [1] },
    fixed: [2],
  },
  'late-follower': {
    ...SMALL,
    summary: 'A follower gets decided entries one at a time',
    lagging: 3,
    firstEntries: 2,
    fixed: [2],
    hasLargeEntries: true,
  },
  'old-offer': {
    ...SMALL,
    summary: 'A leader with an undecided entry hears of an old snapshot, and gets a read',
    firstEntries: 1,
    prepared: [compacts(2), writes(1, [2, 3]), writes(1)],
    may: { read: { 1: 1 } },
    fixed: [2, 3],
  },
  'relayed-decision': {
    ...SMALL,
    summary: 'A server fetches the decision of a higher round, and then hears an old candidate',
    memberCount: 5,
    prepared: [writes(1), leads(1, [4]), leads(3, [4, 5]), writes(3, [4, 5])],
    fetches: { 1: [2], 2: [3] },
    fixed: [3, 4, 5],
  },
  'relayed-change': {
    ...SMALL,
    summary: 'A deposed leader learns of a change from a server that has only fetched it',
    memberCount: 5,
    firstEntries: 1,
    prepared: [writes(1), leads(3, [4, 5]), changes(3, [4, 5])],
    changes: [to(3, 4, 5)],
    fetches: { 1: [2], 2: [3] },
    fixed: [3, 4, 5],
  },
  'dropped-stop-sign': {
    ...SMALL,
    summary: 'A new leader cuts off the stop sign of the old one',
    firstEntries: 1,
    prepared: [changes(1), leads(2, [3])],
    changes: [to(1, 2)],
    fixed: [3],
  },
  'stored-stop-sign': {
    ...SMALL,
    summary: 'A follower restarts with an undecided stop sign',
    memberCount: 2,
    firstEntries: 1,
    prepared: [changes(1, [2], 'accepted'), crashes(2)],
    changes: [to(1)],
  },
  'forgotten-ballot': {
    ...SMALL,
    summary: 'A candidate loses power in its first ballot, and runs again',
    memberCount: 2,
    lagging: 2,
    may: { lead: { 2: 2 }, append: { 2: 1 }, crash: { 2: 1 } },
    lost: [...NO_TRANSFERS, 'decide'],
  },
  'forgotten-later-ballot': {
    ...SMALL,
    summary: 'A candidate loses power after a change of members, and runs again',
    memberCount: 2,
    firstEntries: 1,
    prepared: [changes(1, [2])],
    changes: [to(1, 2)],
    may: { lead: { 2: 2 }, append: { 2: 1 }, crash: { 2: 1 } },
    lost: NO_TRANSFERS,
  },
  'fetched-vote': {
    ...SMALL,
    summary: 'A follower has fetched an entry, and answers the heartbeat of a deposed leader',
    memberCount: 4,
    flexibleQuorum: { readQuorumSize: 3, writeQuorumSize: 2 },
    prepared: [writes(1), leads(2, [3, 4], 'acceptSync'), { ...writes(2, [3]), catchesUp: true }],
    keepsStale: true,
    fixed: [2, 3],
    may: { crash: { 4: 1 } },
    fetches: { 4: [2] },
    lost: [...REJECTIONS, 'decide'],
  },
  'fetching-candidate': {
    ...SMALL,
    summary: 'A candidate fetches a part of the suffix that a promise then brings',
    prepared: [writes(1, [2]), writes(1, [2], 'accepted'), leads(3)],
    fetches: { 3: [1] },
    fixed: [1],
  },
  'newer-follower': {
    ...SMALL,
    summary: 'A late follower has an entry of a higher round than the adopted log',
    prepared: [writes(1), leads(2, [3], 'acceptSync'), writes(2), leads(1), leads(1, [3])],
    fixed: [3],
  },
  'rejected-candidate': {
    ...SMALL,
    summary:
      'A candidate lacks a decided entry, and is rejected by one of the servers that have it',
    prepared: [writes(1, [2], 'decide'), leads(3), leads(1), leads(1)],
    fixed: [1],
    lost: [...HEARTBEATS, ...TRANSFERS],
  },
  'unequal-promises': {
    ...SMALL,
    summary: 'Two promises are ahead of a candidate, and only one has the decided entry',
    memberCount: 5,
    prepared: [writes(1), leads(2, [3, 4]), writes(2, [3, 4], 'decide'), leads(5)],
    fixed: [2, 4],
    lost: NO_TRANSFERS,
  },
} as const satisfies Record<string, Scenario>;
