/**
 * The manual's tables of limits, with their figures taken from the code. After a change here or to
 * a constant, `npx vitest run limits-page --update` writes them into the pages.
 */

import * as limits from '../../../src/core/base/limits.ts';
import { gatewayShareOf } from '../../../src/core/base/platform/memory/memory-limits.ts';
import {
  connectionLimits,
  tlsHandshakeLimit,
} from '../../../src/core/transport/connection-limits.ts';
import * as format from '../../../src/core/store/kv/model/format-constants.ts';
import { MAX_U64 } from '../../../src/core/store/kv/model/value.ts';
import * as lineReader from '../../../src/cli/operations/line-reader.ts';
import * as scan from '../../../src/cli/verbs/scan.ts';
import * as acceptedClient from '../../../src/core/transport/accepted-client.ts';
import * as healthServer from '../../../src/features/hosts/port/health-server.ts';
import * as access from '../../../src/core/store/kv/model/access.ts';
import * as validate from '../../../src/core/store/kv/model/validate.ts';
import * as queues from '../../../src/features/queues/settings.ts';
import * as matcher from '../../../src/features/redis/lua/library/matcher.ts';
import * as luaArguments from '../../../src/features/redis/lua/runtime/arguments.ts';
import * as lexer from '../../../src/features/redis/lua/syntax/lexer.ts';
import * as roundTrips from '../../../src/core/log/omnipaxos/roles/round-trips.ts';
import * as namedClients from '../../../src/features/redis/engine/commands/named-clients.ts';
import * as sharedScripts from '../../../src/features/redis/engine/commands/shared-scripts.ts';
import * as budget from '../../../src/features/redis/engine/execution/budget.ts';
import * as nodeLink from '../../../src/core/client/dispatch/node-link.ts';
import * as callCheck from '../../../src/core/client/kv/call-check.ts';
import * as reads from '../../../src/features/redis/replica/reads.ts';
import * as headroom from '../../../src/core/node/replica/requests/headroom.ts';
import * as changeHistory from '../../../src/core/node/replica/watch/change-history.ts';
import * as guessThrottle from '../../../src/features/redis/gateway/commands/guess-throttle.ts';
import * as subscriptions from '../../../src/features/redis/gateway/events/subscriptions.ts';
import * as gatewayMemory from '../../../src/features/redis/gateway/model/memory-limits.ts';
import * as record from '../../../src/features/transfer/formats/record.ts';

/** Rows of cells, beginning with the heading. */
export type Table = readonly (readonly string[])[];

const KiB = 2 ** 10;
const MiB = 2 ** 20;
const GiB = 2 ** 30;
const DAY_MS = 86_400_000;

function count(value: number): string {
  const isRound = value % 100_000 === 0;
  if (isRound && value >= 1e9) return `${value / 1e9} billion`;
  if (isRound && value >= 1e6) return `${value / 1e6} million`;
  return value.toLocaleString('en-US');
}

function size(bytes: number): string {
  if (bytes >= GiB) return `${count(bytes / GiB)} GiB`;
  return bytes >= MiB ? `${count(bytes / MiB)} MiB` : `${count(bytes / KiB)} KiB`;
}

function time(ms: number): string {
  if (ms >= DAY_MS) return `${count(ms / DAY_MS)} days`;
  return ms >= 1_000 ? `${count(ms / 1_000)} s` : `${ms} ms`;
}

function share(fraction: number): string {
  return `1/${count(1 / fraction)}`;
}

/** Every share divides this size, which is too small for a limit to reach its maximum. */
const USABLE_BYTES = 840 * MiB;
const small = gatewayMemory.memoryLimitsFor({
  heapBytes: USABLE_BYTES + gatewayMemory.BASE_HEAP_BYTES,
  machineBytes: Infinity,
});
const electionTimeoutMs = limits.TICK_MS * limits.DEFAULT_ELECTION_TICK_TIMEOUT;

