/**
 * CLIENT, which sees the connections of this gateway that belong to the caller's user. CLIENT LIST also
 * shows the user's named connections to other gateways.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { integerOf } from '../../engine/model/arguments.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { asCString, CommandError, syntaxError } from '../../engine/model/errors.ts';
import { errorReply, OK, type ErrorReply, type Reply } from '../../engine/model/reply.ts';
import { DEFAULT_COMMAND_TIMEOUT_MS, MAX_REDIS_NAME_BYTES } from '../../../../core/base/limits.ts';
import { Encoded, NO_REPLY, type Answer } from '../model/connection.ts';
import { encodeError, encodeReply } from '../model/encode-reply.ts';
import { copyOf } from '../model/units.ts';
import { infoLineOf, listLineOf } from './client-line.ts';
import {
  userNameOf,
  visibleClients,
  type ClientState,
  type GatewayCommand,
  type ListedClient,
} from './client-state.ts';
import { withSubcommands } from './subcommands.ts';
import { describeTracking, redirectOf, setCaching, setTracking } from './tracking-commands.ts';

/** A line of CLIENT LIST without the names that the client has chosen. */
const LINE_BYTES = 320;

type Filter = (client: ClientState) => boolean;
type ListFilter = (client: Omit<ListedClient, 'line'>) => boolean;

/** CLIENT LIST separates its fields by spaces, and its clients by line breaks. */
export function checkName(what: string, name: ByteString): ErrorReply | undefined {
  if (/[^!-~]/.test(name)) {
    return errorReply(`ERR ${what} cannot contain spaces, newlines or special characters.`);
  }
  if (name.length <= MAX_REDIS_NAME_BYTES) return undefined;
  return errorReply(`ERR ${what} cannot be longer than ${MAX_REDIS_NAME_BYTES} bytes.`);
}

function setName([, , name = '']: Arguments, client: ClientState): Reply {
  const error = checkName('Client names', name);
  if (error !== undefined) return error;
  client.settings.name = copyOf(name);
  client.gateway.namedClients.add(client);
  return OK;
}

function setInfo([, , attribute = '', value = '']: Arguments, client: ClientState): Reply {
  const key = attribute.toLowerCase();
  if (key !== 'lib-name' && key !== 'lib-ver') {
    return errorReply(`ERR Unrecognized option '${attribute}'`);
  }
  const error = checkName(attribute, value);
  if (error !== undefined) return error;
  client.settings[key === 'lib-name' ? 'libraryName' : 'libraryVersion'] = copyOf(value);
  return OK;
}

/** Includes no connection that is already closing, such as one that was killed. */
function clientsOf(caller: ClientState): ClientState[] {
  return visibleClients(caller).filter(({ isClosing }) => !isClosing);
}

function filterByType(word: ByteString): ListFilter {
  const type = word.toLowerCase();
  if (type === 'normal' || type === 'pubsub') {
    return ({ isSubscribed }) => isSubscribed === (type === 'pubsub');
  }
  if (['master', 'replica', 'slave'].includes(type)) return () => false;
  throw new CommandError(`ERR Unknown client type '${asCString(word)}'`);
}

function listFilterOf(args: Arguments): ListFilter {
  const option = args[2]?.toLowerCase();
  if (option === undefined) return () => true;
  if (option === 'id' && args.length > 3) {
    const ids = new Set(args.slice(3).map((id) => integerOf(id, 'ERR Invalid client ID')));
    return ({ id }) => ids.has(id);
  }
  if (option !== 'type' || args.length !== 4) throw syntaxError();
  return filterByType(args[3]!);
}

async function list(args: Arguments, caller: ClientState): Promise<Answer> {
  const { namedClients, tasks } = caller.gateway;
  const filter = listFilterOf(args);
  const others = await namedClients.others(caller);
  // Many callers may have waited for the same answer, and each builds its reply in its user's turn.
  const bytes = await tasks.run(caller.user, () =>
    encodeReply(describe(caller, others, filter), caller.protocol),
  );
  return new Encoded(bytes);
}

function describe(
  caller: ClientState,
  ofOthers: readonly ListedClient[],
  filter: ListFilter,
): Reply {
  const clients = clientsOf(caller).filter(filter);
  const lines = ofOthers.filter(filter).map(({ line }) => line);
  let sizeBytes = lines.reduce((sum, { length }) => sum + length, 0);
  for (const { settings } of clients) {
    const { name, libraryName, libraryVersion } = settings;
    sizeBytes += LINE_BYTES + name.length + libraryName.length + libraryVersion.length;
  }
  if (sizeBytes > caller.gateway.limits.unansweredBudgetBytes) {
    return errorReply('ERR the list of clients is too large; use CLIENT LIST ID or TYPE');
  }
  return { kind: 'verbatim', text: clients.map(listLineOf).concat(lines).join('') };
}

function killFilterOf(option: string, value: ByteString, users: ReadonlySet<ByteString>): Filter {
  switch (option) {
    case 'id': {
      const message = 'ERR client-id should be greater than 0';
      const wanted = integerOf(value, message);
      if (wanted < 1) throw new CommandError(message);
      return ({ id }) => id === wanted;
    }
    case 'maxage': {
      const seconds = integerOf(value, 'ERR maxage is not an integer or out of range');
      if (seconds < 1) throw new CommandError('ERR maxage should be greater than 0');
      return ({ gateway, connectedAtMs }) => gateway.uptimeMs - connectedAtMs >= seconds * 1_000;
    }
    case 'type':
      return filterByType(value);
    case 'addr':
      return ({ address }) => address === value;
    case 'laddr':
      return ({ localAddress }) => localAddress === value;
    case 'user':
      // The gateway knows only the users that are connected.
      if (value !== 'default' && !users.has(value)) {
        throw new CommandError(`ERR No such user '${asCString(value)}'`);
      }
      return (client) => userNameOf(client) === value;
    default:
      throw syntaxError();
  }
}

