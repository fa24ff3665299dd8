/** Finds out which keys of a source a cluster has with the same value and expiry. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import {
  DatabaseReader,
  readKeys,
  withFieldTtls,
  type Exchange,
  type KeyPiece,
  type KeyPlace,
  type WallClock,
} from '../../redis/key-readers/index.ts';
import type { Times } from '../../redis/key-readers/key-piece.ts';
import { KeyTally } from './compare.ts';
import type { ImportData } from './import-data.ts';
import {
  DEADLINE_TOLERANCE_MS,
  isSameDeadline,
  summariesOf,
  type KeySummary,
} from './key-summary.ts';

export interface ValueComparison {
  /** Includes the keys that are missing only because they have expired. */
  readonly equalCount: number;
  readonly different: KeyTally;
  readonly missing: KeyTally;
}

interface Moment {
  /** The leader's time. */
  readonly nowMs: number;
  /** Whether a TTL without a deadline may have started at any earlier time, as it does at an import. */
  readonly mayHaveAged: boolean;
}

const GROUP_KEYS = 1_000;

/** `clock` is the leader's. The cluster is asked only for the keys for which `mayExist` is true. */
export async function compareValues(
  cluster: Exchange,
  data: ImportData,
  clock: WallClock,
  mayExist: (place: KeyPlace) => boolean = () => true,
): Promise<ValueComparison> {
  const [different, missing] = [new KeyTally(), new KeyTally()];
  let equalCount = 0;
  for await (const group of groupsOf(summariesOf(data.read()))) {
    const names = group.filter(mayExist).map(({ key }) => key);
    const stored = await readSummaries(new DatabaseReader(cluster, group[0]!.db, clock), names);
    const moment = { nowMs: clock(), mayHaveAged: data.undo === undefined };
    for (const expected of group) {
      const found = stored.get(expected.key);
      if (
        found === undefined ? isOver(expected.endsAtMs, moment) : isEqual(expected, found, moment)
      )
        equalCount += 1;
      else (found === undefined ? missing : different).add(expected);
    }
  }
  return { equalCount, different, missing };
}

/** The keys of a group are in one database. */
async function* groupsOf(
  runs: AsyncIterable<readonly KeySummary[]>,
): AsyncGenerator<readonly KeySummary[], void> {
  let group: KeySummary[] = [];
  for await (const run of runs) {
    for (const summary of run) {
      if (group.length === GROUP_KEYS || (group[0] ?? summary).db !== summary.db) {
        yield group;
        group = [];
      }
      group.push(summary);
    }
  }
  if (group.length > 0) yield group;
}

/** A key that a client changes while it is read may be `unreadable`. */
async function readSummaries(reader: DatabaseReader, names: readonly ByteString[]) {
  const stored = new Map<ByteString, KeySummary | 'unreadable'>();
  async function* pieces(): AsyncGenerator<readonly KeyPiece[], void> {
    for await (const run of readKeys(reader, names)) {
      const findings = await withFieldTtls(reader, run);
      for (const each of findings) if ('reason' in each) stored.set(each.key, 'unreadable');
      yield findings.filter((each) => 'content' in each);
    }
  }
  for await (const run of summariesOf(pieces())) for (const each of run) stored.set(each.key, each);
  return stored;
}

function isEqual(expected: KeySummary, found: KeySummary | 'unreadable', moment: Moment): boolean {
  if (found === 'unreadable' || found.digest !== expected.digest) return false;
  for (const field of new Set([...expected.fields.keys(), ...found.fields.keys()])) {
    const [one, other] = [expected.fields.get(field), found.fields.get(field)];
    const isSame =
      one && other
        ? hasSameExpiry(one, other, moment)
        : isOver((one ?? other)!.expiresAtMs ?? Infinity, moment);
    if (!isSame) return false;
  }
  return hasSameExpiry(expected, found, moment);
}

/** The cluster reports every expiry as a deadline. */
function hasSameExpiry(
  expected: Times,
  { expiresAtMs = Infinity }: Times,
  moment: Moment,
): boolean {
  const { nowMs, mayHaveAged } = moment;
  const deadlineMs = expected.expiresAtMs ?? nowMs + (expected.ttlMs ?? Infinity);
  const isRelative = expected.expiresAtMs === undefined && expected.ttlMs !== undefined;
  if (isRelative && mayHaveAged && expiresAtMs <= deadlineMs) return true;
  return isSameDeadline(deadlineMs, expiresAtMs, nowMs);
}

function isOver(endsAtMs: number, { nowMs }: Moment): boolean {
  return endsAtMs <= nowMs + DEADLINE_TOLERANCE_MS;
}
