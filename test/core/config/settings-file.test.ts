/** The files of the gateway and the archiver explain a mistake as a node's file does. */

import { expect, it } from 'vitest';

import {
  readBackupConfig,
  readBackupFlags,
} from '../../../src/features/backup/cluster/backup-config.ts';
import { ClusterLayout } from '../../../src/core/config/cluster-layout.ts';
import { readRedisConfig } from '../../../src/features/redis/cluster/redis-config.ts';
import { replaceFile } from '../../../src/core/base/platform/replace-file.ts';
import { MemoryFileSystem } from '../../support/memory-file-system.ts';

function clusterWith(name: string, text: string) {
  const fileSystem = new MemoryFileSystem();
  for (const path of ['/kv', '/kv/config']) fileSystem.makeDirectory(path);
  replaceFile(fileSystem, `/kv/config/${name}`, text);
  return { fileSystem, layout: new ClusterLayout({ directory: '/kv', fileSystem }) };
}

it('converts the values, and resolves a path from the cluster directory', () => {
  const text =
    'port = 6380\nkey_file = "k"\nnames = ["db1", "[::1]"]\nhttp = "127.0.0.1:80"\ntls = false';
  expect(readRedisConfig(clusterWith('redis.toml', text))).toEqual({
    port: 6380,
    keyFile: '/kv/k',
    names: ['db1', '::1'],
    http: { host: '127.0.0.1', port: 80 },
    tls: false,
  });
});

it.each([
  ['prot = 6380', 'redis.toml:1: unknown key prot; did you mean port? (allowed here: port, '],
  ['\nport = 80', 'redis.toml:2: port is 80; allowed: a whole number from 1024 to 65535'],
  ['port = 6380.0', 'port is 6380.0; allowed: a whole number'],
  ['tls = "true"', 'tls is "true"; allowed: true or false'],
  ['names = ["db1:6379"]', 'names is ["db1:6379"]; allowed: a list of up to 64 host names'],
])('names the line, the value and what is allowed for %j', (text, message) => {
  expect(() => readRedisConfig(clusterWith('redis.toml', text))).toThrow(message);
});

it.each([
  'location = "s3://id:SECRET@bucket"',
  'key_file = "AGE-SECRET-KEY-1"',
  'variables = { AWS_SECRET_ACCESS_KEY = "SECRET" }',
])('does not quote what may be a secret in %s', (text) => {
  expect(() => readBackupConfig(clusterWith('backup.toml', text))).toThrow(
    /^config\/backup\.toml:1: \w+ is invalid; allowed: (?!.*SECRET)/,
  );
});

it('checks a flag by the same rule as its key', () => {
  const flags = { location: ['backup', 'here'], keep: ['backup-keep', '7'] } as const;
  expect(() => readBackupFlags(flags, '/kv')).toThrow('--backup-keep is "7"; allowed: a time from');
});
