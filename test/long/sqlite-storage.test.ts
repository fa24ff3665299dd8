/** examples/sqlite-storage passes the storage contract, and fails it with each usual mistake. */

import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execaNode } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { ROOT } from '../style/sources.ts';

type Edit = readonly [find: string, replace: string];

function copyExample(edits: readonly Edit[] = []): string {
  const project = fs.mkdtempSync(join(tmpdir(), 'omnikv-test-'));
  onTestFinished(() => fs.rmSync(project, { recursive: true }));
  fs.cpSync(join(ROOT, 'examples/sqlite-storage'), project, { recursive: true });
  fs.mkdirSync(join(project, 'node_modules'));
  fs.symlinkSync(ROOT, join(project, 'node_modules/omnikv'));
  const file = join(project, 'sqlite-storage.mjs');
  for (const [find, replace] of edits) {
    const parts = fs.readFileSync(file, 'utf8').split(find);
    expect(parts, find).toHaveLength(2);
    fs.writeFileSync(file, parts.join(replace));
  }
  return project;
}

function run(cwd: string, program: string, ...words: string[]) {
  const nodeOptions = ['--test-reporter=tap'];
  return execaNode(program, words, { cwd, nodeOptions, reject: false, all: true });
}

const NO_DELETE: Edit = ["this.#sql('DELETE FROM log WHERE idx >= ?').run(fromIdx);", ''];
const UPSERT: Edit = ['INSERT INTO log', 'INSERT OR REPLACE INTO log'];
const LAST_ROW = "this.#sql('SELECT coalesce(max(idx) + 1, 0) AS n FROM log').get().n";
const atOpening = (line: string): Edit => ['.get().json);', `.get().json); ${line};`];
const LENGTH_FROM_ROWS = atOpening(`this.#state.acceptedIdx = ${LAST_ROW}`);

/** Each mistake has the start of the name of a test that must fail. */
const MISTAKES: readonly (readonly [mistake: string, test: string, ...edits: Edit[]])[] = [
  [
    'INSERT OR IGNORE',
    'an append replaces',
    NO_DELETE,
    ['INSERT INTO log', 'INSERT OR IGNORE INTO log'],
  ],
  ['an inclusive range', 'entries() includes', ['AND idx < ?', 'AND idx <= ?']],
  ['a tail that is not deleted', 'an append deletes', NO_DELETE, UPSERT, LENGTH_FROM_ROWS],
  [
    'a log that cannot be cut at its start',
    'an append deletes',
    ['.run(fromIdx);', '.run(fromIdx || 1);'],
  ],
  [
    'indices in the order of text',
    'entries() returns a long',
    ['ORDER BY idx', 'ORDER BY CAST(idx AS TEXT)'],
  ],
  [
    'a single page of rows',
    'entries() returns a long',
    ['ORDER BY idx', 'ORDER BY idx LIMIT 1000'],
  ],
  ['a forgotten compactedIdx', 'a snapshot removes', atOpening('this.#state.compactedIdx = 0')],
  ['an empty log that starts at 0 again', 'the log continues', LENGTH_FROM_ROWS],
  [
    'one compacted entry too many',
    'a snapshot removes',
    ['log WHERE idx < ?', 'log WHERE idx <= ?'],
  ],
  [
    'a forgotten configuration',
    'the latest configuration',
    atOpening('delete this.#state.configuration'),
  ],
  [
    'a position that is durable too early',
    'a crash loses',
    ['++this.#position', 'this.durablePosition = ++this.#position'],
  ],
  [
    'a commit inside a batch',
    'a crash loses',
    ['.run(fromIdx);', ".run(fromIdx); this.#db.exec('COMMIT; BEGIN');"],
  ],
  [
    'loading the newest snapshot',
    'loadSnapshot()',
    ['bytes FROM snapshots WHERE idx = ?', 'bytes FROM snapshots WHERE idx >= ? ORDER BY idx DESC'],
  ],
  ['a snapshot that is not replaced', 'loadSnapshot()', ['OR REPLACE', 'OR IGNORE']],
  ['a name that is not kept', 'holdToClusterName()', ['TABLE IF NOT', 'TEMP TABLE IF NOT']],
  [
    'a name that ignores case',
    'holdToClusterName()',
    ['name !== clusterName', 'name.toLowerCase() !== clusterName.toLowerCase()'],
  ],
  ['an identity that is not committed', 'setLogId()', ["      this.#db.exec('COMMIT');\n", '']],
  ['a signed digest', 'saveSnapshot()', ['crc32(bytes)', 'crc32(bytes) | (1 << 31)']],
];

it('the SQLite storage passes the contract', async () => {
  const { all, exitCode } = await run(copyExample(), 'contract.mjs');
  expect(exitCode, all).toBe(0);
  expect(all).toMatch(/^ok \d+ - a crash loses/m);
});

it.for(MISTAKES)('the contract catches %s', async ([, test, ...edits]) => {
  const { all } = await run(copyExample(edits), 'contract.mjs');
  expect(all).toMatch(/^ok \d+ - a new storage/m);
  expect(all.replaceAll(/^not ok \d+ - /gm, 'FAILED ')).toContain(`FAILED ${test}`);
});

const CLUSTER = `
import assert from 'node:assert';
import { writeSync } from 'node:fs';
import { OmniPaxosConfig } from 'omnikv';
import { SqliteStorage } from './sqlite-storage.mjs';

const how = process.argv[2];
const pids = [1, 2, 3];
const storages = pids.map((pid) => SqliteStorage[how](pid + '.db'));
assert.throws(() => SqliteStorage.open('1.db'), /locked/);
const sums = [0, 0, 0];
const servers = pids.map((pid, at) =>
  new OmniPaxosConfig({ configurationId: 1, pid, peers: pids.toSpliced(at, 1) }).build(storages[at], {
    clusterName: 'sums',
    snapshots: {
      save: () => Buffer.from(String(sums[at])),
      restore: (bytes) => void (sums[at] = Number(Buffer.from(bytes))),
      everyEntries: 10,
    },
  }));
const running = [...servers];
for (let tick = 0; tick < 1000; tick++) {
  // The third server leaves the first run after the founding, and misses all its entries.
  if (how === 'create' && tick === 250) running.pop();
  if (tick >= 500 && tick < 555) servers[0].append(1);
  for (const [at, server] of running.entries()) {
    server.tick();
    server.durable(await storages[at].flush());
    for (const message of server.takeOutgoingMessages()) running[message.to - 1]?.handleIncoming(message);
    for (const item of server.takeDecided()) if (item.kind === 'entry') sums[at] += item.entry;
  }
}
assert(running.every((server) => server.getCompactedIdx() > 0));
writeSync(1, sums.join(' '));
process.kill(process.pid, 'SIGKILL');
`;

it('three servers on SQLite survive a kill, and one catches up from a snapshot', async () => {
  const project = copyExample();
  fs.writeFileSync(join(project, 'cluster.mjs'), CLUSTER);
  const first = await run(project, 'cluster.mjs', 'create');
  expect(first.stdout, first.stderr).toBe('55 55 0');
  const { stdout, stderr } = await run(project, 'cluster.mjs', 'open');
  expect(stdout, stderr).toBe('110 110 110');
});
