/** The commands that describe the server. */

import type { Arguments } from '../../engine/model/command.ts';
import { errorReply, type Reply } from '../../engine/model/reply.ts';
import { epochMs } from '../../../../core/base/platform/node/real-time.ts';
import { NO_REPLY, type Answer } from '../model/connection.ts';
import type { ClientState, GatewayCommand } from './client-state.ts';
import { info } from './info.ts';
import { unsupported, withSubcommands } from './subcommands.ts';
import { WAIT_COMMANDS } from './wait-commands.ts';

/**
 * The reply to LASTSAVE. A backup job takes any change of it for a new dump.rdb, so it is the same on
 * every gateway and after a restart. Some libraries turn 0 into a null instead of a date.
 */
const NEVER_SAVED = 1;

function time(): Reply {
  const nowMs = epochMs();
  return [String(Math.floor(nowMs / 1_000)), String((nowMs % 1_000) * 1_000)];
}

function monitor(_args: Arguments, client: ClientState): Answer {
  if (!client.isClosing) client.gateway.monitors.add(client);
  return NO_REPLY;
}

const SHUTDOWN_FLAGS = new Set(['save', 'nosave', 'now', 'force', 'abort']);

/** As in Redis, success has no reply: the connection closes when the server is gone. */
function shutdown(args: Arguments, client: ClientState): Answer {
  const { owner } = client.gateway;
  if (owner === undefined || client.login !== undefined) {
    return unsupported(
      'SHUTDOWN here; stop this gateway with its service manager, with Ctrl-C, or with omnikv stop redis in its directory',
    );
  }
  const flags = new Set(args.slice(1).map((word) => word.toLowerCase()));
  const mustSave = flags.has('save');
  const isContradictory =
    (mustSave && flags.has('nosave')) || (flags.has('abort') && flags.size > 1);
  if (isContradictory || [...flags].some((flag) => !SHUTDOWN_FLAGS.has(flag)))
    return errorReply('ERR syntax error');
  if (flags.has('abort')) return errorReply('ERR No shutdown in progress.');
  const obstacle = owner.shutDown({ mustSave });
  if (obstacle !== undefined) return errorReply(`ERR ${obstacle}`);
  client.quitAtExit();
  return NO_REPLY;
}

const kind = 'connection';

/** Redis rejects SAVE and SHUTDOWN inside MULTI, whatever they would do. */
const OUTSIDE_MULTI = { kind, arity: -1, inMulti: 'rejected', hints: ['@admin'] } as const;

export const SERVER_COMMANDS: readonly GatewayCommand[] = [
  { kind, name: 'info', arity: -1, hints: ['@dangerous'], run: info },
  { kind, name: 'time', arity: 1, inMulti: 'atLeader', run: time },
  {
    kind,
    name: 'monitor',
    arity: 1,
    hints: ['@admin'],
    audited: true,
    inMulti: 'rejected',
    redact: () => undefined,
    run: monitor,
  },
  { kind, name: 'role', arity: 1, hints: ['fast', '@admin'], run: () => ['master', 0, []] },
  {
    kind,
    name: 'lastsave',
    arity: 1,
    hints: ['fast', '@admin'],
    run: () => NEVER_SAVED,
  },
  {
    ...withSubcommands('module', { list: { arity: 2, hints: ['@admin'], run: () => [] } }),
    lacks: 'modules',
  },
  {
    // Redis gives this reply while its latency monitor is off, as it is by default.
    ...withSubcommands('latency', { latest: { arity: 2, hints: ['@admin'], run: () => [] } }),
    lacks: 'the latency monitor; use SLOWLOG and omnikv metrics',
  },
  ...WAIT_COMMANDS,
];

export const UNSUPPORTED_COMMANDS: readonly GatewayCommand[] = [
  { ...OUTSIDE_MULTI, name: 'save', run: () => unsupported('SAVE; use omnikv backup') },
  { ...OUTSIDE_MULTI, name: 'shutdown', run: shutdown },
];
