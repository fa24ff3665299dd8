/**
 * Three hosts upgrade from 0.11.0, and then reboot and lose their power together. The hosts db2 and
 * db3 are network namespaces of the guest. They run copies of the unit that differ only in the
 * namespace and the directory, and they have no Redis gateway.
 */

import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { execaNode } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { CACHE } from './base-image.ts';
import { ROOT } from '../style/sources.ts';
import { Deployment, guideScript, LONG_TIMEOUT } from './deployment.ts';
import { Ledger } from './ledger.ts';
import { cutUnderLoad, drawCut } from './power-cuts.ts';

const RELEASE = '2967d4785d1750a03bec9263626832abe432fd39';
const RELEASE_CHECKOUT = join(CACHE, 'omnikv-builds', RELEASE);
const OTHER_HOSTS = ['db2', 'db3'];
const UNITS = ['omnikv', 'omnikv-db2', 'omnikv-db3'];
/**
 * The three nodes share one emulated CPU, on which a node pauses for up to 2 s. With the default tick,
 * each such pause replaces the leader, and the gateway then finds no quorum. `join` copies the setting.
 */
const TICK_MS = 100;
const COPY_UNITS = `
  for host in ${OTHER_HOSTS.join(' ')}; do
    sed -e "s|^StateDirectory=omnikv|&-$host\\nNetworkNamespacePath=/run/netns/$host|" \\
      -e "s|^WorkingDirectory=.*|&-$host|" -e "s|^EnvironmentFile=.*|&-$host|" \\
      /etc/systemd/system/omnikv.service >"/etc/systemd/system/omnikv-$host.service"
  done`;

const deployment = new Deployment(3);
const { machine } = deployment;
const ledger = new Ledger(1024);
let redis: Redis;

async function expectNoLoss(): Promise<void> {
  for (const unit of UNITS) await deployment.untilActive(unit);
  redis = await deployment.connect();
  expect(await ledger.findLost(redis)).toEqual([]);
}

beforeAll(async () => {
  await execaNode(join(ROOT, 'scripts/build-release.js'), [RELEASE]);
  await deployment.create([RELEASE_CHECKOUT, ROOT]);
});
afterAll(() => machine.destroy());
deployment.explainFailures();

it('three hosts form a cluster with the release, the unit and the guide of 0.11.0', async () => {
  // Each guide installs the only tarball in its directory.
  await machine.run(`
    mkdir /opt/release
    cd /opt/release
    mv /opt/omnikv-0.11.0.tgz .
    ${guideScript('docs/operate/deploy.md', 'Three hosts with systemd', RELEASE_CHECKOUT)}
    ${COPY_UNITS}`);
  await deployment.asOmnikv(`
    omnikv init --nodes 1 --listen 0.0.0.0:16664 --advertise db1
    sed -Ei 's/^# tick_ms = .*/tick_ms = ${TICK_MS}/' config/node1.toml`);
  await machine.run('sudo systemctl enable --now omnikv');
  for (const host of OTHER_HOSTS) {
    const output = await deployment.asOmnikv(`omnikv invite node ${LONG_TIMEOUT}`);
    const command = /omnikv join \S+/.exec(output)![0];
    await machine.run(`
      install -d -o omnikv -g omnikv -m 700 /var/lib/omnikv-${host}
      cd /var/lib/omnikv-${host}
      ip netns exec ${host} sudo -u omnikv ${command} --listen 0.0.0.0:16664 --advertise ${host} ${LONG_TIMEOUT}
      grep -x 'tick_ms = ${TICK_MS}' config/node*.toml
      sudo systemctl enable --now omnikv-${host}`);
  }
  await deployment.asOmnikv(`omnikv put release 0.11.0 ${LONG_TIMEOUT}`);
  expect(await deployment.asOmnikv(`omnikv member list ${LONG_TIMEOUT}`)).toMatch(
    /db1[^]*db2[^]*db3/,
  );
});

it("the guide's upgrade keeps the data, and the new version serves Redis clients", async () => {
  await deployment.asOmnikv(`omnikv backup monday.omnikv.gz ${LONG_TIMEOUT}`);
  await machine.run(`echo 'RUN_FLAGS=--http [::]:16680 --redis [::]:6379' >/etc/default/omnikv`);
  const installation = guideScript('docs/operate/deploy.md', 'Without the Debian package');
  const forUpgrade = installation.split('\n').slice(0, 2).join('\n');
  await machine.run(`cd /opt\n${forUpgrade}\n${COPY_UNITS}\nsystemctl daemon-reload`);
  // `restart --check` gives the other nodes 3 s to answer, which an emulated CPU cannot promise.
  for (const unit of UNITS) await machine.run(`systemctl restart ${unit}`);

  await deployment.createRedisUser();
  redis = await deployment.connect();
  expect(await redis.get('release')).toBe('0.11.0');
});

it('a host finishes booting while its node waits for a quorum', async () => {
  await machine.run('systemctl disable omnikv-db2 omnikv-db3');
  await ledger.writeUntil(redis, 20, () => machine.reboot());
  await machine.run(`until (: <>/dev/tcp/db1/16664); do sleep 1; done`);
  expect(await deployment.unitProperty('ActiveState', 'multi-user.target')).toBe('active');
  expect(await deployment.unitProperty('ActiveState')).toBe('activating');

  await machine.run('systemctl enable --now omnikv-db2 omnikv-db3; sync');
  await expectNoLoss();
});

it.for([1, 2, 3])(
  'a power cut of all hosts loses no acknowledged write (seed %i)',
  async (seed) => {
    await cutUnderLoad(deployment, redis, ledger, drawCut(seed));
    await expectNoLoss();
  },
);
