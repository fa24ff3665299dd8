/**
 * The scenarios of the search. Each must expose a mutant, whose `scenarios` field names it.
 *
 * One more action multiplies the states by about five, and one more server by about thirty. Add a
 * small scenario rather than widening one that exists.
 */

import type { NextMembers } from '../../src/core/logic/omnipaxos/reconfiguration.js';
import type { MessageKind, Scenario } from './model/scenario.js';

const HEARTBEATS: readonly MessageKind[] = ['heartbeatRequest', 'heartbeatReply'];
const REJECTIONS: readonly MessageKind[] = ['notAccepted', 'prepareRequest'];
/** These only speed up or repeat what other messages do, so most scenarios lose them. */
const HINTS = [...HEARTBEATS, ...REJECTIONS];
const TRANSFERS: readonly MessageKind[] = ['decidedRequest', 'decidedEntries'];

/** What a scenario has unless it says otherwise. */
const USUAL = { memberCount: 3, firstEntries: 0, lost: HINTS };

function to(...members: number[]): NextMembers {
  return { members };
}

export const SCENARIOS = {
  'two-leaders': {
    ...USUAL,
    tier: 'quick',
    summary: 'A takeover races writes',
    may: { lead: { 2: 1 }, append: { 1: 2, 2: 2 } },
    total: { append: 2 },
  },
  reads: {
    ...USUAL,
    tier: 'quick',
    summary: 'A read at either leader races a takeover and a write',
    may: { lead: { 2: 1 }, append: { 1: 1, 2: 1 }, read: { 1: 1, 2: 1 } },
    total: { append: 1, read: 1 },
  },
  'heartbeat-reads': {
    ...USUAL,
    tier: 'quick',
    summary: 'A deposed leader gets a read and old heartbeats',
    may: { lead: { 2: 1 }, append: { 2: 1 }, read: { 1: 1 } },
    lost: [],
  },
  'stale-stop-sign': {
    ...USUAL,
    tier: 'quick',
    summary: 'A snapshot covers a stop sign that was never chosen',
    firstEntries: 1,
    may: { lead: { 2: 1 }, append: { 2: 1 }, change: { 1: 1 }, compact: { 2: 1 } },
    changes: [to(1)],
    fetches: { 1: [2] },
  },
  'remove-leader': {
    ...USUAL,
    tier: 'quick',
    summary: 'The leader removes itself while another server takes over',
    firstEntries: 1,
    may: { lead: { 2: 1 }, change: { 1: 1 } },
    changes: [to(2, 3)],
    fetches: { 3: [1] },
  },
  'replace-all': {
    ...USUAL,
    tier: 'quick',
    summary: 'A learner that knows only the leader replaces all members',
    joining: { 4: [1] },
    firstEntries: 1,
    may: { lead: { 2: 1 }, change: { 1: 1 } },
    changes: [to(4)],
    fetches: { 4: [1] },
  },
  'abandon-1-of-2': {
    ...USUAL,
    tier: 'quick',
    summary: 'One of two members abandons the other, which still runs',
    memberCount: 2,
    firstEntries: 1,
    may: {
      lead: { 2: 1 },
      append: { 1: 1, 2: 1 },
      read: { 1: 1 },
      change: { 2: 1 },
      narrow: { 2: 1 },
    },
    survivors: [[2]],
    changes: [to(2)],
  },
  'leader-crash': {
    ...USUAL,
    tier: 'standard',
    summary: 'The first leader loses power during writes and a takeover',
    may: { lead: { 2: 1 }, append: { 1: 1, 2: 1 }, crash: { 1: 1 } },
  },
  'follower-crash': {
    ...USUAL,
    tier: 'standard',
    summary: 'A follower loses power during writes and a takeover',
    may: { lead: { 2: 1 }, append: { 1: 1, 2: 1 }, crash: { 3: 1 } },
  },
  heartbeats: {
    ...USUAL,
    tier: 'standard',
    summary: 'Heartbeats, rejections and reconnections accompany a takeover',
    may: { lead: { 2: 1 }, append: { 1: 1, 2: 1 } },
    lost: [],
    hasReconnections: true,
  },
  transfers: {
    ...USUAL,
    tier: 'standard',
    summary: 'Servers fetch decided entries during a takeover',
    may: { lead: { 2: 1 }, append: { 1: 2, 2: 2 } },
    total: { append: 2 },
    fetches: { 1: [2], 3: [1] },
  },
  'large-entries': {
    ...USUAL,
    tier: 'standard',
    summary: 'A new leader and its followers catch up one entry at a time',
    may: { lead: { 2: 1 }, append: { 1: 2 } },
    hasLargeEntries: true,
  },
  snapshots: {
    ...USUAL,
    tier: 'quick',
    summary: 'The leader compacts its log during writes',
    may: { append: { 1: 2 }, compact: { 1: 1 } },
    fetches: { 3: [1] },
  },
  'snapshot-takeover': {
    ...USUAL,
    tier: 'standard',
    summary: 'A lagging member takes over, and needs what the others have compacted',
    firstEntries: 1,
    lagging: 3,
    may: { lead: { 3: 1 }, append: { 1: 1 }, compact: { 1: 1, 2: 1 } },
  },
  change: {
    ...USUAL,
    tier: 'standard',
    summary: 'A stop sign races a takeover and writes',
    firstEntries: 1,
    may: { lead: { 2: 1 }, append: { 1: 1, 2: 1 }, change: { 1: 1 } },
    changes: [to(1, 2, 3)],
    lost: [...HINTS, ...TRANSFERS],
  },
  'change-crash': {
    ...USUAL,
    tier: 'standard',
    summary: 'Two members grow to three, and the leader loses power',
    memberCount: 2,
    joining: { 3: [1, 2] },
    firstEntries: 1,
    may: { lead: { 2: 1 }, append: { 1: 1 }, change: { 1: 1 }, crash: { 1: 1 } },
    changes: [to(1, 2, 3)],
  },
  'forgotten-change': {
    ...USUAL,
    tier: 'standard',
    summary: 'The leader enters a configuration, serves a lagging member, and loses power',
    firstEntries: 1,
    lagging: 3,
    may: { change: { 1: 1 }, crash: { 1: 1 } },
    changes: [to(1, 2, 3)],
    fetches: { 3: [1] },
    hasLargeEntries: true,
  },
  replace: {
    ...USUAL,
    tier: 'standard',
    summary: 'A learner replaces the leader of two members',
    memberCount: 2,
    joining: { 3: [1, 2] },
    firstEntries: 1,
    may: { lead: { 2: 1, 3: 1 }, append: { 1: 1, 2: 1, 3: 1 }, read: { 1: 1 }, change: { 1: 1 } },
    total: { lead: 1, append: 2 },
    changes: [to(2, 3)],
    fetches: { 3: [1, 2] },
  },
  'abandon-2-of-4': {
    ...USUAL,
    tier: 'standard',
    summary: 'Two of four members abandon the others, which still run',
    memberCount: 4,
    firstEntries: 1,
    may: { lead: { 3: 1 }, append: { 1: 1 }, change: { 3: 1 }, narrow: { 3: 1 } },
    survivors: [[3, 4]],
    changes: [to(3, 4)],
  },
  'abandon-crash': {
    ...USUAL,
    tier: 'standard',
    summary: 'The survivor of two members loses power while it abandons the other',
    memberCount: 2,
    firstEntries: 1,
    may: { lead: { 2: 1 }, append: { 1: 1 }, change: { 2: 1 }, narrow: { 2: 1 }, crash: { 2: 1 } },
    survivors: [[2]],
    changes: [to(2)],
  },
  'small-write-quorum': {
    ...USUAL,
    tier: 'standard',
    summary: 'A takeover races writes that need only two of four members',
    memberCount: 4,
    flexibleQuorum: { readQuorumSize: 3, writeQuorumSize: 2 },
    may: { lead: { 2: 1 }, append: { 1: 1 } },
  },
  'small-read-quorum': {
    ...USUAL,
    tier: 'wide',
    summary: 'A takeover that needs only two of four members races writes and heartbeats',
    memberCount: 4,
    firstEntries: 1,
    flexibleQuorum: { readQuorumSize: 2, writeQuorumSize: 3 },
    may: { lead: { 2: 1 }, append: { 1: 1, 2: 1 } },
    lost: [...REJECTIONS, ...TRANSFERS, 'heartbeatReply', 'decide'],
  },
  'three-ballots': {
    ...USUAL,
    tier: 'standard',
    summary: 'Two members take over, one of which lacks the decided entries',
    firstEntries: 2,
    lagging: 3,
    may: { lead: { 2: 1, 3: 1 } },
  },
  'three-leaders': {
    ...USUAL,
    tier: 'wide',
    summary: 'Two takeovers race writes',
    may: { lead: { 2: 1, 3: 1 }, append: { 1: 2 } },
  },
  'snapshot-change': {
    ...USUAL,
    tier: 'wide',
    summary: 'A lagging member takes over or fetches a snapshot while it is being removed',
    firstEntries: 1,
    lagging: 3,
    may: { lead: { 3: 1 }, append: { 1: 1 }, change: { 1: 1 }, compact: { 1: 1 } },
    changes: [to(1, 2)],
    fetches: { 3: [1] },
    lost: [...HINTS, 'decide'],
  },
  'stale-suffix': {
    ...USUAL,
    tier: 'wide',
    summary: 'A snapshot covers a stop sign, and leaves entries of the old leader after it',
    firstEntries: 1,
    may: { lead: { 2: 1 }, append: { 1: 2 }, change: { 2: 1 }, compact: { 2: 1 } },
    changes: [to(1)],
    fetches: { 1: [2] },
    lost: [...HINTS, 'decide', 'decidedEntries'],
  },
  'two-changes': {
    ...USUAL,
    tier: 'standard',
    summary: 'Three members shrink to two and then to one, during a takeover',
    firstEntries: 1,
    may: { lead: { 2: 1 }, change: { 1: 2, 2: 2 } },
    total: { change: 2 },
    changes: [to(1, 2), to(2)],
  },
  'rival-changes': {
    ...USUAL,
    tier: 'wide',
    summary: 'Two leaders of four members each propose to remove one of them',
    memberCount: 4,
    firstEntries: 1,
    may: { lead: { 2: 1 }, change: { 1: 1, 2: 1 } },
    changes: [to(1, 3, 4), to(2, 3, 4)],
    lost: [...HINTS, ...TRANSFERS],
  },
  'five-servers': {
    ...USUAL,
    tier: 'wide',
    summary: 'One of five members lacks a decided entry, and takes over',
    memberCount: 5,
    firstEntries: 1,
    lagging: 5,
    may: { lead: { 5: 1 } },
  },
} as const satisfies Record<string, Scenario>;

export type ScenarioName = keyof typeof SCENARIOS;
