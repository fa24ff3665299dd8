/** The syntax of links and the cuts of each scenario, tested on synthetic clusters. */

import { describe, expect, it } from 'vitest';

import {
  linkKey,
  linksOfSpec,
  linksOfSplit,
  parseGroups,
  parseLinkSpec,
  parseLinkSpecs,
  type DirectedLink,
} from '../../../src/lab/faults/link-spec.ts';
import { OmnikvError } from '../../../src/core/base/errors.ts';
import { parseScenario, planScenario } from '../../../src/lab/faults/scenario-plan.ts';

function keys(links: readonly DirectedLink[]): string {
  return links.map(linkKey).join(' ');
}

function links(text: string, left: readonly number[], right: readonly number[]): string {
  return keys(linksOfSpec(parseLinkSpec(text), left, right));
}

describe('a link', () => {
  it.each([
    ['1-3', '1', '3', 'both'],
    ['1>3', '1', '3', 'leftToRight'],
    ['1<3', '1', '3', 'rightToLeft'],
    ['leader - 2', 'leader', '2', 'both'],
    ['1,2>followers', '1,2', 'followers', 'leftToRight'],
  ])('%s has two sides', (text, left, right, directions) => {
    expect(parseLinkSpec(text)).toEqual({ text, left, right, directions });
  });

  it.each(['', '1', '1-', '-3', '>', '1-2-3', '1->3', '1>2>3', '1=3', ' - '])(
    '%j is rejected with an error that shows the syntax',
    (text) => {
      const parse = () => parseLinkSpec(text);
      expect(parse).toThrow(
        `${JSON.stringify(text)} is not a link: a link has two sides, as in 1-3`,
      );
      expect(parse).toThrow(expect.objectContaining({ code: 'OMNIKV_USAGE', exit: 64 }));
    },
  );

  it('is rejected if only one or two nodes are given, and the error suggests the intended links', () => {
    const adviceFor = (...texts: string[]): readonly string[] => {
      try {
        parseLinkSpecs(texts);
      } catch (error) {
        return error instanceof OmnikvError ? error.suggestions : [];
      }
      return [];
    };
    expect(adviceFor('leader')[0]).toBe('leader-others for all links of leader');
    expect(adviceFor('1')[0]).toBe('1-others for all links of 1');
    expect(adviceFor('1', '4')[0]).toBe('1-4 for the link between them');
  });

  it('is one direction or both', () => {
    expect(links('1-3', [1], [3])).toBe('1>3 3>1');
    expect(links('1>3', [1], [3])).toBe('1>3');
    expect(links('1<3', [1], [3])).toBe('3>1');
  });

  it('between lists expands to each pair once, and never pairs a node with itself', () => {
    expect(links('1,2>3,4', [1, 2], [3, 4])).toBe('1>3 1>4 2>3 2>4');
    expect(links('all-all', [1, 2, 3], [1, 2, 3])).toBe('1>2 1>3 2>1 2>3 3>1 3>2');
    expect(links('leader-all', [2], [1, 2, 3])).toBe('1>2 2>1 2>3 3>2');
  });

  it('is rejected if both sides are the same node, or one side is empty', () => {
    const self = () => links('leader-2', [2], [2]);
    expect(self).toThrow('"leader-2" links node 2 to itself');
    expect(self).toThrow(expect.objectContaining({ code: 'OMNIKV_USAGE' }));
    expect(() => links('1-down', [1], [])).toThrow(/one side currently matches no node/);
  });
});

describe('a split', () => {
  it('cuts between groups and nowhere else', () => {
    expect(parseGroups('1,2/3,4,5')).toEqual(['1,2', '3,4,5']);
    expect(keys(linksOfSplit([[1, 2], [3]]))).toBe('1>3 2>3 3>1 3>2');
    expect(keys(linksOfSplit([[1], [2], [3]]))).toBe('1>2 1>3 2>1 2>3 3>1 3>2');
  });

  it.each(['', '1,2', '1/', '/1', '1//2'])('%j is rejected because it lacks two groups', (text) => {
    expect(() => parseGroups(text)).toThrow(/is not a split: a split has two or more groups/);
  });

  it('refuses a node that is named twice, and groups without nodes', () => {
    expect(() =>
      linksOfSplit([
        [1, 2],
        [2, 3],
      ]),
    ).toThrow('node 2 is in two groups');
    expect(() => linksOfSplit([[1], []])).toThrow(/a group is empty/);
  });
});

/** How many nodes each node reaches, including itself: `1:2` means that node 1 reaches two. */
function reach(cut: readonly DirectedLink[], pids: readonly number[]): Record<number, number> {
  const gone = new Set(cut.map(linkKey));
  return Object.fromEntries(
    pids.map((from) => [from, pids.filter((to) => !gone.has(linkKey({ from, to }))).length]),
  );
}

describe('a scenario', () => {
  const five = { pids: [1, 2, 3, 4, 5], leader: 1 };
  const three = { pids: [1, 2, 3], leader: 2 };

  it('quorum-loss lets only the hub reach a quorum', () => {
    const plan = planScenario('quorum-loss', five);
    expect(plan.roles.map(({ role, pid }) => `${role} ${pid}`)).toEqual(['leader 1', 'hub 2']);
    expect(reach(plan.links, five.pids)).toEqual({ 1: 2, 2: 5, 3: 2, 4: 2, 5: 2 });
    expect(plan.firstLinks).toEqual([]);
  });

  it('quorum-loss of three nodes is the chained cut, and says so', () => {
    const plan = planScenario('quorum-loss', three);
    expect(keys(plan.links)).toBe('2>3 3>2');
    expect(plan.roles[0]?.why).toMatch(/this the chained cut$/);
  });

  it('constrained isolates the leader, and connects the hub to all other nodes', () => {
    const plan = planScenario('constrained', five);
    expect(keys(plan.firstLinks)).toBe('1>2 2>1');
    expect(reach(plan.links, five.pids)).toEqual({ 1: 1, 2: 4, 3: 2, 4: 2, 5: 2 });
    expect(reach(planScenario('constrained', three).links, three.pids)).toEqual({
      1: 2,
      2: 1,
      3: 2,
    });
  });

  it('chained cuts one link of the leader', () => {
    const plan = planScenario('chained', five);
    expect(keys(plan.links)).toBe('1>5 5>1');
    expect(plan.roles.map(({ role, pid }) => `${role} ${pid}`)).toEqual(['leader 1', 'cut-off 5']);
  });

  it.each(['quorum-loss', 'constrained'] as const)(
    '%s lets exactly one node reach a quorum in clusters of more than three',
    (name) => {
      for (let count = 4; count <= 9; count += 1) {
        const pids = Array.from({ length: count }, (_, index) => index + 1);
        const reached = reach(planScenario(name, { pids, leader: count }).links, pids);
        const quorum = Math.floor(count / 2) + 1;
        expect(Object.values(reached).filter((reachable) => reachable >= quorum)).toHaveLength(1);
      }
    },
  );

  it('rejects a cluster of fewer than three nodes, and an unknown name', () => {
    const plan = () => planScenario('chained', { pids: [1, 2], leader: 1 });
    expect(plan).toThrow('a scenario needs 3 nodes or more: this cluster has 2');
    expect(parseScenario('chained')).toBe('chained');
    expect(() => parseScenario('chain')).toThrow(
      expect.objectContaining({ code: 'OMNIKV_USAGE', suggestions: ['omnikv scenario chained'] }),
    );
  });
});
