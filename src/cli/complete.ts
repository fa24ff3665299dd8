/**
 * Shell tab completion for commands, flags, and the nodes, links and keys of the current cluster.
 *
 * The scripts from `omnikv completion` call this with the line typed so far. A user is waiting, so
 * it does not load oclif, makes at most one short query, and reports no errors.
 */

import { readFileSync } from 'node:fs';
import { allPids, nodeNames } from '../core/admin/index.ts';
import { linkNames } from '../core/admin/diagnosis/diagnosis.ts';
import { OTHERS, SCENARIOS } from '../core/admin/nodes/fault-names.ts';
import { linkFaultsOf } from '../core/admin/nodes/injected-faults.ts';
import { scanAll } from '../core/client/scan-pages.ts';
import {
  connectToCluster,
  chooseCluster,
  locateCluster,
  reach,
  type ReachedCluster,
} from '../core/cluster/index.ts';
import { packagePath } from '../core/base/package-path.ts';
import { splitLine } from './syntax/line-syntax.ts';
import { scanKey } from './terminal/render-value.ts';
import { givenDirectory, givenUrl, withoutAlias } from './base/arguments.ts';
import { looksLikeTtl } from './base/units.ts';
import { CLUSTER_FEATURES } from '../features/cluster.ts';

const MANIFEST = packagePath('oclif.manifest.json');
const MAX_KEYS = 100;
/** The number of links grows quadratically, so only the links among the first nodes are offered. */
const MAX_LINKED_NODES = 5;
const TIMEOUT_MS = 250;

interface Flag {
  readonly name: string;
  readonly type: 'boolean' | 'option';
  readonly hidden?: boolean;
  readonly options?: readonly string[];
}

interface Argument {
  readonly name: string;
  readonly multiple?: boolean;
  readonly required?: boolean;
  readonly options?: readonly string[];
}

interface Command {
  readonly id: string;
  readonly hidden?: boolean;
  readonly args: Readonly<Record<string, Argument>>;
  readonly flags: Readonly<Record<string, Flag>>;
}

