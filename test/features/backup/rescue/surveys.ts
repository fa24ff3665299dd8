import { ZERO_BALLOT } from '../../../../src/core/log/omnipaxos/model/ballot.ts';
import type {
  ArchiveFacts,
  NodeFacts,
  Survey,
} from '../../../../src/features/backup/rescue/plan.ts';

export const SILENCE_MS = 30_000;

/**
 * Each word is a member: `running:ACCEPTED:DECIDED:ROUND`, `stopped:…`, `silent:SECONDS`, or another
 * state. A star marks the node of this host.
 */
export function surveyOf(words: string, more: Partial<Survey> = {}): Survey {
  const nodes = words.split(' ').map((word, at) => {
    const [state = '', ...numbers] = word.replace('*', '').split(':');
    const [first, decidedIdx = 0, n = 1] = numbers.map(Number);
    const log = { acceptedIdx: first ?? 9, decidedIdx, acceptedRound: { ...ZERO_BALLOT, n } };
    const details = {
      running: { log },
      stopped: { log },
      silent: { silentMs: (first ?? 60) * 1_000 },
    };
    const own = details[state as keyof typeof details];
    return { pid: at + 1, isHere: word.startsWith('*'), state, ...own } as NodeFacts;
  });
  const majority = Math.floor(nodes.length / 2) + 1;
  const members = nodes.map(({ pid }) => pid);
  const membership = { members, readQuorumSize: majority, writeQuorumSize: majority };
  const usual = { hasLeader: false, agreedTo: undefined, archives: [], lacksSource: false };
  return { membership, nodes, ...usual, ...more };
}

export function withArchive(facts: Partial<ArchiveFacts>): Partial<Survey> {
  const quiet = { location: '/a', hasGrown: false, quietMs: 60_000, successorId: undefined };
  return { archives: [{ ...quiet, ...facts }] };
}
