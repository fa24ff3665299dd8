/** The steps of docs/operate/deploy.md on the lab's hosts, whose process 1 is systemd. */

import { readFileSync } from 'node:fs';
import { execa } from 'execa';

import { inRoot } from '../build/files.js';
import { JobCounter } from '../jobs/counter.js';
import { IMAGE, lab, linesOfManual, on, releaseLine, SHARED } from './lab.js';

export const AS_OWNER = 'sudo -iu omnikv';
export const APPLICATION = 'db5';
const LOAD = 'bullmq:beside';

/** Packs the build that the image has. */
export async function pack() {
  await on(
    'docker',
    `docker run --rm --entrypoint tar ${IMAGE} -C /opt/omnikv -c dist oclif.manifest.json |
    tar -C /shared/current -x`,
  );
  const { stdout } = await execa({ cwd: `${SHARED}/current` })`npm pack --ignore-scripts --offline`;
  return readFileSync(`${SHARED}/current/${stdout.split('\n').at(-1)}`);
}

export async function invite(words) {
  return JSON.parse(await on('db1', `${AS_OWNER} omnikv invite ${words} --json`)).invitation;
}

/** Types the lines of a block that have this prompt. The manual runs omnikv as the node's user. */
export function typeAs(prompt, host, lines, edit = (line) => line) {
  const own = lines
    .filter((line) => line.startsWith(`${prompt}$`) && !line.includes('omnikv invite'))
    .map((line) => edit(line.replace(/^\w+\$ +/, '').replace(/^omnikv/, `${AS_OWNER} omnikv`)));
  return on(host, own.join('\n'));
}

/** Creates an empty host, and installs the package, the user and the unit. */
export async function install(host, tarball) {
  await lab('remove', host);
  await lab('host', host.slice(2));
  const lines = ['cd && cat >omnikv-0.tgz', ...linesOfManual('deploy.md', 'sudo useradd')];
  await on(host, lines.join('\n'), { input: tarball });
}

/** Starts the nodes on db1 to db3, and the application's gateway. Returns the guide's URL. */
export async function createCluster() {
  const founding = linesOfManual('deploy.md', 'db1$ omnikv init');
  await typeAs('db1', 'db1', founding);
  for (const host of ['db2', 'db3']) {
    const invitation = await invite('node');
    await typeAs('db2', host, founding, (line) =>
      line.replace(/db1:\S+/, invitation).replace('advertise db2', `advertise ${host}`),
    );
  }
  const forGateway = linesOfManual('deploy.md', 'omnikv-redis.service').join('\n');
  const invitation = await invite('writer app1');
  await on(APPLICATION, forGateway.replace('INVITATION', invitation));
  const forUser = linesOfManual('deploy.md', 'access password')[0].replace('db1$', AS_OWNER);
  const { password } = JSON.parse(await on('db1', `${forUser} --json`));
  return `redis://shop:${password}@127.0.0.1:6379`;
}

export async function startLoad(url) {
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
  await on(APPLICATION, 'mkdir /app && tar -C /app -x', { input: (await files).stdout });
  await on(
    APPLICATION,
    `systemd-run --unit shop --working-directory /app/load --setenv REDIS_URL=${url} sh run.sh ${LOAD}`,
  );
  const readLog = async () => {
    const text = await on(
      APPLICATION,
      'journalctl --unit shop --output short-iso-precise --no-hostname',
    );
    return text.replaceAll(/ \S+\[\d+\]:/g, '');
  };
  const release = (count) => on(APPLICATION, releaseLine(count));
  return await new JobCounter([LOAD], { readLog, release }).begin();
}
