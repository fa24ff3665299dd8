/** A command on an empty host finds the installed unit, so that its advice names systemd. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';

import { installedUnitAudience } from '../../../../src/core/base/platform/supervisor.ts';
import { ROOT } from '../../../style/sources.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

const UNIT = readFileSync(join(ROOT, 'deploy/omnikv.service'), 'utf8');
const COPIED = 'etc/systemd/system/omnikv.service';
const PACKAGED = 'usr/lib/systemd/system/omnikv.service';

function audienceWith(files: Readonly<Record<string, string>>) {
  const root = testDirectory();
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return installedUnitAudience('/var/lib/omnikv', root);
}

it.each([COPIED, PACKAGED])('finds the unit in /%s', (path) => {
  expect(audienceWith({ [path]: UNIT })).toMatchObject({
    supervisor: 'systemd',
    hasMembers: false,
  });
});

it("finds no unit if the admin's copy, which overrides the package's, has another directory", () => {
  const moved = UNIT.replaceAll('/var/lib/omnikv', '/srv/kv');
  expect(audienceWith({ [PACKAGED]: UNIT, [COPIED]: moved })).toBeUndefined();
  expect(audienceWith({})).toBeUndefined();
});

it("expects --members on a host that has the guide's token", () => {
  const guide = readFileSync(join(ROOT, 'docs/operate/deploy.md'), 'utf8');
  const [, token] = /--members \S+ --token-file (\S+)/.exec(guide)!;
  expect(audienceWith({ [PACKAGED]: UNIT, [token!]: '' })).toMatchObject({ hasMembers: true });
});
