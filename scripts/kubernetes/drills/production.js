/** The ten lines of the deployment guide on hosts without Node.js, and the life of that cluster. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import { afterRestore } from '../../jobs/counter.js';
import {
  APPLICATION,
  AS_OWNER,
  asOperator,
  buildNextDeb,
  commandsIn,
  connectApplication,
  createHosts,
  GATEWAY_RESTART,
  guideLines,
  mainPidOf,
  NODE_HOSTS,
  readPackage,
  removeHosts,
  startLoad,
  statusOn,
  type,
  untilWell,
} from '../hosts.js';
import { lab, linesOfManual, on, until, untilSecured } from '../lab.js';

const ADMIN = 'admin';
const HOSTS = [...NODE_HOSTS, APPLICATION];
const ARCHIVE = `s3://acme-backups/shop-${Date.now()}`;
const SHORT_PAUSE = { pauseSeconds: 15 };

const withArchive = (line) => line.replace('s3://acme-backups/shop', ARCHIVE);
const asAdmin = (lines, options) => type(ADMIN, lines.map(withArchive), options);
const statusJson = async (host) =>
  JSON.parse(await on(host, `${AS_OWNER} omnikv status --json || true`));
const mainPids = () =>
  Promise.all([
    ...NODE_HOSTS.map((host) => mainPidOf(host)),
    mainPidOf(APPLICATION, 'omnikv-redis'),
  ]);

async function untilAllWell() {
  for (const host of NODE_HOSTS) await untilWell(host);
}

async function untilUnitsAreReady() {
  for (const host of NODE_HOSTS)
    await until(`the node on ${host}`, () => on(host, 'systemctl is-active omnikv'));
}

/** A lost host has the authority's key, so all is well only after this. Line 7 saves the new one. */
async function rotateAuthority() {
  const flags = `--save tls-${Date.now()} --yes --timeout 3m`;
  await on('db1', `${AS_OWNER} omnikv authority replace ${flags}`);
  await asAdmin(['rm -r saved/tls', ...guideLines(7)]);
  await untilAllWell();
}

/** Runs lines 3 to 5 for these hosts only, which must be empty. */
function prepare(hosts) {
  const forHosts = (line) => line.replace(/^for h in [^;]+/, `for h in ${hosts.join(' ')}`);
  return asAdmin(guideLines(3, 4, 5).map(forHosts));
}

/** The admin's machine has the tarball. */
async function prepareAdmin() {
  const unpack = ['sudo tar -C /opt -xz', 'sudo ln -s /opt/omnikv/omnikv /usr/local/bin'];
  await type(ADMIN, unpack, { input: readPackage('omnikv-*.tar.gz') });
  await type(ADMIN, ['sudo apt-get update', 'sudo apt-get install -y libatomic1']);
  const save = (name, input) => asAdmin([...guideLines(), `cat >${name}`], { input });
  await save('omnikv_0.deb', readPackage('omnikv_*.deb'));
  await save('bucket.env', readFileSync(await lab('bucket')));
}

/** The shell has no options here, so the status is the one that a reader gets. */
async function checkFailedStart() {
  await on('db3', 'rm /etc/omnikv/token');
  const lines = guideLines(6).join('\n').replace('timeout 2m', 'timeout 30s');
  await assert.rejects(asOperator(ADMIN, lines), ({ stdout }) => {
    return assert.match(stdout, /db3 omnikv\S+ .*\/etc\/omnikv\/token/) ?? true;
  });
  await asAdmin(guideLines(4));
}

async function rehearse() {
  const [line] = linesOfManual('deploy.md', '--dry-run');
  await untilSecured(() => statusOn('db1'));
  await asAdmin([line]);
  await type(ADMIN, 'omnikv keygen other.key');
  await assert.rejects(asAdmin([line.replace('backup.key', '../other.key')]), ({ stdout }) => {
    return assert.match(stdout, /key/) ?? true;
  });
}

async function checkJournals(url) {
  const saved = await type(ADMIN, 'cd saved && cat token backup.key bucket.env');
  const secrets = [saved.split('\n')[0], /AGE-SECRET-KEY\S+/.exec(saved)[0], new URL(url).password];
  secrets.push(/SECRET_ACCESS_KEY=(\S+)/.exec(saved)[1]);
  for (const host of HOSTS) {
    const journal = await on(host, 'journalctl');
    assert(!secrets.some((secret) => journal.includes(secret)), `${host} has logged a secret`);
  }
}

/** Upgrades all hosts at once, as unattended upgrades would. Returns what the package has printed on each. */
async function installNextVersion() {
  const [install] = linesOfManual('upgrade.md', 'restart --check');
  const before = await mainPids();
  await buildNextDeb('db1');
  await type('db1', `for h in ${HOSTS.join(' ')}; do scp next.deb $h:omnikv.deb; done`);
  const messages = await Promise.all(HOSTS.map((host) => type(host, install)));
  // Ubuntu runs needrestart in this mode after every upgrade.
  for (const host of HOSTS) await on(host, 'needrestart -l -r a');
  assert.deepEqual(await mainPids(), before);
  return messages;
}

/** The old processes start new archivers, and issue a certificate. */
async function useOldProcesses() {
  for (const host of NODE_HOSTS)
    await on(host, `pkill -KILL --parent ${await mainPidOf(host)} --full archiver`);
  await untilSecured(() => statusOn('db1'));
  await type('db1', [
    `${AS_OWNER} omnikv invite reader late >invitation`,
    'omnikv join --token-file invitation --dir late',
    `${AS_OWNER} omnikv access revoke late`,
  ]);
  await untilAllWell();
}

