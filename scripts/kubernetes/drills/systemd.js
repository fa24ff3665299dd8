/** The three units on hosts that have the npm package and no token, and their switch to the .deb. */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

import {
  APPLICATION,
  AS_OWNER,
  commandsIn,
  connectApplication,
  createHosts,
  GATEWAY_RESTART,
  installFromNpm,
  mainPidOf,
  NODE_HOSTS,
  packForNpm,
  readPackage,
  removeHosts,
  startLoad,
  statusOn,
  type,
} from '../hosts.js';
import { lab, linesOfManual, on, until, untilSecured } from '../lab.js';

/** The application's host also has the archiver, and stands in for the admin's machine. */
const HOSTS = [...NODE_HOSTS, APPLICATION];
const SPARE = 'db4';

async function invite(words) {
  return JSON.parse(await on('db1', `${AS_OWNER} omnikv invite ${words} --json`)).invitation;
}

/** The lines of a block that have this prompt, with the invitation in its place. */
function linesFor(prompt, block, invitation) {
  const own = block.filter((line) => line.startsWith(`${prompt}$`));
  return own.map((line) => line.replace(/^\w+\$ +/, '').replace('INVITATION', invitation));
}

async function createCluster() {
  const [init] = linesFor('db1', linesOfManual('members.md', 'db1 --zone fra'));
  const start = 'sudo systemctl enable --now omnikv';
  await type('db1', [`${AS_OWNER} ${init.replace(' --zone fra', '')}`, start]);
  for (const host of ['db2', 'db3']) {
    const lines = linesFor('db2', linesOfManual('emergency.md', 'db2$'), await invite('node'));
    await type(host, lines.join('\n').replace('advertise db2', `advertise ${host}`));
  }
  const forArchiver = linesOfManual('back-up-and-restore.md', 'enable --now omnikv-backup');
  await type(APPLICATION, linesFor('backup', forArchiver, await invite('admin archive')));
}

async function untilWell() {
  await until('the nodes', () => on('db1', `${AS_OWNER} omnikv wait --for synced`));
  await untilSecured(() => statusOn('db1'));
}

async function cutPower(host) {
  await lab('power-off', host);
  await sleep(20_000);
  await lab('power-on', host);
  await until('the unit to start at boot', () => on(host, 'systemctl is-active omnikv'));
  await untilWell();
}

async function switchToDeb(host, input) {
  const unit = host === APPLICATION ? 'omnikv-redis' : 'omnikv';
  const before = await mainPidOf(host, unit);
  const lines = ['cat >omnikv.deb', ...linesOfManual('upgrade.md', 'npm uninstall')];
  const message = await type(host, lines, { input });
  assert.equal(await mainPidOf(host, unit), before);
  await type(host, commandsIn(message));
  const program = await on(host, `readlink /proc/${await mainPidOf(host, unit)}/exe`);
  assert.equal(program, '/usr/lib/omnikv/node/node');
}

async function replaceHost(lost, input) {
  await lab('remove', lost);
  await createHosts([SPARE]);
  const install = [
    'cat >omnikv.deb',
    'sudo apt-get update',
    'sudo apt-get install -y ./omnikv.deb',
  ];
  await type(SPARE, install, { input });
  const block = linesOfManual('emergency.md', 'invite node --replace');
  const [join, start] = linesFor(SPARE, block, await invite(`node --replace ${lost}`));
  const advice = await type(SPARE, join);
  assert(advice.includes(start), advice);
  await type(SPARE, start);
  await untilWell();
}

export async function* systemd() {
  const tarball = await packForNpm();
  await removeHosts();
  await createHosts(HOSTS, '--node');
  for (const host of HOSTS) await installFromNpm(host, tarball);
  await createCluster();
  const jobs = await startLoad(await connectApplication(APPLICATION));
  await untilWell();
  yield 'three nodes, a gateway beside the application and an archiver run as units';

  const deb = readPackage('omnikv_*.deb');
  for (const host of HOSTS) await switchToDeb(host, deb);
  await untilWell();
  yield `each host switches from npm to the .deb ${await jobs.check(GATEWAY_RESTART)}`;

  await until('the leader to move', () => on('db1', `${AS_OWNER} omnikv leader move db1 --json`));
  await jobs.check();
  await cutPower('db1');
  const check = 'omnikv entries /var/lib/omnikv-backup/archive --check --json';
  const { ranges, problems } = JSON.parse(await on(APPLICATION, `${AS_OWNER} ${check}`));
  assert.deepEqual([ranges.length, problems], [1, []]);
  yield `the leader's host loses its power, and its node starts at boot ${await jobs.check({ pauseSeconds: 15 })}`;

  await replaceHost('db2', deb);
  yield `an invited host replaces a lost one ${await jobs.check({ pauseSeconds: 15 })}`;
  await removeHosts();
}
