/** The systems' names for `--only`, with their headings, in the order of the table's columns. */
export const STORE_TITLES = {
  omnikv: 'omnikv',
  redis: 'One Redis',
  'wait-1': 'Redis, `WAIT 1`',
  'wait-2': 'Redis, `WAIT 2`',
  postgres: 'PostgreSQL 18',
} as const;

export type StoreName = keyof typeof STORE_TITLES;
