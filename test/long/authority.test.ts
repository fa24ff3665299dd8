/**
 * Drills of the rotation of the authority, with real nodes, while BullMQ runs. The tests of each
 * group share a cluster, and build on each other.
 */

import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { readSavedAuthority } from '../../src/features/hosts/certificates/index.ts';
import { openCatalog } from '../../src/features/backup/archive/index.ts';
import { ArchiverProcess } from '../support/archiver-process.ts';
import { cliEnvironment, envelopeOf, RUN_JS } from '../support/cli.ts';
import { PATIENT } from '../support/patient-timeout.ts';
import { releasedBuild, SUPPORTED_COMMIT } from '../support/released-build.ts';
import { RotationDrill, trustOf } from '../support/rotation-drill.ts';
import { RunProcess } from '../support/run-process.ts';
import type { TempCluster } from '../support/temp-cluster.ts';
import { until, wallClockMs } from '../support/until.ts';

const SWITCH = ['switch', '--yes'];

/** Starts a command that runs until the test ends, and collects what it prints. */
function background(program: string, words: readonly string[], cwd: string) {
  const options = {
    cwd,
    env: cliEnvironment(),
    extendEnv: false,
    reject: false,
    all: true,
  } as const;
  const child = execa(process.execPath, [program, ...words], options);
  const seen = { child, output: '' };
  child.all.on('data', (chunk: Buffer) => (seen.output += String(chunk)));
  onTestFinished(async () => {
    child.kill('SIGTERM');
    await child;
  });
  return seen;
}