async function purgeAndReinstall(host) {
  const sums = 'cd /var/lib/omnikv && sha256sum /etc/omnikv/* /etc/default/omnikv tls/* config/*';
  const before = await on(host, sums);
  await type(host, 'sudo apt-get purge -y omnikv');
  await assert.rejects(on(host, 'pgrep --uid omnikv'));
  await assert.rejects(on(host, 'ls /usr/lib/omnikv'));
  assert.equal(await on(host, sums), before);
  await type(host, commandsIn(await type(host, 'sudo apt-get install -y ./omnikv.deb')));
  await untilAllWell();
  // A node that had lost its data would have a new id, and another file in config/.
  assert.equal(await on(host, sums), before);
}

/** Runs each command of the advice on the host that its heading names. */
async function followAdvice(text) {
  const steps = text.matchAll(/On\s+(db\d),[^:]*:\n((?: +sudo .*\n?)+)/g).toArray();
  assert(steps.length > 0, `no command in:\n${text}`);
  for (const [, host, commands] of steps) await type(host, commandsIn(commands));
}

async function replaceHost(lost, survivor) {
  const advice = await until('why to advise a replacement', async () => {
    const text = await on(survivor, `${AS_OWNER} omnikv why 2>&1 || true`);
    return new RegExp(`On ${lost},[^:]*:\n.*`).exec(text)?.[0] ?? assert.fail(text);
  });
  await createHosts([lost]);
  await prepare([lost]);
  await followAdvice(advice);
  await untilUnitsAreReady();
  await rotateAuthority();
}

async function rescueLostCluster() {
  await createHosts(NODE_HOSTS);
  await prepare(NODE_HOSTS);
  const [rescue] = linesOfManual('emergency.md', 'rescue s3:');
  const advice = await asAdmin([...guideLines(), rescue.replace('admin$ ', '')]);
  assert.doesNotMatch(advice, /INVITATION/);
  await type('db1', /^next: (sudo .*)/m.exec(advice)?.[1] ?? assert.fail(advice));
  await followAdvice(advice);
  await untilUnitsAreReady();
  return advice;
}

/** The guide's user may not flush. */
async function emptyStore() {
  const password = await on('db1', `${AS_OWNER} omnikv access password control --role writer`);
  const input = `AUTH control ${password}\r\nFLUSHALL\r\nQUIT\r\n`;
  const talk = 'exec 3<>/dev/tcp/127.0.0.1/6379; cat >&3; cat <&3';
  assert.doesNotMatch(await on(APPLICATION, talk, { input }), /^-/m);
}

export async function* production() {
  await removeHosts();
  await createHosts([...HOSTS, ADMIN]);
  await prepareAdmin();
  await asAdmin(guideLines(2, 3, 4, 5));
  for (const host of [...HOSTS, ADMIN]) await assert.rejects(on(host, 'command -v node'));
  await checkFailedStart();
  yield 'as a control, line 6 fails and shows the cause if one host lacks the token';

  await asAdmin(guideLines(6, 7));
  const url = await connectApplication(ADMIN);
  await untilAllWell();
  await rehearse();
  await checkJournals(url);
  const jobs = await startLoad(url);
  yield 'the ten lines lead to a Redis URL, and a rehearsal passes only with the saved key';

  const messages = await installNextVersion();
  await useOldProcesses();
  yield `an upgrade of all hosts restarts nothing, and the old processes serve ${await jobs.check(SHORT_PAUSE)}`;

  const restart = linesOfManual('upgrade.md', 'restart --check').slice(1);
  for (const [at, host] of NODE_HOSTS.entries()) {
    assert.deepEqual(commandsIn(messages[at]), restart);
    await type(host, restart);
  }
  yield `the printed command restarts one node after another ${await jobs.check(SHORT_PAUSE)}`;
  await type(APPLICATION, commandsIn(messages.at(-1)));
  await untilAllWell();
  yield `another one restarts the gateway ${await jobs.check(GATEWAY_RESTART)}`;

  await purgeAndReinstall('db2');
  yield `a purge keeps the data, keys and settings, and the same node returns ${await jobs.check(SHORT_PAUSE)}`;

  const lost = (await statusJson('db1')).archive.location.host;
  const survivor = NODE_HOSTS.find((host) => host !== lost);
  await lab('remove', lost);
  await untilSecured(() => statusOn(survivor));
  await replaceHost(lost, survivor);
  yield `the archiver's host is lost, and is replaced as why advises ${await jobs.check(SHORT_PAUSE)}`;

  const securedAtMs = await untilSecured(() => statusOn('db1'));
  await Promise.all(NODE_HOSTS.map((host) => lab('power-off', host)));
  const lostAtMs = Date.now();
  const advice = await rescueLostCluster();
  yield `all three hosts are wiped, and the rescue advises:\n${advice}`;
  yield `that advice brings the jobs back at the same URL ${await jobs.check(afterRestore(securedAtMs, lostAtMs))}`;

  await rotateAuthority();
  yield `the authority is rotated ${await jobs.check(SHORT_PAUSE)}`;

  yield `as a control, an emptied store fails the count ${await jobs.checkControl(emptyStore)}`;
  await removeHosts();
}
