/**
 * `data/nodeN/addresses.json` caches the nodes and their addresses from the replicated log. A node
 * needs them before it has applied the log, and commands need them to reach other hosts (N12).
 */

import { readTcpEndpoint } from '../base/endpoint.ts';
import type { Roster, RosterNode } from '../store/kv/model/access.ts';
import type { FileSystem } from '../base/platform/ports/index.ts';

export interface KnownRoster extends Roster {
  /**
   * The roster (the list of nodes and their addresses) reflects the log entries below this index.
   */
  readonly idx: number;
}

const STANDINGS: readonly unknown[] = ['invited', 'reserved', 'member'];

export function encodeAddressesFile({ idx, lastPid, nodes }: KnownRoster): Uint8Array {
  return new TextEncoder().encode(`${JSON.stringify({ idx, lastPid, nodes })}\n`);
}

/** Returns undefined if the file is missing or invalid, because the log can restore it. */
export function readAddressesFile(fileSystem: FileSystem, path: string): KnownRoster | undefined {
  try {
    const value: unknown = JSON.parse(new TextDecoder().decode(fileSystem.readFile(path)));
    const { idx, lastPid, nodes } = value as Partial<Record<keyof KnownRoster, unknown>>;
    if (!isIndex(idx) || !isIndex(lastPid) || !Array.isArray(nodes)) return undefined;
    return nodes.every(isNode) ? { idx, lastPid, nodes } : undefined;
  } catch {
    return undefined;
  }
}

function isNode(value: unknown): value is RosterNode {
  const { pid, address, standing } = value as Partial<Record<keyof RosterNode, unknown>>;
  if (!isIndex(pid) || !STANDINGS.includes(standing)) return false;
  if (address === undefined) return true;
  return typeof address === 'string' && typeof readTcpEndpoint(address) !== 'string';
}

function isIndex(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
