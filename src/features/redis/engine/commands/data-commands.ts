/** The commands on keys and their values. */

import { inGroup, type Grouped } from '../model/command-groups.ts';
import type { Command } from '../model/command.ts';
import { GEO_MEMBER_COMMANDS } from './geo/members.ts';
import { GEO_SEARCH_COMMANDS } from './geo/search.ts';
import { HASH_EXPIRY_COMMANDS } from './hash-expiry.ts';
import { HASH_COMMANDS } from './hashes.ts';
import { HYPERLOGLOG_COMMANDS } from './hyperloglog/commands.ts';
import { DATABASE_COMMANDS } from './keys/databases.ts';
import { DUMP_COMMANDS } from './keys/dump.ts';
import { EXPIRY_COMMANDS } from './keys/expiry.ts';
import { INTROSPECTION_COMMANDS } from './keys/introspection.ts';
import { KEY_COMMANDS } from './keys/keys.ts';
import { LISTING_COMMANDS } from './keys/listing.ts';
import { SORT_COMMANDS } from './keys/sort.ts';
import { LIST_ELEMENT_COMMANDS } from './lists/elements.ts';
import { LIST_POP_COMMANDS } from './lists/pops.ts';
import { SET_ALGEBRA_COMMANDS } from './sets/algebra.ts';
import { SET_MEMBER_COMMANDS } from './sets/members.ts';
import { SORTED_SET_ALGEBRA_COMMANDS } from './sorted-sets/algebra.ts';
import { SORTED_SET_MEMBER_COMMANDS } from './sorted-sets/members.ts';
import { SORTED_SET_POP_COMMANDS } from './sorted-sets/pops.ts';
import { SORTED_SET_RANGE_COMMANDS } from './sorted-sets/ranges.ts';
import { STREAM_COMMANDS } from './streams/index.ts';
import { BITFIELD_COMMANDS } from './strings/bitfield.ts';
import { BIT_COMMANDS } from './strings/bits.ts';
import { COUNTER_COMMANDS } from './strings/counters.ts';
import { LCS_COMMAND } from './strings/lcs.ts';
import { SUBSTRING_COMMANDS } from './strings/substrings.ts';
import { VALUE_COMMANDS } from './strings/values.ts';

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
