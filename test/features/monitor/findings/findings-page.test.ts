/** Generates the two lists of findings. Run this file with `-u` to rewrite them. */

import { expect, it } from 'vitest';

import {
  CONDITIONS,
  type Condition,
  type FindingId,
} from '../../../../src/features/monitor/findings/conditions.ts';
import { findingsOf } from '../../../../src/features/monitor/findings/findings.ts';
import { readRoot } from '../../../style/sources.ts';
import { EXAMPLES } from '../../../support/finding-examples.ts';

const HEAD = `# Findings

Each [finding](../../../../docs/reference/metrics.md#findings) of \`omnikv status\` is listed here with an example of its sentence, and with its alerts or the reason why it has none.
`;
const TITLES = { critical: 'Critical', warning: 'Warnings', note: 'Notes' } as const;
const GENERATED = /(?<=<!-- findings -->\n)[^]*?(?=<!-- end -->)/;

const asCode = (names: readonly string[]) => names.map((name) => `\`${name}\``).join(', ');

function idsOf(severity: string): FindingId[] {
  const ids = Object.keys(CONDITIONS) as FindingId[];
  return ids.filter((id) => CONDITIONS[id].severity === severity);
}

function alertsOf(id: FindingId): string {
  const { alerts }: Condition = CONDITIONS[id];
  return 'none' in alerts ? 'None' : asCode(alerts);
}

function exampleOf(id: FindingId): string {
  const { alerts }: Condition = CONDITIONS[id];
  const { sentence } = findingsOf(EXAMPLES[id]).find((finding) => finding.id === id)!;
  const reason = 'none' in alerts ? `. ${alerts.none}` : '';
  return `| \`${id}\` | ${sentence} | ${alertsOf(id)}${reason} |\n`;
}

it('the manual lists every finding with its severity and its alerts', async () => {
  const sections = Object.entries(TITLES).map(([severity, title]) => {
    const ids = idsOf(severity);
    const rows = [...new Set(ids.map(alertsOf))].map(
      (alerts) => `| ${asCode(ids.filter((id) => alertsOf(id) === alerts))} | ${alerts} |\n`,
    );
    return `### ${title}\n\n| Ids | Alerts |\n|---|---|\n${rows.join('')}`;
  });
  const page = readRoot('docs/reference/metrics.md');
  expect(page).toMatch(GENERATED);
  await expect(page.replace(GENERATED, sections.join('\n'))).toMatchFileSnapshot(
    '../../../../docs/reference/metrics.md',
  );
});

it('the page beside the code has an example of every finding', async () => {
  const sections = Object.entries(TITLES).map(([severity, title]) => {
    const rows = idsOf(severity).map(exampleOf);
    return `## ${title}\n\n| Id | Example | Alerts |\n|---|---|---|\n${rows.join('')}`;
  });
  await expect([HEAD, ...sections].join('\n')).toMatchFileSnapshot(
    '../../../../src/features/monitor/findings/README.md',
  );
});