describe('on three hosts', { timeout: 600_000 }, () => {
  const drill = new RotationDrill('127.0.0.72');
  const { db1 } = drill;
  const saved = drill.newDirectory();
  let db2: TempCluster, db3: TempCluster, archiver: ArchiverProcess;
  const step = (...words: string[]) => drill.admin.ok('authority', ...words);
  const tryStep = (...words: string[]) =>
    drill.admin.json('authority', ...words, '--timeout', '3s');

  beforeAll(async () => {
    await drill.found();
    [db2, db3] = [await drill.addNode(), await drill.addNode()];
    await drill.startJobs();
    const { directory } = await drill.addClient('admin', 'archive');
    archiver = new ArchiverProcess(saved.path('archive'), ['--dir', directory]);
    await archiver.upToDate();
  }, 300_000);
  afterAll(async () => {
    await archiver.stop();
    await drill.dispose();
  });

  it('rotates twice, while a client of the previous release holds a lock', async () => {
    const program = join(await releasedBuild(SUPPORTED_COMMIT), 'bin/run.js');
    const old = await drill.addClient('writer', 'old');
    const job = ['sh', '-c', 'echo held; until [ -e done ]; do sleep 0.2; done'];
    const holder = background(
      program,
      ['lock', 'job', '--ttl', '30s', '--', ...job],
      old.directory,
    );
    await until(() => holder.output.includes('held'), 'the lock');
    for (const round of [1, 2]) {
      await step('rotate');
      await old.ok('authority', 'renew');
      await step(...SWITCH);
      await step('finish');
      await drill.jobs.untilWorking();
      const put = background(program, ['put', 'round', String(round), ...PATIENT], old.directory);
      expect(await put.child).toMatchObject({ exitCode: 0 });
    }
    expect(await db1.ok('lock', 'list')).toContain('job');
    writeFileSync(old.path('done'), '');
    expect(await holder.child).toMatchObject({ exitCode: 0 });
    await db1.ok('access', 'revoke', 'old');
  });

  it('waits for a node that is stopped in each phase, and restores with the tls/ of each', async () => {
    const save = async (name: string): Promise<void> => {
      cpSync(db1.path('tls'), saved.path(name), { recursive: true });
      await db1.ok('backup', saved.path(`${name}.omnikv`));
    };
    await save('before');
    await archiver.passed(wallClockMs());
    const beforeIdx = String((await db1.json('put', 'mark', '1')).version);
    const steps = [
      ['both', ['rotate'], SWITCH],
      ['switched', SWITCH, ['finish']],
      ['finished', ['finish'], ['finish']],
    ] as const;
    for (const [phase, words, next] of steps) {
      await until(
        async () => String((await db1.json('authority')).waitingClients) === '',
        'renewals',
      );
      await db3.ok('stop');
      for (const tried of [words, next]) {
        const { error } = await tryStep(...tried);
        expect(error?.message).toContain('node 3 has not confirmed the phase (it does not answer)');
      }
      await drill.jobs.untilWorking();
      await db3.ok('start');
      expect(await drill.settled()).toMatchObject({ phase });
      await save(phase);
    }
    await archiver.passed(wallClockMs());
    const restore = (source: readonly string[], tls: string) => {
      const words = ['--nodes', '1', '--keep-authority', tls, '--dir', 'restored', '--force'];
      return saved.run(['restore', ...source, ...words]);
    };
    for (const phase of ['before', 'both', 'switched', 'finished']) {
      const { status, stderr } = await restore([`${phase}.omnikv`], phase);
      expect([status, stderr]).toEqual([0, expect.not.stringContaining('kept authority')]);
      expect(readSavedAuthority(saved.path('restored'))).toEqual(
        readSavedAuthority(saved.path(phase)),
      );
    }
    expect((await restore(['before.omnikv'], 'finished')).stderr).toContain(
      'kept authority is not',
    );
    for (const source of [['finished.omnikv'], ['archive', '--before', beforeIdx]])
      expect((await restore(source, 'both')).stderr).toContain('which a rotation has retired');
  });

  it('goes back after a switch that has locked out a Redis client and a gateway', async () => {
    const shop = await drill.addClient('writer', 'shop');
    // No temporary file fits beside a name of this length, so not even root can replace it.
    const file = shop.path('c'.repeat(250));
    cpSync(shop.path('tls', 'client.pem'), file);
    const url = ['--url', `omnikv://${drill.addressOf(db1)}?credentials=${file}`];
    const gateway = background(
      RUN_JS,
      ['redis', ...url, '--socket', shop.path('s')],
      shop.directory,
    );
    const serves = async () => {
      const words = ['-s', shop.path('s'), 'set', 'shop', '1'];
      return (await execa('redis-cli', words, { reject: false, timeout: 3_000 })).stdout === 'OK';
    };
    const oldTrust = trustOf(db1);
    await until(serves, 'the gateway');
    await step('rotate');
    await until(
      () => gateway.output.includes('credentials-not-renewed'),
      () => `the gateway's warning in: ${gateway.output}`,
    );
    const awaits = (names: string) => async () => {
      return String((await db1.json('authority')).waitingClients) === names;
    };
    await until(awaits('shop'), 'the other renewals');
    await step(...SWITCH, '--force');
    expect([await serves(), await drill.verifiesGateway(oldTrust)]).toEqual([false, false]);
    await step('switch', '--back');
    expect(await drill.verifiesGateway(oldTrust)).toBe(true);
    await until(serves, 'the gateway to return');

    // Renewing another copy does not hide that the gateway still has the old certificate.
    await shop.ok('authority', 'renew');
    await until(awaits('shop'), 'the old copy to show');
    writeFileSync(file, await shop.ok('authority', 'renew', '--print', ...url));
    await step(...SWITCH);
    await until(serves, 'the renewed gateway');
    await step('finish');
    await db1.ok('access', 'revoke', 'shop');
  });

  it('serves with a node that cannot write its files, and rotates without the first node', async () => {
    const idle = await drill.addClient('reader', 'idle');
    const obstacle = db2.path('tls', 'ca.tmp', 'obstacle');
    mkdirSync(obstacle, { recursive: true });
    // The leader stores the new key first, so a rotation cannot begin while node 2 leads.
    await until(async () => {
      await db1.run(['leader', 'move', '1']);
      const { error } = await tryStep('rotate');
      return error?.message.includes('node 2 has not confirmed the phase');
    }, 'a rotation that waits for node 2');
    await until(async () => {
      const { status, stdout, stderr } = await db1.run(['status']);
      return status === 0 && `${stdout}${stderr}`.includes('node 2 holds up the rotation');
    }, 'a healthy status that names the node');
    await db2.ok('restart');
    await drill.jobs.untilWorking();
    rmSync(join(obstacle, '..'), { recursive: true });
    await drill.settled();

    drill.admin = db2;
    const db4 = await drill.addNode('--replace', '1');
    await until(
      async () => String((await db2.json('authority')).formerNextKeyHolders) === '1',
      'node 1 to leave',
    );
    await until(
      async () => String((await db2.json('authority')).waitingClients) === 'idle',
      'renewals',
    );
    await step(...SWITCH, '--force');
    const late = await drill.addClient('reader', 'late');
    const finish = await db4.run(['authority', 'finish', '--json']);
    expect(envelopeOf(finish)).toMatchObject({
      revoked: ['idle'],
      formerKeyHolders: [1],
    });
    await db4.ok('put', 'last', '1');
    expect(await late.ok('get', 'last')).toBe('1');
    expect((await idle.json('get', 'last')).error?.code).toBe('OMNIKV_CERTIFICATE');
  });

  it('has lost or repeated no job, and left no gap in the archive', async () => {
    await drill.jobs.check({ failed: 0 });
    await archiver.passed(wallClockMs());
    expect((await openCatalog(saved.path('archive'))).contents.ranges).toHaveLength(1);
  });
});

