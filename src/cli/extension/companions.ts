/** The argument NODES, in which a word such as `redis` names a companion of the nodes. */

import {
  isRemote,
  localDirectoryOf,
  type Cluster,
  type ReachedCluster,
} from '../../core/cluster/index.ts';
import type {
  Choice,
  CommandFeature,
  Companion,
  DirectoryContext,
  Started,
} from './command-feature.ts';

export interface ProcessChoice {
  readonly selectors: readonly string[];
  /** False if the argument names only companions. */
  readonly hasNodes: boolean;
  readonly of: (word: string | undefined) => Choice;
}

export function companionsOf(features: readonly CommandFeature[]): Companion[] {
  return features.flatMap(({ companion }) => companion ?? []);
}

/** Returns the end of the help for NODES, such as "; redis is the Redis gateway". */
export function describeCompanions(companions: readonly Companion[]): string {
  return companions
    .map(({ word, title }, at) => (at === 0 ? `; ${word} is ${title}` : `, and ${word} ${title}`))
    .join('');
}

/** Renders the companions in order, and fails with the first failure. */
export function together(all: readonly Started[]): Started {
  return {
    render: () => all.reduce((json, { render }) => ({ ...json, ...render() }), {}),
    failure: all.find(({ failure }) => failure !== undefined)?.failure,
  };
}

/** `turnedOn` has the words of the companions that the command is about to configure. */
export function chooseProcesses(
  companions: readonly Companion[],
  context: DirectoryContext,
  nodes: readonly string[] = [],
  turnedOn: readonly string[] = [],
): ProcessChoice {
  const words = nodes.flatMap((word) => word.split(','));
  const named = words.filter((word) => {
    const companion = companions.find((each) => each.word === word);
    if (companion === undefined) return false;
    if (companion.mayNameHost !== true || turnedOn.includes(word)) return true;
    return isConfigured(companion, context.findDirectory());
  });
  const selectors = named.length === 0 ? nodes : words.filter((word) => !named.includes(word));
  const unnamed = words.length === 0 || words.includes('all') ? 'implied' : 'no';
  return {
    selectors,
    hasNodes: named.length === 0 || selectors.length > 0,
    of: (word) => (named.some((each) => each === word) ? 'named' : unnamed),
  };
}

/** The argument NODES. In a guest directory, it defaults to the companions there, if it has any. */
export function namedProcesses(
  companions: readonly Companion[],
  context: DirectoryContext,
  nodes: readonly string[] | undefined,
  turnedOn: readonly string[] = [],
): readonly string[] | undefined {
  if (nodes !== undefined) return nodes;
  let location: ReachedCluster;
  try {
    location = context.reachCluster();
  } catch {
    // The command reports this when it opens the cluster, or else creates one.
    return undefined;
  }
  const guest = isRemote(location) ? localDirectoryOf(location) : undefined;
  if (guest === undefined) return undefined;
  const words = companions
    .filter(({ runsInGuest }) => runsInGuest)
    .filter((companion) => turnedOn.includes(companion.word) || isConfigured(companion, guest))
    .map(({ word }) => word);
  return words.length > 0 ? words : undefined;
}

function isConfigured({ settingsFile }: Companion, { layout, fileSystem }: Cluster): boolean {
  return fileSystem.status(settingsFile(layout)) !== undefined;
}
