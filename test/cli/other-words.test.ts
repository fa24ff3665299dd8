/** Command names from other tools lead to suggestions of existing commands, and shadow none. */

import { expect, it } from 'vitest';
import { describe as describeUnknown } from '../../src/cli/command-not-found.ts';
import { COMMAND_GROUPS } from '../../src/cli/base/command-groups.ts';
import { OTHER_WORDS } from '../../src/cli/base/other-words.ts';
import { renderAdvice } from '../../src/core/base/advice/index.ts';
import { parseOperation } from '../../src/cli/verbs/operation-line.ts';

const commands = COMMAND_GROUPS.flatMap((group) => group.commands);

it('no name from another tool is also an omnikv command', () => {
  const first = commands.map((command) => command.split(' ')[0]);
  expect([...OTHER_WORDS.keys()].filter((word) => first.includes(word))).toEqual([]);
});

it.each([...OTHER_WORDS])('%s suggests a valid command line', (_word, { next }) => {
  const words = renderAdvice(next)
    .replace(/^omnikv /, '')
    .split(/[ ,]/);
  const isCommand = commands.some((command) => command === words.slice(0, 2).join(' '));
  expect(isCommand || [...commands, 'help', '--version'].includes(words[0] ?? '')).toBe(true);
});

it.each([
  ['set', 'omnikv put KEY VALUE'],
  ['ls', 'omnikv scan --keys'],
  ['list', 'omnikv scan --keys'],
  ['man', 'omnikv help --all'],
  ['KILL', 'omnikv crash NODE'],
  ['up', 'omnikv start'],
  ['ps', 'omnikv status'],
  ['move-leader', 'omnikv leader move'],
  ['hlep', 'omnikv help'],
])('%s as a command is answered with %s', (word, next) => {
  const error = describeUnknown([word, 'a', '1'], commands);
  expect(error.message).toMatch(`there is no command "${word}`);
  expect(error.suggestions[0]).toBe(next);
});

it('wait leader is answered with the flag that it lacks', () => {
  const { suggestions } = describeUnknown(['wait', 'leader'], commands);
  expect(suggestions).toEqual(['omnikv wait --for leader']);
});

it('an unsupported feature is named as such, with the closest alternative', () => {
  const error = describeUnknown(['login', 'me'], commands);
  expect(error.message).toBe(
    'there is no command "login": omnikv has no passwords: clients on other hosts are invited',
  );
  expect(error.suggestions).toEqual(['omnikv help']);
});

it.each([
  ['set a 1', 'omnikv put KEY VALUE'],
  ['status', 'omnikv status is a command of its own'],
  ['omnikv crash 2', 'omnikv crash is a command of its own'],
  ['gett a', 'did you mean get?'],
])('among operations %j is answered with %s', (line, next) => {
  const words = line.split(' ').map((text, at) => ({ text, at, isQuoted: false }));
  expect(parseOperation(line, words)).toMatchObject({ error: { suggestions: [next] } });
});
