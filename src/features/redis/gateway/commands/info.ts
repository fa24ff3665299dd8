/**
 * The reply to INFO. Memory, keys and the counts of data commands are those of the cluster, and the
 * rest is the gateway's. A user with a prefix or a database gets no counter that would show what
 * other users do.
 */

import type { Arguments } from '../../engine/model/command.ts';
import { residentBytes } from '../../../../core/base/platform/node/resident-bytes.ts';
import type { Reply } from '../../engine/model/reply.ts';
import { visibleClients, type ClientState, type GatewayState } from './client-state.ts';
import { readCommandFields } from './counters.ts';
import { policyOf, readFigures, type Figures } from './figures.ts';
import { readNodeMemory } from './node-memory.ts';

/** An undefined field is omitted. */
type Fields = Readonly<Record<string, string | number | undefined>>;

/** What INFO has read from the cluster. */
interface Reading {
  readonly figures: Figures;
  /** The resident memory that the user may see. Undefined if no node answers. */
  readonly rssBytes: number | undefined;
  readonly commands: Fields;
}

/** A client's last reading, and the client's traffic when it began. */
interface LastReading {
  readonly reading: Reading;
  readonly titles: string;
  readonly inputBytes: number;
  commandCount: number;
}

const lastReadings = new WeakMap<ClientState, LastReading>();

const FIGURE_SECTIONS = new Set(['Memory', 'Stats', 'Keyspace']);
const SHARED_SECTIONS = new Set(['Stats', 'CPU', 'Commandstats', 'Errorstats']);

const SECTIONS: Readonly<
  Record<string, (gateway: GatewayState, reading: Reading, client: ClientState) => Fields>
> = {
  Server: ({ version, mode, port, uptimeMs }) => ({
    redis_version: '7.4.0',
    omnikv_version: version,
    redis_mode: mode,
    arch_bits: 64,
    process_id: process.pid,
    tcp_port: port,
    uptime_in_seconds: Math.floor(uptimeMs / 1_000),
    uptime_in_days: Math.floor(uptimeMs / 86_400_000),
  }),
  Clients: ({ maxConnections, clients: all }, _reading, client) => {
    const clients = isConfined(client) ? visibleClients(client) : [...all];
    return {
      connected_clients: clients.length,
      maxclients: maxConnections,
      blocked_clients: clients.filter(({ waiter }) => waiter !== undefined).length,
      pubsub_clients: clients.filter(({ isSubscribed }) => isSubscribed).length,
      tracking_clients: clients.filter(({ tracker }) => tracker !== undefined).length,
      watching_clients: clients.filter(({ watchedKeyCount }) => watchedKeyCount > 0).length,
      total_watched_keys: clients.reduce((sum, { watchedKeyCount }) => sum + watchedKeyCount, 0),
    };
  },
  Memory: (gateway, { figures, rssBytes }, client) => {
    const { usage } = figures;
    if (usage) gateway.peakUsedBytes = Math.max(gateway.peakUsedBytes, usage.usedBytes);
    const peakBytes = usage && gateway.peakUsedBytes;
    const scripts = isConfined(client) ? undefined : gateway.scripts;
    return {
      used_memory: usage?.usedBytes,
      used_memory_human: human(usage?.usedBytes),
      used_memory_rss: rssBytes,
      used_memory_rss_human: human(rssBytes),
      used_memory_peak: peakBytes,
      used_memory_peak_human: human(peakBytes),
      used_memory_scripts: scripts?.sizeBytes,
      used_memory_scripts_human: human(scripts?.sizeBytes),
      number_of_cached_scripts: scripts?.count,
      maxmemory: usage?.quotaBytes,
      maxmemory_human: human(usage?.quotaBytes),
      maxmemory_policy: policyOf(figures, client.db),
    };
  },
  Persistence: () => ({
    loading: 0,
    rdb_bgsave_in_progress: 0,
    aof_enabled: 1,
    aof_rewrite_in_progress: 0,
    aof_rewrite_scheduled: 0,
  }),
  Stats: ({ totals, subscriptions: { topics } }, { figures }) => ({
    total_connections_received: totals.connections,
    total_commands_processed: totals.commands,
    total_net_input_bytes: totals.inputBytes,
    total_net_output_bytes: totals.outputBytes,
    rejected_connections: totals.rejectedConnections,
    evicted_keys: figures.eviction?.evictedKeyCount ?? 0,
    expired_subkeys: figures.expiredFieldCount,
    expired_keys: figures.lookups?.expiredCount,
    keyspace_hits: figures.lookups?.hitCount,
    keyspace_misses: figures.lookups?.missCount,
    pubsub_channels: topics.channel.size,
    pubsub_patterns: topics.pattern.size,
    pubsubshard_channels: topics.shard.size,
    total_forks: 0,
    total_error_replies: totals.errorReplies,
  }),
  Replication: () => ({ role: 'master', connected_slaves: 0 }),
  CPU: () => {
    const { system, user } = process.cpuUsage();
    return { used_cpu_sys: (system / 1e6).toFixed(6), used_cpu_user: (user / 1e6).toFixed(6) };
  },
  Commandstats: (_gateway, { commands }) => commands,
  Errorstats: ({ totals }) =>
    Object.fromEntries(
      [...totals.errorsByCode].map(([code, count]) => [`errorstat_${code}`, `count=${count}`]),
    ),
  Cluster: ({ mode }) => ({ cluster_enabled: Number(mode === 'cluster') }),
  Keyspace: (_gateway, { figures: { keyCounts = [], expiringHashCounts } }) => {
    const fields: Record<string, string> = {};
    for (let db = 0; 2 * db < keyCounts.length; db++) {
      const [keys, expires] = [keyCounts[2 * db]!, keyCounts[2 * db + 1]!];
      const hashes =
        expiringHashCounts === undefined ? '' : `,subexpiry=${expiringHashCounts[db]!}`;
      // Parsers expect `avg_ttl`, which is 0 in Redis, too, until it has an estimate.
      if (keys > 0) fields[`db${db}`] = `keys=${keys},expires=${expires},avg_ttl=0${hashes}`;
    }
    return fields;
  },
};

