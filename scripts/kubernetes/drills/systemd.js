/** The three units, installed as the manual says on hosts whose process 1 is systemd. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';

import { inRoot } from '../../build/files.js';
import { JobCounter } from '../../jobs/counter.js';
import { IMAGE, lab, linesOfManual, on, releaseLine, SHARED, until } from '../lab.js';

/** The last host has the application, its gateway and the archiver. */
const HOSTS = ['db1', 'db2', 'db3', 'db4'];
const LOAD = 'bullmq:beside';
const AS_OWNER = 'sudo -iu omnikv';

/** Packs the build that the image has. */
async function pack() {
  await on(
    'docker',
    `docker run --rm --entrypoint tar ${IMAGE} -C /opt/omnikv -c dist oclif.manifest.json |
    tar -C /shared/current -x`,
  );
  const { stdout } = await execa({ cwd: `${SHARED}/current` })`npm pack --ignore-scripts --offline`;
  return readFileSync(`${SHARED}/current/${stdout.split('\n').at(-1)}`);
}

async function invite(words) {
  return JSON.parse(await on('db1', `${AS_OWNER} omnikv invite ${words} --json`)).invitation;
}

/** Types the lines of a block that have this prompt. The manual runs omnikv as the node's user. */
function typeAs(prompt, host, lines, edit = (line) => line) {
  const own = lines
    .filter((line) => line.startsWith(`${prompt}$`) && !line.includes('omnikv invite'))
    .map((line) => edit(line.replace(/^\w+\$ +/, '').replace(/^omnikv/, `${AS_OWNER} omnikv`)));
  return on(host, own.join('\n'));
}

async function startLoad() {
  const files = execa(
    'tar',
    [
      '-c',
      '-C',
      `${process.env.LAB_DIR}/load`,
      'node_modules',
      '-C',
      inRoot('scripts/jobs'),
      'load',
    ],
    { encoding: 'buffer' },
  );
  await on('db4', 'mkdir /app && tar -C /app -x', { input: (await files).stdout });
  await on(
    'db4',
    `password=$(cat /var/lib/omnikv-redis/config/gateway.password)
    systemd-run --unit shop --working-directory /app/load --setenv REDIS_URL=redis://default:$password@127.0.0.1:6379 sh run.sh ${LOAD}`,
  );
  const readLog = async () => {
    const text = await on('db4', 'journalctl --unit shop --output short-iso-precise --no-hostname');
    return text.replaceAll(/ \S+\[\d+\]:/g, '');
  };
  const release = (count) => on('db4', releaseLine(count));
  return await new JobCounter([LOAD], { readLog, release }).begin();
}

export async function* systemd() {
  const input = await pack();
  const installation = linesOfManual('deploy.md', 'sudo useradd');
  for (const host of HOSTS) {
    await lab('remove', host);
    await lab('host', host.slice(2));
    await on(host, ['cd && cat >omnikv-0.tgz', ...installation].join('\n'), { input });
  }
  const founding = linesOfManual('deploy.md', 'db1$ omnikv init');
  await typeAs('db1', 'db1', founding);
  for (const host of ['db2', 'db3']) {
    const invitation = await invite('node');
    await typeAs('db2', host, founding, (line) =>
      line.replace(/db1:\S+/, invitation).replace('advertise db2', `advertise ${host}`),
    );
  }
  const forGateway = linesOfManual('deploy.md', 'omnikv-redis.service').join('\n');
  await on('db4', forGateway.replace('INVITATION', await invite('writer shop')));
  const forArchiver = await invite('admin archive');
  await typeAs(
    'backup',
    'db4',
    linesOfManual('back-up-and-restore.md', 'omnikv-backup.service'),
    (line) => line.replace('INVITATION', forArchiver),
  );
  const jobs = await startLoad();
  const untilWell = () =>
    until('three nodes and their archive', async () => {
      await on('db2', `${AS_OWNER} omnikv wait --for synced`);
      return /archive: had every write/.test(await on('db2', `${AS_OWNER} omnikv status`));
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
  const { ranges, problems } = JSON.parse(await on('db4', `${AS_OWNER} ${check}`));
  assert.deepEqual([ranges.length, problems], [1, []]);
  yield `the leader's host loses its power, and its node starts at boot ${await jobs.check({ pauseSeconds: 15 })}`;
  for (const host of HOSTS) await lab('remove', host);
}
