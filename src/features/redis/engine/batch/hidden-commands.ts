/**
 * The commands that only omnikv's own programs send to the leader. Clients and scripts find them
 * unknown. A released row never changes, because programs and leaders of several releases meet.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { EVICTION_POLICIES } from '../../../../core/store/kv/model/eviction.ts';
import type { CollectionType } from '../../../../core/store/kv/redis/model/effect.ts';
import type { Phase } from '../../../../core/store/kv/redis/replacement.ts';
import type { Answer } from './answers.ts';
import {
  done,
  fieldsOf,
  integer,
  listOf,
  NO_ARGUMENTS,
  orNull,
  read,
  takes,
  text,
  write,
} from './hidden-command.ts';
import { queueKeys } from './queue-keys.ts';

type Bytes = ByteString;
type Rest = (ByteString | number)[];
type RecordArgs = [gateway: Bytes, ttlMs: number, mode: 'update' | 'replace', ...items: Rest];

/** A user's database is -1 if it may use all. */
const login = fieldsOf({ serial: integer, db: integer, prefixLength: integer });
const lookupCounts = fieldsOf({ hitCount: integer, missCount: integer, expiredCount: integer });
const measuredKey = fieldsOf({
  type: (answer) => text(answer) as CollectionType | 'string',
  sizeBytes: integer,
  length: integer,
});
const replacement = orNull(
  fieldsOf({ phase: (answer) => text(answer) as Phase, id: text, plan: text }),
);

function addresses(answer: Answer): string[] {
  return text(answer).match(/\S+/g) ?? [];
}

function digits(answer: Answer): boolean[] {
  return Array.from(text(answer), (digit) => digit === '1');
}

function clientLines(answer: Answer) {
  return [...text(answer).matchAll(/(\S+) (\d+) (\d+) ([^\n]*)\n/g)].map((match) => ({
    gateway: match[1]!,
    id: Number(match[2]),
    ageMs: Number(match[3]),
    line: match[4]!,
  }));
}

function callLines(answer: Answer) {
  return [...text(answer).matchAll(/(\S+) (\d+) (\d+) (\d+)\n/g)].map((match) => ({
    name: match[1]!,
    calls: Number(match[2]),
    durationMs: Number(match[3]) / 1_000,
    failedCalls: Number(match[4]),
  }));
}

function evictionFigures(answer: Answer) {
  const [evictedKeyCount = 0, ...numbers] = listOf(integer)(answer);
  const policies = numbers.map((number) => EVICTION_POLICIES[number] ?? 'noeviction');
  return { evictedKeyCount, policies };
}

