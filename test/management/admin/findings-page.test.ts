/** Generates the manual's list of findings. Run this file with `-u` to rewrite the page. */

import { expect, it } from 'vitest';

import {
  CONDITIONS,
  type Condition,
  type FindingId,
} from '../../../src/core/management/admin/findings/conditions.js';
import { findingsOf } from '../../../src/core/management/admin/index.js';
import { EXAMPLES } from '../../support/finding-examples.js';

const HEAD = `# Findings

These are all the [findings](../operate/monitor.md#findings) of \`omnikv status\`, each with the alerts of \`deploy/alerts.yaml\` that cover it.
Decide by a finding's id, because its sentence can change. A later release may add ids.
`;
const TITLES = { critical: 'Critical', warning: 'Warnings', note: 'Notes' } as const;

function rowOf(id: FindingId): string {
  const { alerts }: Condition = CONDITIONS[id];
  const { sentence } = findingsOf(EXAMPLES[id]).find((finding) => finding.id === id)!;
  const names =
    'none' in alerts ? `None. ${alerts.none}` : alerts.map((name) => `\`${name}\``).join(', ');
  return `| \`${id}\` | ${sentence} | ${names} |\n`;
}

it('the manual lists every finding with its severity and its alerts', async () => {
  const sections = Object.entries(TITLES).map(([severity, title]) => {
    const ids = (Object.keys(CONDITIONS) as FindingId[]).filter(
      (id) => CONDITIONS[id].severity === severity,
    );
    return `## ${title}\n\n| Id | Example | Alerts |\n|---|---|---|\n${ids.map(rowOf).join('')}`;
  });
  await expect([HEAD, ...sections].join('\n')).toMatchFileSnapshot(
    '../../../docs/reference/findings.md',
  );
});