/** Returns the completions of the last word of `line`, or none if an error occurs. */
export async function completeCommandLine(line: string): Promise<readonly string[]> {
  try {
    // The word being typed. As in the shell, a space after a backslash does not end it.
    const typed = /(?:\\.|[^\s'"\\])*$/.exec(line)?.[0] ?? '';
    const before = splitLine(line.slice(0, line.length - typed.length));
    const words = (before.at(-1) ?? []).slice(1).map(({ text }) => text);
    const start = typed.replaceAll(/\\(.)/g, '$1');
    const offered = await offer(withoutAlias(words), start);
    return offered.filter((word) => word.startsWith(start) && scanKey(word) === word);
  } catch {
    return [];
  }
}

async function offer(words: readonly string[], start: string): Promise<readonly string[]> {
  const manifest = JSON.parse(readFileSync(MANIFEST, 'utf8')) as {
    readonly commands: Readonly<Record<string, Command>>;
  };
  const commands = Object.values(manifest.commands);
  const [first = '', second = ''] = words;
  if (words.length === 0 || first === 'help') {
    const names = commands
      .filter(({ hidden }) => hidden !== true)
      .map(({ id }) => id.split(':')[0]);
    return [
      ...new Set([...names.map((name) => name ?? ''), ...(words.length === 0 ? ['help'] : [])]),
    ];
  }
  const longer = commands.find(({ id }) => id === `${first}:${second}`);
  const command = longer ?? commands.find(({ id }) => id === first);
  if (command === undefined) return [];
  const own = await offerFor(command, words.slice(longer === undefined ? 1 : 2), start);
  const below = commands.filter(({ id }) => words.length === 1 && id.startsWith(`${first}:`));
  return [...below.map(({ id }) => id.slice(first.length + 1)), ...own];
}

async function offerFor(
  command: Command,
  words: readonly string[],
  start: string,
): Promise<readonly string[]> {
  const flags = Object.values(command.flags).filter(({ hidden }) => hidden !== true);
  const takesValue = (word: string) => {
    return flags.find(({ name, type }) => type === 'option' && word === `--${name}`);
  };
  const pending = takesValue(words.at(-1) ?? '');
  if (pending !== undefined) {
    if (pending.name !== 'node') return pending.options ?? [];
    return allPids(clusterOf(words)).map(String);
  }
  if (start.startsWith('-')) {
    const free = flags.map(({ name }) => `--${name}`).filter((flag) => !words.includes(flag));
    return [...free, '--help'];
  }
  const given = words.filter((word, at) => {
    return !word.startsWith('-') && takesValue(words[at - 1] ?? '') === undefined;
  });
  const args = Object.values(command.args);
  const last = args.at(-1);
  const argument = args[given.length] ?? (last?.multiple === true ? last : undefined);
  return argument === undefined ? [] : await valuesOf(argument, { command, words, start });
}

interface Place {
  readonly command: Command;
  readonly words: readonly string[];
  readonly start: string;
}

async function valuesOf(argument: Argument, place: Place): Promise<readonly string[]> {
  const { command, words, start } = place;
  switch (argument.name) {
    case 'node':
    case 'nodes': {
      // In a list such as `1,2`, complete the part after the last comma.
      const list = start.slice(0, start.lastIndexOf(',') + 1);
      // Except for `member`, a command that requires nodes acts on running ones.
      const offersDown = argument.required !== true || command.id.startsWith('member');
      const free = nodeNames(clusterOf(words)).filter((word) => {
        return (offersDown || word !== 'down') && !list.split(',').includes(word);
      });
      return free.map((word) => `${list}${word}`);
    }
    case 'links': {
      const cluster = clusterOf(words);
      if (command.id === 'heal') return linkNames(linkFaultsOf(cluster));
      return linkNamesFrom(cluster, start);
    }
    case 'key':
    case 'keys':
    case 'prefix':
      return await findKeys(words, start);
    case 'duration':
      // `expire` accepts its key and its duration in either order.
      return looksLikeTtl(words.at(-1) ?? '') ? await findKeys(words, start) : ['never'];
    case 'size':
      return ['none'];
    case 'scenario':
      return SCENARIOS;
    case 'word': {
      const { readGlossary } = await import('./glossary.ts');
      return readGlossary().map(({ word }) => word);
    }
    default:
      return argument.options ?? [];
  }
}

/** Completes a link such as `1-3`. If `start` contains a `-`, offers every valid right side. */
function linkNamesFrom(cluster: ReachedCluster, start: string): readonly string[] {
  const left = start.slice(0, start.indexOf('-') + 1);
  if (left !== '') {
    const named = left.slice(0, -1).split(',');
    // A node has no link to itself.
    const right = [...nodeNames(cluster), OTHERS].filter((word) => !named.includes(word));
    return right.map((word) => `${left}${word}`);
  }
  const pids = cluster.pids.slice(0, MAX_LINKED_NODES);
  return [
    ...pids.flatMap((a) => pids.filter((b) => a < b).map((b) => `${a}-${b}`)),
    ...[...cluster.pids, 'leader'].map((node) => `${node}-${OTHERS}`),
    'leader-followers',
    'all',
  ];
}

function clusterOf(words: readonly string[]): ReachedCluster {
  const given = { directory: givenDirectory(words), url: givenUrl(words) };
  return reach(locateCluster({ ...chooseCluster(given), features: CLUSTER_FEATURES }));
}

async function findKeys(words: readonly string[], prefix: string): Promise<readonly string[]> {
  const client = await connectToCluster(clusterOf(words));
  try {
    const scan = { prefix, limit: MAX_KEYS, isKeysOnly: true, deadlineMs: TIMEOUT_MS };
    const page = await scanAll(client, { ...scan, consistency: 'local' });
    return page.items.map(({ key }) => key);
  } finally {
    client.close();
  }
}
