/** The argument NODES, in which the word `redis` names the gateway, and `backup` the archiver. */

/** `implied` means that the argument is absent or `all`. */
export type Choice = 'named' | 'implied' | 'no';

export interface ProcessChoice {
  readonly selectors: readonly string[];
  /** False if the argument names only the gateway or the archiver. */
  readonly hasNodes: boolean;
  readonly gateway: Choice;
  readonly archiver: Choice;
}

/** In a directory without an archiver, `backup` may be the name of a host. */
export function chooseProcesses(
  argument: readonly string[],
  hasArchiver: () => boolean,
): ProcessChoice {
  const words = argument.flatMap((word) => word.split(','));
  const named = words.filter(
    (word): boolean => word === 'redis' || (word === 'backup' && hasArchiver()),
  );
  const selectors = named.length === 0 ? argument : words.filter((word) => !named.includes(word));
  const unnamed = words.length === 0 || words.includes('all') ? 'implied' : 'no';
  return {
    selectors,
    hasNodes: named.length === 0 || selectors.length > 0,
    gateway: named.includes('redis') ? 'named' : unnamed,
    archiver: named.includes('backup') ? 'named' : unnamed,
  };
}
