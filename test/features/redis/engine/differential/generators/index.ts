import type { Generator } from '../choices.ts';
import { HASHES } from './hashes.ts';
import { ANY_KEYS } from './keys.ts';
import { LISTS } from './lists.ts';
import { RANKS } from './ranks.ts';
import { SETS } from './sets.ts';
import { SORTED_SETS } from './sorted-sets.ts';
import { STREAMS } from './streams.ts';
import { STRINGS } from './strings.ts';

const COMMON = [ANY_KEYS, STRINGS, HASHES, LISTS, SETS];

export const GENERATORS: readonly Generator[] = [...COMMON, SORTED_SETS, RANKS, STREAMS];

/** In Redis 7.0, ZRANK takes no option, so a further argument gets another error. */
const SORTED_SETS_7_0: Generator = {
  ...SORTED_SETS,
  next: (c) =>
    SORTED_SETS.next(c).map((command) =>
      /^z(?:rev)?rank$/i.test(command[0]!) ? command.slice(0, 3) : command,
    ),
};

/** Streams are missing, because Redis 7.0 creates and describes consumers differently. */
export const GENERATORS_7_0: readonly Generator[] = [...COMMON, SORTED_SETS_7_0];
