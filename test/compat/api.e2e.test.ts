/** Nothing that a release or the recorded API offers has been removed or narrowed. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { withoutAlias } from '../../src/cli/base/alias.js';
import { PACKAGE, releaseFile, RELEASES } from './package-under-test.js';
import { formatReport, reportOf } from './report.js';
import { breaksOf, type Report } from './shape.js';

const { OMNIKV_RECORD, OMNIKV_RELEASE } = process.env;
const RECORDED =
  OMNIKV_RELEASE === undefined
    ? join(import.meta.dirname, 'api.json')
    : releaseFile(OMNIKV_RELEASE, 'api.json');
const current = reportOf(PACKAGE);
if (OMNIKV_RECORD !== undefined) writeFileSync(RECORDED, `${formatReport(current)}\n`);

/** This value has the intersection of both releases' types, which the comparison cannot relate to either. */
const INTERSECTED = /ConditionFailedError(\(\))? actual value: no longer this object$/;

function breaksSince(path: string): string[] {
  const before = JSON.parse(readFileSync(path, 'utf8')) as Report;
  const commands = { ...current.commands };
  for (const name of Object.keys(before.commands)) {
    const words = withoutAlias(name.slice(0, -1).split(' ')).filter(
      (word) => !word.startsWith('-'),
    );
    const command = current.commands[name] ?? current.commands[`${words.join(' ')}?`];
    if (command !== undefined) commands[name] = command;
  }
  return breaksOf(before, { ...current, commands });
}

it('the package offers all of the recorded API', () => {
  expect(breaksSince(RECORDED)).toEqual([]);
});

it.each(RELEASES)('the package offers all of the API of release %s', (release) => {
  const breaks = breaksSince(releaseFile(release, 'api.json'));
  expect(breaks.filter((line) => !INTERSECTED.test(line))).toEqual([]);
});
