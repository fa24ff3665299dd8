/**
 * The words of docs/glossary.md, the one place that defines them, for `omnikv explain`.
 *
 * An entry is a `## word`, a paragraph that begins with a short sentence, and a list: where one sees
 * the word, and what it is called elsewhere. What stands in backticks in that list leads to the
 * entry, too, unless it is a command.
 */

import { readFileSync } from 'node:fs';
import { packagePath } from '../core/package-path.js';

const PAGE = packagePath('docs/glossary.md');

/** As `top` shows one, and as logs do: 4@1, c1.n4.p0@1. */
const BALLOT = /^(?:c\d+\.n)?\d+(?:\.p\d+)?@\d+$/;

export interface GlossaryEntry {
  readonly word: string;
  readonly meaning: string;
  readonly seenIn: string;
  /** What others call it, in a sentence of its own. */
  readonly elsewhere: string | undefined;
  /** The word and all other names that lead here. */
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

/** As a terminal shows it: no marks, and lines are broken elsewhere. */
function plain(text: string): string {
  return text.replaceAll('`', '').replaceAll(/\s+/g, ' ').trim();
}

/** Case, blanks, - and _ do not matter, nor whether it is one or many. */
export function toLookupKey(text: string): string {
  const letters = text.toLowerCase().replaceAll(/[^\p{L}\p{N}]/gu, '');
  // A mark of `top`, such as ★.
  if (letters === '') return text.trim();
  return letters.replace(/ies$/, 'y').replace(/s+$/, '');
}

/** A word comes before another entry's name for something else: "round" is ours, not the paper's. */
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
