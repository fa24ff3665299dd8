/** The commands that act on the connection itself. Their replies and errors follow Redis 7. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { errorReply, OK, type ErrorReply, type Reply } from '../../engine/model/reply.ts';
import { REDIS_DATABASES } from '../../../../core/store/kv/model/format-constants.ts';
import { parseI64 } from '../../../../core/store/kv/model/signed.ts';
import { isError } from '../model/encode-reply.ts';
import { copyOf } from '../model/units.ts';
import { checkName } from './client-command.ts';
import { userNameOf, type ClientState, type GatewayCommand } from './client-state.ts';
import { stopTracking } from './tracking-commands.ts';
import { withSubcommands } from './subcommands.ts';

const SYNTAX_ERROR = errorReply('ERR syntax error');
const REDACTED = '(redacted)';
const PONG: Reply = { kind: 'status', text: 'PONG' };
const HELLO_NEEDS_AUTH = errorReply(
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH ' +
    '<user> <pass> option can be used to authenticate the client and select the RESP protocol ' +
    'version at the same time',
);
const WRONG_PASSWORD = errorReply('WRONGPASS invalid username-password pair or user is disabled.');
const NO_PASSWORD = errorReply(
  'ERR AUTH <password> called without any password configured for the default user. Are you sure ' +
    'your configuration is correct?',
);

function ping(args: Arguments, client: ClientState): Reply {
  if (args.length > 2) return errorReply("ERR wrong number of arguments for 'ping' command");
  return client.isInSubscriberMode ? ['pong', args[1] ?? ''] : (args[1] ?? PONG);
}

function select([, text = '']: Arguments, client: ClientState): Reply {
  const index = parseI64(text);
  if (index === undefined) return errorReply('ERR value is not an integer or out of range');
  if (BigInt.asIntN(32, index) !== index) {
    return errorReply('ERR value is out of range, value must between -2147483648 and 2147483647');
  }
  if (index < 0 || index >= REDIS_DATABASES) return errorReply('ERR DB index is out of range');
  const { db = Number(index) } = client.login ?? {};
  if (db !== Number(index)) return errorReply(`NOPERM this user may use only database ${db}`);
  client.settings.db = Number(index);
  return OK;
}

function noteSelected([, index]: Arguments, reply: ByteString, client: ClientState): void {
  if (!isError(reply)) client.settings.db = Number(index);
}

function redactAuth(args: Arguments): Arguments {
  return args.map((bytes, at) => (at === 0 ? bytes : REDACTED));
}

/** A malformed HELLO may have its password anywhere, so only what is certainly harmless remains. */
function redactHello(args: Arguments): Arguments {
  return args.map((bytes, at) =>
    at === 0 || /^(?:[23]|auth|setname)$/i.test(bytes) ? bytes : REDACTED,
  );
}

async function auth(args: Arguments, client: ClientState): Promise<Reply> {
  if (args.length > 3) return SYNTAX_ERROR;
  if (args.length === 2 && acceptsAnyPassword(client)) return NO_PASSWORD;
  return (await authenticate(client, args.length === 3 ? args[1]! : 'default', args.at(-1)!)) ?? OK;
}

function acceptsAnyPassword({ needsPassword, gateway }: ClientState): boolean {
  return !needsPassword && gateway.isPassword === undefined;
}

/**
 * The name `default` means the gateway's own password if it has one, and otherwise a user like any
 * other. A failure changes nothing.
 */
async function authenticate(
  client: ClientState,
  name: ByteString,
  password: ByteString,
): Promise<ErrorReply | undefined> {
  const { audit, guesses, isPassword, users } = client.gateway;
  if (client.needsPassword) await guesses.wait(client.host);
  if (client.isClosing) {
    audit.loginFailed(client, name, 'closing');
    return WRONG_PASSWORD;
  }
  const isOwn = name === 'default' && (isPassword !== undefined || !client.needsPassword);
  const login = isOwn ? undefined : await users.verify(name, password);
  if (isOwn ? isPassword?.(password) === false : login === undefined) {
    guesses.noteFailure(client.host);
    audit.loginFailed(client, name, 'WRONGPASS');
    return WRONG_PASSWORD;
  }
  // The subscriptions would outlive the rights with which they were made.
  if (client.isSubscribed && (login?.serial ?? 0) !== client.user) {
    return errorReply('ERR a connection with subscriptions cannot change its user');
  }
  if (client.tracker !== undefined && (login?.serial ?? 0) !== client.user) {
    return errorReply('ERR a connection cannot change its user before CLIENT TRACKING OFF');
  }
  client.authenticate(login);
  audit.loggedIn(client, login?.name);
  return undefined;
}

