/** The subcommands of SENTINEL with which clients find a gateway. */

import { formatEndpoint, type TcpEndpoint } from '../../../../core/base/endpoint.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { CommandError } from '../../engine/model/errors.ts';
import { Glob } from '../../engine/model/glob.ts';
import { NULL_ARRAY, type Reply } from '../../engine/model/reply.ts';
import { REDIS_ANNOUNCEMENT_TTL_MS } from '../../../../core/base/limits.ts';
import { runIdOf, type GatewayGroup } from '../events/sentinel-events.ts';
import { MatchMeter } from '../model/match-meter.ts';
import type { ClientState, GatewayCommand } from './client-state.ts';
import { withSubcommands } from './subcommands.ts';

function describe(endpoint: TcpEndpoint, more: Readonly<Record<string, string | number>>): Reply {
  const fields = {
    name: formatEndpoint(endpoint),
    ip: endpoint.host,
    port: endpoint.port,
    runid: runIdOf(endpoint),
    'down-after-milliseconds': REDIS_ANNOUNCEMENT_TTL_MS,
    ...more,
  };
  return { kind: 'map', items: Object.entries(fields).flat().map(String) };
}

function describeMaster({ master, others, down }: GatewayGroup, name: string): Reply {
  return describe(master, {
    name,
    flags: 'master',
    'role-reported': 'master',
    'num-slaves': 0,
    'num-other-sentinels': others.length + down.length,
    quorum: 1,
  });
}

function describeSentinels({ others, down }: GatewayGroup): Reply {
  return [
    ...others.map((peer) => describe(peer, { flags: 'sentinel' })),
    ...down.map((peer) => describe(peer, { flags: 's_down,sentinel,disconnected' })),
  ];
}

/** A gateway without a quorum knows no master, which makes a client ask the next Sentinel. */
async function groupOf(
  args: Arguments,
  { gateway }: ClientState,
): Promise<GatewayGroup | undefined> {
  return args[2] === gateway.masterName ? gateway.discovery?.group() : undefined;
}

async function masterAddress(args: Arguments, client: ClientState): Promise<Reply> {
  const group = await groupOf(args, client);
  return group === undefined ? NULL_ARRAY : [group.master.host, String(group.master.port)];
}

async function masters(_args: Arguments, { gateway }: ClientState): Promise<Reply> {
  const group = await gateway.discovery?.group();
  return group === undefined ? [] : [describeMaster(group, gateway.masterName)];
}

/** SENTINEL RESET pattern */
async function reset(
  [, , pattern = '']: Arguments,
  { gateway, user }: ClientState,
): Promise<Reply> {
  if (user !== 0)
    throw new CommandError('NOPERM this user may not change what all clients of a gateway share');
  const { discovery, masterName } = gateway;
  if (discovery === undefined || !new MatchMeter().matches(new Glob(pattern), masterName)) return 0;
  await discovery.forgetDown();
  return 1;
}

function aboutMaster(answer: (group: GatewayGroup, name: string) => Reply) {
  const run = async (args: Arguments, client: ClientState): Promise<Reply> => {
    const group = await groupOf(args, client);
    if (group === undefined) throw new CommandError('ERR No such master with that name');
    return answer(group, client.gateway.masterName);
  };
  return { arity: 3, usage: '<master-name>', run };
}

/** No gateway is a replica, so clients that prefer replicas use the master. */
export const SENTINEL_COMMAND: GatewayCommand = withSubcommands('sentinel', {
  'get-master-addr-by-name': { arity: 3, usage: '<master-name>', run: masterAddress },
  masters: { arity: 2, run: masters },
  master: aboutMaster(describeMaster),
  sentinels: aboutMaster(describeSentinels),
  replicas: aboutMaster(() => []),
  slaves: aboutMaster(() => []),
  reset: { arity: 3, usage: '<pattern>', run: reset },
});
