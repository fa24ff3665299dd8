/** The command groups cover all commands. */

import { expect, it } from 'vitest';
import { COMMAND_GROUPS } from '../../src/cli/base/command-groups.ts';
import { sourceFiles } from '../style/sources.ts';

it('every command that is not hidden is in one group', () => {
  const shown = sourceFiles(['src/commands']).filter(
    ({ text }) => !text.includes(' hidden = true;'),
  );
  const commands = shown.map(({ path }) => {
    const name = path.replace(/^src\/commands\//, '').replace(/(?:\/index)?\.ts$/, '');
    return name.replaceAll('/', ' ');
  });
  expect(COMMAND_GROUPS.flatMap((group) => group.commands).sort()).toEqual(commands.sort());
});
