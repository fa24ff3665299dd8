/** A file with a secret means the same however an editor or a shell on Windows has saved it. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { readFlagText } from '../../../src/cli/operations/read-input.ts';
import { readToken } from '../../../src/cli/operations/read-token.ts';
import { readBackupAccess } from '../../../src/features/backup/archive/backup-access.ts';
import { createKeyFile, readKeyFile } from '../../../src/features/backup/object-store/key-file.ts';
import { suiteDirectory } from '../../support/temporary-directory.ts';

const root = suiteDirectory();

function fileWith(bytes: Buffer): string {
  writeFileSync(join(root, 'secret'), bytes, { mode: 0o600 });
  return join(root, 'secret');
}

const windows = (text: string): string => `\uFEFF${text.replaceAll('\n', '\r\n')}`;

describe.each<[string, (text: string) => Buffer]>([
  ['UTF-8 with a mark', (text) => Buffer.from(windows(text))],
  ['UTF-16', (text) => Buffer.from(windows(text), 'utf16le')],
  ['big-endian UTF-16', (text) => Buffer.from(windows(text), 'utf16le').swap16()],
])('a file in %s', (name, save) => {
  it('gives the same token', async () => {
    expect(await readToken('run', fileWith(save('abc\n')), () => undefined)).toBe('abc\n');
  });

  it('gives the same key for backups', async () => {
    const publicKey = await createKeyFile(join(root, name));
    const key = await readKeyFile(fileWith(save(readFileSync(join(root, name), 'utf8'))));
    expect([...key.identities.byPublicKey.keys()]).toEqual([publicKey]);
  });

  it('gives the same credentials for a bucket', async () => {
    const credentialsFile = fileWith(save('AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=key\n'));
    const { variables } = await readBackupAccess({ location: 's3://bucket', credentialsFile });
    expect(variables).toMatchObject({ AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'key' });
  });
});

it.each(['latin1', 'utf16le'] as const)(
  'a password in unmarked %s is rejected',
  async (encoding) => {
    const reading = readFlagText(fileWith(Buffer.from('Zürich', encoding)), '--password-file');
    await expect(reading).rejects.toThrow(/^the file of --password-file is not UTF-8 text$/);
  },
);
