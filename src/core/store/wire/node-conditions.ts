/**
 * What only a node itself knows to be wrong, as facts. Commands turn them into findings. The node
 * also words each one as a warning, for commands that do not know its kind.
 */

import {
  advice,
  elsewhere,
  omnikv,
  renderAdvice,
  UPGRADE_NODES,
  type Advice,
} from '../../base/advice/index.ts';
import { formatDuration } from '../../base/text.ts';

export interface MemoryLimit {
  readonly name: 'heap' | 'memory';
  readonly usedBytes: number;
  readonly budgetBytes: number;
  /** The setting that gives this node a larger heap, which depends on its supervisor. */
  readonly heapSetting: string;
}

export interface Lockout {
  readonly caller: string;
  readonly reason: string;
  /** `restored` means that a restore has kept the caller's credential from the cluster that it replaced. */
  readonly cause: 'restored' | 'notRenewed' | 'outdated' | 'invalid';
  /** What the caller's certificate says, which no node may have verified. */
  readonly client?: { readonly role: string; readonly name: string } | undefined;
}

/** A cluster that can accept writes beside the reporting node's. */
export interface Rival {
  /** `half` is the other half of this cluster, if the two have abandoned each other. */
  readonly relation: 'successor' | 'predecessor' | 'half';
  readonly clusterId: string;
  readonly address: string;
}

/** The origin and progress of a restored cluster. Restores before release 0.8.0 recorded no indices. */
export interface Branch {
  readonly restoredAtMs: number;
  /** The length of the old cluster's log in the restored data. */
  readonly sourceIdx: number | undefined;
  /** The entries that the cluster has applied since. */
  readonly entryCount: number | undefined;
  readonly nodeCount: number;
  readonly gatewayCount: number;
}

/** A cluster that was restored to replace the same cluster, `parentId`, as the reporting node's. */
export interface Sibling extends Omit<Rival, 'relation'> {
  readonly relation: 'sibling';
  readonly parentId: string;
  readonly own: Branch;
  readonly other: Branch;
}

export type NodeCondition =
  | { readonly kind: 'notListening'; readonly reason: string }
  | ({ readonly kind: 'rival'; readonly ownId: string } & Rival)
  | ({ readonly kind: 'sibling'; readonly ownId: string } & Sibling)
  | { readonly kind: 'replacedItself'; readonly ageMs: number }
  | { readonly kind: 'installationGone'; readonly reason: string }
  | { readonly kind: 'damagedPeer'; readonly pid: number }
  | { readonly kind: 'logsDiffer'; readonly peers: readonly number[] }
  | ({ readonly kind: 'lockedOut' } & Lockout)
  | ({ readonly kind: 'memoryLow' | 'memoryFull' } & MemoryLimit)
  | { readonly kind: 'snapshotDamaged' | 'snapshotRewritten'; readonly reason: string }
  | { readonly kind: 'filesDeleted'; readonly obstacle: string | undefined }
  | { readonly kind: 'filesDamaged'; readonly files: readonly string[] }
  | { readonly kind: 'filesRewritten'; readonly setAside?: readonly string[] }
  /** The message is left to the log, because every credential may read the conditions. */
  | { readonly kind: 'assertionFailed'; readonly count: number; readonly rule: string | undefined };

export type ConditionOf<Kind extends NodeCondition['kind']> = NodeCondition & { kind: Kind };

export interface Wording {
  /** The subject "it" is the reporting node. */
  readonly text: string;
  readonly remedy?: Advice;
}

function remedyForLockout({ cause, client }: Lockout): Advice {
  if (cause === 'restored')
    return advice`A gateway or an archiver follows the restore by itself. On the host of any other client, run ${elsewhere(omnikv`authority renew`)}`;
  if (cause === 'outdated')
    return 'Install this release of omnikv for that client, gateway or archiver, and restart it.';
  const { role, name } = client ?? { role: 'ROLE', name: 'NAME' };
  const invite = advice`invite it again, with any --prefix that it had: ${omnikv`invite ${role} ${name}`}`;
  if (cause === 'invalid') return advice`Stop it, or if it is yours, ${invite}`;
  return advice`Until the rotation is finished, the client can renew after ${omnikv`authority switch --back`}. Otherwise free its name: ${omnikv`access revoke ${name}`}. If the client is yours, ${invite}`;
}

const RELATIONS: Readonly<Record<Rival['relation'], string>> = {
  successor: 'which was restored to replace it',
  predecessor: 'which it has replaced, but whose nodes have not retired',
  half: 'its other half; the two have abandoned each other',
};

const CHOOSE_SIBLING = advice`Keep the cluster that the applications have written to, or else the one with more of the old log. Stop the other one, after you have saved its keys on its host: ${elsewhere(omnikv`export --output other.jsonl`)}`;

const SAVE_DAMAGED = advice`Do not stop the node before you have saved the data from memory: ${omnikv`backup saved.omnikv`}. The next steps depend on the other nodes: ${omnikv`why`}`;

