/** Guesses which command a user meant who has typed more arguments than a command accepts. */

type Flags = Readonly<Record<string, string | true>>;

export interface MeantCommand {
  /** Set if it is another command than the typed one. */
  readonly name?: string;
  readonly args: readonly string[];
  readonly flags: Flags;
}

/** The options of Redis's SET that `put` has as flags. */
const SET_SWITCHES = new Map([
  ['NX', 'if-absent'],
  ['XX', 'if-present'],
  ['KEEPTTL', 'keep-ttl'],
]);
const SET_UNITS = new Map([
  ['EX', 's'],
  ['PX', 'ms'],
]);
const DIGITS = /^\d+$/;

/** `words` are all positional arguments. Returns undefined if there is no likely meaning. */
export function meantCommand(command: string, words: readonly string[]): MeantCommand | undefined {
  const [first = ''] = words;
  if (command === 'init' && words.length === 1 && DIGITS.test(first))
    return { args: [], flags: { nodes: first } };
  if (command === 'get') return { name: 'mget', args: words, flags: {} };
  const flags = command === 'put' ? flagsOfSetOptions(words.slice(2)) : undefined;
  return flags && { args: words.slice(0, 2), flags };
}

export function flagWordsOf({ flags }: MeantCommand): string[] {
  return Object.entries(flags).flatMap(([name, value]) =>
    value === true ? [`--${name}`] : [`--${name}`, value],
  );
}

function flagsOfSetOptions(words: readonly string[]): Flags | undefined {
  const flags: Record<string, string | true> = {};
  for (let at = 0; at < words.length; at++) {
    const option = words[at]!.toUpperCase();
    const [name, unit] = [SET_SWITCHES.get(option), SET_UNITS.get(option)];
    if (name !== undefined) flags[name] = true;
    else if (unit !== undefined && DIGITS.test(words[++at] ?? '')) flags.ttl = words[at]! + unit;
    else return undefined;
  }
  return flags;
}
