import { LOCAL } from '../../../../core/base/audit.ts';
import { describeIdentity } from '../../../../core/base/identity.ts';
import { readCredentials } from '../../../hosts/certificates/credentials.ts';
import { isRemote } from '../../../../core/cluster/directory/find-cluster.ts';
import type { ClusterLocation } from '../../../../core/cluster/directory/cluster-handle.ts';

/** Names a gateway's own credential, as the audit lines of the nodes do. */
export function credentialNameOf(location: ClusterLocation): string {
  if (!isRemote(location)) return LOCAL;
  return describeIdentity(readCredentials(location.credentialsPath).identity);
}
