import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';

import { COMMAND_PLACES } from '../../src/core/base/advice/command-places.ts';

it('every command says exactly once on which hosts it works', () => {
  const files = readdirSync('src/commands', { recursive: true, encoding: 'utf8' });
  const names = files
    .filter((file) => file.endsWith('.ts'))
    .map((file) => file.replace(/(?:\/index)?\.ts$/, '').replace('/', ' '));
  expect(Object.values(COMMAND_PLACES).flat().sort()).toEqual(names.sort());
});
