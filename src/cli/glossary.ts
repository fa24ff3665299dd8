/**
 * Parses src/cli/glossary.md, the only definition of the terms, for `omnikv explain`.
 *
 * An entry is a `## word` heading, a paragraph that begins with a short sentence, and a list with
 * the items "Seen in" and "Elsewhere". Text in backticks in that list is an alias of the entry,
 * unless it is a command.
 */

import { readFileSync } from 'node:fs';
import { packagePath } from '../core/base/package-path.ts';

const PAGE = packagePath('src/cli/glossary.md');

/** A ballot as `top` shows it (4@1) or as logs do (c1.n4.p0@1). */
const BALLOT = /^(?:c\d+\.n)?\d+(?:\.p\d+)?@\d+$/;

export interface GlossaryEntry {
  readonly word: string;
  readonly meaning: string;
  readonly seenIn: string;
  /** A sentence that gives the names that other systems use. */
  readonly elsewhere: string | undefined;
  /** The word and all its aliases. */
  readonly names: readonly string[];
}

export function readGlossary(): readonly GlossaryEntry[] {
  return readFileSync(PAGE, 'utf8').split(/^## /m).slice(1).map(parseEntry);
}

function parseEntry(section: string): GlossaryEntry {
  const [word = '', meaning = '', list = ''] = section.split(/\n\n/);
  const marked = [...list.matchAll(/`([^`]+)`/g)].map(([, name]) => name ?? '');
  return {
    word,
    meaning: plain(meaning),
    seenIn: itemOf(list, 'Seen in') ?? '',
    elsewhere: itemOf(list, 'Elsewhere'),
    names: [word, ...marked.filter((name) => !name.startsWith('omnikv '))],
  };
}

function itemOf(list: string, label: string): string | undefined {
  const item = list.split(/^- /m).find((text) => text.startsWith(`${label}: `));
  return item === undefined ? undefined : plain(item.slice(label.length + 2));
}

/** Removes Markdown backticks and line breaks, for display in a terminal. */
function plain(text: string): string {
  return text.replaceAll('`', '').replaceAll(/\s+/g, ' ').trim();
}

/** Normalises a term so that case, spaces, `-`, `_` and a plural ending are ignored. */
export function toLookupKey(text: string): string {
  const letters = text.toLowerCase().replaceAll(/[^\p{L}\p{N}]/gu, '');
  // The text is a symbol from `top`, such as ★.
  if (letters === '') return text.trim();
  return letters.replace(/ies$/, 'y').replace(/s+$/, '');
}

/**
 * Finds an entry by its word first, then by an alias. An alias therefore never hides another
 * entry.
 */
export function findEntry(
  text: string,
  entries: readonly GlossaryEntry[],
): GlossaryEntry | undefined {
  const key = BALLOT.test(text.trim()) ? 'ballot' : toLookupKey(text);
  return (
    entries.find(({ word }) => toLookupKey(word) === key) ??
    entries.find(({ names }) => names.some((name) => toLookupKey(name) === key))
  );
}
