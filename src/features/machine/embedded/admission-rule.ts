/**
 * Decides what a node with a new directory may become. The directory alone cannot tell: it looks
 * the same on a first start and after a disk was lost, and a node that has forgotten its promises
 * must never vote under its old id (P10).
 *
 * So a cluster is founded only when all initial members have answered and none has a cluster yet.
 * Each of them records the ids of all their directories before it votes, and a node is an initial
 * member only if that record names its present directory (F3). A majority would not do: a wiped
 * node and one that never started could found a second cluster while the third is away.
 *
 * The founders of a restored cluster must also have the same source. The one with the lowest id
 * founds it, and the others adopt the time that it has chosen for the restore (F13).
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import { wrongMachine } from '../../../core/store/kv/application.ts';
import type { MachineStatus } from './node-contact.ts';
import { idsOf, lostData, type Origin, type TextByNode } from './node-directory.ts';

export type Verdict =
  | {
      readonly kind: 'founder' | 'joiner';
      readonly founders: TextByNode;
      /** Set if a peer has founded a restored cluster. */ readonly origin?: Origin | undefined;
    }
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
      if (own.sourceId !== undefined && own.sourceId !== answer.origin?.sourceId)
        throw notRestored(peer);
      const kind = roleAmong(answer.founders, { pid, dirId: own.dirId, peer });
      // A starting peer may yet find that it has the directory of another cluster (F12).
      if (kind === 'joiner' && answer.isStarting) obstacles.push(`node ${peer} (it is starting)`);
      else return { kind, founders: answer.founders, origin: answer.origin };
    } else if (answer.pids.join() !== own.pids.join()) {
      obstacles.push(`node ${peer} (its peers are ${answer.pids.join(', ')})`);
    } else if (answer.sourceId !== own.sourceId) {
      obstacles.push(`node ${peer} (the two nodes need the same content in restoreFrom)`);
    } else dirIds[peer] = answer.dirId;
  }
  rejectStrangers(answers);
  const firstPid = Math.min(...own.pids);
  if (obstacles.length === 0 && own.sourceId !== undefined && pid !== firstPid)
    obstacles.push(`node ${firstPid} (it begins the restore)`);
  if (obstacles.length === 0) return { kind: 'founder', founders: dirIds };
  const reason = `a new cluster needs all of its nodes once, and node ${pid} waits for ${obstacles.join(', ')}`;
  return { kind: 'wait', reason };
}

function roleAmong(
  founders: TextByNode,
  { pid, dirId, peer }: { readonly pid: number; readonly dirId: string; readonly peer: number },
): 'founder' | 'joiner' {
  if (founders[pid] === dirId) return 'founder';
  if (pid in founders) throw lostData(pid, `node ${peer} knows it with another directory`);
  const lastPid = Math.max(...idsOf(founders));
  if (pid > lastPid) return 'joiner';
  const message = `node ${pid} cannot join: the id of a new node must be above ${lastPid}`;
  throw new OmnikvError('OMNIKV_MEMBER_ID_USED', message);
}

function notRestored(peer: number): OmnikvError {
  const message = `node ${peer} runs in a cluster that was not restored from this source`;
  return new OmnikvError('OMNIKV_WRONG_CLUSTER', message, {
    suggestions: [
      'To restore, stop the old nodes, and start every node with an empty dir and the same restoreFrom.',
      'To join the running cluster, omit restoreFrom.',
    ],
  });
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
