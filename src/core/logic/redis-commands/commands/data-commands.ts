/** The commands on keys and their values. */

import { inGroup, type Grouped } from '../model/command-groups.js';
import type { Command } from '../model/command.js';
import { GEO_MEMBER_COMMANDS } from './geo/members.js';
import { GEO_SEARCH_COMMANDS } from './geo/search.js';
import { HASH_EXPIRY_COMMANDS } from './hash-expiry.js';
import { HASH_COMMANDS } from './hashes.js';
import { HYPERLOGLOG_COMMANDS } from './hyperloglog/commands.js';
import { DATABASE_COMMANDS } from './keys/databases.js';
import { DUMP_COMMANDS } from './keys/dump.js';
import { EXPIRY_COMMANDS } from './keys/expiry.js';
import { INTROSPECTION_COMMANDS } from './keys/introspection.js';
import { KEY_COMMANDS } from './keys/keys.js';
import { LISTING_COMMANDS } from './keys/listing.js';
import { SORT_COMMANDS } from './keys/sort.js';
import { LIST_ELEMENT_COMMANDS } from './lists/elements.js';
import { LIST_POP_COMMANDS } from './lists/pops.js';
import { SET_ALGEBRA_COMMANDS } from './sets/algebra.js';
import { SET_MEMBER_COMMANDS } from './sets/members.js';
import { SORTED_SET_ALGEBRA_COMMANDS } from './sorted-sets/algebra.js';
import { SORTED_SET_MEMBER_COMMANDS } from './sorted-sets/members.js';
import { SORTED_SET_POP_COMMANDS } from './sorted-sets/pops.js';
import { SORTED_SET_RANGE_COMMANDS } from './sorted-sets/ranges.js';
import { STREAM_COMMANDS } from './streams/index.js';
import { BITFIELD_COMMANDS } from './strings/bitfield.js';
import { BIT_COMMANDS } from './strings/bits.js';
import { COUNTER_COMMANDS } from './strings/counters.js';
import { LCS_COMMAND } from './strings/lcs.js';
import { SUBSTRING_COMMANDS } from './strings/substrings.js';
import { VALUE_COMMANDS } from './strings/values.js';

export const DATA_COMMANDS: readonly Grouped<Command>[] = [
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
