/** The deployment guide with its backup, and the loss of the host that writes the archive. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import {
  APPLICATION,
  AS_OWNER,
  createCluster,
  install,
  pack,
  startLoad,
  typeAs,
} from '../hosts.js';
import { lab, linesOfManual, on, until, untilSecured } from '../lab.js';

const NODE_HOSTS = ['db1', 'db2', 'db3'];
const SPARE = 'db4';
const ARCHIVE = `s3://acme-backups/shop-${Date.now()}`;

const withArchive = (line) => line.replace('s3://acme-backups/shop', ARCHIVE);
const statusOn = (host) => on(host, `${AS_OWNER} omnikv status 2>&1 || true`);
const untilWell = (host) =>
  until(
    `"all well" on ${host}`,
    async () => assert.match(await statusOn(host), /all well/) ?? true,
  );

/** The application's host stands in for the admin's machine, and has the package instead of a clone. */
function asAdmin(text) {
  const line = linesOfManual('deploy.md', text).find((each) => each.includes(text));
  const command = line.replace('admin$ ', '').replace('node bin/run.js', 'omnikv');
  return on(APPLICATION, withArchive(command));
}

async function prepareHost(host, tarball) {
  await install(host, tarball);
  for (const name of ['backup.key', 'bucket.env'])
    await on(host, `cat >~/${name}`, {
      input: `${await on(APPLICATION, `cat ~/saved/${name}`)}\n`,
    });
  await on(
    host,
    ['cd', ...linesOfManual('deploy.md', '--backup-key-file').map(withArchive)].join('\n'),
  );
}

async function findWriter() {
  const { archive } = JSON.parse(await on('db1', `${AS_OWNER} omnikv status --json || true`));
  return archive.location.host;
}

async function replaceHost(survivor, tarball) {
  const command = await until('why to advise a replacement', async () => {
    const text = await on(survivor, `${AS_OWNER} omnikv why 2>&1 || true`);
    return /omnikv invite node --replace \w+/.exec(text)?.[0] ?? assert.fail(text);
  });
  await prepareHost(SPARE, tarball);
  const { invitation } = JSON.parse(await on(survivor, `${AS_OWNER} ${command} --json`));
  const lines = linesOfManual('emergency.md', 'invite node --replace');
  await typeAs(SPARE, SPARE, lines, (line) => line.replace('INVITATION', invitation));
  await on(survivor, `${AS_OWNER} omnikv authority replace --save new-tls --yes --timeout 3m`);
}

function restore(keyFile) {
  return on(
    APPLICATION,
    `cd; set -a; . saved/bucket.env; rm -rf restored
    omnikv restore ${ARCHIVE} --key-file ${keyFile} --dir restored >&2
    omnikv start --dir restored >&2
    omnikv get latest --dir restored
    omnikv destroy --dir restored --yes >&2`,
  );
}

export async function* production() {
  const tarball = await pack();
  await lab('remove', SPARE);
  await install(APPLICATION, tarball);
  const input = readFileSync(await lab('bucket'));
  await on(APPLICATION, 'mkdir -m 700 ~/saved && cat >~/saved/bucket.env', { input });
  await asAdmin('keygen');
  for (const host of NODE_HOSTS) await prepareHost(host, tarball);
  const url = await createCluster();
  for (const host of NODE_HOSTS) await untilWell(host);
  const saved = await on('db1', 'sudo tar -C /var/lib/omnikv -c tls | base64');
  await on(APPLICATION, 'base64 -d | tar -C ~/saved -x', { input: saved });
  await asAdmin('--dry-run');
  const jobs = await startLoad(url);
  yield 'the guide leads to three nodes, a Redis URL and a rehearsal with the saved files';

  const lost = await findWriter();
  const survivors = NODE_HOSTS.filter((host) => host !== lost);
  await lab('remove', lost);
  await untilSecured(() => statusOn(survivors[0]));
  yield `the archiver's host is lost, and a standby takes over ${await jobs.check({ pauseSeconds: 15 })}`;

  await replaceHost(survivors[0], tarball);
  for (const host of [...survivors, SPARE]) await untilWell(host);
  yield `the host is replaced, and the authority is rotated ${await jobs.check({ pauseSeconds: 15 })}`;

  const value = `written-${Date.now()}`;
  await on(SPARE, `${AS_OWNER} omnikv put latest ${value}`);
  await untilSecured(() => statusOn(SPARE));
  assert.equal(await restore('saved/backup.key'), value);
  await on(APPLICATION, 'omnikv keygen ~/other.key');
  await assert.rejects(restore('other.key'), /key/);
  yield 'a restore with the saved key has the latest write, and one with another key fails';
  for (const host of [...survivors, SPARE, APPLICATION]) await lab('remove', host);
}
