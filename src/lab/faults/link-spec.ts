/**
 * The syntax for links. `1-3` is both directions between two nodes, and `1>3` only the direction
 * from 1 to 3. A side may be a selector, as in `leader>followers` or `zone:fra-others`.
 * The split `1,2/3` is all links between the groups that `/` separates.
 *
 * This module is pure. resolve-links.ts resolves selectors such as `leader` to nodes.
 */

import { omnikv } from '../../core/base/advice/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { ZONE_PREFIX } from '../../core/admin/nodes/selectors.ts';

/** One direction of a link: the messages that `from` sends to `to`. */
export interface DirectedLink {
  readonly from: number;
  readonly to: number;
}

export interface LinkSpec {
  /** The text that the user typed. */
  readonly text: string;
  /** Each side is a node selector or a comma-separated list of them. */
  readonly left: string;
  readonly right: string;
  readonly directions: 'both' | 'leftToRight' | 'rightToLeft';
}

const SPEC = /^([^<>-]*)([<>-])([^<>-]*)$/;
/**
 * The name of a zone may contain dashes. After one, a dash separates the sides only if another zone
 * or a word follows, as in `zone:eu-west-1a-others`.
 */
const SPECS_WITH_ZONES = [
  /^([^<>]*)([<>])([^<>]*)$/,
  /^([^<>]*)(-)(others|leader|followers|all)$/,
  /^([^<>]*?)(-)(zone:[^<>]*)$/,
  /^([^<>:-]*)(-)([^<>]*)$/,
];
const DIRECTIONS = { '-': 'both', '>': 'leftToRight', '<': 'rightToLeft' } as const;
/**
 * The hints for a malformed link. A bare node is rejected rather than taken to mean all its links,
 * because a shell turns an unquoted `leader>2` into `leader` and a redirection to the file `2`.
 */
const ADVICE = [
  "1-3 for both directions of a link, '1>3' in quotes for one",
  '2-others for all links of node 2',
];
const MAX_SHOWN = 60;

/** Throws `OMNIKV_USAGE`. */
export function parseLinkSpecs(texts: readonly string[]): readonly LinkSpec[] {
  const areTwoNodes = texts.length === 2 && texts.every((text) => /^\w+$/.test(text));
  if (!areTwoNodes) return texts.map(parseLinkSpec);
  const link = texts.join('-');
  throw new OmnikvError('OMNIKV_USAGE', `${texts.join(' and ')} are nodes, not links`, {
    suggestions: [
      `${link} for the link between them`,
      `${texts.join(',')}-others for all their links to other nodes`,
    ],
  });
}

/** Throws `OMNIKV_USAGE`. */
export function parseLinkSpec(text: string): LinkSpec {
  if (text === 'all') return { text, left: text, right: text, directions: 'both' };
  const patterns = text.includes(ZONE_PREFIX) ? SPECS_WITH_ZONES : [SPEC];
  const match = patterns.map((pattern) => pattern.exec(text)).find((found) => found !== null);
  const [, left = '', operator = '', right = ''] = match ?? [];
  if (left.trim() === '' || right.trim() === '') {
    const message = `${shown(text)} is not a link: a link has two sides, as in 1-3`;
    const isNode = /^(?:[\w,]+|zone:[\w.-]+)$/.test(text);
    throw new OmnikvError('OMNIKV_USAGE', message, {
      suggestions: isNode
        ? [`${text}-others for all links of ${text}`, ...ADVICE.slice(0, 1)]
        : ADVICE,
    });
  }
  const directions = DIRECTIONS[operator as keyof typeof DIRECTIONS];
  return { text, left: left.trim(), right: right.trim(), directions };
}

/**
 * Pairs every node on the left with every other node on the right. Throws `OMNIKV_USAGE` if that
 * yields no link.
 */
export function linksOfSpec(
  spec: LinkSpec,
  left: readonly number[],
  right: readonly number[],
): readonly DirectedLink[] {
  const pairs = left.flatMap((a) => right.map((b) => [a, b] as const)).filter(([a, b]) => a !== b);
  if (pairs.length === 0) throw noLink(spec, left, right);
  const forward = pairs.map(([from, to]) => ({ from, to }));
  const backward = pairs.map(([to, from]) => ({ from, to }));
  const links = { both: [...forward, ...backward], leftToRight: forward, rightToLeft: backward };
  return uniqueLinks(links[spec.directions]);
}

function noLink(
  { text }: LinkSpec,
  left: readonly number[],
  right: readonly number[],
): OmnikvError {
  const isEmpty = left.length === 0 || right.length === 0;
  const why = isEmpty
    ? 'names no link: one side currently matches no node'
    : `links node ${left[0]} to itself`;
  return new OmnikvError('OMNIKV_USAGE', `${shown(text)} ${why}`, {
    suggestions: ['name two different nodes, as in 1-3', omnikv`status`],
  });
}

/** Sorts the links and removes duplicates. */
export function uniqueLinks(links: readonly DirectedLink[]): readonly DirectedLink[] {
  const found = new Map(links.map(({ from, to }) => [linkKey({ from, to }), { from, to }]));
  return [...found.values()].sort((a, b) => a.from - b.from || a.to - b.to);
}

export function linkKey({ from, to }: DirectedLink): string {
  return `${from}>${to}`;
}

/**
 * Splits `1,2/3,4,5` into the selectors of each group. Throws `OMNIKV_USAGE` if there are fewer
 * than two groups, or if one is empty.
 */
export function parseGroups(text: string): readonly string[] {
  const groups = text.split('/').map((group) => group.trim());
  if (groups.length >= 2 && groups.every((group) => group !== '')) return groups;
  const message = `${shown(text)} is not a split: a split has two or more groups, separated by /`;
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [omnikv`cut 1,2/3`, omnikv`cut 2-others`],
  });
}

/**
 * Returns all directed links between different groups. Throws `OMNIKV_USAGE` if a node is in two
 * groups or no link results.
 */
export function linksOfSplit(groups: readonly (readonly number[])[]): readonly DirectedLink[] {
  const seen = new Set<number>();
  for (const pid of groups.flat()) {
    if (seen.has(pid)) {
      const message = `node ${pid} is in two groups; the groups of a split must not overlap`;
      throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: [omnikv`cut 1,2/3`] });
    }
    seen.add(pid);
  }
  const links = groups.flatMap((group) =>
    group.flatMap((from) =>
      groups
        .filter((other) => other !== group)
        .flatMap((other) => other.map((to) => ({ from, to }))),
    ),
  );
  if (links.length > 0) return uniqueLinks(links);
  throw new OmnikvError('OMNIKV_USAGE', 'the split cuts no link: a group is empty at this moment', {
    suggestions: [omnikv`status`],
  });
}

function shown(text: string): string {
  return JSON.stringify(text.length > MAX_SHOWN ? `${text.slice(0, MAX_SHOWN)}…` : text);
}
