/**
 * The commands that act on the connection itself. Their replies and errors follow Redis 7, except
 * that names have a length limit and CLIENT LIST has fewer fields.
 */

import { MAX_REDIS_NAME_BYTES } from '../../limits.js';
import type { ByteString } from '../../codec/byte-string.js';
import type { Arguments, ConnectionCommand } from '../model/connection.js';
import { errorReply, OK, type ErrorReply, type Reply } from '../../keyspace/model/reply.js';
import type { ClientState } from './client-state.js';
import { REDIS_VERSION } from './info.js';
import { withSubcommands } from './subcommands.js';

type Command = ConnectionCommand<ClientState>;

const SYNTAX_ERROR = errorReply('ERR syntax error');
const PONG: Reply = { kind: 'status', text: 'PONG' };
const HELLO_NEEDS_AUTH = errorReply(
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH ' +
    '<user> <pass> option can be used to authenticate the client and select the RESP protocol ' +
    'version at the same time',
);
const NO_PASSWORD = errorReply(
  'ERR AUTH <password> called without any password configured for the default user. Are you sure ' +
    'your configuration is correct?',
);

function ping(args: Arguments): Reply {
  if (args.length > 2) return errorReply("ERR wrong number of arguments for 'ping' command");
  return args[1] ?? PONG;
}

function select([, text = '']: Arguments): Reply {
  const index = parseInteger(text);
  if (index === undefined) return errorReply('ERR value is not an integer or out of range');
  if (BigInt.asIntN(32, index) !== index) {
    return errorReply('ERR value is out of range, value must between -2147483648 and 2147483647');
  }
  return index === 0n ? OK : errorReply('ERR DB index is out of range');
}

function auth(args: Arguments, client: ClientState): Reply {
  if (args.length > 3) return SYNTAX_ERROR;
  if (args.length === 2 && client.gateway.isPassword === undefined) return NO_PASSWORD;
  return authenticate(client, args.length === 3 ? args[1]! : 'default', args.at(-1)!) ?? OK;
}

/** If the gateway has no password, the default user accepts any. A failure changes nothing. */
function authenticate(
  client: ClientState,
  user: ByteString,
  password: ByteString,
): ErrorReply | undefined {
  if (user !== 'default' || client.gateway.isPassword?.(password) === false) {
    return errorReply('WRONGPASS invalid username-password pair or user is disabled.');
  }
  client.isAuthenticated = true;
  return undefined;
}

function hello(args: Arguments, client: ClientState): Reply {
  const version = args[1] === undefined ? BigInt(client.protocol) : parseInteger(args[1]);
  if (version === undefined) {
    return errorReply('ERR Protocol version is not an integer or out of range');
  }
  if (version !== 2n && version !== 3n) return errorReply('NOPROTO unsupported protocol version');
  let credentials: readonly [ByteString, ByteString] | undefined;
  let name = client.name;
  for (let at = 2; at < args.length; at++) {
    const option = args[at]!.toLowerCase();
    if (option === 'auth' && at + 2 < args.length) credentials = [args[++at]!, args[++at]!];
    else if (option === 'setname' && at + 1 < args.length) name = args[++at]!;
    else return errorReply(`ERR Syntax error in HELLO option '${args[at]!}'`);
  }
  const error =
    checkName('Client names', name) ?? (credentials && authenticate(client, ...credentials));
  if (error !== undefined) return error;
  if (!client.isAuthenticated) return HELLO_NEEDS_AUTH;
  client.name = name;
  client.protocol = version === 3n ? 3 : 2;
  const fields = {
    server: 'redis',
    version: REDIS_VERSION,
    proto: client.protocol,
    id: client.id,
    mode: 'standalone',
    role: 'master',
    modules: [],
  };
  return { kind: 'map', items: Object.entries<Reply>(fields).flat() };
}

/** CLIENT LIST separates its fields by spaces, and its clients by line breaks. */
function checkName(what: string, name: ByteString): ErrorReply | undefined {
  if (/[^!-~]/.test(name)) {
    return errorReply(`ERR ${what} cannot contain spaces, newlines or special characters.`);
  }
  if (name.length <= MAX_REDIS_NAME_BYTES) return undefined;
  return errorReply(`ERR ${what} cannot be longer than ${MAX_REDIS_NAME_BYTES} bytes.`);
}

