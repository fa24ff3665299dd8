/** Where the keys of a command are, as key specifications for clients and for given arguments. */

import { optionOf, parseSmallInteger } from '../../engine/model/arguments.ts';
import type { Arguments, Hint, KeyPositions, MovableKeys } from '../../engine/model/command.ts';

export type KeyFlags = readonly string[];

interface KeyLocations {
  readonly keys: KeyPositions;
  readonly movableKeys?: MovableKeys | undefined;
}

export interface KeyLayout extends KeyLocations {
  /** Such as `get` or `xinfo|stream`. */
  readonly name: string;
  readonly isRead: boolean;
  readonly hints: readonly Hint[];
}

/** A step of a search, with the names that Redis gives to its type and its fields. */
export interface Search {
  readonly type: 'index' | 'keyword' | 'range' | 'keynum' | 'unknown';
  readonly spec: Readonly<Record<string, string | number>>;
}

export interface KeySpec {
  readonly flags: KeyFlags;
  readonly begin: Search;
  readonly find: Search;
}

const UNKNOWN: Search = { type: 'unknown', spec: {} };
/** The options of SORT that are followed by values, which may be spelled like STORE. */
const VALUE_COUNTS: ReadonlyMap<string, number> = new Map([
  ['by', 1],
  ['get', 1],
  ['limit', 2],
]);

function fromIndex(index: number): Search {
  return { type: 'index', spec: { index } };
}

function fromKeyword(keyword: string, startfrom: number): Search {
  return { type: 'keyword', spec: { keyword: keyword.toUpperCase(), startfrom } };
}

/** `lastkey` counts from the first key, or from the end if it is negative. */
function range(lastkey: number, keystep = 1, limit = 0): Search {
  return { type: 'range', spec: { lastkey, keystep, limit } };
}

/** `others` is undefined if all keys have the flags of the first. */
export function keyFlagsOf({ hints, isRead }: KeyLayout): {
  first: KeyFlags;
  others: KeyFlags | undefined;
} {
  const declared = hints.filter((hint) => /^(?:RO|RW|OW|RM|not_key)/.test(hint));
  const [first = isRead ? 'RO access' : 'RW access update', others] = declared;
  return { first: first.split(' '), others: others?.split(' ') };
}

export function keySpecsOf(layout: KeyLayout): KeySpec[] {
  const [first, last, step] = layout.keys;
  const { first: flags, others } = keyFlagsOf(layout);
  const from = (index: number, ofKeys: KeyFlags): KeySpec => {
    return {
      flags: ofKeys,
      begin: fromIndex(index),
      find: range(last < 0 ? last : last - index, step),
    };
  };
  const movable = movableSpecsOf(layout, others ?? flags);
  if (first === 0) return movable;
  if (others === undefined || last === first) return [from(first, flags), ...movable];
  return [{ flags, begin: fromIndex(first), find: range(0) }, from(first + step, others)];
}

function movableSpecsOf({ movableKeys, isRead }: KeyLayout, flags: KeyFlags): KeySpec[] {
  switch (movableKeys?.kind) {
    case undefined:
      return [];
    case 'counted': {
      const find: Search = { type: 'keynum', spec: { keynumidx: 0, firstkey: 1, keystep: 1 } };
      return [{ flags, begin: fromIndex(movableKeys.at), find }];
    }
    case 'streams':
      return [{ flags, begin: fromKeyword('streams', movableKeys.from), find: range(-1, 1, 2) }];
    case 'store':
      return movableKeys.keywords.map((keyword) => {
        return { flags, begin: fromKeyword(keyword, movableKeys.from), find: range(0) };
      });
    case 'sort':
      return [['RO', 'access'], ...(isRead ? [] : [flags])].map((ofKeys) => {
        return { flags: ofKeys, begin: UNKNOWN, find: UNKNOWN };
      });
  }
}

/** The arity must be valid. Returns undefined if the arguments give no valid positions. */
export function keysOf(layout: KeyLocations, args: Arguments): Arguments | undefined {
  const [first, last, step] = layout.keys;
  const end = last < 0 ? args.length + last : last;
  const fixed = first === 0 ? [] : args.slice(first, end + 1).filter((_, at) => at % step === 0);
  const movable = movableKeysOf(layout, args);
  return movable && fixed.concat(movable);
}

function movableKeysOf({ movableKeys }: KeyLocations, args: Arguments): Arguments | undefined {
  switch (movableKeys?.kind) {
    case undefined:
      return [];
    case 'counted': {
      const count = parseSmallInteger(args[movableKeys.at]!) ?? -1;
      const keys = args.slice(movableKeys.at + 1);
      return count >= 0 && count <= keys.length ? keys.slice(0, count) : undefined;
    }
    case 'streams': {
      const index = args.findIndex(
        (word, at) => at >= movableKeys.from && optionOf(word) === 'streams',
      );
      const rest = index < 0 ? [] : args.slice(index + 1);
      return rest.slice(0, rest.length / 2);
    }
    case 'store':
      return destinationOf(args, movableKeys.from, movableKeys.keywords);
    case 'sort':
      return destinationOf(args, 2, ['store']);
  }
}

/** If an option is repeated, the last one counts. */
function destinationOf(args: Arguments, from: number, keywords: readonly string[]): Arguments {
  let keys: Arguments = [];
  for (let at = from; at < args.length - 1; at++) {
    const option = optionOf(args[at]);
    if (keywords.includes(option)) keys = [args[++at]!];
    else at += VALUE_COUNTS.get(option) ?? 0;
  }
  return keys;
}