function kill(args: Arguments, caller: ClientState): Reply {
  const isOldForm = args.length === 3;
  const options = isOldForm ? ['addr', args[2]!, 'skipme', 'no'] : args.slice(2);
  if (options.length % 2 !== 0) throw syntaxError();
  let victims = clientsOf(caller);
  const users = new Set(victims.map(userNameOf));
  // As in Redis, the last value of an option counts.
  const filters = new Map<string, Filter>();
  let skipsCaller = true;
  for (let at = 0; at < options.length; at += 2) {
    const [option, value] = [options[at]!.toLowerCase(), options[at + 1]!];
    if (option === 'skipme') skipsCaller = isFirstOf(value, 'yes', 'no');
    else filters.set(option, killFilterOf(option, value, users));
  }
  for (const filter of filters.values()) victims = victims.filter(filter);
  if (skipsCaller) victims = victims.filter((client) => client !== caller);
  for (const victim of victims) {
    if (victim === caller) victim.quit();
    else victim.destroy();
  }
  if (!isOldForm) return victims.length;
  return victims.length > 0 ? OK : errorReply('ERR No such client');
}

async function unblock(args: Arguments, caller: ClientState): Promise<Reply> {
  if (args.length > 4) throw syntaxError();
  const reason = args[3]?.toLowerCase() ?? 'timeout';
  if (reason !== 'timeout' && reason !== 'error') {
    return errorReply('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
  }
  const wanted = integerOf(args[2]!);
  const client = clientsOf(caller).find(({ id }) => id === wanted);
  // A blocking command that has arrived earlier may still be on its way to the leader (G67).
  const attempt = client?.awaitFirstAttempt();
  if (attempt !== undefined) {
    await new Promise<void>((done) => {
      const timer = caller.gateway.cluster.ports.scheduler.after(DEFAULT_COMMAND_TIMEOUT_MS, done);
      void attempt.then(() => timer.cancel()).then(done);
    });
  }
  const error = encodeError('UNBLOCKED client unblocked via CLIENT UNBLOCK');
  return Number((await client?.waiter?.unblock(reason === 'error' ? error : undefined)) === true);
}

function setReplyMode([, , word = '']: Arguments, client: ClientState): Answer {
  const mode = word.toLowerCase();
  if (mode === 'on' || mode === 'off') client.settings.replyMode = mode;
  else if (mode !== 'skip') throw syntaxError();
  else if (client.settings.replyMode !== 'off') client.settings.replyMode = 'skipNext';
  return mode === 'on' ? OK : NO_REPLY;
}

/** The gateway closes a connection that uses too much memory all the same, as it must (G2). */
function setNoEvict([, , word = '']: Arguments, client: ClientState): Reply {
  client.settings.isNoEvict = isFirstOf(word, 'on', 'off');
  return OK;
}

/** The leader does not know a command's connection, so its reads still count for the LRU policies. */
function setNoTouch([, , word = '']: Arguments): Reply {
  isFirstOf(word, 'on', 'off');
  return OK;
}

function isFirstOf(word: ByteString, first: string, second: string): boolean {
  const lower = word.toLowerCase();
  if (lower !== first && lower !== second) throw syntaxError();
  return lower === first;
}

const SUBCOMMANDS = withSubcommands('client', {
  id: { arity: 2, run: (_args, client) => client.id },
  getname: { arity: 2, run: (_args, { settings: { name } }) => (name === '' ? null : name) },
  setname: { arity: 3, usage: '<name>', run: setName },
  setinfo: { arity: 4, usage: '(LIB-NAME|LIB-VER) <value>', run: setInfo },
  info: { arity: 2, run: (_args, client) => ({ kind: 'verbatim', text: infoLineOf(client) }) },
  list: { arity: -2, usage: '[TYPE <type>|ID <id> ...]', hints: ['@admin'], run: list },
  kill: {
    arity: -3,
    usage: '(ID|TYPE|ADDR|LADDR|USER|MAXAGE|SKIPME) <value> ...',
    hints: ['@admin'],
    run: kill,
  },
  unblock: { arity: -3, usage: '<id> [TIMEOUT|ERROR]', hints: ['@admin'], run: unblock },
  reply: { arity: 3, usage: '(ON|OFF|SKIP)', run: setReplyMode },
  'no-evict': { arity: 3, usage: '(ON|OFF)', hints: ['@admin'], run: setNoEvict },
  'no-touch': { arity: 3, usage: '(ON|OFF)', run: setNoTouch },
  tracking: {
    arity: -3,
    usage: '(ON|OFF) [REDIRECT <id>] [BCAST [PREFIX <prefix>] ...|OPTIN|OPTOUT] [NOLOOP]',
    run: setTracking,
  },
  caching: { arity: 3, usage: '(YES|NO)', run: setCaching },
  trackinginfo: { arity: 2, run: describeTracking },
  getredir: { arity: 2, run: redirectOf },
});

export const CLIENT_COMMAND: GatewayCommand = {
  ...SUBCOMMANDS,
  trackingRole: ([, word]) => (word?.toLowerCase() === 'caching' ? 'chooses' : 'keepsChoice'),
};