function describeBranch(branch: Branch): string {
  const { restoredAtMs, sourceIdx, entryCount, nodeCount, gatewayCount } = branch;
  const source = sourceIdx === undefined ? '' : ` with the old log up to index ${sourceIdx}`;
  const entries = entryCount === undefined ? '' : `log entries since then: ${entryCount}, `;
  return `began at ${new Date(restoredAtMs).toJSON()}${source} (${entries}nodes: ${nodeCount}, gateways: ${gatewayCount})`;
}

const WORDINGS: { readonly [Kind in NodeCondition['kind']]: (it: ConditionOf<Kind>) => Wording } = {
  notListening: ({ reason }) => ({ text: reason }),
  rival: ({ ownId, clusterId, address, relation }) => ({
    text: `two clusters can accept writes: this one, ${ownId}, and ${clusterId === ownId ? 'the one' : clusterId} at ${address}, ${RELATIONS[relation]}`,
    remedy: 'Stop one of them',
  }),
  sibling: ({ ownId, clusterId, address, parentId, own, other }) => ({
    text: `two clusters can accept writes, because each was restored to replace ${parentId}. This one, ${ownId}, ${describeBranch(own)}. The other one, ${clusterId} at ${address}, ${describeBranch(other)}`,
    remedy: CHOOSE_SIBLING,
  }),
  replacedItself: ({ ageMs }) => ({
    text: `it replaced a node with damaged data ${formatDuration(ageMs)} ago`,
    remedy: 'Check its disk',
  }),
  installationGone: ({ reason }) => ({
    text: `it cannot start a gateway or issue a certificate, because ${reason}`,
    remedy: UPGRADE_NODES,
  }),
  damagedPeer: ({ pid }) => ({ text: `node ${pid} has damaged data, and waits to replace itself` }),
  logsDiffer: ({ peers }) => ({
    text: `its log contradicts that of node ${peers.join(' and that of node ')}, as after a restore from copies of different ages`,
    remedy: advice`Start all members, so that the nodes which differ from a quorum stop. If no side has a quorum, stop the side that you give up, and run ${omnikv`rescue`}`,
  }),
  lockedOut: (lockout) => ({
    text: `${lockout.caller} is locked out: ${lockout.reason}`,
    remedy: remedyForLockout(lockout),
  }),
  memoryLow: (limit) => describeMemoryLimit('writes will soon be rejected', limit),
  memoryFull: (limit) => describeMemoryLimit('writes are rejected', limit),
  snapshotDamaged: ({ reason }) => ({
    text: `its snapshot is damaged (${reason})`,
    remedy: 'Do not stop the node before it has written a new one',
  }),
  snapshotRewritten: ({ reason }) => ({
    text: `its snapshot was damaged (${reason}) and has been replaced`,
    remedy: 'Check the disk',
  }),
  filesDeleted: ({ obstacle }) => ({
    text: `files of its data were deleted or replaced, and it ${obstacle === undefined ? 'is writing them again' : `cannot write them again yet (${obstacle})`}`,
    remedy: 'Do not stop the node, because it may have the last copy',
  }),
  filesDamaged: ({ files }) => ({
    text: `it stores no more writes and cannot start again, because ${files[0]} ${files.length === 1 ? 'was' : `and ${files.length - 1} more were`} cut or overwritten`,
    remedy: SAVE_DAMAGED,
  }),
  filesRewritten: ({ setAside = [] }) => ({
    text: `files of its data were deleted or replaced, and it has written them again${setAside.length === 0 ? '' : `. The files that it found instead are now ${setAside.join(', ')}`}`,
    remedy:
      'Keep clean-up jobs and file synchronisers out of its data directory, whose log/ holds the data, not log messages',
  }),
  assertionFailed: ({ count, rule }) => {
    const what =
      count === 1 ? 'an internal check has failed' : `${count} internal checks have failed`;
    return {
      text: `${what}${rule === undefined ? '' : ` (${rule})`}, which is a bug in omnikv`,
      remedy: 'Report the assertion-failed lines of its log',
    };
  },
};

/** A node of a later release may report further kinds. */
export function isKnownCondition(condition: NodeCondition | undefined): boolean {
  return condition !== undefined && Object.hasOwn(WORDINGS, condition.kind);
}

export function describeCondition(condition: NodeCondition): Wording {
  // The compiler cannot relate the index to the type of the argument.
  return (WORDINGS[condition.kind] as (it: NodeCondition) => Wording)(condition);
}

export function describeMemoryLimit(state: string, limit: MemoryLimit): Wording {
  const [used, budget] = [limit.usedBytes, limit.budgetBytes].map((size) => Math.round(size / 1e6));
  return {
    text: `${state}: the data takes ${used} MB of the ${budget} MB of ${limit.name} that a node has for it`,
    remedy: `Delete keys, or ${howToRaise(limit)}`,
  };
}

export function howToRaise({ name, heapSetting }: MemoryLimit): string {
  return name === 'heap'
    ? `restart the nodes with a larger heap (${heapSetting})`
    : 'give the machine or container more memory and restart the nodes';
}

export function joinWording({ text, remedy }: Wording): string {
  return remedy === undefined ? text : `${text}. ${renderAdvice(remedy)}`;
}

/** The element of `NodeStatus.warnings` for this condition. */
export function warningOf(condition: NodeCondition): string {
  return joinWording(describeCondition(condition));
}