export const USER_LIMITS: Readonly<Record<string, Table>> = {
  'keys-values-and-requests': [
    ['Item', 'Limit', 'Beyond the limit'],
    [
      'Key or lock name',
      `${count(limits.MAX_KEY_BYTES)} bytes of UTF-8, and not empty`,
      '`OMNIKV_INVALID_KEY`',
    ],
    ['Text or binary value', `${size(limits.MAX_VALUE_BYTES)}`, '`OMNIKV_VALUE_TOO_LARGE`'],
    [
      'Both values of a compare-and-set',
      `${size(limits.MAX_CLIENT_FRAME_BYTES)} minus ${size(validate.FRAME_OVERHEAD_BYTES)}`,
      '`OMNIKV_VALUE_TOO_LARGE`',
    ],
    [
      'Number',
      `An unsigned ${count(MAX_U64.toString(2).length)}-bit integer`,
      '`OMNIKV_INVALID_VALUE`; for a counter, `OMNIKV_OVERFLOW` or `OMNIKV_UNDERFLOW`',
    ],
    [
      'TTL',
      `${time(format.MAX_TTL_MS)}, in whole milliseconds above zero. The reply to a transaction may show a longer Redis TTL as this value`,
      '`OMNIKV_USAGE`',
    ],
    [
      'Keys in one atomic delete',
      `${count(limits.MAX_KEYS_PER_DELETE)}`,
      '`OMNIKV_USAGE` in the client. `omnikv del` sends several requests',
    ],
    [
      'Keys in one `getMany`, `update` or `mget`',
      `${count(limits.MAX_KEYS_PER_READ)}`,
      '`OMNIKV_USAGE`',
    ],
    [
      'Values that one of these calls reads',
      `${size(limits.MAX_READ_BYTES)}`,
      '`OMNIKV_TRANSACTION_TOO_LARGE`',
    ],
    [
      'Transaction',
      `${count(format.MAX_TRANSACTION_CHECKS)} checks, ${count(format.MAX_TRANSACTION_KEYS)} keys in statements, and ${size(format.MAX_TRANSACTION_BYTES)} of keys and values`,
      '`OMNIKV_TRANSACTION_TOO_LARGE`',
    ],
    [
      'Values that a transaction returns',
      `${size(format.MAX_TRANSACTION_REPLY_BYTES)}`,
      '`OMNIKV_TRANSACTION_TOO_LARGE`',
    ],
    [
      '`scan` in `batch` or `shell`',
      `${count(scan.MAX_ITEMS)} entries or about ${size(scan.MAX_ITEMS_LENGTH)}`,
      'The result has `"hasMore": true`',
    ],
    [
      'Line of `batch`',
      `${size(lineReader.MAX_LINE_BYTES)}`,
      'That line fails, and the next one is read',
    ],
    [
      'Entries in one `append` or `appendAll` of the log library',
      `${size(limits.MAX_UNDECIDED_BYTES)}`,
      '`OMNIKV_INVALID_ENTRY`',
    ],
    [
      'Entries that wait in `appendNotify` on one server',
      `${size(limits.MAX_BUFFERED_PROPOSAL_BYTES)}`,
      '`OMNIKV_OVERLOADED`',
    ],
    [
      'Wait of `appendNotify` for a leader with a quorum',
      `${count(limits.MAX_LEADERLESS_TIMEOUTS)} election timeouts`,
      '`OMNIKV_NO_QUORUM`, or `OMNIKV_UNKNOWN_OUTCOME` if the entry was sent',
    ],
    [
      'Events of the log library that wait for `takeEvents`',
      `${count(limits.KEPT_EVENTS)}`,
      'Older events may be dropped, except the newest of each kind',
    ],
    [
      'Automatic snapshot of the log library',
      `${count(limits.MAX_LIBRARY_SNAPSHOT_BYTES / MiB)} MiB`,
      '`OMNIKV_INVALID_INPUT` from `takeDecided`',
    ],
  ],
  'expiry-watches-and-locks': [
    ['Item', 'Limit', 'Beyond the limit'],
    [
      'Changes that a node keeps for watches',
      `The last ${size(limits.HISTORY_BYTES)} of changes, and ${size(limits.HISTORY_VALUE_BYTES)} of values over ${count(changeHistory.MAX_INLINE_LENGTH)} bytes. After a restart it begins at the last snapshot`,
      '`OMNIKV_HISTORY_GONE`',
    ],
    [
      'Watches and lock waiters on a node; equal watches of one handle may count as one',
      `${count(limits.MAX_LONG_POLLS)}`,
      '`OMNIKV_OVERLOADED`',
    ],
    [
      'Lock holders and waiters in a cluster',
      `${count(format.MAX_TICKETS)}`,
      '`OMNIKV_OVERLOADED`',
    ],
    [
      'Limit of a semaphore',
      `${count(format.MAX_TICKETS)}, and the same for all callers`,
      '`OMNIKV_USAGE`, or `OMNIKV_LOCK_LIMIT` if callers disagree',
    ],
    ['TTL of a lock', `At least ${time(callCheck.MIN_LOCK_TTL_MS)}`, '`OMNIKV_USAGE`'],
    ['Label of a lock', `${count(format.MAX_LABEL_BYTES)} bytes`, '`OMNIKV_USAGE`'],
    [
      'Holders and waiters in one `omnikv lock list`',
      `${count(limits.MAX_LISTED_TICKETS)}`,
      'The list is truncated; use a longer prefix',
    ],
  ],
  'redis-commands': [
    ['Item', 'Limit', 'Workaround'],
    [
      'A key, channel, group or consumer name',
      `${size(format.MAX_REDIS_KEY_BYTES)}`,
      'Use a digest',
    ],
    [
      'A string, field, element, member or message',
      `${size(format.MAX_REDIS_VALUE_BYTES)}`,
      'Store it in parts, or elsewhere',
    ],
    [
      'A stream entry',
      `${size(format.MAX_STREAM_ENTRY_BYTES)} with its fields`,
      'Store it in parts, or elsewhere',
    ],
    [
      'One command, or one transaction with its watched keys',
      `${size(limits.MAX_REDIS_COMMAND_BYTES)} and ${count(limits.MAX_REDIS_ARGUMENTS)} arguments. In a transaction, each command or watched key counts as three further arguments`,
      'Split it. Pipelines without `MULTI` have no limit',
    ],
    [
      '`WATCH`, or a command that the gateway executes itself, except `ECHO` and `PING`',
      `${size(limits.MAX_GATEWAY_COMMAND_BYTES)} and ${count(limits.MAX_GATEWAY_ARGUMENTS)} arguments`,
      'Split it',
    ],
    [
      'The changes of one command, script or transaction',
      `${size(limits.MAX_REDIS_CHANGE_BYTES)}, in which each element repeats its key`,
      'Split it',
    ],
    [
      'The replies of one command, script or transaction',
      `${size(limits.MAX_REDIS_REPLY_BYTES)}`,
      'Read a range, or use a scan',
    ],
    [
      'A Redis TTL',
      `${time(format.MAX_LONG_TTL_MS)}. A longer one is shortened, without an error`,
      '',
    ],
    ['Databases', `${count(format.REDIS_DATABASES)}`, 'Use prefixes'],
  ],
  'redis-connections': [
    ['Item', 'Limit', 'Beyond the limit'],
    [
      'Connections to one gateway',
      `${count(limits.MAX_REDIS_CONNECTIONS)}, or fewer if \`ulimit -n\` is lower`,
      'A new connection replaces one that has not authenticated. Start a further gateway',
    ],
    [
      'A connection before `AUTH`',
      `${time(limits.REDIS_AUTH_TIMEOUT_MS)}, and ${count(limits.MAX_REDIS_COMMANDS_BEFORE_AUTH)} commands or ${size(limits.MAX_REDIS_BYTES_BEFORE_AUTH)}`,
      'It is closed, unless a pending `AUTH` succeeds',
    ],
    [
      'Wrong passwords from one host',
      `${count(guessThrottle.FREE_FAILURES)}`,
      `Each \`AUTH\` from it waits up to ${time(guessThrottle.MAX_DELAY_MS)}, until ${time(guessThrottle.FORGET_MS)} pass without a wrong one`,
    ],
    [
      'Unread replies of one connection',
      `${size(limits.MAX_REDIS_UNREAD_BYTES)}`,
      'The connection executes nothing more until the client reads',
    ],
    [
      'Subscriptions on one gateway',
      `${size(limits.MAX_REDIS_SUBSCRIPTION_BYTES)}, at ${count(subscriptions.OVERHEAD_BYTES)} bytes plus the name for each. A user gets at most half of what the others leave`,
      'The subscription is rejected. Use a pattern, or start a further gateway',
    ],
    [
      'The shared function libraries, and those of each restricted user, outside the quota',
      `${size(limits.MAX_LIBRARY_BYTES)} of code. On a full store, loading a library that is already stored succeeds, but new or changed code is rejected`,
      '`FUNCTION DELETE`',
    ],
    [
      'The variables of function libraries',
      `About ${size(limits.MAX_LIBRARY_VARIABLE_BYTES)} that one user's calls add to one library, and ${size(limits.MAX_NODE_VARIABLE_BYTES)} for all. Beyond that, the largest are reset`,
      'Keep the data in keys',
    ],
    [
      'Scripts that gateways share, outside the quota',
      `At least the latest ${size(sharedScripts.POOLS.loaded.maxBytes)} or ${count(sharedScripts.POOLS.loaded.maxCount)} from \`SCRIPT LOAD\`, and ${size(sharedScripts.POOLS.evaluated.maxBytes)} or ${count(sharedScripts.POOLS.evaluated.maxCount)} from \`EVAL\``,
      `Older scripts are dropped. A script above ${size(sharedScripts.MAX_SHARED_SCRIPT_BYTES)} is not shared`,
    ],
  ],
  'limits-with-little-memory': [
    ['Item', 'Limit'],
    [
      "A gateway's *usable memory*",
      `${share(gatewayShareOf(MiB) / MiB)} of its machine or container, up to ${size(gatewayShareOf(Infinity))}, minus ${size(gatewayMemory.BASE_PROCESS_BYTES)}. If its heap limit minus ${size(gatewayMemory.BASE_HEAP_BYTES)} is lower, that counts instead. The minimum is ${size(gatewayMemory.MIN_USABLE_BYTES)}`,
    ],
    [
      'The bytes of a command or transaction, and the reply to a read',
      `${share(small.commandBytes / USABLE_BYTES)} of the usable memory each`,
    ],
    [
      'The number of arguments',
      `One for every ${count(USABLE_BYTES / small.argumentCount)} bytes of the usable memory`,
    ],
    [
      'The unread replies of one connection',
      `${share(small.unreadBytes / USABLE_BYTES)} of the usable memory`,
    ],
    [
      'Subscriptions, and cached scripts',
      `${share(small.subscriptionBytes / USABLE_BYTES)} and ${share(small.scriptBytes / USABLE_BYTES)} of the usable memory`,
    ],
    [
      'The arguments, changes or replies of a command at the leader',
      `${share(1 / headroom.COMMAND_COPIES)} of this sum: the unused part of its [memory budget](../operate/capacity.md#memory), and ${share(headroom.WORKING_SHARE)} of that budget. It is less if the process holds much besides the data, but always at least ${size(limits.MAX_REDIS_UNIT_BYTES)}`,
    ],
    [
      'Unsent replies of large reads at the leader',
      `${size(limits.MAX_UNREAD_ANSWER_BYTES)}, or ${share(reads.MEMORY_SHARE)} of its spare memory. Further large reads wait, and small reads pass them`,
    ],
    [
      "A write that needs no check of the leader's disk",
      `${size(limits.MAX_REDIS_UNIT_BYTES)}. A larger one needs its size in free space for each member, beyond the disk's reserve, and once more if it grows the data. Otherwise it gets \`MISCONF\``,
    ],
  ],
  scripts: [
    ['Item', 'Limit', 'What to do'],
    [
      'Work of a command, or of a transaction without scripts',
      `${time(limits.REDIS_CEILING_MS)} or ${count(limits.REDIS_CEILING_FACTOR * limits.DEFAULT_REDIS_WORK_LIMIT)} units, and the memory that the leader can spare`,
      'Handle less data in one call, or raise `work_limit`',
    ],
    [
      'Work of a script without changes',
      `${count(limits.DEFAULT_REDIS_WORK_LIMIT)} units, besides one long command`,
      'Read large data in ranges, or raise `work_limit`',
    ],
    [
      'The setting `work_limit`',
      `From ${count(limits.REDIS_TRIAL_WORK)} to ${count(limits.MAX_REDIS_WORK_LIMIT)}`,
      '',
    ],
    [
      'Memory allocated in one run, including garbage',
      `${size(limits.MAX_REDIS_ALLOCATED_BYTES)}, and more with changes, but never more than the leader can spare`,
      'Follow the error, which says if the heap or the memory is too small',
    ],
    [
      'Values from `unpack`',
      `Fewer than ${count(luaArguments.MAX_VALUES)}, as in Redis`,
      'Send a long list in parts',
    ],
    ['Nested tables in a reply, or in JSON', `${count(limits.MAX_SCRIPT_REPLY_DEPTH)}`, ''],
    ['Captures and repetitions that one match has open', `${count(matcher.MAX_DEPTH)}`, ''],
  ],
  imports: [
    ['Item', 'Limit', 'Beyond the limit'],
    ['A line, row or JSON value', `${size(record.MAX_RECORD_LENGTH)}`, 'The import fails'],
    [
      'A Redis record of an export, if `op` precedes `value`',
      `${size(record.MAX_REDIS_RECORD_LENGTH)}`,
      'The import fails',
    ],
  ],
  'state-machines': [
    ['Item', 'Limit', 'Beyond the limit'],
    [
      'An encoded command or result of `replicate`',
      `${size(limits.MAX_VALUE_BYTES)}`,
      '`submit` rejects, and nothing changes',
    ],
    [
      'Levels of nesting in a command, a result or the value of a query',
      `${count(limits.MAX_MACHINE_DATA_DEPTH)}`,
      'The value is rejected, like any value that is not data',
    ],
    [
      'The fields of an error that `apply` throws',
      `${count(limits.MAX_THROWN_LENGTH)} characters`,
      'Its `cause` lacks the fields that do not fit',
    ],
    [
      'The encoded state',
      `About ${size(limits.MAX_MACHINE_STATE_BYTES)}`,
      'The node warns and goes on. Encoding the state blocks the event loop for longer as it grows',
    ],
    [
      'A state with `save` that the leader compares with a restored copy',
      `Below ${size(limits.MAX_COMPARED_STATE_BYTES)}`,
      'The command runs only once',
    ],
    [
      'Such comparisons',
      `The first ${count(limits.FIRST_COMPARED_COMMANDS)} commands of each kind, and then ${size(limits.COMPARED_STATE_BYTES_PER_SECOND)} of state a second`,
      'The command runs only once',
    ],
  ],
  'the-cluster': [
    ['Item', 'Limit', 'Beyond the limit'],
    ['Nodes that `init` creates', `${count(limits.MAX_INIT_NODES)}`, '`OMNIKV_USAGE`'],
    [
      'The name of a zone',
      `${count(limits.MAX_ZONE_LENGTH)} characters`,
      '`OMNIKV_USAGE` or `OMNIKV_INVALID_CONFIG`',
    ],
    [
      'Client sessions, which make retries safe',
      `${count(limits.DEFAULT_SESSION_LIMIT)}, with ${size(format.MAX_SESSION_REPLY_BYTES)} of stored replies`,
      'The least recently used expires. A write that is in doubt then has an unknown outcome',
    ],
    [
      'Remembered request ids',
      `${count(limits.DEFAULT_ONE_SHOT_LIMIT)}, with ${size(format.MAX_ONE_SHOT_REPLY_BYTES)} of stored replies`,
      'A retry of an older one fails with `OMNIKV_REQUEST_EXPIRED` and is not applied',
    ],
  ],
  access: [
    ['Item', 'Limit', 'Beyond the limit'],
    ['Credentials of clients', `${count(format.MAX_GRANTS)}`, '`OMNIKV_ACCESS_UNCHANGED`'],
    ['Redis users', `${count(format.MAX_USERS)}`, '`OMNIKV_ACCESS_UNCHANGED`'],
    [
      'Invitations that are open, or belong to a joining node',
      `${count(format.MAX_INVITATIONS)}`,
      '`OMNIKV_ACCESS_UNCHANGED`',
    ],
    [
      'Members and joining nodes of a cluster that uses the network',
      `${count(format.MAX_ROSTER_NODES)}`,
      '`OMNIKV_ACCESS_UNCHANGED`',
    ],
    ['Validity of an invitation', `${time(limits.MAX_INVITATION_MS)}`, '`OMNIKV_USAGE`'],
    ['Name of a client', `${count(access.MAX_NAME_BYTES)} characters`, '`OMNIKV_USAGE`'],
    [
      'Prefixes of a credential or Redis user',
      `${count(format.MAX_GRANT_PREFIXES)}, with ${count(format.MAX_GRANT_PREFIX_BYTES)} bytes of UTF-8 in all`,
      '`OMNIKV_USAGE`',
    ],
    [
      'A chosen Redis password',
      `One line of at least ${count(limits.MIN_CHOSEN_PASSWORD_LENGTH)} characters and at most ${count(limits.MAX_PASSWORD_BYTES)} bytes`,
      'The password is rejected',
    ],
    // Forwarding gets a quarter of the handshakes, which get an eighth of the files.
    [
      'Connections that a node [forwards](../operate/users-and-tls.md#through-a-forwarded-port) at once',
      `${count(tlsHandshakeLimit(Infinity) / 4)}, or fewer if \`ulimit -n\` is below ${count(8 * limits.MAX_PENDING_HANDSHAKES)}`,
      '`OMNIKV_UNREACHABLE`',
    ],
  ],
  'load-and-connections': [
    ['Item', 'Limit', 'Beyond the limit'],
    [
      'Writes in flight for one handle',
      `${count(limits.MAX_CLIENT_SESSIONS)}`,
      `Further writes wait. Above ${count(limits.MAX_CLIENT_WAITING_CALLS)} waiting calls, \`OMNIKV_OVERLOADED\``,
    ],
    [
      'Client connections of a node',
      `${count(limits.MAX_CLIENT_CONNECTIONS)}, or fewer if the node may open few files. With a \`ulimit -n\` of 1,024, a node accepts at least ${count(connectionLimits(1_024, limits.MAX_INIT_NODES).clients)} clients, or ${count(connectionLimits(1_024 - tlsHandshakeLimit(1_024), limits.MAX_INIT_NODES).clients)} if it also listens on a port`,
      `One of the ${count(limits.REPLACEABLE_CLIENTS)} newest that has been idle for ${time(limits.IDLE_CLIENT_MS)} is closed, and reconnects when used. If there is none, \`OMNIKV_TOO_MANY_CLIENTS\``,
    ],
    // The client waits once before it sends a ping, and once for the response.
    [
      'Silence of a node while a client waits',
      `${time(2 * nodeLink.SILENCE_MS)}, plus twice the handshake's duration over TCP`,
      'The client reconnects and retries',
    ],
    [
      'A link between hosts',
      `At least ${limits.MIN_LINK_BYTES_PER_SECOND / 125_000} Mbit/s`,
      `A transfer may start again, as does any request after ${time(limits.MAX_TRANSFER_MS)}`,
    ],
    [
      'Round trip between nodes',
      `${time(roundTrips.MAX_DISTANCE * electionTimeoutMs)}; see [Distant hosts](../operate/members.md#distant-hosts)`,
      'A node is waited for only if a quorum needs it, and a leader may be replaced',
    ],
    [
      'Open files of a node (`ulimit -n`)',
      `At least ${count(limits.MIN_OPEN_FILES)}`,
      'The node does not start: `OMNIKV_PROCESS_LIMIT`',
    ],
    [
      'Deleted files that a node can rewrite',
      '(`ulimit -n` − 2,048) / 2, and at least 16',
      'The older ones must be put back',
    ],
  ],
};

