/** The commands that describe the server. */

import { integerOf } from '../../keyspace/model/arguments.js';
import type { Arguments } from '../../keyspace/model/command.js';
import { CommandError } from '../../keyspace/model/errors.js';
import { errorReply, type Reply } from '../../keyspace/model/reply.js';
import { epochMs } from '../../platform/node/real-time.js';
import type { NodeStatus } from '../../wire/node-status.js';
import { NO_REPLY, type Answer } from '../model/connection.js';
import type { ClientState, GatewayCommand } from './client-state.js';
import { info } from './info.js';
import { unsupported } from './subcommands.js';

function time(): Reply {
  const nowMs = epochMs();
  return [String(Math.floor(nowMs / 1_000)), String((nowMs % 1_000) * 1_000)];
}

/**
 * Every acknowledged write is already on a write quorum of nodes, so there is nothing to wait for.
 * Returns that quorum without the leader.
 */
async function countReplicas(args: Arguments, { gateway }: ClientState): Promise<number> {
  integerOf(args[1]!);
  if (integerOf(args[2]!, 'ERR timeout is not an integer or out of range') < 0) {
    throw new CommandError('ERR timeout is negative');
  }
  const { json } = await gateway.cluster.send({ kind: 'status' });
  const { configuration } = JSON.parse(json) as NodeStatus;
  return (configuration?.writeQuorumSize ?? 1) - 1;
}

function monitor(_args: Arguments, client: ClientState): Answer {
  client.gateway.monitors.add(client);
  return NO_REPLY;
}

const kind = 'connection';

/** Redis rejects these inside MULTI, whatever they would do. */
function missing(name: string, feature: string): GatewayCommand {
  return { kind, name, arity: -1, inMulti: 'rejected', run: () => unsupported(feature) };
}

export const SERVER_COMMANDS: readonly GatewayCommand[] = [
  { kind, name: 'info', arity: -1, run: info },
  { kind, name: 'time', arity: 1, inMulti: 'atLeader', run: time },
  { kind, name: 'monitor', arity: 1, inMulti: 'rejected', redact: () => undefined, run: monitor },
  { kind, name: 'role', arity: 1, run: () => ['master', 0, []] },
  { kind, name: 'wait', arity: 3, run: countReplicas },
];

export const UNSUPPORTED_COMMANDS: readonly GatewayCommand[] = [
  // Libraries recognise a single server by this text.
  {
    kind,
    name: 'cluster',
    arity: -2,
    run: () => errorReply('ERR This instance has cluster support disabled'),
  },
  missing('save', 'SAVE; use omnikv backup'),
  missing('shutdown', 'SHUTDOWN; use omnikv stop'),
];