it('replaces a lost volume in each phase, under --members', { timeout: 600_000 }, async () => {
  const drill = new RotationDrill('127.0.0.73');
  const hosts = [drill.db1, drill.newDirectory(), drill.newDirectory()];
  const addresses = (await freePorts(3)).map((port) => `${drill.host}:${port}`);
  const environment = { OMNIKV_TOKEN: await drill.db1.ok('token') };
  const start = (at: number) => {
    const words = ['--members', addresses.join(), '--advertise', addresses[at]!, '--dir', '.'];
    const cwd = hosts[at]!.directory;
    return new RunProcess([...words, '--http', '127.0.0.1:0'], { cwd, environment });
  };
  const nodes = [0, 1, 2].map(start);
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop()));
    await drill.dispose();
  });
  await Promise.all(nodes.map((node) => node.readiness(200)));
  await drill.startJobs();
  const lost = hosts[2]!;
  for (const words of [['rotate'], SWITCH, ['finish']]) {
    await drill.db1.ok('authority', ...words);
    await nodes[2]!.stop();
    rmSync(lost.directory, { recursive: true });
    mkdirSync(lost.directory);
    nodes[2] = start(2);
    await nodes[2].readiness(200);
    await drill.settled();
    await drill.jobs.untilWorking();
  }
  expect(existsSync(lost.path('data', 'node6'))).toBe(true);
  for (const name of ['ca.pem', 'ca.key'])
    expect(readFileSync(lost.path('tls', name))).toEqual(readFileSync(drill.db1.path('tls', name)));
  await drill.jobs.check({ failed: 0 });
});

it('rotates three nodes that share a directory, and destroy removes all keys', async () => {
  const drill = new RotationDrill('127.0.0.74');
  onTestFinished(() => drill.dispose());
  const { db1 } = drill;
  await db1.ok('init', '--nodes', '3', '--listen', `${drill.host}:${(await freePorts(1))[0]}`);
  await db1.ok('start');
  await drill.startJobs();
  for (const words of [['rotate'], SWITCH, ['switch', '--back'], SWITCH, ['finish'], ['rotate']])
    await db1.ok('authority', ...words);
  await db1.ok('restart', '--rolling');
  await drill.jobs.check({ failed: 0 });
  await db1.ok('destroy', '--yes');
  expect(existsSync(db1.path('tls'))).toBe(false);
}, 600_000);
