/**
 * Decides what a node with a new directory may become. The directory alone cannot tell: it looks
 * the same on a first start and after a disk was lost, and a node that has forgotten its promises
 * must never vote under its old id (P10).
 *
 * So a cluster is founded only when all initial members have answered and none has a cluster yet.
 * Each of them records the ids of all their directories before it votes, and a node is an initial
 * member only if that record names its present directory (F3). A majority would not do: a wiped
 * node and one that never started could found a second cluster while the third is away.
 */

import { OmnikvError } from '../../base/errors.js';
import { wrongMachine } from '../../logic/kv/application.js';
import type { MachineStatus } from './node-contact.js';
import { idsOf, lostData, type TextByNode } from './node-directory.js';

export type Verdict =
  | { readonly kind: 'founder' | 'joiner'; readonly founders: TextByNode }
  | { readonly kind: 'wait'; readonly reason: string };

/** The status of each other node in `peers`, or why it gave none. */
export type Answers = ReadonlyMap<number, MachineStatus | OmnikvError>;

/** Throws if the node can never be admitted. `own` is the status of node `pid`, which asks. */
export function decideAdmission(pid: number, own: MachineStatus, answers: Answers): Verdict {
  const dirIds: Record<number, string> = { [pid]: own.dirId };
  const obstacles: string[] = [];
  for (const [peer, answer] of answers) {
    if (answer instanceof OmnikvError) {
      obstacles.push(`node ${peer} (${answer.message})`);
    } else if (answer.machineName !== own.machineName) {
      throw wrongMachine(`node ${peer}`, answer.machineName, own.machineName);
    } else if (answer.founders !== undefined) {
      return roleAmong(answer.founders, { pid, dirId: own.dirId, peer });
    } else if (answer.pids.join() !== own.pids.join()) {
      obstacles.push(`node ${peer} (its peers are ${answer.pids.join(', ')})`);
    } else dirIds[peer] = answer.dirId;
  }
  rejectStrangers(answers);
  if (obstacles.length === 0) return { kind: 'founder', founders: dirIds };
  const reason = `a new cluster needs all of its nodes once, and node ${pid} waits for ${obstacles.join(', ')}`;
  return { kind: 'wait', reason };
}

function roleAmong(
  founders: TextByNode,
  { pid, dirId, peer }: { readonly pid: number; readonly dirId: string; readonly peer: number },
): Verdict {
  if (founders[pid] === dirId) return { kind: 'founder', founders };
  if (pid in founders) throw lostData(pid, `node ${peer} knows it with another directory`);
  const lastPid = Math.max(...idsOf(founders));
  if (pid > lastPid) return { kind: 'joiner', founders };
  const message = `node ${pid} cannot join: the id of a new node must be above ${lastPid}`;
  throw new OmnikvError('OMNIKV_MEMBER_ID_USED', message);
}

/** Waiting does not help if an address or a certificate is wrong. */
function rejectStrangers(answers: Answers): void {
  for (const [peer, answer] of answers) {
    if (!(answer instanceof OmnikvError)) continue;
    if (answer.code === 'OMNIKV_CERTIFICATE') throw answer;
    if (answer.code !== 'OMNIKV_WRONG_CLUSTER') continue;
    const message = `the address of node ${peer} belongs to another machine, cluster or node: ${answer.message}`;
    throw new OmnikvError(answer.code, message, {
      suggestions: ['Give all nodes the same machine name and the same peers.'],
    });
  }
}