export const INTERNAL_LIMITS: Readonly<Record<string, Table>> = {
  'internal-requests': [
    ['Item', 'Limit', 'Beyond the limit'],
    [
      'Page of a scan',
      `${count(limits.MAX_SCAN_LIMIT)} entries or ${size(limits.MAX_SCAN_BYTES)}`,
      'The client requests the next page',
    ],
    [
      'Keys that one log entry expires',
      `${count(format.MAX_EXPIRED_PER_ENTRY)}`,
      'The others expire with the following entries',
    ],
    [
      'Keys for which `status` shows a digest',
      `${count(limits.MAX_DIGEST_KEYS)} with ${count((limits.MAX_DIGEST_KEYS * limits.DIGEST_VALUE_LENGTH) / 1e6)} MB of values; ${count(limits.MAX_DIGEST_KEYS_AT_WORK)} under load, with values in proportion`,
      'No digest is shown. `verify` still compares the nodes',
    ],
    [
      'Socket path',
      `${count(limits.MAX_SOCKET_PATH_BYTES)} bytes, or ${count(limits.MAX_PORTABLE_SOCKET_PATH_BYTES)} on macOS`,
      'A shorter directory is used. If there is none, `OMNIKV_PATH_TOO_LONG`',
    ],
    [
      'Audit lines of one caller and action',
      `${limits.AUDIT_BURST_LINES.toLocaleString('en-US')}, then one every ${limits.AUDIT_INTERVAL_MS / 1_000} s`,
      'Further lines are counted in `heldBack`',
    ],
    [
      'Login that a command claims in the audit log',
      `${limits.MAX_CLAIMED_LOGIN_BYTES} bytes`,
      'The name is cut off',
    ],
    ['Diagnostic log of a node', `${size(limits.MAX_NODE_LOG_BYTES)}`, 'The file is rotated'],
    [
      'Requests in flight on one connection',
      `${count(limits.MAX_CLIENT_INFLIGHT_REQUESTS)}`,
      'Further requests wait in the client',
    ],
    ['Undecided log entries', `${size(limits.MAX_UNDECIDED_BYTES)}`, 'Writes wait at the node'],
    [
      'Writes waiting at a node; separately, reads',
      `${count(limits.MAX_WAITING_REQUESTS)}, or ${size(limits.MAX_WAITING_REQUEST_BYTES)}`,
      '`OMNIKV_OVERLOADED`',
    ],
    [
      'Retries that wait at a node for undecided writes',
      `${count(limits.MAX_WAITING_REQUESTS)}`,
      'The outcome of a further retry is unknown',
    ],
    [
      'Requests that a node relays at once',
      `${count(limits.MAX_RELAYED_REQUESTS)}, or ${size(limits.MAX_WAITING_REQUEST_BYTES)}`,
      '`OMNIKV_OVERLOADED`',
    ],
    [
      'Unread responses of one client',
      `${size(limits.MAX_CLIENT_SEND_BUFFER_BYTES / 2)}`,
      `The node stops reading its requests, and disconnects it after ${time(limits.CLIENT_READ_TIMEOUT_MS)} or at ${size(limits.MAX_REDIS_SEND_BUFFER_BYTES)}`,
    ],
    [
      'Unread responses of all clients of a node',
      `${size(limits.MAX_UNREAD_ANSWER_BYTES / 2)}`,
      `Large reads get \`OMNIKV_OVERLOADED\`. At ${size(limits.MAX_UNREAD_ANSWER_BYTES)}, the client with the most is disconnected`,
    ],
    [
      `Requests over ${size(acceptedClient.LARGE_REQUEST_BYTES)} that a node receives at once`,
      `${size(limits.MAX_RECEIVING_BYTES)}`,
      `The others wait. A client that stalls mid-request is disconnected after ${time(limits.CLIENT_SEND_TIMEOUT_MS)}`,
    ],
  ],
  'internal-connections': [
    ['Item', 'Limit', 'Beyond the limit'],
    [
      'Connections that have not authenticated',
      `${count(limits.MAX_REDIS_CONNECTIONS_BEFORE_AUTH)}`,
      'The oldest one of the host that has the most is closed',
    ],
    [
      'Connections in the handshake',
      `${count(limits.MAX_PENDING_HANDSHAKES)}, or an eighth of all if that is less`,
      'The connection is closed: `OMNIKV_UNREACHABLE` or `OMNIKV_NODE_DOWN`',
    ],
    [
      'TCP connections that have not authenticated',
      `${count(limits.MAX_PENDING_HANDSHAKES)}, or an eighth of \`ulimit -n\` if that is less, for ${time(limits.NETWORK_HANDSHAKE_TIMEOUT_MS)} each`,
      'The oldest silent one is closed, or else the new one, which then reconnects',
    ],
    [
      'Silence on a TCP link between nodes',
      'Two heartbeat rounds',
      `A new connection is dialled. After ${time(limits.DEAD_LINK_MS)} the link counts as down`,
    ],
    [
      "A client's TCP connection attempt, with name lookup and handshake",
      `${time(nodeLink.REMOTE_CONNECT_TIMEOUT_MS)}`,
      `The attempt is repeated. Other nodes are tried after ${time(nodeLink.SLOW_CONNECT_MS)}`,
    ],
    [
      'HTTP connections for metrics and health checks',
      `${count(healthServer.MAX_CONNECTIONS)}, each for one request and ${time(healthServer.REQUEST_TIMEOUT_MS)} of silence`,
      'The connection is closed',
    ],
  ],
  'internal-redis': [
    ['Item', 'Limit', 'Consequence or remedy'],
    [
      'Scripts that a gateway caches',
      `${count(limits.MAX_REDIS_SCRIPTS)}, and ${size(limits.MAX_REDIS_SCRIPT_CACHE_BYTES)}`,
      'It fetches others from the shared scripts, or answers `NOSCRIPT`',
    ],
    [
      'Job queues in the metrics',
      `${count(queues.MAX_WATCHED_QUEUES)}, of which ${count(queues.MAX_NAMED_QUEUES)} can be named`,
      'Further queues are neither counted nor checked for progress',
    ],
    [
      'Named clients that a gateway shares',
      `${size(namedClients.MAX_NAMED_CLIENT_BYTES)} of lines`,
      'Other gateways do not list the rest',
    ],
    [
      'Work with changes',
      `${count(budget.WORK_PER_CHANGE)} more units for each change and ${count(budget.WORK_PER_CHANGED_BYTE)} for each byte of it, up to the [limit of a command](../../../../docs/reference/limits.md#scripts)`,
      'Handle less data in one call, or raise `work_limit`',
    ],
    [
      'Memory for compiling a script',
      `${size(limits.MAX_COMPILED_SCRIPT_BYTES)}, at ${count(lexer.BYTES_PER_TOKEN)} bytes for each token of the source`,
      'Pass data as arguments',
    ],
  ],
};
