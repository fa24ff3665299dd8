import { expect, it } from 'vitest';

import { Spool } from '../../../../src/features/transfer/import/spool.ts';

it('returns its items in order from memory and from its file, as often as it is asked', () => {
  const spool = new Spool<string>(60);
  const items = Array.from({ length: 20 }, (_, at) => `\xff\0${at}`);
  for (const item of items) spool.add(item, 100_000);
  expect([[...spool.runs()].flat(), [...spool.runs()].flat()]).toEqual([items, items]);
  spool.close();
});
