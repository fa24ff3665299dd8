/** A gateway follows its certificate and password files, in the layout of a Kubernetes Secret. */

import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  openSync,
  closeSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';

import {
  gatewaySettings,
  rereadPassword,
} from '../../../../src/features/redis/cluster/gateway-settings.ts';
import { SecretFiles } from '../../../../src/features/redis/gateway/process/secret-files.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

let directory: string;
let file: string;
let current: string;
let events: string[];
let files: SecretFiles;

/** Every version has the same size and time, and the path itself is a link that never changes. */
function publish(password: string): void {
  const version = mkdtempSync(join(directory, 'version-'));
  writeFileSync(join(version, 'password'), `${password}\n`);
  utimesSync(join(version, 'password'), 0, 0);
  symlinkSync(version, join(directory, 'next'));
  renameSync(join(directory, 'next'), join(directory, 'data'));
}

beforeEach(() => {
  directory = testDirectory();
  file = join(directory, 'password');
  publish((current = 'one'));
  symlinkSync(join('data', 'password'), file);
  events = [];
  const log = (event: string): void => void events.push(event);
  files = new SecretFiles({
    what: 'password',
    paths: () => [file],
    load: () => current !== (current = rereadPassword(file, undefined)),
    scheduler: new ManualScheduler(),
    logger: { info: log, warn: log, error: log },
  });
});

it('follows every swap of a link in the path, and logs nothing while the file stays', async () => {
  await files.poll();
  for (const password of ['two', 'six', 'one']) {
    publish(password);
    await files.poll();
    await files.poll();
    expect(current).toBe(password);
  }
  expect(events).toEqual(Array(3).fill('password-reloaded'));
});

it.each<[string, () => unknown]>([
  ['empty', () => writeFileSync(file, '')],
  ['missing', () => undefined],
  ['a directory', () => mkdirSync(file)],
  ['a pipe', () => execFileSync('mkfifo', [file])],
])('keeps the password while the file is %s, and warns once', async (_what, replace) => {
  await files.poll();
  rmSync(file);
  replace();
  await files.poll();
  await files.poll();
  expect([current, events]).toEqual(['one', ['password-not-reloaded']]);
  rmSync(file, { force: true, recursive: true });
  writeFileSync(file, 'two');
  await files.poll();
  expect([current, events.at(-1)]).toEqual(['two', 'password-reloaded']);
});

it('rejects a short password if other hosts can reach the gateway', () => {
  publish('long-enough-for-others');
  const { network } = gatewaySettings(undefined, {
    listen: 'db1:6379',
    tls: false,
    passwordFile: file,
  });
  publish('short');
  expect(() => rereadPassword(file, network)).toThrow('at least 16 characters');
});

it("does not follow the path of a descriptor, which means another file in the gateway's process", () => {
  const descriptor = openSync(file, 'r');
  const settingsOf = (passwordFile: string) =>
    gatewaySettings(undefined, { port: 1, passwordFile });
  const settings = settingsOf(`/dev/fd/${descriptor}`);
  closeSync(descriptor);
  expect([settings.password, settings.passwordFile]).toEqual(['one', undefined]);
  expect(settingsOf(file).passwordFile).toBe(file);
});
