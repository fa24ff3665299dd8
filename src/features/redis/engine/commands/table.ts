/** The commands that the leader executes. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { inGroup, type Grouped } from '../model/command-groups.ts';
import { withOneShape, type Command } from '../model/command.ts';
import { SCRIPT_COMMANDS } from '../scripting/commands.ts';
import { CONNECTION_COMMANDS } from './connection.ts';
import { FIGURE_COMMANDS } from './figures.ts';
import { FUNCTION_COMMANDS } from './functions/commands.ts';
import { LIBRARY_SERVICES } from './functions/transfer.ts';
import { GATEWAY_SERVICES } from './gateways.ts';
import { GEO_MEMBER_COMMANDS } from './geo/members.ts';
import { GEO_SEARCH_COMMANDS } from './geo/search.ts';
import { HASH_EXPIRY_COMMANDS } from './hash-expiry.ts';
import { HASH_COMMANDS } from './hashes.ts';
import { HELD_REPLY_COMMANDS } from './held-replies.ts';
import { HYPERLOGLOG_COMMANDS } from './hyperloglog/commands.ts';
import { DATABASE_COMMANDS } from './keys/databases.ts';
import { DUMP_COMMANDS } from './keys/dump.ts';
import { EXPIRY_COMMANDS } from './keys/expiry.ts';
import { INTROSPECTION_COMMANDS } from './keys/introspection.ts';
import { KEY_COMMANDS } from './keys/keys.ts';
import { LISTING_COMMANDS } from './keys/listing.ts';
import { LOAD_COMMANDS } from './keys/load.ts';
import { QUEUE_COMMANDS } from './keys/queues.ts';
import { SORT_COMMANDS } from './keys/sort.ts';
import { LIST_ELEMENT_COMMANDS } from './lists/elements.ts';
import { LIST_POP_COMMANDS } from './lists/pops.ts';
import { NAMED_CLIENT_SERVICES } from './named-clients.ts';
import { PUBSUB_COMMANDS } from './pubsub.ts';
import { REPLACEMENT_COMMANDS } from './replacement.ts';
import { SET_ALGEBRA_COMMANDS } from './sets/algebra.ts';
import { SET_MEMBER_COMMANDS } from './sets/members.ts';
import { SETTING_COMMANDS } from './settings.ts';
import { SHARED_SCRIPT_SERVICES } from './shared-scripts.ts';
import { SORTED_SET_ALGEBRA_COMMANDS } from './sorted-sets/algebra.ts';
import { SORTED_SET_MEMBER_COMMANDS } from './sorted-sets/members.ts';
import { SORTED_SET_POP_COMMANDS } from './sorted-sets/pops.ts';
import { SORTED_SET_RANGE_COMMANDS } from './sorted-sets/ranges.ts';
import { COUNTER_SERVICES, SLOWLOG_COMMAND } from './statistics.ts';
import { STREAM_COMMANDS } from './streams/index.ts';
import { BITFIELD_COMMANDS } from './strings/bitfield.ts';
import { BIT_COMMANDS } from './strings/bits.ts';
import { COUNTER_COMMANDS } from './strings/counters.ts';
import { LCS_COMMAND } from './strings/lcs.ts';
import { SUBSTRING_COMMANDS } from './strings/substrings.ts';
import { VALUE_COMMANDS } from './strings/values.ts';

/** The commands on keys and their values. */
const DATA_COMMANDS: readonly Grouped<Command>[] = [
  ...inGroup('strings', ...VALUE_COMMANDS, ...SUBSTRING_COMMANDS, ...COUNTER_COMMANDS, LCS_COMMAND),
  ...inGroup('bits', ...BIT_COMMANDS, ...BITFIELD_COMMANDS),
  ...inGroup(
    'keys',
    ...KEY_COMMANDS,
    ...DUMP_COMMANDS,
    ...SORT_COMMANDS,
    ...INTROSPECTION_COMMANDS,
  ),
  ...inGroup('expiry', ...EXPIRY_COMMANDS),
  ...inGroup('databases', ...LISTING_COMMANDS, ...DATABASE_COMMANDS),
  ...inGroup('hashes', ...HASH_COMMANDS, ...HASH_EXPIRY_COMMANDS),
  ...inGroup('lists', ...LIST_ELEMENT_COMMANDS, ...LIST_POP_COMMANDS),
  ...inGroup('sets', ...SET_MEMBER_COMMANDS, ...SET_ALGEBRA_COMMANDS),
  ...inGroup('sortedSets', ...SORTED_SET_MEMBER_COMMANDS, ...SORTED_SET_RANGE_COMMANDS),
  ...inGroup('sortedSets', ...SORTED_SET_POP_COMMANDS, ...SORTED_SET_ALGEBRA_COMMANDS),
  ...inGroup('streams', ...STREAM_COMMANDS),
  ...inGroup('hyperLogLog', ...HYPERLOGLOG_COMMANDS),
  ...inGroup('geo', ...GEO_MEMBER_COMMANDS, ...GEO_SEARCH_COMMANDS),
];

/** The commands of Redis. A few of them come with an internal command. */
export const REDIS_COMMANDS: readonly Grouped<Command>[] = [
  ...DATA_COMMANDS,
  ...inGroup('connection', ...CONNECTION_COMMANDS),
  ...inGroup('scripts', ...SCRIPT_COMMANDS, ...FUNCTION_COMMANDS),
  ...inGroup('pubSub', ...PUBSUB_COMMANDS),
  ...inGroup('server', SLOWLOG_COMMAND),
];

const COMMANDS: readonly Command[] = [
  ...REDIS_COMMANDS,
  ...COUNTER_SERVICES,
  ...SHARED_SCRIPT_SERVICES,
  ...NAMED_CLIENT_SERVICES,
  ...SETTING_COMMANDS,
  ...FIGURE_COMMANDS,
  ...GATEWAY_SERVICES,
  ...HELD_REPLY_COMMANDS,
  ...REPLACEMENT_COMMANDS,
  ...LIBRARY_SERVICES,
  ...LOAD_COMMANDS,
  ...QUEUE_COMMANDS,
];

/** Has each name in lower and in upper case, so that the usual spellings need no conversion. */
const BY_NAME = new Map<string, Command>();
for (const command of withOneShape(COMMANDS)) {
  BY_NAME.set(command.name, command).set(command.name.toUpperCase(), command);
}

export function findCommand(name: ByteString): Command | undefined {
  return BY_NAME.get(name) ?? BY_NAME.get(name.toLowerCase());
}
