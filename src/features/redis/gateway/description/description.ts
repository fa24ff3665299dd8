/** Derives what COMMAND says about a command and its subcommands from their row in the table. */

import { findCommand } from '../../engine/commands/table.ts';
import { COMMAND_GROUPS, type Grouped } from '../../engine/model/command-groups.ts';
import { NO_KEYS, type Hint } from '../../engine/model/command.ts';
import { mapOf, type Reply } from '../../engine/model/reply.ts';
import type { Command } from '../pipeline/command-table.ts';
import { keySpecsOf, type KeyLayout, type KeySpec, type Search } from './key-specs.ts';

export interface Description extends KeyLayout {
  readonly arity: number;
  readonly flags: readonly string[];
  /** Redis's ACL categories, without their `@`. */
  readonly categories: readonly string[];
  readonly subcommands: readonly Description[];
}

type Row = Grouped<Command<never>>;

/** As in Redis, a command with subcommands has no keys and flags of its own. */
export function describe(row: Row): Description {
  const { name, arity, subcommands } = row;
  if (subcommands === undefined) return describeLeaf(row, name, arity);
  return {
    ...describeEmpty(name, arity),
    subcommands: Object.entries(subcommands).map(([word, ownArity]) => {
      const fullName = `${name}|${word}`;
      return word === 'help'
        ? describeEmpty(fullName, ownArity)
        : describeLeaf(row, fullName, ownArity);
    }),
  };
}

function describeEmpty(name: string, arity: number): Description {
  const layout = { isRead: true, keys: NO_KEYS, movableKeys: undefined, hints: [] };
  return { name, arity, ...layout, flags: [], categories: ['slow'], subcommands: [] };
}

function describeLeaf(row: Row, name: string, arity: number): Description {
  const hints = hintsOf(row, name);
  const flags = flagsOf(row, name, hints);
  const has = (flag: string): boolean => flags.includes(flag);
  const { category } = COMMAND_GROUPS[row.group];
  const categories = namesOfTrue({
    read: has('readonly'),
    write: has('write'),
    ...(category && { [category]: true }),
    fast: has('fast'),
    slow: !has('fast'),
    blocking: has('blocking'),
  });
  return {
    name,
    arity,
    isRead: row.kind !== 'data' || row.access === 'read',
    keys: row.keys ?? NO_KEYS,
    movableKeys: row.kind === 'data' ? row.movableKeys : undefined,
    hints,
    flags,
    categories: [...categories, ...extraCategoriesOf(hints)],
    subcommands: [],
  };
}

/** If the gateway overrides a leader's command, it inherits that command's hints. */
function hintsOf(row: Row, name: string): readonly Hint[] {
  const [, word = ''] = name.split('|');
  return row.subcommandHints?.[word] ?? row.hints ?? findCommand(row.name)?.hints ?? [];
}

/** Redis calls every administrative command dangerous. */
function extraCategoriesOf(hints: readonly Hint[]): string[] {
  const categories = hints.filter((hint) => hint.startsWith('@')).map((hint) => hint.slice(1));
  return hints.includes('@admin') ? [...categories, 'dangerous'] : categories;
}

function flagsOf(row: Row, name: string, hints: readonly Hint[]): string[] {
  const data = row.kind === 'data' ? row : undefined;
  const local = row.kind === 'connection' ? row : undefined;
  const atLeader = findCommand(row.name);
  // Redis calls a command a read or a write only if it concerns the key space.
  const access = row.group === 'pubSub' || row.group === 'server' ? undefined : data?.access;
  return namesOfTrue({
    write: access === 'write' || data?.readingSubcommands?.includes(name.split('|')[1]!) === false,
    readonly: access === 'read',
    denyoom: hints.includes('denyoom'),
    pubsub: row.group === 'pubSub',
    noscript: atLeader === undefined || atLeader.isBannedInScripts === true,
    blocking: data?.mayBlock === true,
    fast: hints.includes('fast'),
    no_auth: local?.isAllowedBeforeAuth === true,
    no_mandatory_keys: data?.runsLua === true,
    no_multi: local?.inMulti === 'rejected',
    movablekeys: data?.movableKeys !== undefined,
  });
}

function namesOfTrue(facts: Readonly<Record<string, boolean>>): string[] {
  return Object.keys(facts).filter((name) => facts[name]);
}

/** An element of the reply to COMMAND INFO. A `brief` one has only the first six fields filled in. */
export function replyOf(description: Description, detail: 'full' | 'brief'): Reply {
  const { name, arity, flags, keys, categories, subcommands } = description;
  const head = [name, arity, statusSet(flags), ...keys];
  if (detail === 'brief') return [...head, setOf([]), setOf([]), setOf([]), setOf([])];
  const tips = setOf([]);
  return [
    ...head,
    statusSet(categories.map((category) => `@${category}`)),
    tips,
    setOf(keySpecsOf(description).map(replyOfSpec)),
    subcommands.length === 0 ? setOf([]) : subcommands.map((each) => replyOf(each, detail)),
  ];
}

export function statusSet(words: readonly string[]): Reply {
  return setOf(words.map((text) => ({ kind: 'status', text })));
}

function setOf(items: readonly Reply[]): Reply {
  return { kind: 'set', items };
}

function replyOfSpec({ flags, begin, find }: KeySpec): Reply {
  const replyOfSearch = ({ type, spec }: Search): Reply => mapOf({ type, spec: mapOf(spec) });
  return mapOf({
    flags: statusSet(flags),
    begin_search: replyOfSearch(begin),
    find_keys: replyOfSearch(find),
  });
}
