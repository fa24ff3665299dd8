/** Lookups of `omnikv explain` in src/cli/glossary.md, which must define every term on the screens. */

import { describe, expect, it } from 'vitest';
import { drawCluster } from '../../src/cli/views/draw-cluster.ts';
import { findEntry, readGlossary, toLookupKey } from '../../src/cli/glossary.ts';
import { detailTable } from '../../src/features/monitor/cli/render-status.ts';
import { SCREEN_WIDTH } from '../../src/cli/terminal/wrap-text.ts';
import { isErrorId } from '../../src/core/base/errors.ts';
import { WAITS_FOR } from '../../src/core/log/omnipaxos/model/waits-for.ts';
import { labPicture, labStatus, type Lab } from '../support/lab-status.ts';

const entries = readGlossary();
const words = entries.map(({ word }) => word);

/** The word under which `text` is found. */
function find(text: string): string | undefined {
  return findEntry(text, entries)?.word;
}

describe('the glossary', () => {
  it('has each word once, in alphabetical order', () => {
    expect(words.length).toBeGreaterThan(20);
    expect(words).toEqual([...new Set(words)].sort());
  });

  it.each(entries)('defines $word, and says where it appears', ({ meaning, seenIn }) => {
    expect(meaning).toMatch(/^[A-Z0-9].*\.$/);
    expect(seenIn).toMatch(/.\.$/);
  });

  it('begins each entry with a sentence that fits in the list', () => {
    const room = SCREEN_WIDTH - Math.max(...words.map((word) => word.length)) - 2;
    const first = entries.map(({ meaning }) => meaning.split(/(?<=\.) /)[0] ?? '');
    expect(first.filter((sentence) => sentence.length > room)).toEqual([]);
  });

  it('finds a word in capitals, in the plural, and with - or _ for a space', () => {
    for (const word of words) {
      const plural = word.endsWith('y') ? `${word.slice(0, -1)}ies` : `${word}s`;
      const spellings = [word.toUpperCase(), plural, word.replaceAll(' ', '-'), ` ${word} `];
      expect(spellings.map(find), word).toEqual(spellings.map(() => word));
    }
  });

  it('finds an entry by its aliases, each of which is unique', () => {
    expect(find('term')).toBe('ballot');
    expect(find('promisedRnd')).toBe('promise');
    const names = entries.flatMap((entry) => [...new Set(entry.names.map(toLookupKey))]);
    expect(names.filter((name, index) => names.indexOf(name) !== index)).toEqual([]);
  });

  it('finds what the screens show: symbols, ballots, and the terms in their sentences', () => {
    for (const ballot of ['2@1', 'c1.n4.p0@1']) expect(find(ballot)).toBe('ballot');
    for (const mark of ['★', '●', '○', '◌', '✗', '‖', '?', 'star']) expect(find(mark)).toBe('mark');
    const typed = ['snapshot', 'commit', 'consensus', 'priority', 'durable', 'acknowledged', 'hub'];
    expect(typed.filter((word) => find(word) === undefined)).toEqual([]);
  });

  it.each(Object.keys(WAITS_FOR))('explains the message %s', (kind) => {
    const { meaning, seenIn } = findEntry(kind, entries)!;
    expect(meaning + seenIn).toContain(kind[0]!.toUpperCase() + kind.slice(1));
  });

  it('does not shadow an error id with a term that means something else', () => {
    const asId = (name: string) => `OMNIKV_${name.toUpperCase().replaceAll(/[^A-Z0-9]/g, '_')}`;
    const names = entries.flatMap((entry) => entry.names);
    // The entry for this term also describes the error.
    expect(names.filter((name) => isErrorId(asId(name)))).toEqual(['unknown outcome']);
  });

  it('defines every column heading of `status` and `top`', () => {
    const lab: Lab = { nodes: 3, leader: 1 };
    const heads = [
      ...detailTable(labStatus(lab)),
      ...drawCluster(labPicture(lab), '', { hasLinks: true }),
    ]
      .filter((line) => /^ *(?:NODE|FROM)/.test(line))
      .flatMap((line) => line.split(/ +/))
      .filter((head) => /^[A-Z]/.test(head));
    expect(heads.length).toBeGreaterThanOrEqual(14);
    expect(heads.filter((head) => find(head) === undefined)).toEqual([]);
  });

  it('defines every node state and role that `status` prints', () => {
    const lab: Lab = { nodes: 5, leader: 1, paused: [4], down: [5] };
    const rows = drawCluster(labPicture(lab), '').slice(1, 6);
    const cells = rows.map((row) => row.split(/ +/)[2] ?? '');
    expect(cells).toContain('paused');
    expect(cells.filter((cell) => find(cell) === undefined)).toEqual([]);
  });
});
