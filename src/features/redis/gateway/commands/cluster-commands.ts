/**
 * The commands of Redis Cluster. In cluster mode, the gateways appear as one shard with all slots:
 * the master of Sentinel discovery is its primary, and the other gateways are its replicas.
 *
 * The roles only give clients a place to start and addresses to fall back on. Every gateway serves
 * every command, so a client with an old view is never redirected, and reads nothing stale.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { formatEndpoint, type TcpEndpoint } from '../../../../core/base/endpoint.ts';
import { REDIS_CLUSTER_SLOTS, slotOf } from '../../engine/model/cluster-slots.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { asCString, CommandError } from '../../engine/model/errors.ts';
import { errorReply, OK, type Reply } from '../../engine/model/reply.ts';
import { runIdOf } from '../events/sentinel-events.ts';
import type { ClientState, GatewayCommand } from './client-state.ts';
import { withSubcommands } from './subcommands.ts';

interface ShardNode extends TcpEndpoint {
  readonly id: string;
  readonly isMyself: boolean;
}

/** The primary comes first. */
type Shard = readonly [ShardNode, ...ShardNode[]];

const LAST_SLOT = REDIS_CLUSTER_SLOTS - 1;
/** An epoch settles rival claims to a slot between the nodes of Redis. Gateways make none. */
const EPOCH = 1;
const NO_SHARD = 'CLUSTERDOWN this gateway has no quorum, or does not listen on its port yet';

/**
 * Resolves to undefined without a quorum. Gateways that are down are left out, because some clients
 * send commands such as PING to every node that is listed.
 */
async function findShard({ gateway, localAddress }: ClientState): Promise<Shard | undefined> {
  const { discovery, localPort } = gateway;
  const group = await discovery?.group();
  if (discovery === undefined || group === undefined) return undefined;
  // A client of the loopback port may be unable to use the other addresses, which need TLS.
  if (localPort !== undefined && localAddress === formatEndpoint(localPort))
    return [nodeOf(localPort, localPort)];
  const myself = discovery.endpoint;
  const primary = nodeOf(group.master, myself);
  const replicas = [myself, ...group.others]
    .map((endpoint) => nodeOf(endpoint, myself))
    .filter(({ id }) => id !== primary.id)
    // Some clients reconnect if the order differs from the one that another node has given.
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  return [primary, ...replicas];
}

function nodeOf(endpoint: TcpEndpoint, myself: TcpEndpoint): ShardNode {
  const id = runIdOf(endpoint);
  return { ...endpoint, id, isMyself: id === runIdOf(myself) };
}

/** The error makes a client ask the next gateway that it knows. */
function aboutShard(answer: (shard: Shard, args: Arguments) => Reply) {
  return async (args: Arguments, client: ClientState): Promise<Reply> => {
    const shard = await findShard(client);
    return shard === undefined ? errorReply(NO_SHARD) : answer(shard, args);
  };
}

function mapOf(fields: Readonly<Record<string, Reply>>): Reply {
  return { kind: 'map', items: Object.entries(fields).flat() };
}

function slots(shard: Shard): Reply {
  return [[0, LAST_SLOT, ...shard.map(({ host, port, id }) => [host, port, id, mapOf({})])]];
}

function shards(shard: Shard): Reply {
  const nodes = shard.map(({ id, host, port }, rank) =>
    mapOf({
      id,
      port,
      ip: host,
      endpoint: host,
      role: rank === 0 ? 'master' : 'replica',
      'replication-offset': 0,
      health: 'online',
    }),
  );
  return [mapOf({ slots: [0, LAST_SLOT], nodes })];
}

/** As in Redis, an IPv6 address has no brackets. There is no bus, so its port repeats the other. */
function linesOf(shard: Shard): ByteString[] {
  return shard.map(({ id, host, port, isMyself }, rank) => {
    const head = `${id} ${host}:${port}@${port} ${isMyself ? 'myself,' : ''}`;
    return rank === 0
      ? `${head}master - 0 0 ${EPOCH} connected 0-${LAST_SLOT}`
      : `${head}slave ${shard[0].id} 0 0 ${EPOCH} connected`;
  });
}

function nodes(shard: Shard): Reply {
  return { kind: 'verbatim', text: `${linesOf(shard).join('\n')}\n` };
}

function replicas(shard: Shard, [, , wanted = '']: Arguments): Reply {
  const rank = shard.findIndex(({ id }) => id === wanted);
  if (rank < 0) throw new CommandError(`ERR Unknown node ${asCString(wanted)}`);
  if (rank > 0) throw new CommandError('ERR The specified node is not a master');
  return linesOf(shard).slice(1);
}

async function info(_args: Arguments, client: ClientState): Promise<Reply> {
  const shard = await findShard(client);
  const fields = {
    state: shard === undefined ? 'fail' : 'ok',
    slots_assigned: REDIS_CLUSTER_SLOTS,
    slots_ok: shard === undefined ? 0 : REDIS_CLUSTER_SLOTS,
    slots_pfail: 0,
    slots_fail: shard === undefined ? REDIS_CLUSTER_SLOTS : 0,
    known_nodes: shard?.length ?? 1,
    size: 1,
    current_epoch: EPOCH,
    my_epoch: EPOCH,
  };
  const lines = Object.entries(fields).map(([name, value]) => `cluster_${name}:${value}\r\n`);
  return { kind: 'verbatim', text: lines.join('') };
}

const REPLICAS = {
  arity: 3,
  usage: '<node-id>',
  hints: ['@admin'],
  run: aboutShard(replicas),
} as const;

export const CLUSTER_MODE_COMMANDS: readonly GatewayCommand[] = [
  {
    ...withSubcommands('cluster', {
      info: { arity: 2, run: info },
      slots: { arity: 2, run: aboutShard(slots) },
      shards: { arity: 2, run: aboutShard(shards) },
      nodes: { arity: 2, run: aboutShard(nodes) },
      myid: { arity: 2, run: aboutShard((shard) => shard.find((node) => node.isMyself)!.id) },
      replicas: REPLICAS,
      slaves: REPLICAS,
      keyslot: { arity: 3, usage: '<key>', run: ([, , key = '']) => slotOf(key) },
    }),
    lacks: 'managing the nodes and slots of a Redis Cluster',
  },
  ...['readonly', 'readwrite', 'asking'].map((name): GatewayCommand => ({
    kind: 'connection',
    name,
    arity: 1,
    hints: ['fast'],
    run: () => OK,
  })),
];

/** Libraries recognise a single server by this text. */
export const DISABLED_CLUSTER_COMMAND: GatewayCommand = {
  kind: 'connection',
  name: 'cluster',
  arity: -2,
  run: () => errorReply('ERR This instance has cluster support disabled'),
};
