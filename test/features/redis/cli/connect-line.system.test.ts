/** The printed line for REDIS_URL works in a shell with any password, and never shows it. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { execa } from 'execa';
import { afterAll, expect, it } from 'vitest';

import { howToConnect } from '../../../../src/features/redis/cli/connect-line.ts';
import { tcpEndpoint } from '../../../../src/core/base/endpoint.ts';

const AWKWARD = 'q8/Z+k=@:#?%41 &$HOME`id`*\'"\\é';
const directory = mkdtempSync(join(tmpdir(), "omnikv it's "));
const passwordFile = join(directory, 'password');

afterAll(() => rmSync(directory, { recursive: true }));

it.each([
  ['a plain variable', 'plain-123', undefined],
  ['an awkward variable', AWKWARD, undefined],
  ['a plain file', 'plain-123', '\n'],
  ['a file from Windows', 'plain-123', '\r\n'],
  ['an awkward file', AWKWARD, '\n'],
])('the URL has the password of %s', async (_, password, lineEnd) => {
  writeFileSync(passwordFile, lineEnd === undefined ? 'unused' : password + lineEnd);
  const variable = lineEnd === undefined ? password : '';
  const port = { endpoint: tcpEndpoint('::1', 6379), hasTls: false, passwordFile };
  const line = howToConnect(port, variable);
  expect(line).not.toContain(password);
  const env = { OMNIKV_REDIS_PASSWORD: variable };
  const { stdout } = await execa('sh', ['-c', `${line}\nprintf %s "$REDIS_URL"`], { env });
  expect(stdout).toBe(`redis://default:${encodeURIComponent(password)}@[::1]:6379`);
});
