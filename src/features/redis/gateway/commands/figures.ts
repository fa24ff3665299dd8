/** Reads the leader's figures for INFO and CONFIG, which must also answer while there is no leader. */

import { DecodeFailure } from '../../../../core/base/codec/decode-failure.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { lastAnswerOf } from '../../engine/batch/answers.ts';
import { encodeBatch } from '../../engine/batch/batch.ts';
import { HIDDEN } from '../../engine/batch/hidden-commands.ts';
import { decodeResults } from '../../engine/batch/results.ts';
import type { EvictionPolicy } from '../../../../core/store/kv/model/eviction.ts';
import { commandUnit } from '../model/units.ts';
import type { ClientState, GatewayState } from './client-state.ts';

/** A figure is missing if the leader does not answer in time, or the user may not see it. */
export interface Figures {
  /** `quotaBytes` is 0 if there is no quota. */
  readonly usage?: { readonly usedBytes: number; readonly quotaBytes: number } | undefined;
  /** For each database, the number of its keys and of those with a TTL. */
  readonly keyCounts?: readonly number[] | undefined;
  /** For each database, the number of hashes with an expiring field. */
  readonly expiringHashCounts?: readonly number[] | undefined;
  readonly lookups?:
    | Readonly<Record<'hitCount' | 'missCount' | 'expiredCount', number>>
    | undefined;
  readonly expiredFieldCount?: number | undefined;
  /** While no leader answers, this is the last answer that the gateway has got. */
  readonly eviction?: EvictionFigures | undefined;
}

interface EvictionFigures {
  readonly evictedKeyCount: number;
  /** By database. */
  readonly policies: readonly EvictionPolicy[];
}

const lastEviction = new WeakMap<GatewayState, EvictionFigures>();

/** Clients send INFO when they connect, so it waits only about as long as an election takes. */
const DEADLINE_MS = 1_000;

const COMMANDS = [
  HIDDEN.usage,
  HIDDEN.keyCounts,
  HIDDEN.eviction,
  HIDDEN.expiringHashCounts,
  HIDDEN.lookupCounts,
  HIDDEN.expiredFieldCount,
].map((each) => each.encode([]));

export async function readFigures(client: ClientState): Promise<Figures> {
  const batch = encodeBatch(COMMANDS.map((args) => commandUnit(args, client)));
  try {
    const options = { deadlineMs: DEADLINE_MS };
    const { bytes } = await client.gateway.cluster.send({ kind: 'redisRead', batch }, options);
    const answers = decodeResults(bytes).results.map(lastAnswerOf);
    const usage = HIDDEN.usage.tryDecode(answers[0]);
    const keyCounts = HIDDEN.keyCounts.tryDecode(answers[1]);
    const eviction = HIDDEN.eviction.tryDecode(answers[2]);
    if (eviction !== undefined) lastEviction.set(client.gateway, eviction);
    const expiringHashCounts = HIDDEN.expiringHashCounts.tryDecode(answers[3]);
    const lookups = HIDDEN.lookupCounts.tryDecode(answers[4]);
    const expiredFieldCount = HIDDEN.expiredFieldCount.tryDecode(answers[5]);
    return { usage, keyCounts, expiringHashCounts, eviction, lookups, expiredFieldCount };
  } catch (error) {
    if (!(error instanceof OmnikvError || error instanceof DecodeFailure)) throw error;
    return { eviction: lastEviction.get(client.gateway) };
  }
}

export function policyOf({ eviction }: Figures, db: number): EvictionPolicy {
  return eviction?.policies[db] ?? 'noeviction';
}
