/** Reads the leader's figures for INFO and CONFIG, which must also answer while there is no leader. */

import { DecodeFailure } from '../../../base/codec/decode-failure.js';
import { OmnikvError } from '../../../base/errors.js';
import { encodeBatch } from '../../../logic/redis-commands/batch/batch.js';
import { decodeResults, type UnitResult } from '../../../logic/redis-commands/batch/results.js';
import { EVICTION } from '../../../logic/redis-commands/commands/eviction.js';
import { KEY_COUNTS, USAGE } from '../../../logic/redis-commands/commands/figures.js';
import { EVICTION_POLICIES, type EvictionPolicy } from '../../../logic/kv/model/eviction.js';
import { commandUnit } from '../model/units.js';
import type { ClientState, GatewayState } from './client-state.js';

/** A figure is missing if the leader does not answer in time, or the user may not see it. */
export interface Figures {
  /** `quotaBytes` is 0 if there is no quota. */
  readonly usage?: { readonly usedBytes: number; readonly quotaBytes: number } | undefined;
  /** For each database, the number of its keys and of those with a TTL. */
  readonly keyCounts?: readonly number[] | undefined;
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

export async function readFigures(client: ClientState): Promise<Figures> {
  const batch = encodeBatch(
    [USAGE, KEY_COUNTS, EVICTION].map((name) => commandUnit([name], client)),
  );
  try {
    const options = { deadlineMs: DEADLINE_MS };
    const { bytes } = await client.gateway.cluster.send({ kind: 'redisRead', batch }, options);
    const [usage, keyCounts, numbers] = decodeResults(bytes).results.map(integersOf);
    const eviction = numbers && {
      evictedKeyCount: numbers[0]!,
      policies: numbers.slice(1).map((number) => EVICTION_POLICIES[number] ?? 'noeviction'),
    };
    if (eviction !== undefined) lastEviction.set(client.gateway, eviction);
    return { usage: usage && { usedBytes: usage[0]!, quotaBytes: usage[1]! }, keyCounts, eviction };
  } catch (error) {
    if (!(error instanceof OmnikvError || error instanceof DecodeFailure)) throw error;
    return { eviction: lastEviction.get(client.gateway) };
  }
}

function integersOf(result: UnitResult): number[] | undefined {
  if (result.kind !== 'reply' || !result.reply.startsWith('*')) return undefined;
  return [...result.reply.matchAll(/:(\d+)/g)].map(([, digits]) => Number(digits));
}
