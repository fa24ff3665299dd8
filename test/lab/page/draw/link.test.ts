/** Every state of a link is drawn differently. */

import { h } from 'preact';
import { describe, expect, it } from 'vitest';

import { describeLink, linkViews } from '../../../../src/lab/page/draw/link-view.ts';
import { LinkDrawing } from '../../../../src/lab/page/draw/link.tsx';
import type { Lab } from '../../../support/lab-status.ts';
import { updateOf } from '../../../support/made-up-updates.ts';
import { markupOf, textOf } from '../../../support/markup.ts';

const THREE: Lab = { nodes: 3, leader: 1 };

function viewOf(lab: Lab) {
  return linkViews(updateOf(lab).picture).find(({ a, b }) => a === 1 && b === 3)!;
}

/** The marks on the link, from node 1 on the left to node 3 on the right. */
function drawn(lab: Lab): readonly string[] {
  const props = { isMarked: false, isSelected: false, isFocused: false };
  const ends = [
    { x: 0, y: 0 },
    { x: 100, y: 0 },
  ] as const;
  const link = h(LinkDrawing, { view: viewOf(lab), ends, middle: { x: 50, y: 0 }, ...props });
  const parts = markupOf(link).matchAll(
    /<line (?:class="(\w+)" )?x1="([\d.]+)" y1="0.0" x2="([\d.]+)"|class="(cross|arrow|chip)"(?: transform="[^"]*(rotate\([\d.]+\)))?/g,
  );
  const shapes = [...parts].map(([, name, from, to, sign, turn]) => {
    return sign === undefined
      ? `${name ?? 'line'} ${Number(from)}-${Number(to)}`
      : [sign, turn].join(' ').trim();
  });
  return [...shapes, ...textOf(link)];
}

describe('a link', () => {
  it.each<[what: string, lab: Lab, drawn: readonly string[], said: string]>([
    ['works: one line', THREE, ['line 0-100'], 'link 1-3, works'],
    [
      'is cut: two stubs, and a cross in the gap',
      { ...THREE, cut: ['1-3'] },
      ['line 0-37', 'line 100-63', 'cross'],
      'link 1-3, cut',
    ],
    [
      'works one way: that half, an arrow head, a stub',
      { ...THREE, cut: ['3>1'] },
      ['half 0-50', 'arrow rotate(0.0)', 'line 100-66'],
      'link 1-3, works only towards node 3',
    ],
    [
      'works the other way',
      { ...THREE, cut: ['1>3'] },
      ['half 100-50', 'arrow rotate(180.0)', 'line 0-34'],
      'link 1-3, works only towards node 1',
    ],
    [
      'is slow: its delay on it',
      { ...THREE, faults: { '1-3': { delayMs: 50 } } },
      ['line 0-100', 'chip', '50 ms'],
      'link 1-3, slow or lossy: 50 ms',
    ],
    [
      'is lossy in one direction',
      { ...THREE, faults: { '1>3': { dropProbability: 0.05 } } },
      ['line 0-100', 'chip', '5 % one way'],
      'link 1-3, slow or lossy: 5 % one way',
    ],
    ['has an end that is down', { ...THREE, down: [3] }, ['line 0-100'], 'link 1-3, no connection'],
    [
      'has lost its connection',
      { ...THREE, lost: ['1-3'] },
      ['line 0-100'],
      'link 1-3, no connection',
    ],
  ])('%s', (_, lab, expected, said) => {
    expect(drawn(lab)).toEqual(expected);
    expect(describeLink(viewOf(lab))).toBe(said);
  });

  it('without a connection is faint, and does not look as if it worked', () => {
    expect(viewOf({ ...THREE, down: [3] }).kind).toBe('off');
    expect(viewOf(THREE).kind).toBe('works');
  });

  it('of a paused node still shows its cut, which applies once the node resumes', () => {
    expect(viewOf({ ...THREE, paused: [3], cut: ['1-3'] }).kind).toBe('cut');
  });
});
