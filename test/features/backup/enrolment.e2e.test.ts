/** `omnikv backup --follow --members` gets its own credential with the nodes' token (N61). */

import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import {
  keyOfToken,
  parseMemberList,
  SMOKE_TEST_OFFER,
} from '../../../src/features/hosts/founding/index.ts';
import { enrol } from '../../../src/features/hosts/cluster/enrol.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import { RunProcess } from '../../support/run-process.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until, wallClockMs } from '../../support/until.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

const root = new TempCluster();
const processes: (ArchiverProcess | RunProcess)[] = [];
let members: string;
let node: RunProcess;

beforeAll(async () => {
  members = `127.0.0.1:${(await freePorts(1))[0]}`;
  for (const name of ['token', 'wrong-token'])
    writeFileSync(root.path(name), await root.ok('token'), { mode: 0o600 });
});

afterAll(async () => {
  await Promise.all(processes.map((each) => each.stop()));
  await root.dispose();
});

const flagsFor = (directory: string, token = 'token'): string[] => [
  `--members=${members}`,
  `--token-file=${root.path(token)}`,
  `--dir=${root.path(directory)}`,
];

async function startNode(): Promise<void> {
  const words = [...flagsFor('node'), `--advertise=${members}`, '--http=127.0.0.1:0'];
  processes.push((node = new RunProcess(words, { cwd: root.directory })));
  await node.readiness(200);
}

function follow(...flags: Parameters<typeof flagsFor>): ArchiverProcess {
  const archiver = new ArchiverProcess(root.path('archive'), flagsFor(...flags));
  processes.push(archiver);
  return archiver;
}

async function printed(archiver: ArchiverProcess, text: string): Promise<void> {
  await until(
    () => archiver.output.includes(text),
    () => `${text} in:\n${archiver.output}`,
  );
}

const onNode = (...words: string[]) => root.ok(...words, `--dir=${root.path('node')}`);
const archiverNames = async () => (await onNode('access', 'list')).match(/archiver-\w+/g) ?? [];

it('waits for the cluster, and keeps one credential and a whole archive through a revocation and a lost directory', async () => {
  let archiver = follow('guest');
  await printed(archiver, 'no member has given a credential');
  await startNode();
  await archiver.upToDate();
  const names = await archiverNames();
  expect(names).toHaveLength(1);

  await onNode('access', 'revoke', names[0]!);
  await onNode('put', 'a', '1');
  await printed(archiver, 'has enrolled again');
  await archiver.passed(wallClockMs());
  expect(await archiver.stop('SIGTERM')).toBe(0);

  rmSync(root.path('guest'), { recursive: true });
  await onNode('put', 'b', '2');
  archiver = follow('guest');
  await archiver.upToDate();
  expect(await archiverNames()).toEqual(names);
  expect(await root.ok('get', 'b', `--dir=${root.path('guest')}`)).toBe('2');
  expect((await root.json('entries', root.path('archive'), '--check')).ranges).toHaveLength(1);
  expect(await archiver.stop('SIGTERM')).toBe(0);
});

it('an archiver with a wrong token names that cause, writes no file, and exits on SIGTERM', async () => {
  const archiver = follow('stranger', 'wrong-token');
  await printed(archiver, 'has another token');
  expect(await archiver.stop('SIGTERM')).toBe(0);
  expect(existsSync(root.path('stranger'))).toBe(false);
});

it('leaves the directory of a node or of another client alone', async () => {
  const { invitation } = await root.json('invite', 'admin', 'ada', `--dir=${root.path('node')}`);
  await root.ok('join', String(invitation), `--dir=${root.path('ada')}`);
  for (const [directory, holder] of [
    ['node', 'a node'],
    ['ada', 'the client ada'],
  ] as const) {
    const before = readdirSync(root.path(directory));
    const { stderr } = await root.run(['backup', 'other', '--follow', ...flagsFor(directory)]);
    expect(stderr).toContain(`is the directory of ${holder}`);
    expect(readdirSync(root.path(directory))).toEqual(before);
  }
});

it('keeps the archive of a lost cluster if a new one has the same token', async () => {
  const archiver = follow('guest');
  await archiver.upToDate();
  const { clusterId } = await root.json('entries', root.path('archive'));
  await node.stop();
  rmSync(root.path('node'), { recursive: true });
  await startNode();
  await printed(archiver, 'is the archive of another cluster');
  expect(await root.json('entries', root.path('archive'), '--check')).toMatchObject({
    clusterId,
    problems: [],
  });
});

it('continues below its location after a restore that replaces the cluster', async () => {
  const location = root.path('continued');
  const archiver = new ArchiverProcess(location, flagsFor('second-guest'));
  processes.push(archiver);
  await archiver.upToDate();
  await node.stop();
  const directory = root.path('node');
  const { clusterId } = await root.json(
    ...['restore', location, '--force', '--nodes=1', `--listen=${members}`, `--dir=${directory}`],
    ...[`--keep-authority=${directory}`, '--replace-cluster'],
  );
  await startNode();
  await onNode('put', 'restored', '1');
  await printed(archiver, `continues in ${location}/${String(clusterId)}`);
  const words = ['export', location, `--cluster=${String(clusterId)}`];
  await until(
    async () => (await root.run(words)).stdout.includes('restored'),
    () => archiver.output,
  );
});

it('the credential that helm test leaves holds up no rotation, and the next test gets a new one', async () => {
  const enrolAsTest = (directory: string) =>
    enrol(
      {
        directory: root.path(directory),
        features: CLUSTER_FEATURES,
        members: parseMemberList(members),
        key: keyOfToken(readFileSync(root.path('token'), 'utf8')),
        name: SMOKE_TEST_OFFER.name,
      },
      { signal: new AbortController().signal, onWait: () => undefined },
    );
  await enrolAsTest('first-test');
  await onNode('authority', 'rotate');
  expect(await onNode('authority')).not.toContain(SMOKE_TEST_OFFER.name);
  await onNode('authority', 'switch', '--yes');
  await onNode('authority', 'finish');
  await enrolAsTest('second-test');
  await root.ok('put', `${SMOKE_TEST_OFFER.prefix}a`, '1', `--dir=${root.path('second-test')}`);
});
