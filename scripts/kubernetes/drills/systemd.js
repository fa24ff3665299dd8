/** The three units, installed as the manual says on hosts whose process 1 is systemd. */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

import {
  APPLICATION,
  AS_OWNER,
  createCluster,
  install,
  invite,
  pack,
  startLoad,
  typeAs,
} from '../hosts.js';
import { lab, linesOfManual, on, until } from '../lab.js';

/** The application's host also has the archiver. */
const HOSTS = ['db1', 'db2', 'db3', APPLICATION];

export async function* systemd() {
  const input = await pack();
  for (const host of HOSTS) await install(host, input);
  const url = await createCluster();
  const forArchiver = await invite('admin archive');
  await typeAs(
    'backup',
    APPLICATION,
    linesOfManual('back-up-and-restore.md', 'omnikv-backup.service'),
    (line) => line.replace('INVITATION', forArchiver),
  );
  const jobs = await startLoad(url);
  const untilWell = () =>
    until('three nodes and their archive', async () => {
      await on('db2', `${AS_OWNER} omnikv wait --for synced`);
      return /archive: had every write/.test(await on('db2', `${AS_OWNER} omnikv status || true`));
    });
  await untilWell();
  yield 'three nodes, a gateway beside the application and an archiver run as units';

  await until('the leader to move', () => on('db1', `${AS_OWNER} omnikv leader move db1 --json`));
  await jobs.check();
  await lab('power-off', 'db1');
  await sleep(20_000);
  await lab('power-on', 'db1');
  await until('the unit to start at boot', () => on('db1', 'systemctl is-active omnikv'));
  await untilWell();
  const check = 'omnikv entries /var/lib/omnikv-backup/archive --check --json';
  const { ranges, problems } = JSON.parse(await on(APPLICATION, `${AS_OWNER} ${check}`));
  assert.deepEqual([ranges.length, problems], [1, []]);
  yield `the leader's host loses its power, and its node starts at boot ${await jobs.check({ pauseSeconds: 15 })}`;
  for (const host of HOSTS) await lab('remove', host);
}
