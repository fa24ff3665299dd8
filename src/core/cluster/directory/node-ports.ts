/** The TCP ports in the files of a directory's nodes, and the conflicts between them. */

import { existsSync } from 'node:fs';

import { advice, omnikv } from '../../base/advice/index.ts';
import { formatEndpoint, isWildcard, tcpEndpoint, type TcpEndpoint } from '../../base/endpoint.ts';
import { OmnikvError } from '../../base/errors.ts';
import { nodeConfigOf } from './file-cache.ts';
import type { Cluster, Place } from './cluster-handle.ts';
import { readIfThere } from './cluster-files.ts';

export interface NodePort {
  readonly pid: number;
  /** The table of the file whose `listen` names the port. */
  readonly table: 'network' | 'http';
  readonly endpoint: TcpEndpoint;
}

/** Whether `omnikv run` was the last to start the node. Its flags and its container are not known here. */
export function wasSupervised({ fileSystem, layout }: Place, pid: number): boolean {
  return fileSystem.status(layout.supervisorFile(pid)) !== undefined;
}

/** Omits invalid files, and supervised nodes, whose files may not name the ports that they use. */
export async function configuredPorts(
  cluster: Cluster,
  pids: readonly number[],
): Promise<readonly NodePort[]> {
  const ports: NodePort[] = [];
  for (const pid of pids) {
    try {
      if (wasSupervised(cluster, pid)) continue;
      const { network, http } = await nodeConfigOf(cluster, pid);
      if (network) ports.push({ pid, table: 'network', endpoint: network.listen });
      // Port 0 selects any free port.
      if (http && http.port !== 0)
        ports.push({ pid, table: 'http', endpoint: tcpEndpoint(http.host, http.port) });
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
    }
  }
  return ports;
}

/** Returns an error if a port of node `pid` is also among the other `ports`. */
export function portConflict(
  cluster: Cluster,
  pid: number,
  ports: readonly NodePort[],
): OmnikvError | undefined {
  // An unfinished `member replace` gives the new node the ports of the old one.
  const isHandedOver = (other: number): boolean =>
    portTakerOf(cluster, pid) === other || portTakerOf(cluster, other) === pid;
  for (const own of ports.filter((port) => port.pid === pid)) {
    const other = ports.find(
      (port) => port !== own && overlap(own.endpoint, port.endpoint) && !isHandedOver(port.pid),
    );
    if (other === undefined) continue;
    const message = `${describePort(own)} is ${formatEndpoint(own.endpoint)}, but node ${other.pid} has the same port under [${other.table}]`;
    return new OmnikvError('OMNIKV_INVALID_CONFIG', message, {
      suggestions: [
        advice`Give each listen of this host a port of its own. To check the files: ${omnikv`config`}`,
      ],
    });
  }
  return undefined;
}

export function describePort({ pid, table }: NodePort): string {
  return `config/node${pid}.toml: listen under [${table}]`;
}

/** Names are not resolved, so this finds only the conflicts that are certain. */
function overlap(a: TcpEndpoint, b: TcpEndpoint): boolean {
  return a.port === b.port && (a.host === b.host || covers(a, b) || covers(b, a));
}

/** `::` means every interface of both IP versions, and `0.0.0.0` only those of IPv4. */
function covers(wide: TcpEndpoint, other: TcpEndpoint): boolean {
  return isWildcard(wide) && (wide.host === '::' || !other.host.includes(':'));
}

/** Returns the node that an unfinished `member replace` has created to take over the ports of `old`. */
export function portTakerOf(
  { fileSystem, layout, pids }: Cluster,
  old: number,
): number | undefined {
  const parse = (bytes: Uint8Array): number => Number(new TextDecoder().decode(bytes));
  return pids.findLast((pid) => {
    const path = layout.replacesFile(pid);
    // Unlike a read, this check does not throw for the broken disk of a node that is to be replaced.
    return existsSync(path) && readIfThere(fileSystem, path, parse) === old;
  });
}
