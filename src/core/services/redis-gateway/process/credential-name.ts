import { LOCAL } from '../../../base/audit.js';
import { describeIdentity } from '../../../base/identity.js';
import { readCredentials } from '../../../io/certificates/credentials.js';
import {
  isRemote,
  type ClusterLocation,
} from '../../../management/cluster/directory/find-cluster.js';

/** Names a gateway's own credential, as the audit lines of the nodes do. */
export function credentialNameOf(location: ClusterLocation): string {
  if (!isRemote(location)) return LOCAL;
  return describeIdentity(readCredentials(location.credentialsPath).identity);
}
