/** Every number in the tables of limits in docs/reference/limits.md equals its value in the code. */

import { expect, it } from 'vitest';
import * as format from '../../src/core/logic/kv/model/format-constants.js';
import { MAX_U64 } from '../../src/core/logic/kv/model/value.js';
import * as limits from '../../src/core/base/limits.js';
import { gatewayShareOf } from '../../src/core/io/platform/memory/memory-limits.js';
import { memoryLimitsFor } from '../../src/core/services/redis-gateway/model/memory-limits.js';
import {
  connectionLimits,
  tlsHandshakeLimit,
} from '../../src/core/io/transport/connection-limits.js';
import { readRoot, sourceFiles } from '../style/sources.js';

const MiB = 2 ** 20;
const UNITS: Readonly<Record<string, number>> = {
  KiB: 2 ** 10,
  MiB,
  GiB: 2 ** 30,
  MB: 1e6,
  s: 1_000,
  days: 86_400_000,
  million: 1e6,
  billion: 1e9,
};
const QUANTITY = new RegExp(
  String.raw`(\d+(?:,\d{3})*(?:\.\d+)?)(?:/(\d+))?(?: (${Object.keys(UNITS).join('|')})\b)?`,
  'g',
);
/** Code, the targets of links, releases and names contain digits that are not limits. */
const NOT_A_LIMIT = /`[^`]*`|\]\([^)]*\)(?: 5)?|\d+\.\d+\.\d+|UTF-8/g;

/** The numbers of a row, in bytes, milliseconds or plain counts. */
function numbersIn(row: string): number[] {
  return [...row.replaceAll(NOT_A_LIMIT, '').matchAll(QUANTITY)].map(
    ([, digits = '', divisor = '1', unit = '']) =>
      (Number(digits.replaceAll(',', '')) / Number(divisor)) * (UNITS[unit] ?? 1),
  );
}

const sources = sourceFiles(['src']);

/** Reads a constant that only one file uses, and that limits.ts therefore does not define. */
function local(fileName: string, name: string): number {
  const definition = new RegExp(`\\bconst ${name} = ([\\w.*/ ]+);`);
  const expressions = sources
    .filter(({ path }) => path.endsWith(`/${fileName}.ts`))
    .flatMap(({ text }) => definition.exec(text)?.[1] ?? []);
  expect(expressions, `${name} in ${fileName}.ts`).toHaveLength(1);
  return evaluate(expressions[0]!);
}

/** Evaluates a product of numbers, fractions, units and format constants. */
function evaluate(expression: string): number {
  const named: Readonly<Record<string, number>> = { ...UNITS, ...format };
  return expression.split(' * ').reduce((product, factor) => {
    const [dividend = '', divisor = '1'] = factor.split(' / ');
    return (product * (named[dividend] ?? Number(dividend.replaceAll('_', '')))) / Number(divisor);
  }, 1);
}

function sharedScripts(kind: 'loaded' | 'evaluated'): number[] {
  const pattern = new RegExp(`${kind}: \\{ maxBytes: (.*), maxCount: (.*) \\}`);
  return sources.flatMap(({ text }) => pattern.exec(text)?.slice(1).map(evaluate) ?? []);
}

/** Every share divides this size, which is too small for a limit to reach its maximum. */
const USABLE_BYTES = 840 * MiB;
const small = memoryLimitsFor({
  heapBytes: USABLE_BYTES + local('memory-limits', 'BASE_HEAP_BYTES'),
  machineBytes: Infinity,
});
const electionTimeoutMs = limits.TICK_MS * limits.DEFAULT_ELECTION_TICK_TIMEOUT;

/** The beginning of each row, and the numbers that the row must contain, in order. */
const EXPECTED: Readonly<Record<string, readonly number[]>> = {
  'Key or lock name': [limits.MAX_KEY_BYTES],
  'Text or binary value': [limits.MAX_VALUE_BYTES],
  'Both values': [limits.MAX_CLIENT_FRAME_BYTES, local('validate', 'FRAME_OVERHEAD_BYTES')],
  'Number |': [MAX_U64.toString(2).length],
  'TTL |': [format.MAX_TTL_MS],
  'Keys in one atomic delete': [limits.MAX_KEYS_PER_DELETE],
  'Keys in one `getMany`': [limits.MAX_KEYS_PER_READ],
  'Values that one of these': [limits.MAX_READ_BYTES],
  'Transaction |': [
    format.MAX_TRANSACTION_CHECKS,
    format.MAX_TRANSACTION_KEYS,
    format.MAX_TRANSACTION_BYTES,
  ],
  'Values that a transaction': [format.MAX_TRANSACTION_REPLY_BYTES],
  'Page of a scan': [limits.MAX_SCAN_LIMIT, limits.MAX_SCAN_BYTES],
  '`scan` in': [local('scan', 'MAX_ITEMS'), local('scan', 'MAX_ITEMS_LENGTH')],
  'Line of `batch`': [local('line-reader', 'MAX_LINE_BYTES')],
  'Entries in one `append`': [limits.MAX_UNDECIDED_BYTES],
  'Events of the log library': [limits.KEPT_EVENTS],

  'Keys that one log entry': [format.MAX_EXPIRED_PER_ENTRY],
  'Change history': [
    limits.HISTORY_BYTES,
    limits.HISTORY_VALUE_BYTES,
    local('change-history', 'MAX_INLINE_LENGTH'),
  ],
  'Watches and lock waiters': [limits.MAX_LONG_POLLS],
  'Lock holders': [format.MAX_TICKETS],
  'Limit of a semaphore': [format.MAX_TICKETS],
  'TTL of a lock': [local('call-check', 'MIN_LOCK_TTL_MS')],
  'Label of a lock': [format.MAX_LABEL_BYTES],
  'Holders and waiters': [limits.MAX_LISTED_TICKETS],

  'A key, channel': [format.MAX_REDIS_KEY_BYTES],
  'A string, field': [format.MAX_REDIS_VALUE_BYTES],
  'A stream entry': [format.MAX_STREAM_ENTRY_BYTES],
  'One command, or': [limits.MAX_REDIS_COMMAND_BYTES, limits.MAX_REDIS_ARGUMENTS],
  '`WATCH`': [limits.MAX_GATEWAY_COMMAND_BYTES, limits.MAX_GATEWAY_ARGUMENTS],
  'The changes of one': [limits.MAX_REDIS_CHANGE_BYTES],
  'The replies of one': [limits.MAX_REDIS_REPLY_BYTES],
  'A Redis TTL': [format.MAX_LONG_TTL_MS],
  'A command below': [
    limits.MAX_VALUE_BYTES,
    format.MAX_SMALL_STREAM_ENTRY_BYTES,
    limits.MAX_REDIS_UNIT_BYTES,
    format.MAX_TTL_MS,
  ],
  Databases: [format.REDIS_DATABASES],

  'Connections to one gateway': [limits.MAX_REDIS_CONNECTIONS],
  'A connection before': [
    limits.REDIS_AUTH_TIMEOUT_MS,
    limits.MAX_REDIS_COMMANDS_BEFORE_AUTH,
    limits.MAX_REDIS_BYTES_BEFORE_AUTH,
  ],
  'Connections that have not': [limits.MAX_REDIS_CONNECTIONS_BEFORE_AUTH],
  'Wrong passwords': ['FREE_FAILURES', 'MAX_DELAY_MS', 'FORGET_MS'].map((name) =>
    local('guess-throttle', name),
  ),
  'Unread replies of one': [limits.MAX_REDIS_UNREAD_BYTES],
  'Subscriptions on one': [
    limits.MAX_REDIS_SUBSCRIPTION_BYTES,
    local('subscriptions', 'OVERHEAD_BYTES'),
  ],
  'Scripts that a gateway': [limits.MAX_REDIS_SCRIPTS, limits.MAX_REDIS_SCRIPT_CACHE_BYTES],
  'Scripts that gateways': [
    ...sharedScripts('loaded'),
    ...sharedScripts('evaluated'),
    local('shared-scripts', 'MAX_SHARED_SCRIPT_BYTES'),
  ],
  'Named clients': [local('named-clients', 'MAX_NAMED_CLIENT_BYTES')],

  "A gateway's": [
    gatewayShareOf(MiB) / MiB,
    gatewayShareOf(Infinity),
    ...['BASE_PROCESS_BYTES', 'BASE_HEAP_BYTES', 'MIN_USABLE_BYTES'].map((name) =>
      local('memory-limits', name),
    ),
  ],
  'The bytes of a command': [small.commandBytes / USABLE_BYTES],
  'The number of arguments': [USABLE_BYTES / small.argumentCount],
  'The unread replies': [small.unreadBytes / USABLE_BYTES],
  'Subscriptions, and': [small.subscriptionBytes / USABLE_BYTES, small.scriptBytes / USABLE_BYTES],
  'The arguments, changes': [
    1 / local('headroom', 'COMMAND_COPIES'),
    local('headroom', 'WORKING_SHARE'),
    limits.MAX_REDIS_UNIT_BYTES,
  ],
  'Unsent replies': [limits.MAX_UNREAD_ANSWER_BYTES, local('reads', 'MEMORY_SHARE')],
  'A write that needs': [limits.MAX_REDIS_UNIT_BYTES],

  'Work of a command': [
    limits.REDIS_CEILING_MS,
    limits.REDIS_CEILING_FACTOR * limits.DEFAULT_REDIS_WORK_LIMIT,
  ],
  'Work of a script': [limits.DEFAULT_REDIS_WORK_LIMIT],
  'Work with changes': [
    local('budget', 'WORK_PER_CHANGE'),
    local('budget', 'WORK_PER_CHANGED_BYTE'),
    limits.REDIS_CEILING_MS,
    limits.REDIS_CEILING_FACTOR * limits.DEFAULT_REDIS_WORK_LIMIT,
  ],
  'The setting': [limits.REDIS_TRIAL_WORK, limits.MAX_REDIS_WORK_LIMIT],
  'Memory allocated': [limits.MAX_REDIS_ALLOCATED_BYTES],
  'Memory for compiling': [limits.MAX_COMPILED_SCRIPT_BYTES, local('lexer', 'BYTES_PER_TOKEN')],
  'Values from': [local('arguments', 'MAX_VALUES')],
  'Nested tables': [limits.MAX_SCRIPT_REPLY_DEPTH],
  Captures: [local('matcher', 'MAX_DEPTH')],

  'A line, row': [local('record', 'MAX_RECORD_LENGTH')],
  'A Redis record': [local('record', 'MAX_REDIS_RECORD_LENGTH')],

  'An encoded command': [limits.MAX_VALUE_BYTES],
  'Levels of nesting': [limits.MAX_MACHINE_DATA_DEPTH],
  'The encoded state': [limits.MAX_MACHINE_STATE_BYTES],

  'Nodes that': [limits.MAX_INIT_NODES],
  Sessions: [limits.DEFAULT_SESSION_LIMIT, format.MAX_SESSION_REPLY_BYTES],
  'Remembered request ids': [limits.DEFAULT_ONE_SHOT_LIMIT, format.MAX_ONE_SHOT_REPLY_BYTES],
  'Keys for which': [
    limits.MAX_DIGEST_KEYS,
    limits.MAX_DIGEST_KEYS * limits.DIGEST_VALUE_LENGTH,
    limits.MAX_DIGEST_KEYS_AT_WORK,
  ],
  'Socket path': [limits.MAX_SOCKET_PATH_BYTES, limits.MAX_PORTABLE_SOCKET_PATH_BYTES],
  'Diagnostic log': [limits.MAX_NODE_LOG_BYTES],

  Credentials: [format.MAX_GRANTS],
  'Redis users': [format.MAX_USERS],
  Invitations: [format.MAX_INVITATIONS],
  'Members and joining': [format.MAX_ROSTER_NODES],
  Validity: [limits.MAX_INVITATION_MS],
  'Name of a client': [local('access', 'MAX_NAME_BYTES')],
  'Prefix of': [format.MAX_GRANT_PREFIX_BYTES],
  'A chosen': [limits.MIN_CHOSEN_PASSWORD_LENGTH, limits.MAX_PASSWORD_BYTES],
  // The listener gives a quarter of its handshakes, which get an eighth of the files, to forwarding.
  'Connections that a node': [tlsHandshakeLimit(Infinity) / 4, 8 * limits.MAX_PENDING_HANDSHAKES],

  'Writes in flight': [limits.MAX_CLIENT_SESSIONS, limits.MAX_CLIENT_WAITING_CALLS],
  'Requests in flight': [limits.MAX_CLIENT_INFLIGHT_REQUESTS],
  Undecided: [limits.MAX_UNDECIDED_BYTES],
  'Writes waiting': [limits.MAX_WAITING_REQUESTS, limits.MAX_WAITING_REQUEST_BYTES],
  Retries: [limits.MAX_WAITING_REQUESTS],
  'Requests that a node relays': [limits.MAX_RELAYED_REQUESTS, limits.MAX_WAITING_REQUEST_BYTES],
  'Client connections': [
    limits.MAX_CLIENT_CONNECTIONS,
    1_024,
    connectionLimits(1_024, limits.MAX_INIT_NODES).clients,
    connectionLimits(1_024 - tlsHandshakeLimit(1_024), limits.MAX_INIT_NODES).clients,
    limits.REPLACEABLE_CLIENTS,
    limits.IDLE_CLIENT_MS,
  ],
  'Connections in the handshake': [limits.MAX_PENDING_HANDSHAKES],
  'TCP connections': [limits.MAX_PENDING_HANDSHAKES, limits.NETWORK_HANDSHAKE_TIMEOUT_MS],
  'Silence on a TCP link': [limits.DEAD_LINK_MS],
  "A client's TCP": [
    local('node-link', 'REMOTE_CONNECT_TIMEOUT_MS'),
    local('node-link', 'SLOW_CONNECT_MS'),
  ],
  // The client waits once before it sends a ping, and once for the response.
  'Silence of a node': [2 * local('node-link', 'SILENCE_MS')],
  'HTTP connections': [
    local('health-server', 'MAX_CONNECTIONS'),
    local('health-server', 'REQUEST_TIMEOUT_MS'),
  ],
  'Round trip': [local('round-trips', 'MAX_DISTANCE') * electionTimeoutMs],
  'Open files': [limits.MIN_OPEN_FILES],
  'Unread responses of one': [
    limits.MAX_CLIENT_SEND_BUFFER_BYTES / 2,
    limits.CLIENT_READ_TIMEOUT_MS,
    limits.MAX_REDIS_SEND_BUFFER_BYTES,
    limits.MAX_CLIENT_SEND_BUFFER_BYTES,
  ],
  'Unread responses of all': [limits.MAX_UNREAD_ANSWER_BYTES / 2, limits.MAX_UNREAD_ANSWER_BYTES],
  'Requests over': [
    local('accepted-client', 'LARGE_REQUEST_BYTES'),
    limits.MAX_RECEIVING_BYTES,
    limits.CLIENT_SEND_TIMEOUT_MS,
  ],
};

it('each row of limits has the numbers of the code, and no others', () => {
  const section = /^## Limits$[^]*?^## /m.exec(readRoot('docs/reference/limits.md'))![0];
  const rows = [...section.matchAll(/^\| (?!Item \|)(.*)$/gm)].map(([, row = '']) => row);
  const documented = rows.map((row) => [
    Object.keys(EXPECTED).find((start) => row.startsWith(start)) ?? row,
    numbersIn(row),
  ]);
  expect(documented).toEqual(Object.entries(EXPECTED));
});
