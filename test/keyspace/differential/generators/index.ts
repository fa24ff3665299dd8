import type { Generator } from '../choices.js';
import { HASHES } from './hashes.js';
import { ANY_KEYS } from './keys.js';
import { LISTS } from './lists.js';
import { RANKS } from './ranks.js';
import { SETS } from './sets.js';
import { SORTED_SETS } from './sorted-sets.js';
import { STREAMS } from './streams.js';
import { STRINGS } from './strings.js';

/** Streams are missing, because Redis 7.0 creates and describes consumers differently. */
export const GENERATORS_7_0: readonly Generator[] = [
  ANY_KEYS,
  STRINGS,
  HASHES,
  LISTS,
  SETS,
  SORTED_SETS,
];

export const GENERATORS: readonly Generator[] = [...GENERATORS_7_0, RANKS, STREAMS];
