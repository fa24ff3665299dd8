/** A source below feature level 7 has no record of an authority that a restore has kept, so a rescue refuses it (N45). */

import { cpSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { advised, paste } from '../../support/rescue-hosts.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

const OLD_HOST = fileURLToPath(
  new URL('../../compat/releases/da5c3d9a/hosts/db1', import.meta.url),
);

function newDirectory(): TempCluster {
  const directory = new TempCluster('c');
  onTestFinished(() => directory.dispose());
  return directory;
}

it('the advised restore works as printed, and keeps the clients', async () => {
  const [safe, lost, app] = [newDirectory(), newDirectory(), newDirectory()];
  const address = `127.0.0.181:${(await freePorts(1))[0]}`;
  const [old, key, backup] = [safe.path('old'), safe.path('key'), safe.path('backup.age')];
  cpSync(OLD_HOST, old, { recursive: true });
  const saved = ['--keep-authority', `${old}/tls`];
  await lost.ok('restore', '--from', `${old}/data`, '--nodes', '1', '--listen', address, ...saved);
  await lost.ok('start');
  await app.ok('join', String((await lost.json('invite', 'writer', 'app')).invitation));
  await app.ok('put', 'order', 'backed up');
  await safe.ok('keygen', key);
  await lost.ok('backup', backup, '--key-file', key);
  await app.ok('put', 'order', 'latest');
  await lost.ok('stop');

  const sources = {
    'backed up': `${backup} --key-file ${key}`,
    latest: `--from ${lost.path('data')}`,
  };
  for (const [value, source] of Object.entries(sources)) {
    const [next, client] = [newDirectory(), newDirectory()];
    const line = `omnikv rescue ${source} ${saved.join(' ')} --advertise ${address} --listen ${address} --yes`;
    await paste(next, advised(await paste(next, line, 78), ' restore '));
    await next.ok('start');
    cpSync(app.directory, client.directory, { recursive: true });
    await client.ok('authority', 'renew');
    expect(await client.ok('get', 'order')).toBe(value);
    await next.ok('stop');
  }
}, 300_000);
