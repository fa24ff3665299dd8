/** Tells from a node's conditions whether it holds data that its files lack. This module is pure. */

import {
  describeCondition,
  isKnownCondition,
  type NodeCondition,
} from '../../store/wire/node-conditions.ts';
import type { NodeStatus } from '../../store/wire/node-status.ts';

export interface UnsavedData {
  readonly pid: number;
  readonly text: string;
  /** Whether the node writes its files again by itself, if its disk has space. */
  readonly canHeal: boolean;
}

const FILES: Readonly<Record<NodeCondition['kind'], 'complete' | 'healing' | 'lost'>> = {
  filesDeleted: 'healing',
  snapshotDamaged: 'healing',
  filesDamaged: 'lost',
  filesRewritten: 'complete',
  snapshotRewritten: 'complete',
  notListening: 'complete',
  rival: 'complete',
  sibling: 'complete',
  replacedItself: 'complete',
  installationGone: 'complete',
  damagedPeer: 'complete',
  logsDiffer: 'complete',
  lockedOut: 'complete',
  memoryLow: 'complete',
  memoryFull: 'complete',
  assertionFailed: 'complete',
};

export function unsavedDataOf({ pid, conditions }: NodeStatus): UnsavedData[] {
  return conditions
    .filter((each) => isKnownCondition(each) && FILES[each.kind] !== 'complete')
    .map((each) => ({
      pid,
      text: describeCondition(each).text,
      canHeal: FILES[each.kind] === 'healing',
    }));
}