// prettier-ignore
export const HIDDEN = {
  // Gateways and their users

  /** Returns null if the name or the password is wrong. */
  logIn: read('omnikv.loginprefixes', takes<[name: Bytes, passwordHash: Bytes]>(3), orNull(login)),
  /** Returns the addresses of the group's gateways, oldest first. */
  listGateways: read('omnikv.gateways', takes<[group: Bytes]>(2), addresses),
  /** Adds or renews a gateway, and then lists the group. A TTL of 0 removes the gateway. */
  announceGateway: write('omnikv.announce', takes<[group: Bytes, address: Bytes, ttlMs: number]>(4), addresses),
  /**
   * Records clients, each as `USER ID AGE_MS LINE`, and renews the TTL. An empty line removes a client.
   * Returns the number of the gateway's clients before the change.
   */
  recordClients: write('omnikv.recordclients', takes<RecordArgs>(-4), integer),
  /** Returns the visible clients of the other gateways. */
  listClients: read('omnikv.clients', takes<[ownGateway: Bytes]>(2), clientLines),

  // Pub/sub

  /** Sets counts, each as `KIND NAME COUNT`, and renews the TTL. Returns the gateway's numbers of topics. */
  recordSubscribers: write('omnikv.subscribers', takes<RecordArgs>(-4), fieldsOf({ before: integer, after: integer })),
  /** Fails unless the user may subscribe to all names. Returns the user's joined prefixes. */
  checkTopics: read('omnikv.topics', takes<[kind: Bytes, ...names: Bytes[]]>(-2), text),

  // Keys and replies

  /**
   * Returns the type, the size under the quota and the length of each key, or null for a missing one.
   * Finding a value can copy it, so the reply covers only the first keys if they are large.
   */
  measureKeys: read('omnikv.measure', takes<Bytes[]>(-2), listOf(orNull(measuredKey))),
  /** One step of a search for the keys of queues, among those that the caller may read. It ends with the cursor 0. */
  findQueues: read('omnikv.findqueues', takes<[cursor: number, prefix: Bytes]>(3), fieldsOf({ cursor: integer, skippedKeyCount: integer, keys: queueKeys })),
  /** Omits the keys that are missing or of another type. */
  measureQueues: read('omnikv.measurequeues', takes<Bytes[]>(-2), queueKeys),
  /** Takes pairs `DB KEY`, and deletes the keys that are overdue. A node sends it to itself (G14). */
  sweep: write('omnikv.sweep', takes<Rest>(-3), done),
  /** Returns a piece of a held reply, or null if the reply is gone (G23). */
  fetchReply: read('omnikv.reply', takes<[name: Bytes, piece: number]>(3), orNull(text)),
  releaseReply: write('omnikv.release', takes<[name: Bytes]>(2), done),

  // Shared scripts. The first three return how often the caller's scripts were flushed.

  shareScript: write('omnikv.sharescript', takes<[pool: 'loaded' | 'evaluated', body: Bytes]>(3), integer),
  flushScripts: write('omnikv.flushscripts', NO_ARGUMENTS, integer),
  countScriptFlushes: read('omnikv.scriptflushes', NO_ARGUMENTS, integer),
  hasScripts: read('omnikv.hasscripts', takes<Bytes[]>(-2), digits),
  fetchScript: read('omnikv.script', takes<[sha1: Bytes]>(2), orNull(text)),

  // Figures for INFO and SLOWLOG

  /** The quota is 0 if there is none. */
  usage: read('omnikv.usage', NO_ARGUMENTS, fieldsOf({ usedBytes: integer, quotaBytes: integer })),
  /** Returns, for each database, the number of its keys and of those with a TTL. */
  keyCounts: read('omnikv.keycounts', NO_ARGUMENTS, listOf(integer)),
  eviction: read('omnikv.eviction', NO_ARGUMENTS, evictionFigures),
  lookupCounts: read('omnikv.lookups', NO_ARGUMENTS, lookupCounts),
  /** Returns, for each database, the number of its hashes that have a field with a TTL. */
  expiringHashCounts: read('omnikv.expiringhashes', NO_ARGUMENTS, listOf(integer)),
  expiredFieldCount: read('omnikv.expiredfields', NO_ARGUMENTS, integer),
  callCounts: read('omnikv.calls', NO_ARGUMENTS, callLines),
  resetCounts: read('omnikv.resetcounts', NO_ARGUMENTS, done),
  /** Logs a gateway's command if it is slow. Returns the stored threshold, or null for the default. */
  logSlow: read('omnikv.logslow', takes<[micros: number, ...words: Bytes[]]>(-3), orNull(text)),

  // Stored settings. The names of the first two date from when only the slow log had any.

  getSetting: read('omnikv.getslowlog', takes<[name: string]>(2), text),
  setSetting: write('omnikv.setslowlog', takes<[name: string, value: Bytes]>(3), done),
  getNotifyFlags: read('omnikv.getnotify', NO_ARGUMENTS, text),
  /** Turns classes of events on. `replace` also turns all others off. */
  setNotifyFlags: write('omnikv.setnotify', takes<[mode: 'add' | 'replace', letters: Bytes]>(3), done),

  // What the cluster expects to go on working

  /** Stores a setting of `EXPECTATIONS`. A node sends it to the leader. */
  expect: write('omnikv.expect', takes<[key: string, value: Bytes]>(3), done),
  forgetGateways: write('omnikv.forgetgateways', NO_ARGUMENTS, done),

  // Import

  /** Acts like HSET or RPUSH with the items of a packed leaf, after DEL if the mode is `new`. */
  load: write('omnikv.load', takes<[key: Bytes, type: string, mode: 'new' | 'more', leaf: Bytes]>(5), done),
  /** Returns the code of each library. */
  readLibraries: read('omnikv.libraries', takes<[owner: Bytes]>(2), listOf(text)),
  /** Stores libraries, or stages them if the notes of a replacement are selected. */
  storeLibraries: write('omnikv.storelibraries', takes<[owner: Bytes, ...codes: Bytes[]]>(-2), done),

  // `import --replace`

  /** Returns the replacement in progress, or null. */
  showReplacement: read('omnikv.replacement', NO_ARGUMENTS, replacement),
  /** Returns the new replacement, or another one that goes on. */
  beginReplacement: write('omnikv.beginreplacement', takes<[id: Bytes, plan: Bytes]>(3), replacement),
  /** Renews the lease. The rest of the transaction writes to the database's staging area, or the notes. */
  stage: write('omnikv.stage', takes<[id: Bytes] | [id: Bytes, area: 'notes']>(-2), done),
  exchange: write('omnikv.exchange', takes<[id: Bytes, prefix: Bytes, keys: 'native' | 'all', ...databases: number[]]>(-5), done),
  /** Drops the staging area if the id and the phase match. Returns the replacement that remains. */
  endReplacement: write('omnikv.endreplacement', takes<[id: Bytes, phase: Phase]>(3), replacement),

  // `undo --keep-jobs`, and the record of imports

  /** Returns the record of the work that follows a replacement, which is empty at first. */
  readProgress: read('omnikv.progress', takes<[id: Bytes]>(2), text),
  /**
   * Replaces that record. Discards its transaction unless the record is `expected`, and each guarded key is
   * missing or has its type. The guards are pairs of a key and a type, which may be `none`.
   */
  advanceProgress: write('omnikv.advance', takes<[id: Bytes, expected: Bytes, next: Bytes, ...guards: Bytes[]]>(-4), done),
};