function setName([, , name = '']: Arguments, client: ClientState): Reply {
  const error = checkName('Client names', name);
  if (error === undefined) client.name = name;
  return error ?? OK;
}

function setInfo([, , attribute = '', value = '']: Arguments, client: ClientState): Reply {
  const key = attribute.toLowerCase();
  if (key !== 'lib-name' && key !== 'lib-ver') {
    return errorReply(`ERR Unrecognized option '${attribute}'`);
  }
  const error = checkName(attribute, value);
  if (error === undefined) client[key === 'lib-name' ? 'libraryName' : 'libraryVersion'] = value;
  return error ?? OK;
}

function listClients(args: Arguments, { gateway }: ClientState): Reply {
  const clients = [...gateway.clients];
  const [filter, ...values] = args.slice(2).map((word) => word.toLowerCase());
  if (filter === undefined) return describeClients(clients);
  if (filter === 'id' && values.length > 0) {
    const ids = new Set(values.map(parseInteger));
    if (ids.has(undefined)) return errorReply('ERR Invalid client ID');
    return describeClients(clients.filter(({ id }) => ids.has(BigInt(id))));
  }
  if (filter !== 'type' || values.length !== 1) return SYNTAX_ERROR;
  if (values[0] === 'normal') return describeClients(clients);
  if (['master', 'replica', 'slave', 'pubsub'].includes(values[0]!)) return describeClients([]);
  return errorReply(`ERR Unknown client type '${args[3]!}'`);
}

function describeClients(clients: readonly ClientState[]): Reply {
  const lines = clients.map((client) => {
    const fields = {
      id: client.id,
      addr: client.address,
      name: client.name,
      age: Math.floor((client.gateway.uptimeMs - client.connectedAtMs) / 1_000),
      db: 0,
      omem: client.unreadBytes,
      user: 'default',
      resp: client.protocol,
      'lib-name': client.libraryName,
      'lib-ver': client.libraryVersion,
    };
    const pairs = Object.entries(fields).map(([name, value]) => `${name}=${value}`);
    return `${pairs.join(' ')}\n`;
  });
  return { kind: 'verbatim', text: lines.join('') };
}

function parseInteger(text: ByteString): bigint | undefined {
  if (!/^(?:0|-?[1-9][0-9]{0,18})$/.test(text)) return undefined;
  const value = BigInt(text);
  return BigInt.asIntN(64, value) === value ? value : undefined;
}

function quit(_args: Arguments, client: ClientState): Reply {
  client.quit();
  return OK;
}

function reset(_args: Arguments, client: ClientState): Reply {
  client.reset();
  return { kind: 'status', text: 'RESET' };
}

const kind = 'connection';

export const CONNECTION_COMMANDS: readonly Command[] = [
  { kind, name: 'ping', arity: -1, run: ping },
  { kind, name: 'echo', arity: 2, run: (args) => args[1]! },
  { kind, name: 'select', arity: 2, run: select },
  { kind, name: 'auth', arity: -2, isAllowedBeforeAuth: true, run: auth },
  { kind, name: 'hello', arity: -1, isAllowedBeforeAuth: true, run: hello },
  { kind, name: 'quit', arity: -1, isAllowedBeforeAuth: true, isNeverQueued: true, run: quit },
  { kind, name: 'reset', arity: 1, isAllowedBeforeAuth: true, isNeverQueued: true, run: reset },
  withSubcommands('client', {
    id: { arity: 2, run: (_args, client) => client.id },
    getname: { arity: 2, run: (_args, { name }) => (name === '' ? null : name) },
    setname: { arity: 3, usage: '<name>', run: setName },
    setinfo: { arity: 4, usage: '(LIB-NAME|LIB-VER) <value>', run: setInfo },
    info: { arity: 2, run: (_args, client) => describeClients([client]) },
    list: { arity: -2, usage: '[TYPE <type>|ID <id> ...]', run: listClients },
  }),
];
