import { advice, omnikv, type Advice } from '../../../core/base/advice/index.ts';
import { nodeList } from '../../../core/admin/diagnosis/describe-diagnosis.ts';

const MAX_NAMED_NODES = 8;

interface KeyHolders {
  readonly formerKeyHolders: readonly number[];
  readonly isInherited?: boolean | undefined;
  readonly rotation?: { readonly formerKeyHolders: readonly number[] } | undefined;
}

/** Describes the former hosts that can still act as a node, if there are any. */
export function keyHolderProblem(
  holders: KeyHolders,
): { nodes: readonly number[]; sentence: string; actions: Advice[] } | undefined {
  const { formerKeyHolders: nodes, isInherited, rotation } = holders;
  const former = (pids: readonly number[]): string =>
    pids.length > MAX_NAMED_NODES ? `${pids.length} former nodes` : `former ${nodeList(pids)}`;
  if (rotation !== undefined && rotation.formerKeyHolders.length > 0) {
    return {
      nodes: rotation.formerKeyHolders,
      sentence: `${former(rotation.formerKeyHolders)} may have the new authority's key too`,
      actions: ['finish this rotation, and then rotate again'],
    };
  }
  const subjects = [
    ...(nodes.length > 0 ? [former(nodes)] : []),
    ...(isInherited ? ['the hosts from before the restore'] : []),
  ];
  if (subjects.length === 0) return undefined;
  const remedy =
    rotation === undefined ? omnikv`authority replace --save DIR` : 'finish the open rotation';
  return {
    nodes,
    sentence: `${subjects.join(' and ')} had the authority's key, with which a host can act as any node`,
    actions: [advice`to retire it: ${remedy}`],
  };
}
