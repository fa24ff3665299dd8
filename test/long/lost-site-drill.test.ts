/**
 * Two hosts are in one site and the third is in another. An operator restores the third with the
 * commands that `why` prints, while BullMQ runs.
 */

import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { RUN_JS } from '../support/cli.js';
import { lacksHosts, type Host } from '../support/hosts.js';
import { BUCKET, startS3OnHost } from '../support/s3-server.js';
import { clusterIdOf, PATIENCE_MS, SiteDrill } from '../support/site-drill.js';
import { during, until } from '../support/until.js';

const ARCHIVE = `s3://${BUCKET}/shop`;
const KEY = ['--key-file', 'backup.key'];

/** Starts an encrypted bucket and its archiver in a third place. */
async function startArchive({ hosts, db1 }: SiteDrill) {
  const host = await hosts.add('backup');
  await startS3OnHost(host);
  const { invitation } = await db1.json('invite', 'admin', 'archive');
  await host.ok('join', String(invitation));
  await host.ok('keygen', 'backup.key');
  const archiver = host.spawn([process.execPath, RUN_JS, 'backup', ARCHIVE, '--follow', ...KEY]);
  for (const stream of [archiver.child.stdout, archiver.child.stderr]) stream?.resume();
  const isKnown = () => {
    const path = join(hosts.get('db3').disk, 'data', 'node3', 'backups.json');
    return existsSync(path) && /(?=.*"location")(?=.*"archive")/.test(readFileSync(path, 'utf8'));
  };
  await until(isKnown, 'node 3 to know of the archive', PATIENCE_MS);
  return { host, archiver };
}

async function untilArchived(db1: Host, backup: Host): Promise<void> {
  await db1.ok('put', 'marker', '1');
  const exported = () => backup.ok('export', ARCHIVE, ...KEY, '--native-only');
  await until(async () => (await exported()).includes('"marker"'), 'the marker', PATIENCE_MS);
}

describe.skipIf(lacksHosts())('a site with two of three hosts', { timeout: 1_200_000 }, () => {
  it.each(['archive', 'survivor'])('is lost while the %s has the newest jobs', async (newest) => {
    const drill = await SiteDrill.create();
    const { hosts, db1, db2, db3 } = drill;
    const backup = await startArchive(drill);
    const oldJobs = drill.startJobs(db1);
    await oldJobs.progress(10);
    if (newest === 'archive') drill.cutSites();
    else backup.archiver.kill('SIGKILL');
    await oldJobs.progress(50);
    const safe = oldJobs.added;
    if (newest === 'archive') await untilArchived(db1, backup.host);
    else await db1.ok('wait', '--for', 'synced');

    drill.cutSites();
    for (const host of [db1, db2]) await host.ok('crash', 'all');
    const { text, restore, rebuild } = await drill.advice();
    expect(await db3.json('status', '--timeout', '3s')).toMatchObject({
      isStale: true,
      archive: { isStale: true },
      nodes: [{}, {}, { lag: null }],
    });
    expect(text).toMatch(/variables to saved\/bucket\.env.* key file to saved\/backup\.key/);
    mkdirSync(join(db3.disk, 'saved'));
    copyFileSync(join(backup.host.disk, 'backup.key'), join(db3.disk, 'saved', 'backup.key'));
    const variables = Object.entries(process.env).filter(([name]) => name.startsWith('AWS_'));
    const lines = variables.map(([name, value]) => `${name}='${value}'\n`);
    writeFileSync(join(db3.disk, 'saved', 'bucket.env'), lines.join(''));
    const winner = newest === 'archive' ? ARCHIVE : 'node3';
    expect(await drill.paste(restore)).toContain(`${winner} has the newest data`);
    const newJobs = drill.startJobs(db3);
    await newJobs.progress(10);

    // The old application has kept trying, and its gateway has kept running.
    const oldCount = oldJobs.added.length;
    hosts.heal();
    const starts = await Promise.all([db1, db2].map((host) => host.json('start')));
    for (const { error } of starts) expect(error?.code).toBe('OMNIKV_CLUSTER_REPLACED');
    expect((await db1.run(['run'])).status).toBe(78);
    expect((await db1.run(['put', 'late', '1', '--timeout', '3s'])).status).toBe(69);
    expect(oldJobs.added.length).toBe(oldCount);
    expect((await db1.run(['why', '--timeout', '3s'])).stdout).not.toContain('omnikv restore');
    expect(await db1.ok('export', '--from', 'data')).toContain(safe.at(-1));

    const waiting = safe.filter((id) => !oldJobs.ran.includes(id));
    expect(waiting.length).toBeGreaterThanOrEqual(30);
    await newJobs.expectToRun(waiting);
    await drill.paste(rebuild);
    const isWhole = async () => (await db3.json('status')).runningCount === 3;
    await until(isWhole, 'three nodes', PATIENCE_MS);
  });

  it('keeps serving beside a trial restore, and beside a host that was only cut off', async () => {
    const drill = await SiteDrill.create();
    const { hosts, db1, db2, db3 } = drill;
    const jobs = drill.startJobs(db1);
    await jobs.progress(10);

    await db3.ok('stop');
    const trial = '--from data --nodes 1 --listen db3:16664 --keep-users --keep-authority tls';
    await db3.ok('restore', ...trial.split(' '), '--dir', 'trial');
    await db3.ok('start', '--dir', 'trial');
    // A node that has just started would retire if the trial named its cluster.
    await db2.ok('stop');
    await db2.ok('start');
    await during(5_000, () => jobs.progress(10));
    await db3.ok('stop', '--dir', 'trial');
    await db3.ok('start');

    drill.cutSites();
    await drill.paste((await drill.advice()).restore);
    hosts.heal();
    const alert = `omnikv_successor_running{cluster="${clusterIdOf(db1)}",successor="${clusterIdOf(db3)}"} 1`;
    for (const [at, host] of [db1, db2].entries()) {
      const metrics = () => host.ok('metrics', String(at + 1));
      await until(async () => (await metrics()).includes(alert), alert, PATIENCE_MS);
    }
    await during(5_000, () => jobs.progress(10));

    // A node that restarts now retires, and runs again once the operator has chosen its cluster.
    await db2.ok('stop');
    expect((await db2.json('start')).error?.code).toBe('OMNIKV_CLUSTER_REPLACED');
    await db3.ok('stop');
    const ignore = ['--ignore-successor', clusterIdOf(db3)];
    await db2.ok('start', '--no-wait', ...ignore);
    await db1.ok('start', ...ignore);
    await jobs.progress(10);
    await jobs.expectToRun();
  });
});
