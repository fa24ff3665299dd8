/**
 * Draws each screen for two terminal sizes, and compares it with a reviewed snapshot file.
 *
 * `npx vitest run --project pure test/cli/screens.test.ts -u` rewrites the files. Review the diff.
 */

import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { COMMAND_GROUPS } from '../../src/cli/base/command-groups.ts';
import { drawCluster } from '../../src/cli/views/draw-cluster.ts';
import { drawCommandList, drawFirstSteps } from '../../src/cli/views/draw-help.ts';
import { drawTop } from '../../src/features/monitor/cli/draw-top.ts';
import type { TimedLine } from '../../src/features/monitor/cli/event-lines.ts';
import { renderWhy } from '../../src/features/monitor/cli/render-why.ts';
import { wrapText } from '../../src/cli/terminal/wrap-text.ts';
import { eventsBetween } from '../../src/features/monitor/events/cluster-events.ts';
import { describeEvent } from '../../src/features/monitor/events/describe-events.ts';
import type { ClusterOverview } from '../../src/core/admin/status/cluster-overview.ts';
import { explainStatus } from '../../src/features/monitor/why/explain-cluster.ts';
import { labPicture, labStatus, labSummary, type Lab } from '../support/lab-status.ts';

const SIZES = [
  { columns: 80, rows: 24 },
  { columns: 120, rows: 40 },
] as const;

const paint = (text: string): string => text;
const HUB = ['1-2', '1-3', '1-5', '2-3', '2-5', '3-5'];

/** The cluster states that users most often need explained. */
const STATES: Readonly<Record<string, Lab>> = {
  'all well': { nodes: 3, leader: 1 },
  'five nodes, all well': { nodes: 5, leader: 3 },
  'one of three is down': { nodes: 3, leader: 1, down: [3] },
  'one of three is left': { nodes: 3, leader: 3, isServing: false, down: [1, 2] },
  'quorum-loss, a moment after the cut': { nodes: 5, leader: 1, isServing: false, cut: HUB },
  'quorum-loss, two leaders': { nodes: 5, leader: 4, n: 5, oldLeaders: { 1: 4 }, cut: HUB },
  'quorum-loss, resolved': {
    nodes: 5,
    leader: 4,
    n: 5,
    cut: HUB,
    decided: { 1: 123_456, 2: 123_456, 3: 123_456, 4: 123_456, 5: 123_456 },
  },
  'chained, one relays': { nodes: 3, leader: 2, cut: ['2-3'], relays: { 3: 1 } },
  'nothing runs': { nodes: 3, down: [1, 2, 3] },
  'seven nodes, all kinds of trouble': {
    nodes: 7,
    leader: 1,
    down: [5],
    paused: [6],
    silent: [7],
    cut: ['1-4', '2-4', '3-4', '4-7'],
    faults: { '1-2': { delayMs: 50, dropProbability: 0.05 } },
  },
};

/** The events from a healthy cluster to this state, and an earlier change of leader. */
function eventsBefore(lab: Lab): TimedLine[] {
  const whole = labPicture({ nodes: lab.nodes, leader: 2, n: 3 });
  const first = labPicture({ nodes: lab.nodes, leader: 1 });
  const between = (atMs: number, [before, after]: readonly [ClusterOverview, ClusterOverview]) =>
    eventsBetween(before, after).map((event) => ({ atMs, text: describeEvent(event) }));
  return [
    { atMs: -65_000, text: 'node 1 crashed' },
    ...between(1_200, [whole, first]),
    ...between(7_600, [first, labPicture(lab)]),
  ];
}

const fileOf = (screen: string, name: string, { columns, rows }: (typeof SIZES)[number]) =>
  `./screens/${screen} ${name} ${columns}x${rows}.txt`.replaceAll(/,? /g, '-');

async function summaries(): Promise<ReadonlyMap<string, string>> {
  const names = COMMAND_GROUPS.flatMap((group) => group.commands);
  const found = names.map(async (name) => {
    const base = `../../src/commands/${name.replaceAll(' ', '/')}`;
    const path = existsSync(new URL(`${base}.ts`, import.meta.url))
      ? `${base}.ts`
      : `${base}/index.ts`;
    const module = (await import(path)) as { readonly default: { readonly summary: string } };
    return [name, module.default.summary] as const;
  });
  return new Map(await Promise.all(found));
}

it('omnikv help --all summarises every command in a line', async () => {
  const all = await summaries();
  const lines = drawCommandList(all, { paint });
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(80);
  const rows = lines.map((line) => line.trim().split(/ {2,}/));
  expect(rows.filter((row) => row.length === 2)).toEqual([...all]);
  expect([...all.keys()].slice(0, 6)).toEqual(['init', 'start', 'put', 'get', 'crash', 'recover']);
});

describe.each(SIZES)('on a terminal of $columns × $rows', (size) => {
  const drawing = { ...size, paint };

  it('the default help leaves a row for the prompt, and shows the first steps', async () => {
    const lines = drawFirstSteps(
      drawing,
      'Tutorial: /usr/lib/node_modules/omnikv/docs/start/tutorial.md',
    );
    expect(lines.length).toBeLessThan(size.rows);
    expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(size.columns);
    const shown = lines.flatMap((line) => /^ {2}omnikv (\w+)/.exec(line)?.[1] ?? []);
    expect(shown.slice(0, 6)).toEqual(['init', 'start', 'put', 'crash', 'get', 'recover']);
    await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot(fileOf('omnikv', 'help', size));
  });

  it.each(Object.entries(STATES))('status: %s', async (name, lab) => {
    const lines = drawCluster(labPicture(lab), labSummary(lab), drawing);
    expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(size.columns);
    await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot(fileOf('status', name, size));
  });

  it.each(Object.entries(STATES))('why: %s', async (name, lab) => {
    const why = explainStatus(labStatus(lab));
    const lines = renderWhy(why).flatMap((line) => wrapText(line, size.columns, '    '));
    await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot(fileOf('why', name, size));
  });

  it.each(Object.entries(STATES))('top: %s', async (name, lab) => {
    const samples = [0, 500, 1_000, 1_500].map((atMs, i) => ({ atMs, decidedIdx: i * i * 100 }));
    const view = {
      elapsedMs: 8_100,
      samples,
      writesPerSecond: 600,
      picture: labPicture(lab),
      summary: labSummary(lab),
      events: eventsBefore(lab),
    };
    const lines = drawTop(view, drawing);
    expect(lines.length).toBeLessThan(size.rows);
    expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(size.columns);
    await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot(fileOf('top', name, size));
  });
});
