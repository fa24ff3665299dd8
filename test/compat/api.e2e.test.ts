/** Nothing that the supported release or the recorded API offers has been removed or narrowed. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { SUPPORTED_COMMIT } from '../support/released-build.ts';
import { IS_OWN_PACKAGE, IS_RECORDING, PACKAGE, releaseFile } from './package-under-test.ts';
import { formatReport, reportOf } from './report.ts';
import { breaksOf, type Report } from './shape.ts';

const RECORDED = join(import.meta.dirname, 'api.json');
const RELEASED = releaseFile(SUPPORTED_COMMIT, 'api.json');
const current = reportOf(PACKAGE);
if (IS_RECORDING) writeFileSync(IS_OWN_PACKAGE ? RECORDED : RELEASED, `${formatReport(current)}\n`);

function breaksSince(path: string): string[] {
  return breaksOf(JSON.parse(readFileSync(path, 'utf8')) as Report, current);
}

it('the package offers all of the recorded API', () => {
  expect(breaksSince(RECORDED)).toEqual([]);
});

it('the package offers all of the API of the supported release', () => {
  expect(breaksSince(RELEASED)).toEqual([]);
});
