import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { answers, must, omnikv, record } from './commands.mjs';
import { expectFlushedKey, expectKeys, expectUsers, withRedis } from './data.mjs';
import { useHosts } from './host.mjs';
import { recordRedis } from './redis.mjs';

/** The index of the archive's flush, and a time just before it. */
const FLUSH = { index: 99, before: '2026-12-29T13:03:32Z' };
const KEY = '--key-file backup.key';
const directory = process.env.OMNIKV_DIR;
const gateway = () => `${process.env.OMNIKV_DIR}/run/redis.sock`;
const outputOf = (...words) => execFileSync(process.execPath, [process.env.OMNIKV_BIN, ...words], { encoding: 'utf8', maxBuffer: Infinity, stdio: 'pipe' });

async function inNewCluster(name, creation, use) {
  process.env.OMNIKV_DIR = `${directory}-${name}`;
  try {
    record(`${creation} --nodes 1 --redis`);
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
  const words = ['node_modules/omnikv/bin/run.js', ...`backup continued --follow --keep 3650d --max-size 1GiB ${KEY}`.split(' ')];
  const archiver = spawn(process.execPath, words, { stdio: ['ignore', 'ignore', 'inherit'] });
  const exit = once(archiver, 'exit');
  try {
    must('put continued 1');
    while (!JSON.stringify(omnikv(`entries continued --key continued ${KEY}`).lines).includes('created')) {
      await sleep(500);
      assert.equal(archiver.exitCode, null);
    }
  } finally {
    archiver.kill('SIGTERM');
    answers['backup --follow'] = [`exit ${(await exit)[0]}`];
  }
}

for (const command of ['verify --files', 'config', 'keygen other.key', 'entries archive', 'entries archive --key-file other.key', `entries archive ${KEY}`, `entries archive --check ${KEY}`]) {
  record(command);
}
assert.match(JSON.stringify(record(`entries archive --flushes ${KEY}`)), new RegExp(`:${FLUSH.index}\\b`));
assert.match(outputOf('export', 'archive', '--at', FLUSH.before, ...KEY.split(' ')), /"orders"/);
assert.doesNotMatch(outputOf('export', 'archive', ...KEY.split(' ')), /"orders"/);

record('start --timeout 60s');
must('wait --for synced --timeout 60s');
await expectKeys(gateway());
await expectUsers(gateway());
await continueArchive();
assert.equal(record(`entries continued --check ${KEY}`).at(-1).ranges.length, 1);
await recordRedis(gateway());
answers.metrics = outputOf('metrics', '1').match(/(?<=^# TYPE ).*/gm);
const undo = `import archive --before ${FLUSH.index} --replace --db 4 ${KEY}`;
for (const command of [undo, `${undo} --dry-run`, `${undo} --yes --save replaced.omnikv`, 'replaced']) record(`${command} --timeout 60s`);
await expectFlushedKey(gateway(), '12');
for (const command of ['usage', 'get a:hash --db 0 --meta', 'scan a: --db 15', 'import level-6.rdb.gz --keep-existing', 'access list', 'access revoke shop --password old', 'access password shop --second', 'access password jobs --role writer --no-flush', `backup new.backup ${KEY}`, 'backup --no-archive', 'verify']) {
  record(`${command} --timeout 60s`);
}
recordOnceHealthy('restart 1 --check');
record('restart redis --timeout 60s');
// Nothing that this release could do raises the level, which would prevent a rollback.
assert.equal(recordOnceHealthy('status').store.level, 6);
record('stop');

await inNewCluster('restored', `restore level-6.backup --keep-users ${KEY}`, async () => {
  await expectKeys(gateway());
  await expectUsers(gateway());
  await expectFlushedKey(gateway(), null);
});
await inNewCluster('undone', `restore archive --before ${FLUSH.index} --keep-users ${KEY}`, async () => {
  await expectKeys(gateway());
  await expectUsers(gateway());
  await expectFlushedKey(gateway(), '12');
  for (const file of ['level-6.ndjson.gz', 'level-6.rdb.gz']) {
    await withRedis(gateway(), async (expect) => {
      for (const command of ['FLUSHALL', 'FUNCTION FLUSH']) await expect(command, 'OK');
    });
    record(`import ${file} --timeout 60s`);
    await expectKeys(gateway());
  }
});
delete process.env.OMNIKV_DIR;
await useHosts();
console.log(JSON.stringify(answers));
