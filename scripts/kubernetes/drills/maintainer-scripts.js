/** What apt does to one host with the .deb, in the situations in which other packages have done harm. */

import assert from 'node:assert/strict';

import {
  AS_OWNER,
  buildNextDeb,
  commandsIn,
  createHosts,
  installFromNpm,
  mainPidOf,
  packForNpm,
  readPackage,
  removeHosts,
  type,
} from '../hosts.js';
import { on } from '../lab.js';

const HOST = 'db1';
const INSTALL = 'sudo apt-get install -y ./omnikv.deb';
const PURGE = 'sudo apt-get purge -y omnikv';
const OWN_PATHS = '/var/lib/omnikv* /etc/omnikv /etc/default/omnikv';
const TIMEOUT = '--timeout 2m';

const run = (...lines) => type(HOST, lines);
const readValue = () => on(HOST, `${AS_OWNER} omnikv get key ${TIMEOUT}`);

async function createHost(...flags) {
  await createHosts([HOST], ...flags);
  const input = readPackage('omnikv_*.deb');
  await type(HOST, ['cat >omnikv.deb', 'sudo apt-get update'], { input });
}

function startNode() {
  return run(
    `${AS_OWNER} omnikv init --nodes 1`,
    "echo 'RUN_FLAGS=--http 127.0.0.1:16680' | sudo tee /etc/default/omnikv",
    'sudo systemctl enable --now omnikv',
    `${AS_OWNER} omnikv put key 5 ${TIMEOUT}`,
  );
}

/** A container has an empty /run, or one with systemd's folder but no systemd behind it. */
async function installWithoutSystemd(setUp) {
  const steps = `mount -t tmpfs tmpfs /run; ${setUp}; ${INSTALL}; omnikv --version; ${PURGE}`;
  await run(`sudo unshare --mount sh -ec '${steps.replaceAll('sudo ', '')}'`);
}

async function* onNewHost() {
  await createHost();
  await run('sudo groupadd --system omnikv', 'sudo mkdir -p /var/lib/omnikv/lost+found');
  await installWithoutSystemd('true');
  await installWithoutSystemd('mkdir -p /run/systemd/system');
  assert.equal(await on(HOST, `find ${OWN_PATHS} -type f -size +0`), '');
  assert.equal(await on(HOST, 'stat -c %U:%G:%a /var/lib/omnikv'), 'omnikv:omnikv:700');
  yield 'without systemd, with an existing group and a new volume, the package installs and creates no secret';

  await run(INSTALL);
  assert.equal(await on(HOST, 'systemctl is-enabled omnikv || true'), 'disabled');
  await startNode();
  await run('sudo chmod 750 /var/lib/omnikv-redis', 'sudo usermod --shell /bin/bash omnikv');
  const state = `stat -c '%n %U %a' ${OWN_PATHS}; cat /etc/default/omnikv; getent passwd omnikv`;
  const [before, pid] = [await on(HOST, state), await mainPidOf(HOST)];
  await buildNextDeb(HOST);
  for (const words of [
    './next.deb',
    '--allow-downgrades ./omnikv.deb',
    '--reinstall ./omnikv.deb',
  ]) {
    assert.match(await run(`sudo apt-get install -y ${words}`), /sudo systemctl restart omnikv/);
    await on(HOST, 'needrestart -l -r a');
    assert.deepEqual([await mainPidOf(HOST), await readValue()], [pid, '5']);
  }
  yield 'an upgrade, a downgrade and a reinstallation restart nothing, and say how to';

  await on(HOST, 'mv /etc/needrestart/conf.d/omnikv.conf /root && needrestart -l -r a');
  assert.notEqual(await mainPidOf(HOST), pid);
  await on(HOST, 'mv /root/omnikv.conf /etc/needrestart/conf.d');
  yield "as a control, needrestart restarts the node without the package's exemption";

  for (const removal of ['sudo apt-get remove -y omnikv', PURGE]) {
    await run(removal);
    await assert.rejects(on(HOST, 'pgrep --uid omnikv'));
    await run(...commandsIn(await run(INSTALL)));
    assert.deepEqual([await on(HOST, state), await readValue()], [before, '5']);
  }
  yield 'a removal and a purge stop the node, and keep its data, settings and user';
}

async function* besideNpm() {
  await createHost('--node');
  await installFromNpm(HOST, await packForNpm());
  await startNode();
  const pid = await mainPidOf(HOST);
  assert.match(await run(INSTALL), /\/usr\/local\/bin\/omnikv hides/);
  await run(PURGE);
  assert.deepEqual([await mainPidOf(HOST), await readValue()], [pid, '5']);
  yield 'a node from npm serves through an installation and a purge of the package';

  await run('sudo npm install --global --prefix /usr ./omnikv-0.tgz');
  await assert.rejects(run(INSTALL), ({ stdout }) => stdout.includes('sudo npm uninstall'));
  assert.match(await on(HOST, 'readlink /usr/bin/omnikv'), /node_modules/);
  yield "the package refuses to replace npm's /usr/bin/omnikv";
}

export async function* maintainerScripts() {
  await removeHosts();
  yield* onNewHost();
  yield* besideNpm();
  await removeHosts();
}
