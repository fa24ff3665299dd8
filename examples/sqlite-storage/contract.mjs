// Tests SqliteStorage. Run: node --test contract.mjs
import { join } from 'node:path';
import { test } from 'node:test';
import { storageContract } from 'omnikv/testing';

import { SqliteStorage } from './sqlite-storage.mjs';

const tests = storageContract({
  create: (directory) => SqliteStorage.create(join(directory, 'log.db')),
  open: (directory) => SqliteStorage.open(join(directory, 'log.db')),
  crash: (storage) => storage.abandon(),
  makeEntry: (number) => ({ key: `café ${number}`, value: number }),
});
for (const { name, run } of tests) test(name, run);
