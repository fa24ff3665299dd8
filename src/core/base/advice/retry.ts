/** Renders the advice to run the reader's own command again, so that none of its arguments gets lost. */

import { commandLine } from '../text/escape.ts';
import type { Action, FlagChanges, RetryAction } from './actions.ts';
import type { Audience, Invocation, TypedPart } from './audience.ts';
import { command, onAnotherHost, prose, withoutFlag, type Line } from './command-lines.ts';

/**
 * Each of these flags discards data or selects other data, so an earlier `--yes` does not cover it.
 */
const CAN_LOSE_DATA: readonly string[] = [
  ...['skip-unreadable', 'skip-unsupported', 'take-over', 'force', 'replace', 'discard'],
  ...['allow-changes', 'at', 'before', 'clock', 'history', 'cluster'],
  ...['no-keep-jobs', 'skip-archive', 'new-authority'],
];

/** Several commands share some advice, and not all of them have the flag that it proposes. */
export function isPossible(action: Action, { invocation }: Audience): boolean {
  if (action.kind !== 'retry' || action.name !== undefined || invocation === undefined) return true;
  return newFlags(action).every(({ flag }) => invocation.flagNames.includes(flag));
}

export function retry(action: RetryAction, audience: Audience): Line {
  const { invocation } = audience;
  if (invocation === undefined) return prose(describe(action));
  const words = wordsOf(action, invocation);
  if (action.isElsewhere) return onAnotherHost(words, audience);
  return command(words, action.set.dir === false ? withoutFlag(audience) : audience);
}

function partsOf(changes: FlagChanges): Required<TypedPart>[] {
  return Object.entries(changes).flatMap(([flag, change]) => {
    if (change === undefined || change === false) return [];
    if (change === true) return { flag, words: [`--${flag}`] };
    return [change].flat().map((value) => {
      const text = String(value);
      return { flag, words: text.startsWith('-') ? [`--${flag}=${text}`] : [`--${flag}`, text] };
    });
  });
}

function newFlags({ set, add = {} }: RetryAction): Required<TypedPart>[] {
  return [...partsOf(set), ...partsOf(add)];
}

function wordsOf(action: RetryAction, invocation: Invocation): string[] {
  const { parts, isAtTerminal } = invocation;
  const name = action.name === undefined ? invocation.name : [action.name];
  const { set, args, keep, isElsewhere } = action;
  const added = newFlags(action);
  const dropped = Object.keys(set).filter((flag) => set[flag] !== undefined);
  const canLoseData = added.some(({ flag }) => CAN_LOSE_DATA.includes(flag));
  if ((isAtTerminal && canLoseData) || action.name !== undefined) dropped.push('yes');
  if (isElsewhere) dropped.push('dir', 'url');
  const kept = parts.filter(({ flag }) =>
    flag === undefined
      ? args === undefined
      : !dropped.includes(flag) && keep?.includes(flag) !== false,
  );
  const words = kept.filter((part) => !isTail(part)).flatMap((part) => part.words);
  words.push(...added.flatMap((part) => part.words));
  if (args?.some((word) => /^-./s.test(word))) return [...name, ...words, '--', ...args];
  return [...name, ...(args ?? []), ...words, ...(kept.find(isTail)?.words ?? [])];
}

function isTail({ words }: TypedPart): boolean {
  return words[0] === '--';
}

/** A program has called the library, so there is no command line to repeat. */
function describe(action: RetryAction): string {
  const { set, args = [] } = action;
  const words = [...args, ...newFlags(action).flatMap((part) => part.words)];
  if (words.length > 0)
    return `${action.name === undefined ? 'the same' : `the ${action.name}`} command with ${commandLine(words)}`;
  const dropped = Object.keys(set).filter((flag) => set[flag] === false);
  if (dropped.length === 0) return 'the same command again';
  return `the same command without --${dropped.join(' and --')}`;
}
