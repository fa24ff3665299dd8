import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { answers, must, omnikv, record } from './commands.mjs';
import { expectFlushedKey, expectKeys, expectUser, withRedis } from './data.mjs';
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

/** Takes the archive's flush back while an archiver continues that archive. */
async function undoFlush() {
  const words = ['node_modules/omnikv/bin/run.js', ...`backup archive --follow --append-only --keep 3650d ${KEY}`.split(' ')];
  const archiver = spawn(process.execPath, words, { stdio: ['ignore', 'ignore', 'inherit'] });
  const exit = once(archiver, 'exit');
  try {
    for (const flags of ['', ' --before 35 --dry-run', ' --before 35 --yes --save replaced.omnikv']) record(`undo archive ${KEY}${flags} --timeout 60s`);
  } finally {
    archiver.kill('SIGTERM');
    answers['backup --follow --append-only'] = [`exit ${(await exit)[0]}`];
  }
}

for (const command of ['verify --files', 'config', `entries archive ${KEY}`, `entries archive --check ${KEY}`]) record(command);
assert.match(JSON.stringify(record(`entries archive --flushes ${KEY}`)), /"ops"/);

record('start --timeout 60s');
must('wait --for synced --timeout 60s');
await expectKeys(gateway());
await expectUser(gateway());
await expectFlushedKey(gateway(), null);
await undoFlush();
await expectFlushedKey(gateway(), '12');
await withRedis(gateway(), async (_expect, redis) => {
  const fieldsOf = async (command, pattern) => (answers[command] = (await redis.call(command)).match(pattern));
  await fieldsOf('CLIENT LIST', /[\w-]+(?==)/g);
  // Only a busy node has answered a login with LOADING.
  await fieldsOf('INFO', /^(?!errorstat_LOADING)\w+(?=:)/gm);
});
answers.metrics = outputOf('metrics', '1').match(/(?<=^# TYPE ).*/gm);
for (const command of ['backup --no-archive', 'queues', 'queues shop: --db 0 --top 1', 'access list', 'access password both --role reader --prefix a: --prefix b:', 'upgrade', 'upgrade finish --yes', 'verify']) {
  record(`${command} --timeout 60s`);
}
// `upgrade finish` reaches the highest level of the release under test.
assert.equal(recordOnceHealthy('status').store.level, must('upgrade').highestLevel);
record('member abandon 2,3 --yes');
for (const command of ['crash zone:c', 'recover --timeout 60s', 'stop']) record(command);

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
