import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { answers, must, omnikv, record } from './commands.mjs';
import { expectJobs, expectKeys, expectUser, RECORDED_MS, withRedis } from './data.mjs';

const BIN = 'node_modules/omnikv/bin/run.js';
const directory = process.env.OMNIKV_DIR;
const KEY = `--key-file ${directory}/backup.key`;
const gateway = () => `${process.env.OMNIKV_DIR}/run/redis.sock`;
const outputOf = (...words) => execFileSync(process.execPath, [process.env.OMNIKV_BIN, ...words], { encoding: 'utf8', stdio: 'pipe' });

/** A busy machine may hold an election at any time, which these commands report. */
function recordOnceHealthy(command) {
  for (;;) {
    const json = record(command).at(-1);
    if (json.ok) return json;
    delete answers[Object.keys(answers).at(-1)];
    must('wait --for synced --timeout 60s');
  }
}

async function withCluster(path, use) {
  process.env.OMNIKV_DIR = path;
  await use().finally(() => omnikv('destroy --yes'));
}

for (const command of ['verify --files', 'config']) record(command);

// The archiver writes this file when its archive has a disk of its own.
writeFileSync(`${directory}/config/backup.disks`, JSON.stringify({ '/mnt/backup/shop': '/mnt/backup' }));
assert.equal(record('backup /mnt/backup/shop --accept-disk').at(-1).mountPoint, '/mnt/backup');
record('backup /mnt/backup/shop --accept-disk');

// `start` also starts the archiver of config/backup.toml, which continues the release's archive.
record('start --timeout 60s');
must('wait --for synced --timeout 60s');
await expectKeys(gateway());
await expectUser(gateway());
await withRedis(gateway(), async (expect, redis) => {
  await expect(['EVAL', "return server.call('SET', 'later', 'archived')", '0'], 'OK');
  // Only a busy node has answered a login with LOADING.
  answers.INFO = (await redis.call('INFO')).match(/^(?!errorstat_LOADING)\w+(?=:)/gm);
});
for (let polls = 0; !outputOf('export', `${directory}/archive`, ...KEY.split(' ')).includes('"later"'); polls++) {
  assert.ok(polls < 240, 'the archive does not continue');
  await sleep(500);
}
const { ranges, problems } = must(`entries ${directory}/archive --check ${KEY}`);
assert.deepEqual([ranges.length, problems], [1, []]);
// The later answers must not depend on whether this cluster's flush has expired.
must('undo --forget --yes');
for (const command of ['restart backup', 'backup --no-archive', 'access list', 'upgrade', 'upgrade finish --yes', 'verify']) {
  record(`${command} --timeout 60s`);
}
answers.metrics = outputOf('metrics', '1').match(/(?<=^# TYPE ).*/gm);
// `upgrade finish` reaches the highest level of the release under test.
assert.equal(recordOnceHealthy('status').store.level, must('upgrade').highestLevel);
record('stop 3 --force');
record('stop');

await withCluster(`${directory}-restored`, async () => {
  record('restore level-8.backup --keep-users --key-file cluster/backup.key --nodes 1 --redis');
  must('start --timeout 60s');
  await expectKeys(gateway());
  await expectUser(gateway());
});

// A node keeps a flush for a day, so these processes run an hour after the recording.
const preload = `--require ${JSON.stringify(process.env.OMNIKV_TEST_CLOCK)}`;
const shiftMs = RECORDED_MS + 3_600_000 - Date.now();
Object.assign(process.env, { OMNIKV_BIN: BIN, NODE_OPTIONS: preload, OMNIKV_NODE_OPTIONS: preload, OMNIKV_TEST_SHIFT_MS: shiftMs });
await withCluster('flushed', async () => {
  must('start --timeout 60s');
  await expectJobs(gateway(), 3, [2, 1]);
  await expectJobs(gateway(), 4, [2]);
  assert.match(omnikv('undo --db 3 --dry-run').json.error.message, /was undone/);
  // The record has omitted flushes of database 1, and notes that it has omitted none of database 4.
  assert.equal(record('undo --db 4 --dry-run').at(-1).ok, true);
  const { flushes } = record('undo --db 4').at(-1);
  const { index } = flushes.find(({ databases }) => databases.includes(4));
  record(`undo --before ${index} --keep-jobs --yes --save saved.omnikv`);
  await expectJobs(gateway(), 4, [2, 1]);
  for (const command of ['queues', 'undo --forget --yes']) record(`${command} --timeout 60s`);
});
console.log(JSON.stringify(answers));
