/** Most or all nodes are lost. The operator types only what omnikv prints, or what the emergency pages show. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import { afterRestore } from '../../jobs/counter.js';
import { jobsOfShop, startShop } from '../application.js';
import * as docker from '../containers.js';
import { converse, lab, linesOfManual, until, untilSecured } from '../lab.js';
import { Release } from '../release.js';

export const PAGE = 'kubernetes.md';
const YES = [/\[y\/N\]/, 'y\n'];
export const pasting = (secrets) => [[/Paste them now/, `${secrets}\n\u0004`], YES];

/** The lines of an output that begin with this program. */
export const commandsIn = (output, program) =>
  output.match(new RegExp(`(?<=^[\\s$]*)${program} .*`, 'gm')) ?? [];

function rescueOfWhy(why, program) {
  return until('omnikv why to advise a rescue', async () =>
    commandsIn(await why(), program).find((line) => line.includes('rescue')),
  );
}

export async function* emergencies() {
  const release = await Release.create('jobs', 'shop');
  const ofPage = (text) =>
    linesOfManual(PAGE, text).map((line) =>
      line.replace('s3://acme-backups/jobs', release.archive),
    );
  const untilArchived = () => untilSecured(() => release.report(0, 'status'));
  const checkMembers = async () => {
    await release.untilReady();
    assert.equal(await release.memberCount(), 3);
    await untilArchived();
  };
  await release.installAsInGuide([await release.createKey()]);
  await release.untilArchived();
  await release.type('kubectl exec jobs-0 -- tar -c tls | tar -x');
  await release.redis('set flushed yes');
  await release.redis('flushall');
  await until('omnikv why to advise an undo from the nodes', async () => {
    const reports = await Promise.all([0, 1, 2].map((ordinal) => release.report(ordinal, 'why')));
    return reports.some((report) =>
      commandsIn(report, 'kubectl').some((line) => line.endsWith('omnikv undo')),
    );
  });
  await release.redis('set newer yes');
  await release.converse(ofPage('jobs-0 -- omnikv undo')[0], [YES]);
  assert.match(await release.redis('get flushed'), /yes/);
  yield "the page's undo takes back a flush from the nodes";
  await release.redis('set flushed again');
  await release.redis('flushall');
  await release.type('kubectl exec jobs-0 -- omnikv undo --forget --yes');
  await release.converse(ofPage('omnikv undo s3:')[0], [YES]);
  assert.match(await release.redis('get flushed'), /again/);
  yield "the page's undo takes back a flush from the archive";

  const jobs = await startShop(release);
  const machines = await release.machines();
  const survivor = machines.indexOf((await release.pod('backup-0')).spec.nodeName);
  const lost = machines.toSpliced(survivor, 1);
  let securedAtMs = await untilArchived();
  await Promise.all(lost.map((machine) => lab('power-off', machine)));
  let lostAtMs = Date.now();
  const rescue = await rescueOfWhy(() => release.report(survivor, 'why'), 'kubectl');
  const secrets = await release.type('cat backup.key bucket.env');
  const output = await release.converse(rescue, pasting(secrets));
  yield `after two lost machines, jobs run again after ${rescue} ${await jobs.check(afterRestore(securedAtMs, lostAtMs))}`;
  const others = commandsIn(output, 'kubectl');
  assert.equal(others.length, 2, output);
  await release.type(others.join('\n'));
  // Their pods and claims are gone, so these are as good as new machines.
  for (const machine of lost) await lab('power-on', machine);
  await checkMembers();
  yield `two more commands bring all pods back, and the archiver follows ${await jobs.check()}`;

  securedAtMs = await untilArchived();
  await Promise.all(machines.map((machine) => lab('power-off', machine)));
  lostAtMs = Date.now();
  for (const line of ofPage('--replicas=0')) {
    await release.type(line);
    if (line.includes('delete pvc')) for (const machine of machines) await lab('power-on', machine);
  }
  await checkMembers();
  yield `after three lost machines, the page's commands restore the archive ${await jobs.check(afterRestore(securedAtMs, lostAtMs))}`;
  await release.type('kubectl delete pod --selector app.kubernetes.io/name=shop');
  await jobsOfShop(release);
  yield "a new pod of the application follows with the first cluster's Secret";
  await release.close();
}

export async function* containerEmergencies() {
  const { COMPOSE, destroy, type } = docker;
  const up = `${COMPOSE} up --detach`;
  const checkMembers = () =>
    until('three members', async () => {
      const list = await type(`${COMPOSE} exec db3 omnikv member list --json`);
      return JSON.parse(list).members.length === 3;
    });
  const variables = readFileSync(await lab('bucket'), 'utf8');
  await docker.startNodes();
  const { archive, untilArchived } = await docker.startArchiver();
  const jobs = await docker.startShop();

  let securedAtMs = await untilArchived();
  await destroy(['db2', 'db3']);
  let lostAtMs = Date.now();
  const rescue = await rescueOfWhy(
    () => type(`${COMPOSE} exec db1 omnikv why 2>&1 || true`),
    'docker',
  );
  await converse(rescue, pasting(variables), { prefix: ['lab', 'on', 'docker'] });
  yield `after two lost containers, jobs run again after ${rescue} ${await jobs.check(afterRestore(securedAtMs, lostAtMs))}`;
  await type(up);
  await checkMembers();
  await untilArchived();
  yield `the other nodes join with empty volumes, and the archiver follows ${await jobs.check()}`;

  securedAtMs = await untilArchived();
  await destroy(['db1', 'db2', 'db3']);
  lostAtMs = Date.now();
  await type(`${up} db1`);
  const secrets = 'saved/tls/ca.pem saved/tls/ca.key /shared/bucket.env';
  const flags = '--advertise db1 --stdin --yes';
  await type(`cat ${secrets} | docker exec -i omnikv-db1-1 omnikv rescue ${archive} ${flags}`);
  await type(up);
  await checkMembers();
  yield `after three lost containers, a rescue restores the archive ${await jobs.check(afterRestore(securedAtMs, lostAtMs))}`;
  await docker.removeContainers();
}
