import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { answers, must, omnikv, record } from './commands.mjs';
import { expectJobs, expectKeys, expectUser, withRedis } from './data.mjs';
import { useHosts } from './host.mjs';

const KEY = '--key-file backup.key';
const directory = process.env.OMNIKV_DIR;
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

/** Takes the archive's last flush back, with its newer job, while an archiver continues that archive. */
async function undoFlush() {
  const { index } = must(`entries archive --flushes ${KEY}`).changes.at(-1);
  const words = ['node_modules/omnikv/bin/run.js', ...`backup archive --follow --append-only --keep 3650d ${KEY}`.split(' ')];
  const archiver = spawn(process.execPath, words, { stdio: ['ignore', 'ignore', 'inherit'] });
  const exit = once(archiver, 'exit');
  try {
    const { flushes } = record(`undo archive ${KEY} --timeout 60s`).at(-1);
    assert.deepEqual(flushes.flatMap(({ undoneDatabases }) => undoneDatabases), [3]);
    for (const flags of ['--dry-run', '--yes --save saved.omnikv']) record(`undo archive ${KEY} --before ${index} --keep-jobs ${flags} --timeout 60s`);
  } finally {
    archiver.kill('SIGTERM');
    answers['backup --follow --append-only'] = [`exit ${(await exit)[0]}`];
  }
}

for (const command of ['verify --files', 'config', `entries archive ${KEY}`, `entries archive --check ${KEY}`]) record(command);
record(`export replaced.omnikv ${KEY} --output replaced.ndjson`);

record('start --timeout 60s');
must('wait --for synced --timeout 60s');
await expectKeys(gateway());
await expectUser(gateway());
await expectJobs(gateway(), 3, [2, 1]);
await expectJobs(gateway(), 4, [2]);
await undoFlush();
await expectJobs(gateway(), 4, [2, 1]);
await withRedis(gateway(), async (expect, redis) => {
  await expect('MSET a 1 b 1 c 1', 'OK');
  for (const command of ['DELEX a IFEQ 2', 'DELEX b IFNE 1', 'DELIFEQ c 2']) await expect(command, 0);
  for (const command of ['DELEX a IFEQ 1', 'DELEX b IFNE 2', 'DELIFEQ c 1']) await expect(command, 1);
  const fieldsOf = async (command, pattern) => (answers[command] = (await redis.call(command)).match(pattern));
  await fieldsOf('CLIENT LIST', /[\w-]+(?==)/g);
  // Only a busy node has answered a login with LOADING.
  await fieldsOf('INFO', /^(?!errorstat_LOADING)\w+(?=:)/gm);
});
answers.metrics = outputOf('metrics', '1').match(/(?<=^# TYPE ).*/gm);
for (const command of ['backup --no-archive', 'queues', 'access list', 'upgrade', 'upgrade finish --yes', 'verify']) {
  record(`${command} --timeout 60s`);
}
// `upgrade finish` reaches the highest level of the release under test.
assert.equal(recordOnceHealthy('status').store.level, must('upgrade').highestLevel);
must('crash 3');
for (const command of ['status', 'why']) {
  const findings = omnikv(command).json.findings.filter(({ nodes }) => nodes.includes(3));
  answers[`the findings of ${command}`] = Object.entries(findings[0]).map(([key, value]) => `${key}: ${typeof value}`);
}
record('stop');

process.env.OMNIKV_DIR = `${directory}-restored`;
try {
  record(`restore level-7.backup --keep-users ${KEY} --nodes 1 --redis`);
  must('start --timeout 60s');
  await expectKeys(gateway());
  await expectUser(gateway());
} finally {
  omnikv('destroy --yes');
}
delete process.env.OMNIKV_DIR;
await useHosts();
console.log(JSON.stringify(answers));
