/** The drill that types the `kubectl` commands of the emergency page, and those of `omnikv why`. */

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { inRoot } from '../build/files.js';
import { BUCKET, startBucket } from './bucket.js';
import { until } from './control-plane.js';
import { Release } from './release.js';

/** The page's examples have this namespace, and the release `jobs`. */
const NAMESPACE = 'shop';
const KEY_FILE = '--key-file=/etc/omnikv/backup.key';

/** The lines of a block that scripts/emergency-guide.js has written. */
function commandsOfPage(name) {
  const page = readFileSync(inRoot('docs/operate/kubernetes-emergency.md'), 'utf8');
  const [, rest] = page.split(`<!-- commands: ${name} -->\n\n\`\`\`text\n`);
  return rest.split('\n```')[0].split('\n');
}

/** Waits until `why` in this pod advises a restore, and returns all its commands. */
function commandsOfWhy(release, ordinal) {
  return until('omnikv why to advise a restore', async () => {
    const { recovery } = await reportOf(release, ordinal, 'why');
    const lines = recovery.flatMap(({ commands = [] }) => commands);
    return lines.some((line) => line.includes('omnikv restore')) && lines;
  });
}

async function typeAll(release, lines) {
  for (const line of lines) await release.type(line);
  await release.untilReady();
}

/** Checks that all three pods are members of one cluster, which has `key`. */
async function checkRestored(release, key) {
  for (const ordinal of [0, 1, 2])
    assert.equal((await release.omnikv(ordinal, 'get', key)).value.value, 'yes');
  assert.equal(await release.memberCount(), 3);
}

/** `status` and `why` print their report also when their exit status says that something is wrong. */
function reportOf(release, ordinal, command) {
  return release.omnikv(ordinal, command).catch(({ stdout }) => JSON.parse(stdout));
}

async function untilArchived(release, url, key) {
  const exported = () => release.pod('backup-0').sandbox.exec('omnikv', 'export', url, KEY_FILE);
  await until(`${key} in the archive`, async () => (await exported()).includes(key));
}

export async function* emergencies(world) {
  const release = await new Release(world, 'jobs', NAMESPACE).prepare();
  await release.install([]);
  await release.omnikv(2, 'put', 'first', 'yes');
  await checkRestored(release, 'first');
  await Promise.all([0, 1].map((ordinal) => release.takeDown(ordinal)));
  for (const line of await commandsOfWhy(release, 2)) await release.type(line);
  release.revive();
  await release.untilReady();
  await checkRestored(release, 'first');
  yield 'the commands of omnikv why restore the cluster from its last pod';

  const bucket = await startBucket(world.plane);
  const url = `s3://${BUCKET}/jobs`;
  await release.createSecret('bucket', bucket.variables);
  const saved = join(world.plane.directory, 'saved');
  mkdirSync(saved, { mode: 0o700 });
  await world.plane.run(process.execPath, [inRoot('bin/run.js'), 'keygen', 'saved/backup.key']);
  await release.createSecret('key', {
    'backup.key': readFileSync(join(saved, 'backup.key'), 'utf8'),
  });
  await release.upgrade([`archive.url=${url}`, 'archive.secret=bucket', 'archive.keySecret=key']);
  const redis = (words) =>
    release.type(
      `kubectl -n shop exec jobs-0 -- sh -c 'REDISCLI_AUTH=$OMNIKV_REDIS_PASSWORD redis-cli --tls --cacert tls/ca.pem ${words}'`,
    );
  assert.equal(await redis('set flushed yes'), 'OK');
  await untilArchived(release, url, 'flushed');
  assert.equal(await redis('flushall'), 'OK');
  await release.type(commandsOfPage('undo in a pod')[0], 'y\n');
  assert.equal(await redis('get flushed'), 'yes');
  yield "the page's undo takes back a flush";

  const finishJobs = await release.startJobs();
  await release.type('kubectl -n shop exec jobs-0 -- tar -c tls | tar -C saved -x');
  const variables = Object.entries(bucket.variables).map(([name, value]) => `${name}='${value}'\n`);
  writeFileSync(join(saved, 'bucket.env'), variables.join(''));
  await release.takeDown(1);
  await release.omnikv(0, 'put', 'second', 'yes');
  await untilArchived(release, url, 'second');
  await release.loseMachines(0, 2);
  await until('the survivor to start', () => release.pod(1).sandbox.exitCode === undefined);
  const printed = await commandsOfWhy(release, 1);
  // The page's paths are relative to the working directory of the pod.
  const relative = printed.map((line) => line.replaceAll(/ --dir \S+|\/var\/lib\/omnikv\//g, ''));
  assert.deepEqual(relative, commandsOfPage('lost majority of pods'));
  await typeAll(release, printed);
  await checkRestored(release, 'second');
  await release.omnikv(0, 'put', 'third', 'yes');
  const { clusterId } = await reportOf(release, 0, 'status');
  await untilArchived(release, `${url}/${clusterId}`, 'third');
  yield "after two lost machines, omnikv why prints the page's commands, which restore a write that only the encrypted archive has, and the archiver follows";

  await release.type(
    'kubectl -n shop exec jobs-0 -- omnikv backup - | gzip > saved/monday.omnikv.gz',
  );
  await release.loseMachines(0, 1, 2);
  await typeAll(release, commandsOfPage('lost cluster of pods'));
  await checkRestored(release, 'third');
  yield "after three lost machines, the page's commands restore a backup file";
  yield `BullMQ has reconnected by itself; since then ${await finishJobs({ afterRestore: true })}`;
  await release.uninstall();
  bucket.stop();
}
