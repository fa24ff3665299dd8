/**
 * Finds what is wrong with a node's disk or CPU. This module is pure.
 *
 * A node reports its own symptoms. If it cannot, because its event loop is blocked, they are
 * inferred from its process and from the reports of its peers.
 */

import { HANDSHAKE_TIMEOUT_MS } from '../../base/limits.ts';
import type { NodeStatus, Symptom } from '../../store/wire/node-status.ts';
import type { NodeState, Unresponsiveness } from '../nodes/managed-cluster.ts';

export type NodeSymptom =
  | Symptom
  /** The process runs and has not responded for `durationMs`. If `busy`, it wants the CPU. */
  | { readonly kind: 'blocked' | 'busy'; readonly durationMs: number };

export type SickNode = NodeSymptom & { readonly pid: number };

/** The part of a node's view that shows symptoms. */
interface Examined {
  readonly pid: number;
  readonly state: NodeState;
  readonly status: NodeStatus | undefined;
  readonly unresponsive?: Unresponsiveness | undefined;
}

const OWN_KINDS: readonly string[] = ['slowDisk', 'stalledDisk', 'starved'];
/** A command waits this long for a handshake, which is all the evidence if every node is frozen. */
const BLOCKED_MS = HANDSHAKE_TIMEOUT_MS;
const BUSY_MS = 3_000;

export function symptomsOf(node: Examined, all: readonly Examined[]): readonly NodeSymptom[] {
  const { status, unresponsive } = node;
  // A later version may report further kinds.
  if (status !== undefined) {
    return status.symptoms.filter(({ kind }) => OWN_KINDS.includes(kind));
  }
  if (node.state !== 'running') return [];
  const links = all.flatMap((peer) => peer.status?.links[String(node.pid)] ?? []);
  if (unresponsive === undefined) return [];
  if (unresponsive.isStarved === true) return [{ kind: 'busy', durationMs: unresponsive.forMs }];
  if (links.some(({ isHeard }) => isHeard === true)) return [];
  // The peers reported when the wait for this node began.
  const silences = links.flatMap(({ silentForMs }) => silentForMs ?? []);
  const durationMs = unresponsive.forMs + (silences.length === 0 ? 0 : Math.min(...silences));
  const isBusy = unresponsive.isRunnable === true;
  if (durationMs < (isBusy ? BUSY_MS : BLOCKED_MS)) return [];
  return [{ kind: isBusy ? 'busy' : 'blocked', durationMs }];
}

/** Whether the node stores no entries, so that it counts as failed. */
export function isStalled(symptoms: readonly NodeSymptom[] = []): boolean {
  return symptoms.some(({ kind }) => ['stalledDisk', 'blocked'].includes(kind));
}
