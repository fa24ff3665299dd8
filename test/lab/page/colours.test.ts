/**
 * The page's colours contrast with their background in both themes. WCAG requires 4.5 for text and
 * 3 for lines; the page keeps 5 and 3.5.
 */

import { expect, it } from 'vitest';

import { readRoot } from '../../style/sources.ts';

const PAIRS = [
  ...readRoot('src/lab/page/page.css').matchAll(/--([\w-]+): light-dark\((#\w+), (#\w+)\)/g),
];
const COLOURS = new Map(PAIRS.map(([, name = '', ...themes]) => [name, themes]));

const TEXT: readonly (readonly [ground: string, colours: string])[] = [
  ['surface', 'text muted accent leader ok bad unknown slow'],
  ['ground', 'text muted'],
  ['node', 'text'],
  ['leader-fill', 'text'],
  ['off', 'text muted bad'],
  // The text of a filled button.
  ['accent', 'surface'],
];
const LINES: readonly (readonly [ground: string, colours: string])[] = [
  ['surface', 'link accent leader unknown'],
  ['node', 'accent'],
  ['leader-fill', 'leader'],
  ['off', 'unknown'],
];

/** Relative luminance of `#rrggbb`. */
function luminance(colour: string): number {
  const [red = 0, green = 0, blue = 0] = [1, 3, 5].map((at) => {
    const part = Number.parseInt(colour.slice(at, at + 2), 16) / 255;
    return part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4;
  });
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

function contrast(one: string, other: string): number {
  const [light = 0, dark = 0] = [one, other].map(luminance).sort((a, b) => b - a);
  return (light + 0.05) / (dark + 0.05);
}

const CASES = [
  ...TEXT.map(([ground, colours]) => ({ what: 'text', ground, colours, least: 5 })),
  ...LINES.map(([ground, colours]) => ({ what: 'lines', ground, colours, least: 3.5 })),
];

it.each(CASES)('$what on $ground: $colours', ({ ground, colours, least }) => {
  for (const colour of colours.split(' ')) {
    for (const theme of [0, 1]) {
      const pair = [colour, ground].map((name) => COLOURS.get(name)![theme]!) as [string, string];
      expect(contrast(...pair), `${colour} in theme ${theme}`).toBeGreaterThanOrEqual(least);
    }
  }
});
