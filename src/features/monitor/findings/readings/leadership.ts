/** Readings for a cluster in which no node leads with a quorum. At most one of them applies. */

import { advice, omnikv, startNodes } from '../../../../core/base/advice/index.ts';
import { describeDiagnosis } from '../../../../core/admin/diagnosis/describe-diagnosis.ts';
import type { Diagnosis } from '../../../../core/admin/diagnosis/diagnosis.ts';
import type { Reading } from './reading.ts';

/** A node that reaches a quorum takes over by itself. */
function successorsIn(diagnosis: Diagnosis): readonly number[] {
  if (diagnosis.kind === 'takingOver') return [diagnosis.pid];
  return 'candidates' in diagnosis ? diagnosis.candidates : [];
}

export const stopped: Reading = ({ diagnosis }) => {
  if (diagnosis.kind !== 'stopped') return [];
  return [{ sentence: describeDiagnosis(diagnosis), actions: [startNodes()] }];
};

export const electing: Reading = ({ diagnosis }) => {
  const nodes = successorsIn(diagnosis);
  if (nodes.length === 0) return [];
  return [{ nodes, sentence: describeDiagnosis(diagnosis), actions: [omnikv`wait --for leader`] }];
};

export const noQuorum: Reading = ({ diagnosis, leader }) => {
  if (leader !== undefined || diagnosis.kind === 'stopped' || successorsIn(diagnosis).length > 0)
    return [];
  const isTooFew =
    diagnosis.kind === 'tooFewReached' &&
    diagnosis.of - diagnosis.unreachable.length < diagnosis.needed;
  const rescue = advice`If the missing hosts are lost for good, keep them off, and run this on a survivor: ${omnikv`rescue`}`;
  const actions = [omnikv`why`, ...(isTooFew ? [rescue] : [])];
  return [{ sentence: describeDiagnosis(diagnosis), actions }];
};
