/** Generates the manual's list of findings. Run this file with `-u` to rewrite it. */

import { expect, it } from 'vitest';

import {
  CONDITIONS,
  type Condition,
  type FindingId,
} from '../../../../src/features/monitor/findings/conditions.ts';
import { findingsOf } from '../../../../src/features/monitor/findings/findings.ts';
import { readRoot } from '../../../style/sources.ts';
import { EXAMPLES } from '../../../support/finding-examples.ts';

const TITLES = { critical: 'Critical', warning: 'Warnings', note: 'Notes' } as const;
const GENERATED = /(?<=<!-- findings -->\n)[^]*?(?=<!-- end -->)/;

function rowOf(id: FindingId): string {
  const { alerts }: Condition = CONDITIONS[id];
  const { sentence } = findingsOf(EXAMPLES[id]).find((finding) => finding.id === id)!;
  const names = 'none' in alerts ? 'None' : alerts.map((name) => `\`${name}\``).join(', ');
  return `| \`${id}\` | ${sentence} | ${names} |\n`;
}

it('the manual lists every finding with its severity, an example and its alerts', async () => {
  const ids = Object.keys(CONDITIONS) as FindingId[];
  const sections = Object.entries(TITLES).map(([severity, title]) => {
    const rows = ids.filter((id) => CONDITIONS[id].severity === severity).map(rowOf);
    return `### ${title}\n\n| Id | Example | Alerts |\n|---|---|---|\n${rows.join('')}`;
  });
  const page = readRoot('docs/reference/metrics.md');
  expect(page).toMatch(GENERATED);
  await expect(page.replace(GENERATED, sections.join('\n'))).toMatchFileSnapshot(
    '../../../../docs/reference/metrics.md',
  );
});
