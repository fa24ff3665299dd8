import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { useClient } from './client.mjs';
import { answers, must, omnikv, record } from './commands.mjs';
import { useHost } from './host.mjs';
import { recordRedis } from './redis.mjs';
import { openRedis } from './resp.mjs';

const KEY = '--key-file new.key';
const directory = process.env.OMNIKV_DIR;
const gateway = `${directory}/run/redis.sock`;
const outputOf = (...words) => execFileSync(process.execPath, [process.env.OMNIKV_BIN, ...words], { encoding: 'utf8', stdio: 'pipe' });
const recordAll = (...commands) => commands.forEach((command) => record(`${command} --timeout 60s`));
const job = (digit) => JSON.stringify({ class: 'Mail', args: [digit], queue: 'mail', retry: true, jid: String(digit).repeat(24), created_at: 1798761600, enqueued_at: 1798761600 });

/** A busy machine may hold an election at any time, which these commands report. */
function recordOnceHealthy(command) {
  for (;;) {
    const json = record(command).at(-1);
    if (json.ok) return json;
    delete answers[Object.keys(answers).at(-1)];
    must('wait --for synced --timeout 60s');
  }
}

async function undoFlush() {
  const redis = openRedis(gateway);
  const enqueue = async (digit) => {
    await redis.call('SADD queues mail');
    await redis.call(['LPUSH', 'queue:mail', job(digit)]);
  };
  await redis.call('SELECT 4');
  await enqueue(1);
  await redis.call('FLUSHDB');
  await enqueue(2);
  const { index } = record('undo --db 4 --timeout 60s').at(-1).flushes.find(({ databases }) => databases.includes(4));
  const undo = omnikv(`undo --before ${index} --keep-jobs --yes --save saved.omnikv --timeout 60s`);
  answers['undo --before N --keep-jobs --yes'] = [`exit ${undo.status}`, ...Object.keys(undo.json)];
  assert.deepEqual(await redis.call('LRANGE queue:mail 0 -1'), [2, 1].map(job));
  redis.close();
  recordAll('queues', 'usage', 'undo --forget --yes');
}

/** A library keeps its local variables between calls, and a script's number has the fewest digits. */
async function useFunctions() {
  const redis = openRedis(gateway);
  await redis.call(['FUNCTION', 'LOAD', "#!lua name=calls\nlocal count = 0\nredis.register_function('count', function(keys) count = count + 1 redis.call('SET', keys[1], count) return count end)"]);
  const first = await redis.call('FCALL count 1 calls');
  assert.equal(typeof first, 'number');
  // An election between the calls starts the library afresh.
  assert.ok([first + 1, 1].includes(await redis.call('FCALL count 1 calls')));
  await redis.call(['EVAL', "return redis.call('SET', KEYS[1], 19.99)", '1', 'price']);
  assert.equal(await redis.call('GET price'), '19.99');
  await redis.call('SADD only-redis x');
  recordAll('scan only', 'scan only --native-only', 'scan only --db 0');
  redis.close();
}

record('keygen new.key');
record(`init --nodes 3 --redis --backup new-archive --backup-key-file new.key`);
for (const command of ['config', 'config 1', 'status', 'why', 'put', 'explain OMNIKV_NO_QUORUM']) record(command);
recordAll('start');
must('wait --for synced --timeout 60s');

await useClient(directory);
recordAll('put a 1', 'put a 2 --if-absent', 'get a --meta', 'get absent', 'incr a 2', 'cas a 3 4', 'scan a', 'put a 5 --ttl 1h', 'put a 6 --if-value 4', 'put a 6 --if-present --keep-ttl');
recordAll('expire a never', 'decr a 2', 'decr a 9', 'mget a absent', 'del a --if-version 1', 'quota', 'lock list', 'del --prefix w/');
record('batch --timeout 60s', 'put b 1\nget b\n');
assert.equal(execFileSync(process.execPath, 'node_modules/omnikv/bin/run.js lock job --timeout 60s -- echo held'.split(' '), { encoding: 'utf8' }), 'held\n');
record('transaction --timeout 60s', 'check a 4; incr a; put b 6');
record('txn --timeout 60s', 'check a 4; incr a');
writeFileSync('settings.csv', 'key,value\na,7\nc,text\n');
recordAll('import settings.csv --dry-run', 'import settings.csv', 'export --output new.ndjson');
assert.equal(must('get a --timeout 60s').value.value, '7');
recordAll('put a 8', 'import settings.csv --compare', 'import settings.csv --merge');
recordAll('export --output new.ndjson.age', 'export --output plain.rdb --no-encrypt --skip-unsupported', 'backup plain.backup --no-encrypt');
recordAll('put d 1 --only-node 2', 'get d --only-node 3', 'scan a --native-only');

await undoFlush();
await recordRedis(gateway);
await useFunctions();
recordAll('access password late --role writer --prefix late: --db 2', 'access list', 'access revoke late', 'member list', 'verify', 'upgrade', `backup new.backup ${KEY}`);
answers.metrics = outputOf('metrics', '1').match(/(?<=^# TYPE ).*/gm);
for (const command of ['status', 'leader', 'why', 'restart 1 --check']) recordOnceHealthy(command);

must('put archived 1 --timeout 60s');
for (let polls = 0; !outputOf('export', 'new-archive', ...KEY.split(' ')).includes('"archived"'); polls++) {
  assert.ok(polls < 240, 'the archive does not continue');
  await sleep(500);
}
record(`entries new-archive --check ${KEY}`);
record(`rescue new-archive ${KEY} --advertise 127.0.0.1:${process.env.OMNIKV_TEST_PORTS.split(',')[0]} --new-authority --dry-run`);
recordAll('restart redis', 'upgrade finish --yes');
record('redis --forget');
for (const command of ['cut 1-3', 'heal', 'crash 3', 'recover 3 --timeout 60s', 'stop --timeout 60s', 'verify --files', 'entries 1', 'adopt']) record(command);

process.env.OMNIKV_DIR = `${directory}-restored`;
try {
  record(`restore new.backup ${KEY} --nodes 1`);
  must('start --timeout 60s');
  assert.equal(must('get a --timeout 60s').value.value, '7');
  recordAll('import new.backup --key-file new.key --db 4 --compare');
} finally {
  omnikv('destroy --yes');
}
delete process.env.OMNIKV_DIR;
await useHost();
console.log(JSON.stringify(answers));
