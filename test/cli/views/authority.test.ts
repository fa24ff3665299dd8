import { expect, it } from 'vitest';

import { authorityNotes } from '../../../src/cli/views/render-authority.js';
import { renderAll } from '../../../src/core/base/advice/index.js';
import type { AuthorityStatus } from '../../../src/core/logic/wire/node-status.js';
import type { ClusterStatus } from '../../../src/core/management/admin/index.js';

const DAY_MS = 86_400_000;

/** The later nodes have applied more. */
function notesOf(nowMs: number, ...reports: readonly (AuthorityStatus | undefined)[]): string[] {
  const nodes = reports.map((authority, at) => {
    return { pid: at + 1, status: { isLoading: false, appliedIdx: at, authority } };
  });
  return renderAll(authorityNotes({ nodes } as unknown as ClusterStatus, nowMs));
}

it('warns of a rotation only once it is a week old', () => {
  const open = { formerKeyHolders: [], rotation: { startedAtMs: 0, formerKeyHolders: [] } };
  expect(notesOf(7 * DAY_MS - 1, open)).toEqual([]);
  expect(notesOf(7 * DAY_MS, open)).toEqual([expect.stringContaining('began 7 days ago')]);
});

it('names the former holders of a key as the most recent node knows them', () => {
  const held = { formerKeyHolders: [2] };
  expect(notesOf(0, undefined, held)).toEqual([expect.stringMatching(/^former node 2 .* rotate/)]);
  expect(notesOf(0, held, undefined)).toEqual([]);
  const rotation = { startedAtMs: 0, formerKeyHolders: [3] };
  expect(notesOf(0, { ...held, rotation })).toEqual([expect.stringMatching(/node 3 .* again$/)]);
});
