/**
 * The hook that oclif calls for an unknown command.
 *
 * It suggests the equivalent of another tool's command, or else a command within an edit distance
 * of two. It never runs the suggestion.
 */

import { omnikv } from '../core/base/advice/index.ts';
import { OmnikvError } from '../core/base/errors.ts';
import { nearest } from '../core/base/text.ts';
import { flagWordsOf, meantCommand } from './base/extra-words.ts';
import {
  FOR_DEVELOPMENT,
  MANUAL_WORDS,
  OTHER_FLAGS,
  OTHER_WORDS,
  SERVER_WORDS,
} from './base/other-words.ts';
import { tutorialLine } from './base/tutorial.ts';
import { quoteForMessage } from './terminal/output.ts';

interface HookOptions {
  readonly id: string | undefined;
  /** The command line from its first flag on. */
  readonly argv?: readonly string[];
  readonly config: { readonly commandIDs: readonly string[] };
}

export default function commandNotFound(options: HookOptions): never {
  const words = (options.id ?? '').split(':').filter((word) => word !== '');
  const commands = options.config.commandIDs.map((id) => id.replaceAll(':', ' '));
  // oclif propagates a hook's error immediately only if the error has an exit status.
  throw Object.assign(describe(words, commands, options.argv), { oclif: { exit: 64 } });
}

export function describe(
  words: readonly string[],
  commands: readonly string[],
  flags: readonly string[] = [],
): OmnikvError {
  const typed = words.join(' ');
  const known = commands.find((command) => typed.startsWith(`${command} `));
  if (known !== undefined) {
    const extra = quoteForMessage(typed.slice(known.length + 1));
    const meant = meantCommand(known, words.slice(1));
    const corrected = meant && omnikv`${known} ${flagWordsOf(meant)} ${flags}`;
    return new OmnikvError('OMNIKV_USAGE', `${known} takes no argument, and got ${extra}`, {
      suggestions: [corrected ?? OTHER_FLAGS.get(typed) ?? omnikv`${known.split(' ')} --help`],
    });
  }
  const [first = ''] = words;
  const other = OTHER_WORDS.get(first.toLowerCase());
  if (other !== undefined) {
    const why = other.missing === undefined ? '' : `: ${other.missing}`;
    return new OmnikvError('OMNIKV_USAGE', `there is no command ${quoteForMessage(first)}${why}`, {
      suggestions: [
        other.next,
        ...(MANUAL_WORDS.includes(first) ? [tutorialLine()] : []),
        ...(SERVER_WORDS.includes(first) ? [FOR_DEVELOPMENT] : []),
        omnikv`help`,
      ],
    });
  }
  const candidates = [typed, words.slice(0, 2).join(' '), first];
  const guess = candidates
    .map((candidate) => nearest(candidate, [...commands, 'help']))
    .find(Boolean);
  return new OmnikvError('OMNIKV_USAGE', `there is no command ${quoteForMessage(typed)}`, {
    suggestions: [...(guess === undefined ? [] : [omnikv`${guess.split(' ')}`]), omnikv`help`],
  });
}
