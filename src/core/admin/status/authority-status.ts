import type { AuthorityStatus } from '../../store/wire/node-status.ts';
import type { ClusterStatus } from './cluster-status.ts';

/** What the node with the most recent state says about the certificate authority, if anything. */
export function authorityOf({
  nodes,
}: ClusterStatus): Omit<AuthorityStatus, 'problem'> | undefined {
  const statuses = nodes.flatMap(({ status }) => (status?.isLoading === false ? status : []));
  const authority = statuses.toSorted((a, b) => b.appliedIdx - a.appliedIdx)[0]?.authority;
  if (authority === undefined) return undefined;
  const { formerKeyHolders, isInherited, rotation } = authority;
  return { formerKeyHolders, isInherited, rotation };
}
