/** Finds the omnikv commands in a note or a suggestion, so that they can name the user's cluster. */

import { COMMAND_PLACES } from '../../core/base/advice/command-places.js';

/** A quoted word, which is the user's text. An apostrophe within a word does not begin one. */
export const QUOTED = /(?<!\S)(?:\$'(?:\\.|[^'\\])*'|'[^']*'(?:\\''[^']*')*|"(?:\\.|[^"\\])*")/g;

const { anyHost, nodeHost, oneHost } = COMMAND_PLACES;
const NAMES = [...anyHost, ...nodeHost, ...oneHost, 'init', 'join', 'restore'];

/** After these words a sentence only mentions a command, as in "a file that omnikv backup wrote". */
const NOT_MENTIONED = '(?<!\\b(?:that|of|as|if) )';
/** The start of a command that acts on a cluster. Before any other word, omnikv is the product. */
const COMMAND = new RegExp(
  `${NOT_MENTIONED}(?<![^\\s(\`])omnikv (?=(?:${NAMES.join('|')})(?![\\w-]))`,
);
/** Advice names another host as in "run omnikv invite on a node", where the paths differ. */
const COMMAND_FOR_ANOTHER_HOST =
  /\b[Rr]un omnikv (?:(?!omnikv |\. )[^,;'"])*? on (?:a|another|each|its|that) (?:member|node|host)/;
const KEPT_OR_COMMAND = new RegExp(
  `(${QUOTED.source}|${COMMAND_FOR_ANOTHER_HOST.source})|${COMMAND.source}`,
  'g',
);

/**
 * Adds `flag`, which is --dir or --url with its value, to the commands for this host. Without it, a
 * copied command could act on another cluster. Text that already has one of the flags is unchanged.
 */
export function withClusterFlag(text: string, flag: string): string {
  const [flags = ''] = text.replaceAll(QUOTED, "''").split(' -- ', 1);
  if (/(?<!\S)--(?:dir|url)(?![\w-])|\(on one host after another\)/.test(flags)) return text;
  return text.replaceAll(
    KEPT_OR_COMMAND,
    (_, kept: string | undefined) => kept ?? `omnikv ${flag} `,
  );
}
