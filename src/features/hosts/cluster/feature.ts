/** What a cluster directory needs in order to span hosts: an authority, certificates and ports. */

import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';

import type {
  Addition,
  Cluster,
  ClusterFeature,
  PlannedStart,
} from '../../../core/cluster/directory/cluster-handle.ts';
import { readCredentials } from '../certificates/credentials.ts';
import type { Authority } from '../certificates/issue.ts';
import { HOST_FILES, requireKeyNames } from './host-files.ts';

export const hostsClusterFeature: ClusterFeature = {
  files: HOST_FILES,
  readCredentials,
  forNetwork: {
    requireNames: requireKeyNames,
    async write({ layout, clusterId, pids }) {
      const files = await import('../certificates/credential-files.ts');
      await files.ensureAuthority(layout, clusterId);
      await files.ensureNodeCredentials(layout, clusterId, pids);
      return true;
    },
  },
  async requireStartable(cluster, { pid, hasNetwork, ports }) {
    if (hasNetwork) await requireCredentials(cluster, pid);
    for (const port of ports) await requireFree(port);
  },
};

/** Gives a new cluster the certificate authority of an earlier one. */
export function withAuthority(authority: Authority): Addition {
  return {
    requireNames: requireKeyNames,
    async write({ layout }) {
      const { installAuthority } = await import('../certificates/credential-files.ts');
      installAuthority(layout, authority);
      return true;
    },
  };
}

async function requireCredentials({ layout, clusterId }: Cluster, pid: number): Promise<void> {
  const { readAuthority, readNodeCredentials } =
    await import('../certificates/credential-files.ts');
  // A node creates the certificates that are missing, and needs the authority's key for that.
  if (existsSync(layout.nodeCredentialsFile(pid))) readNodeCredentials(layout, clusterId, pid);
  else if (existsSync(layout.authorityFile)) readAuthority(layout);
}

async function requireFree({ endpoint, setting }: PlannedStart['ports'][number]): Promise<void> {
  const { bind, MissingAddressError } = await import('../port/bind.ts');
  const server = createServer((socket) => socket.destroy());
  const remedy = `Stop the program that uses the port, or choose another in ${setting}.`;
  try {
    await bind(server, endpoint, { remedy, isClosed: () => false });
  } catch (error) {
    // A node waits for an address that does not exist yet.
    if (error instanceof MissingAddressError) return;
    throw error;
  }
  await once(server.close(), 'close');
}
