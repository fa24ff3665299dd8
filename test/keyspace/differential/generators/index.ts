import type { Generator } from '../choices.js';
import { HASHES } from './hashes.js';
import { ANY_KEYS } from './keys.js';
import { LISTS } from './lists.js';
import { SETS } from './sets.js';
import { SORTED_SETS } from './sorted-sets.js';
import { STREAMS } from './streams.js';
import { STRINGS } from './strings.js';

export const GENERATORS: readonly Generator[] = [
  ANY_KEYS,
  STRINGS,
  HASHES,
  LISTS,
  SETS,
  SORTED_SETS,
  STREAMS,
];
