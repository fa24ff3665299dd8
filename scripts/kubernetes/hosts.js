/** The steps of docs/operate/deploy.md on the lab's hosts, whose process 1 is systemd. */

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { execa } from 'execa';

import { inRoot } from '../build/files.js';
import { IN_FLIGHT, JobCounter } from '../jobs/counter.js';
import { lab, linesOfManual, on, releaseLine, until } from './lab.js';

export const AS_OWNER = 'sudo -iu omnikv';
export const NODE_HOSTS = ['db1', 'db2', 'db3'];
export const APPLICATION = 'app1';
/** `npm run check:kubernetes` builds the packages here, because the lab's Node.js is not portable. */
export const PACKAGES = inRoot('build/lab');
/** A restart of the gateway can hide a job's completion, and pauses the jobs until the new one runs. */
export const GATEWAY_RESTART = { repeated: IN_FLIGHT };
const LOAD = 'bullmq:beside';

export function readPackage(pattern) {
  const [name, ...others] = globSync(pattern, { cwd: PACKAGES });
  assert(name !== undefined && others.length === 0, `${PACKAGES} must have one ${pattern}`);
  return readFileSync(`${PACKAGES}/${name}`);
}

export async function packForNpm() {
  const flags = ['--ignore-scripts', '--offline', '--pack-destination', PACKAGES];
  await execa({ cwd: inRoot() })`npm pack ${flags}`;
  return readPackage('omnikv-*.tgz');
}

/** Replaces each host with an empty one. */
export async function createHosts(hosts, ...flags) {
  await removeHosts(hosts);
  await Promise.all(hosts.map((host) => lab('host', host, ...flags)));
}

export async function removeHosts(hosts = [...NODE_HOSTS, 'db4', APPLICATION, 'admin']) {
  for (const host of hosts) await lab('remove', host);
}

/** Runs a script in the home of the user who may use sudo and ssh. Returns both of its outputs. */
export function asOperator(host, script, options) {
  const quoted = `'${script.replaceAll("'", String.raw`'\''`)}'`;
  return on(host, `cd ~operator && runuser -u operator -- bash -c ${quoted} 2>&1`, options);
}

/** Like `asOperator`, but stops at the first line that fails, also in the middle of a pipe. */
export function type(host, lines, options) {
  return asOperator(host, ['set -eo pipefail', ...[lines].flat()].join('\n'), options);
}

/** The guide's lines with these numbers, after the first one, which enters ~/saved. */
export function guideLines(...numbers) {
  const lines = linesOfManual('deploy.md', 'omnikv keygen');
  assert.equal(lines.length, 10);
  return [1, ...numbers].map((number) => lines[number - 1]);
}

/** Runs lines 8 to 10 of the guide on `admin`, and returns the application's URL. */
export async function connectApplication(admin) {
  await type(admin, guideLines(8, 9));
  const [first, last] = guideLines(10);
  const password = await type(admin, [first, `${last} 2>/dev/null`]);
  return `redis://shop:${password}@127.0.0.1:6379`;
}

/** Installs the npm package, the user and the units on a host that has Node.js. */
export function installFromNpm(host, input) {
  const lines = linesOfManual('deploy.md', 'sudo useradd');
  return type(host, ['cat >omnikv-0.tgz', ...lines], { input });
}

/**
 * Writes next.deb, a later version of omnikv.deb. Every chunk has another name there, as after a change
 * in the source, so a process that loads one late fails.
 */
export function buildNextDeb(host) {
  return type(host, [
    'dpkg-deb --raw-extract omnikv.deb next',
    "sed -i 's/^Version: .*/&.1/' next/DEBIAN/control",
    'dist=next/usr/lib/omnikv/dist',
    'for format in cjs esm; do mv $dist/$format/{,next-}chunks; done',
    `grep -rlZ '/chunks/' $dist | xargs -0 sed -i 's|/chunks/|/next-chunks/|g'`,
    'dpkg-deb --root-owner-group -Znone --build next next.deb',
    'rm -r next',
  ]);
}

/** The commands of a message, which are indented and begin with sudo. */
export function commandsIn(message) {
  const commands = message.match(/(?<=^ +)sudo .*/gm);
  return commands ?? assert.fail(`no command in:\n${message}`);
}

export const mainPidOf = (host, unit = 'omnikv') =>
  on(host, `systemctl show --value --property MainPID ${unit}`);

export const statusOn = (host) => on(host, `${AS_OWNER} omnikv status 2>&1 || true`);

export function untilWell(host) {
  const isWell = async () => assert.match(await statusOn(host), /all well/) ?? true;
  return until(`"all well" on ${host}`, isWell);
}

export async function startLoad(url) {
  const sources = [
    '-C',
    `${process.env.LAB_DIR}/load`,
    'node_modules',
    '-C',
    inRoot('scripts/jobs'),
  ];
  const { stdout: input } = await execa({ encoding: 'buffer' })`tar -c ${sources} load`;
  await on(APPLICATION, 'mkdir /app && tar -C /app -x', { input });
  // The application has its own Node.js, or needrestart would restart it after an upgrade of omnikv.
  await on(APPLICATION, 'command -v node || cp /usr/lib/omnikv/node/node /app');
  const variables = `--setenv REDIS_URL=${url} --setenv PATH=$PATH:/app`;
  await on(
    APPLICATION,
    `systemd-run --unit shop --working-directory /app/load ${variables} sh run.sh ${LOAD}`,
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
