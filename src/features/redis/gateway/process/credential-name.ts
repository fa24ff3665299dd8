import { LOCAL } from '../../../../core/base/audit.ts';
import { describeIdentity } from '../../../../core/base/identity.ts';
import { readCredentials } from '../../../hosts/certificates/credentials.ts';
import { isRemote, type ClusterLocation } from '../../../../core/cluster/directory/find-cluster.ts';

/** Names a gateway's own credential, as the audit lines of the nodes do. */
export function credentialNameOf(location: ClusterLocation): string {
  if (!isRemote(location)) return LOCAL;
  return describeIdentity(readCredentials(location.credentialsPath).identity);
}