async function hello(args: Arguments, client: ClientState): Promise<Reply> {
  const version = args[1] === undefined ? BigInt(client.protocol) : parseI64(args[1]);
  if (version === undefined) {
    return errorReply('ERR Protocol version is not an integer or out of range');
  }
  if (version !== 2n && version !== 3n) return errorReply('NOPROTO unsupported protocol version');
  let credentials: readonly [ByteString, ByteString] | undefined;
  let name = client.settings.name;
  for (let at = 2; at < args.length; at++) {
    const option = args[at]!.toLowerCase();
    if (option === 'auth' && at + 2 < args.length) credentials = [args[++at]!, args[++at]!];
    else if (option === 'setname' && at + 1 < args.length) name = args[++at]!;
    else return errorReply(`ERR Syntax error in HELLO option '${args[at]!}'`);
  }
  const error =
    checkName('Client names', name) ??
    (credentials && (await authenticate(client, ...credentials)));
  if (error !== undefined) return error;
  if (!client.isAuthenticated) return HELLO_NEEDS_AUTH;
  client.settings.name = copyOf(name);
  client.gateway.namedClients.add(client);
  client.settings.protocol = version === 3n ? 3 : 2;
  // RESP2 would take an invalidation for the next reply.
  if (client.protocol === 2 && client.tracker?.redirect === undefined) stopTracking(client);
  const fields = {
    server: 'redis',
    version: '7.4.0',
    proto: client.protocol,
    id: client.id,
    mode: client.gateway.mode,
    role: 'master',
    modules: [],
  };
  return { kind: 'map', items: Object.entries<Reply>(fields).flat() };
}

function quit(_args: Arguments, client: ClientState): Reply {
  client.quit();
  return OK;
}

async function reset(_args: Arguments, client: ClientState): Promise<Reply> {
  client.reset();
  await client.gateway.subscriptions.remove(client);
  return { kind: 'status', text: 'RESET' };
}

const kind = 'connection';
const ALWAYS = {
  isAllowedBeforeAuth: true,
  isAllowedWhileSubscribed: true,
  inMulti: 'atOnce',
} as const;

export const CONNECTION_COMMANDS: readonly GatewayCommand[] = [
  {
    kind,
    name: 'ping',
    arity: -1,
    isAllowedWhileSubscribed: true,
    takesLargeArguments: true,
    // Subscribers check their connection without waiting, and a SUBSCRIBE may be queued behind that.
    onArrival: () => undefined,
    run: ping,
  },
  { kind, name: 'echo', arity: 2, takesLargeArguments: true, run: (args) => args[1]! },
  {
    kind,
    name: 'select',
    arity: 2,
    mayRunAhead: true,
    inMulti: 'atLeader',
    afterLeader: noteSelected,
    run: select,
  },
  {
    kind,
    name: 'auth',
    arity: -2,
    hints: ['fast'],
    isAllowedBeforeAuth: true,
    redact: redactAuth,
    run: auth,
  },
  {
    kind,
    name: 'hello',
    arity: -1,
    hints: ['fast'],
    isAllowedBeforeAuth: true,
    redact: redactHello,
    run: hello,
  },
  {
    ...withSubcommands('acl', { whoami: { arity: 2, run: (_args, client) => userNameOf(client) } }),
    lacks: 'ACL, except for WHOAMI; use omnikv access',
  },
  { kind, name: 'quit', arity: -1, hints: ['fast'], ...ALWAYS, run: quit },
  { kind, name: 'reset', arity: 1, hints: ['fast'], ...ALWAYS, run: reset },
];
