import {
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';

import { encodeAddressesFile } from '../../../../src/core/config/addresses-file.ts';
import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { readDirectoryLinks } from '../../../../src/core/base/platform/node/directory-links.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { nodeFileSystem as fileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { deleteKeysIfLast } from '../../../../src/features/hosts/authority/removed-host.ts';
import { toFailure } from '../../../../src/core/node/server/fatal.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

/** A directory with these nodes, of which node 2 learns that it was removed. */
function host(...pids: number[]) {
  const directory = testDirectory();
  const path = (name: string) => join(directory, name);
  const write = (name: string, content: string | Uint8Array) => {
    mkdirSync(dirname(path(name)), { recursive: true });
    writeFileSync(path(name), content);
  };
  for (const pid of pids) write(`config/node${pid}.toml`, '');
  write('tls/ca.key', 'current');
  const keepsKey = () => {
    const links = readDirectoryLinks(directory);
    deleteKeysIfLast(new ClusterLayout({ directory, fileSystem, links }), 2, silentLogger);
    return existsSync(path('tls/ca.key'));
  };
  return { path, write, keepsKey };
}

it('deletes the keys of an open rotation and their copies, but no other key', () => {
  const { path, write, keepsKey } = host(2);
  write(`tls/ca-7-${'a'.repeat(64)}.key`, 'next');
  write('tls/server.key', 'current');
  write('data.old-20270101T000000/config/ca.key', 'of an earlier cluster');
  write('data/old-20270102T000000/config/ca.key', 'current');
  expect(keepsKey()).toBe(false);
  expect(readdirSync(path('tls'))).toEqual(['server.key']);
  expect(readdirSync(path('data.old-20270101T000000/config'))).toEqual(['ca.key']);
  expect(readdirSync(path('data/old-20270102T000000/config'))).toEqual([]);
});

it('keeps the key until every other node of the directory is known to be removed', () => {
  const { write, keepsKey } = host(2, 3, 4, 5);
  const fail = (pid: number, code: 'OMNIKV_IO' | 'OMNIKV_NODE_REMOVED') =>
    write(`run/node${pid}.failure.json`, JSON.stringify(toFailure(new OmnikvError(code, 'why'))));
  // The roster shows that node 3 was removed, and is older than node 5.
  const nodes = [1, 4].map((pid) => ({ pid, address: undefined, standing: 'member' as const }));
  write('data/node2/addresses.json', encodeAddressesFile({ idx: 9, lastPid: 4, nodes }));
  expect(keepsKey()).toBe(true);
  fail(4, 'OMNIKV_NODE_REMOVED');
  fail(5, 'OMNIKV_IO');
  expect(keepsKey()).toBe(true);
  fail(5, 'OMNIKV_NODE_REMOVED');
  expect(keepsKey()).toBe(false);
});

it.each(['tls', 'tls/ca.key'])('deletes nothing behind a link at %s', (name) => {
  const { path, keepsKey } = host(2);
  renameSync(path(name), path('shared'));
  symlinkSync(path('shared'), path(name));
  expect(keepsKey()).toBe(true);
});
