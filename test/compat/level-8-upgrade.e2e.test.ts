/**
 * A cluster of the previous release that is still at feature level 8 keeps its results until the
 * upgrade is finished. Level 9 changes the digits of a number that a script passes to a command, so
 * a silent raise would make a script miss the members that it has stored.
 */

import { cpSync } from 'node:fs';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';

import { releaseFile } from './package-under-test.ts';
import { PATIENT } from '../support/patient-timeout.ts';
import { releasedCommand, SUPPORTED_COMMIT } from '../support/released-build.ts';
import { TempCluster } from '../support/temp-cluster.ts';

const ADD_NUMBER = "redis.call('SADD', KEYS[1], 0.1) return redis.call('SMEMBERS', KEYS[1])";
const AT_LEVEL_8 = { level: 8, members: ['0.10000000000000001'] };

it('only `upgrade finish` changes the results of level 8', { timeout: 600_000 }, async () => {
  const cluster = new TempCluster('cluster');
  onTestFinished(() => cluster.dispose());
  const command = await releasedCommand(SUPPORTED_COMMIT, cluster.directory);
  const previous = (line: string) => command(...line.split(' '), ...PATIENT);
  const results = async () => {
    const { level } = JSON.parse(await cluster.okOnce('upgrade', '--json')) as { level: number };
    const redis = new Redis({ path: cluster.path('run', 'redis.sock') });
    const members = await redis.eval(ADD_NUMBER, 1, 'numbers').finally(() => redis.disconnect());
    return { level, members: (members as string[]).toSorted() };
  };

  // A leader raises the level of this backup to the lowest that it serves.
  cpSync(releaseFile('38d8db21', 'level-4.backup'), cluster.path('..', 'old.backup'));
  await command('restore', '../old.backup', '--keep-deadlines', '--nodes', '3', '--redis');
  await previous('start');
  expect(await results()).toEqual(AT_LEVEL_8);

  await cluster.ok('restart', '1');
  await cluster.ok('leader', 'move', '1');
  expect(await results(), 'with a new leader and old followers').toEqual(AT_LEVEL_8);
  await cluster.ok('verify');

  await cluster.ok('stop');
  await cluster.ok('start');
  expect(await results(), 'with only new processes').toEqual(AT_LEVEL_8);

  await previous('restart --rolling');
  expect(await results(), 'after a rollback of the nodes').toEqual(AT_LEVEL_8);

  // The control: the script does notice the next level.
  await cluster.ok('restart', '--rolling');
  await cluster.ok('upgrade', 'finish', '--yes');
  expect(await results()).toEqual({ level: 9, members: ['0.1', ...AT_LEVEL_8.members] });
  await cluster.ok('verify');
});