function human(bytes: number | undefined): string | undefined {
  if (bytes === undefined) return undefined;
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), 4);
  return power === 0 ? `${bytes}B` : (bytes / 1_024 ** power).toFixed(2) + 'BKMGT'[power]!;
}

function isConfined({ login }: ClientState): boolean {
  return login?.isConfined === true;
}

/** As in Redis, the default omits the long section on commands. */
function titlesFor(args: Arguments): string[] {
  const wanted = new Set(args.slice(1).map((word) => word.toLowerCase()));
  const isAll = wanted.has('all') || wanted.has('everything');
  const isDefault = wanted.size === 0 || wanted.has('default');
  return Object.keys(SECTIONS).filter((title) => {
    return isAll || (isDefault && title !== 'Commandstats') || wanted.has(title.toLowerCase());
  });
}

export function info(args: Arguments, client: ClientState): Reply | Promise<Reply> {
  const titles = titlesFor(args).filter(
    (title) => !isConfined(client) || !SHARED_SECTIONS.has(title),
  );
  const { inputBytes, commandCount } = client.traffic;
  const last = lastReadings.get(client);
  // A reading also serves a command that had arrived before it began, unless another one ran between.
  const isShared = last?.inputBytes === inputBytes && last.commandCount + 1 === commandCount;
  if (isShared && last.titles === titles.join()) {
    last.commandCount = commandCount;
    return render(titles, last.reading, client);
  }
  // The commands of a transaction have one reply, so the count would miss those after this one.
  const isAlone = client.lastCommand === 'info';
  return read(titles, client).then((reading) => {
    if (isAlone)
      lastReadings.set(client, { reading, titles: titles.join(), inputBytes, commandCount });
    return render(titles, reading, client);
  });
}

async function read(titles: readonly string[], client: ClientState): Promise<Reading> {
  const readRss = () => (isConfined(client) ? residentBytes() : readNodeMemory(client.gateway));
  const [figures, commands, rssBytes] = await Promise.all([
    titles.some((title) => FIGURE_SECTIONS.has(title)) ? readFigures(client) : {},
    titles.includes('Commandstats') ? readCommandFields(client) : {},
    titles.includes('Memory') ? readRss() : undefined,
  ]);
  return { figures, commands, rssBytes };
}

function render(titles: readonly string[], reading: Reading, client: ClientState): Reply {
  const sections = titles.map((title) => {
    const fields = SECTIONS[title]!(client.gateway, reading, client);
    let text = `# ${title}\r\n`;
    for (const name in fields)
      if (fields[name] !== undefined) text += `${name}:${fields[name]}\r\n`;
    return text;
  });
  return { kind: 'verbatim', text: sections.join('\r\n') };
}
