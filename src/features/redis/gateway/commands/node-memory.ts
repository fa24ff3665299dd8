/**
 * Reads a node's resident memory for INFO. A monitor compares `used_memory_rss` with the size of the
 * host, and the gateway's own process holds none of the data.
 */

import { OmnikvError } from '../../../../core/base/errors.ts';
import { residentBytes } from '../../../../core/base/platform/node/resident-bytes.ts';
import type { NodeStatus } from '../../../../core/store/wire/node-status.ts';
import type { GatewayState } from './client-state.ts';

/** Clients send INFO when they connect, and a status costs a node more than a read does. */
const MAX_AGE_MS = 1_000;
const DEADLINE_MS = 1_000;

interface Reading {
  readonly askedAtMs: number;
  readonly bytes: Promise<number | undefined>;
}

const readings = new WeakMap<GatewayState, Reading>();

/**
 * Resolves to the memory of a node plus the gateway's, or to undefined if no node answers in time. Any
 * node will do, because each holds all data.
 */
export function readNodeMemory(gateway: GatewayState): Promise<number | undefined> {
  const nowMs = gateway.cluster.ports.clock.nowMs();
  const last = readings.get(gateway);
  if (last !== undefined && nowMs - last.askedAtMs < MAX_AGE_MS) return last.bytes;
  const bytes = ask(gateway);
  readings.set(gateway, { askedAtMs: nowMs, bytes });
  return bytes;
}

async function ask({ cluster }: GatewayState): Promise<number | undefined> {
  try {
    const { json } = await cluster.send({ kind: 'status' }, { deadlineMs: DEADLINE_MS });
    return (JSON.parse(json) as NodeStatus).memoryBytes + residentBytes();
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    return undefined;
  }
}
