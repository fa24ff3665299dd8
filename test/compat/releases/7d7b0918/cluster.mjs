import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { answers, must, omnikv, record } from './commands.mjs';
import { expectFlushedKey, expectKeys, expectSettings, PASSWORD, withRedis } from './data.mjs';
import { recordRedis } from './redis.mjs';

/** The index of the archive's flush, and a time just before it. */
const FLUSH = { index: 122, before: '2026-12-28T11:35:54Z' };
const directory = process.env.OMNIKV_DIR;
const gateway = () => `${process.env.OMNIKV_DIR}/run/redis.sock`;
const outputOf = (...words) => execFileSync(process.execPath, [process.env.OMNIKV_BIN, ...words], { encoding: 'utf8', maxBuffer: Infinity, stdio: 'pipe' });

async function inNewCluster(name, creation, use) {
  process.env.OMNIKV_DIR = `${directory}-${name}`;
  try {
    record(`${creation} --nodes 1`);
    must('init --redis');
    must('start --timeout 60s');
    await use();
  } finally {
    omnikv('destroy --yes');
  }
}

/** A busy machine may hold an election at any time, which these commands report. */
function recordOnceHealthy(command) {
  for (;;) {
    const json = record(command).at(-1);
    if (json.ok) return json;
    delete answers[Object.keys(answers).at(-1)];
    must('wait --for synced --timeout 60s');
  }
}

/** Continues a copy of the recorded archive until it has a new key. */
async function continueArchive() {
  cpSync('archive', 'continued', { recursive: true });
  const words = ['node_modules/omnikv/bin/run.js', 'backup', 'continued', '--follow', '--keep', '3650d'];
  const archiver = spawn(process.execPath, words, { stdio: ['ignore', 'ignore', 'inherit'] });
  const exit = once(archiver, 'exit');
  try {
    must('put continued 1');
    while (!JSON.stringify(omnikv('entries continued --key continued').lines).includes('created')) {
      await sleep(500);
      assert.equal(archiver.exitCode, null);
    }
  } finally {
    archiver.kill('SIGTERM');
    answers['backup --follow'] = [`exit ${(await exit)[0]}`];
  }
}

for (const command of ['verify --files', 'config 1', 'entries archive', 'entries archive --check', 'entries archive --key orders', 'export archive --at 2001-01-01T00:00:00Z --output early.ndjson', 'export level-5.backup.gz --output new.rdb']) {
  record(command);
}
assert.match(outputOf('export', 'archive', '--at', FLUSH.before), /"orders"/);
assert.doesNotMatch(outputOf('export', 'archive'), /"orders"/);

record('start --timeout 60s');
must('wait --for synced --timeout 60s');
await expectKeys(gateway());
await expectSettings(gateway());
await continueArchive();
assert.equal(record('entries continued --check').at(-1).ranges.length, 1);
await recordRedis(gateway());
answers.metrics = outputOf('metrics', '1').match(/(?<=^# TYPE ).*/gm);
writeFileSync('password', PASSWORD, { mode: 0o600 });
for (const command of ['quota --evict volatile-ttl --db 2', 'quota', 'access password late --role writer --password-file password', 'import level-5.rdb.gz --dry-run', 'import level-5.rdb.gz', 'del --prefix shop/', 'backup new.backup', 'verify']) {
  record(`${command} --timeout 60s`);
}
recordOnceHealthy('restart 1 --check');
// Nothing that this release could do needs a higher level, which would prevent a rollback.
assert.equal(recordOnceHealthy('status').store.level, 5);
for (const command of ['restart redis --timeout 60s', 'stop']) record(command);

await inNewCluster('restored', 'restore level-5.backup.gz --keep-users', async () => {
  await expectKeys(gateway());
  await expectSettings(gateway());
  await expectFlushedKey(gateway(), null);
});
await inNewCluster('undone', `restore archive --before ${FLUSH.index} --keep-users`, async () => {
  await expectKeys(gateway());
  await expectSettings(gateway());
  await expectFlushedKey(gateway(), '12');
  for (const file of ['level-5.ndjson.gz', 'level-5.rdb.gz']) {
    await withRedis(gateway(), (expect) => expect('FLUSHALL', 'OK'));
    record(`import ${file} --timeout 60s`);
    await expectKeys(gateway());
  }
});
console.log(JSON.stringify(answers));
