/** The reply to INFO. It describes only the gateway, so that it works while there is no leader. */

import type { Arguments } from '../model/connection.js';
import type { Reply } from '../../keyspace/model/reply.js';
import type { ClientState, GatewayState } from './client-state.js';

/** The version whose behaviour the gateway follows. Clients choose their commands by it. */
export const REDIS_VERSION = '7.2.0';

type Fields = Readonly<Record<string, string | number>>;

const SECTIONS: Readonly<Record<string, (gateway: GatewayState) => Fields>> = {
  Server: ({ version, port, uptimeMs }) => ({
    redis_version: REDIS_VERSION,
    omnikv_version: version,
    redis_mode: 'standalone',
    process_id: process.pid,
    tcp_port: port,
    uptime_in_seconds: Math.floor(uptimeMs / 1_000),
    uptime_in_days: Math.floor(uptimeMs / 86_400_000),
  }),
  Clients: ({ clients, maxConnections }) => ({
    connected_clients: clients.size,
    maxclients: maxConnections,
    blocked_clients: 0,
  }),
  Memory: () => {
    const { heapUsed, external, rss } = process.memoryUsage();
    return {
      used_memory: heapUsed + external,
      used_memory_rss: rss,
      maxmemory_policy: 'noeviction',
    };
  },
  Persistence: () => ({ loading: 0, aof_enabled: 1 }),
  Stats: ({ totals }) => ({
    total_connections_received: totals.connections,
    total_commands_processed: totals.commands,
    rejected_connections: totals.rejectedConnections,
    evicted_keys: 0,
  }),
  Replication: () => ({ role: 'master', connected_slaves: 0 }),
  CPU: () => {
    const { system, user } = process.cpuUsage();
    return { used_cpu_sys: (system / 1e6).toFixed(6), used_cpu_user: (user / 1e6).toFixed(6) };
  },
  Cluster: () => ({ cluster_enabled: 0 }),
};

export function info(args: Arguments, { gateway }: ClientState): Reply {
  const wanted = new Set(args.slice(1).map((word) => word.toLowerCase()));
  const isAll = wanted.size === 0 || ['all', 'default', 'everything'].some((w) => wanted.has(w));
  const sections = Object.entries(SECTIONS)
    .filter(([title]) => isAll || wanted.has(title.toLowerCase()))
    .map(([title, fieldsOf]) => {
      const lines = Object.entries(fieldsOf(gateway)).map(([key, value]) => `${key}:${value}\r\n`);
      return `# ${title}\r\n${lines.join('')}`;
    });
  return { kind: 'verbatim', text: sections.join('\r\n') };
}
