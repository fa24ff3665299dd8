/**
 * A real shell runs every line of every action for every audience. Stand-ins for sudo, Docker and
 * kubectl pass their commands on, and the real parser reads what arrives at omnikv.
 */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import {
  again,
  elsewhere,
  launch,
  omnikv,
  renderLines,
  type Action,
  type Audience,
} from '../../src/core/base/advice/index.ts';
import { AWKWARD_VALUES, parseCommand, typed } from '../support/real-parser.ts';
import { suiteDirectory } from '../support/temporary-directory.ts';

const root = suiteDirectory();

/**
 * The stand-ins are functions, and no program is on the PATH, so an unknown word fails.
 * The login shell of `sudo -i` is left to the test at the end.
 */
const STAND_INS = String.raw`
omnikv() { printf '%s\0' "$@" END >>calls; }
env() { shift 2; "$@"; }
sudo() { case $1 in -u | -iu) shift 2 ;; esac; "$@"; }
after() { while [ "$2" != "$1" ]; do set -- "$1" "${'$'}{@:3}"; done; "${'$'}{@:3}"; }
kubectl() { [ "$1 $2" = '-n shop' ] || return; [ "$3" != exec ] || after -- "$@"; }
docker() { case $1 in inspect) echo IMAGE ;; run) after IMAGE "$@" ;; exec) after c0ffee "${'$'}{@/#CONTAINER/c0ffee}" ;; esac; }
for name in systemctl helm ssh sh tar chmod; do eval "$name() { :; }"; done
`;

/** Runs the lines, and returns what each call of omnikv has received. */
function callsOf(lines: readonly string[]) {
  const cwd = mkdtempSync(join(root, 'shell-'));
  writeFileSync(join(cwd, 'calls'), '');
  const checked = lines.map((line, at) => `{ ${line}\n} || { echo line ${at} >&2; exit 1; }`);
  writeFileSync(join(cwd, 'script'), ['PATH=', STAND_INS, ...checked].join('\n'));
  execFileSync('bash', ['script'], { cwd, env: { PATH: process.env.PATH }, stdio: 'pipe' });
  const calls = readFileSync(join(cwd, 'calls'), 'utf8').split('END\0').slice(0, -1);
  return calls.map((call) => call.split('\0').slice(0, -1));
}

function audiencesOf(directory: string): Record<string, Audience> {
  const cluster = ['--dir', directory] as const;
  const node = { name: 'kv-1', namespace: 'shop', containerId: 'c0ffee', pid: 2, cluster };
  const audiences: Record<string, Audience> = {
    shell: { supervisor: 'shell', cluster },
    url: { supervisor: 'shell', cluster: ['--url', `omnikv://db1?credentials=${directory}`] },
    program: { supervisor: 'program' },
    test: { supervisor: 'test', cluster },
  };
  for (const hasMembers of [false, true]) {
    const own = { ...node, hasMembers };
    const variants = {
      other: { ...own, supervisor: 'other' },
      unit: { ...own, supervisor: 'systemd' },
      sudo: { ...own, supervisor: 'systemd', user: 'omnikv' },
      login: { ...own, supervisor: 'systemd', user: 'omnikv', home: directory },
      container: { ...own, supervisor: 'container' },
      exitedContainer: { ...own, supervisor: 'container', hasExited: true },
      pod: { ...own, supervisor: 'kubernetes' },
      exitedPod: { ...own, supervisor: 'kubernetes', hasExited: true },
    } as const;
    for (const [name, audience] of Object.entries(variants))
      audiences[`${name}${hasMembers ? ' with --members' : ''}`] = audience;
  }
  return audiences;
}

const ADDRESS = ['--listen', '[::]:16664', '--advertise', 'db2'];

/** The compiler reports a kind of action that has no example. */
function examplesOf(value: string): Record<Action['kind'], readonly Action[]> {
  const forNodes = (kind: Extract<Action, { pids: unknown }>['kind']): Action[] =>
    [[], [2], [1, 3]].map((pids) => ({ kind, pids }));
  return {
    command: [omnikv`put ${value} ${value} --ttl 3s`, elsewhere(omnikv`import ${value} --replace`)],
    retry: [again({ from: [value] }, { args: [value] })],
    start: forNodes('start'),
    recover: forNodes('recover'),
    stop: forNodes('stop'),
    restart: forNodes('restart'),
    replaceNode: forNodes('replaceNode'),
    replaceLostData: forNodes('replaceLostData'),
    showLogs: forNodes('showLogs'),
    verifyFiles: forNodes('verifyFiles'),
    launch: [launch(omnikv`run --members db1 --token-file ${value}`)],
    stopAsRoot: [{ kind: 'stopAsRoot', directory: value }],
    stopUnsupervised: [{ kind: 'stopUnsupervised' }],
    startNewNode: [{ kind: 'startNewNode' }],
    rejoinClients: [{ kind: 'rejoinClients' }],
    keepBackup: [{ kind: 'keepBackup' }],
    startArchiver: [{ kind: 'startArchiver' }],
    upgrade: [{ kind: 'upgrade' }],
    raiseHeap: [{ kind: 'raiseHeap' }],
    raiseLimits: [{ kind: 'raiseLimits' }],
    makeWritable: [{ kind: 'makeWritable' }],
    freeNodePort: [{ kind: 'freeNodePort' }],
    useLocalDisk: [{ kind: 'useLocalDisk' }],
    rejoin: [{ kind: 'rejoin' }],
    ignoreSuccessor: [{ kind: 'ignoreSuccessor', clusterId: 'abc' }],
    makePrivate: [{ kind: 'makePrivate', path: value }],
    joinHost: [{ kind: 'joinHost', host: 'kv-2.kv', addressFlags: ADDRESS, replaces: 3 }],
    joinAgain: [{ kind: 'joinAgain', hosts: [{ host: 'kv-2.kv', addressFlags: ADDRESS }] }],
    undo: [{ kind: 'undo', path: value, isEncrypted: true, isDryRun: false, host: 'kv-backup-0' }],
    rescueOn: [{ kind: 'rescueOn', host: 'kv-2.kv' }],
    copyArchive: [{ kind: 'copyArchive', host: 'backup', path: value, copy: value }],
    restoreArchive: [{ kind: 'restoreArchive', location: value }],
  };
}

function commandsOf(actions: readonly Action[], audience: Audience): string[] {
  return renderLines(actions, audience).flatMap(({ text, isProse }) => (isProse ? [] : text));
}

describe.each(Object.keys(audiencesOf('')))('for the audience %s', (name) => {
  it('omnikv accepts every command, and receives each value unchanged', async () => {
    for (const value of AWKWARD_VALUES) {
      const audience = {
        ...audiencesOf(value)[name]!,
        invocation: typed(['restore', '--key-file', value]),
      };
      const calls = callsOf(commandsOf(Object.values(examplesOf(value)).flat(), audience));
      const parsed = await Promise.all(calls.map((words) => parseCommand(words)));
      const of = (command: string) => parsed.filter((each) => each.name === command);
      expect(of('put')).toMatchObject([{ args: { key: value, value } }]);
      expect(of('import').map(({ args }) => Object.values(args))).toEqual([[value]]);
      expect(of('restore')).toMatchObject([
        { args: { file: value }, flags: { from: [value], 'key-file': value } },
        // Pods are restored by a procedure of the manual.
        ...(audience.supervisor === 'kubernetes' ? [] : [{ args: { file: value } }]),
      ]);
      expect(of('rescue')).toHaveLength(1);
      for (const { flags } of parsed) {
        // The unit of a client's gateway has a directory of its own.
        expect([undefined, value, '/var/lib/omnikv-redis']).toContain(flags.dir);
        expect([undefined, audience.cluster?.[1]]).toContain(flags.url);
      }
      const isNamed = of('put').some(({ flags }) => (flags.dir ?? flags.url) !== undefined);
      expect(isNamed).toBe(audience.cluster !== undefined && !('home' in audience));
    }
  });
});

it('continues an archive on a host that is left, because that of its archiver may be gone', () => {
  const location = { path: 's3://b/kv', host: 'db1', isEncrypted: true };
  const lines = renderLines([{ kind: 'startArchiver', location }], audiencesOf('/kv').login!);
  expect(lines.map(({ text }) => text)).toEqual([
    'on the host of any node: sudo -iu omnikv omnikv start backup --backup s3://b/kv --backup-keep DURATION --backup-key-file FILE --backup-credentials-file FILE',
    'or, if it ran by itself and db1 still exists, there with the flags that it had: omnikv backup s3://b/kv --follow --keep DURATION --key-file FILE',
  ]);
});

it("moves the archiver's pod off a lost machine, which Kubernetes does not do by itself", () => {
  expect(commandsOf([{ kind: 'startArchiver' }], audiencesOf('/kv').pod!)).toEqual([
    'kubectl -n shop delete pod kv-backup-0 --force',
  ]);
});

it("runs an undo in the archiver's pod, with its key and a writable place for the saved keys", () => {
  const undo = { kind: 'undo', path: 's3://b/kv', isEncrypted: true, isDryRun: false } as const;
  expect(commandsOf([{ ...undo, host: 'kv-backup-0' }], audiencesOf('/kv').pod!)).toEqual([
    'kubectl -n shop exec -it kv-backup-0 -- omnikv undo s3://b/kv --key-file /etc/omnikv/backup.key --save /tmp',
  ]);
});

it.each([
  [[1, 2], 3],
  [[1], 3],
  [[0, 1, 2], 3],
  [[4, 1, 3], 5],
])('after a lost cluster, scales up for the pods %j and deletes no volume', (ordinals, count) => {
  const hosts = ordinals.map((at) => ({ host: `kv-${at}.kv`, addressFlags: ADDRESS }));
  const action = { kind: 'joinAgain', hosts, areGone: true } as const;
  expect(
    commandsOf([action], {
      supervisor: 'kubernetes',
      name: 'kv-0',
      namespace: 'shop',
      hasMembers: true,
    }),
  ).toEqual([`kubectl -n shop scale statefulset kv --replicas=${count}`]);
});

it('after a lost cluster, says what to do with a claim that is left', () => {
  const hosts = [{ host: 'kv-1.kv', addressFlags: ADDRESS }];
  const pod = { supervisor: 'kubernetes', name: 'kv-0', hasMembers: true } as const;
  const lines = renderLines([{ kind: 'joinAgain', hosts, areGone: true }], pod);
  expect(lines.at(-1)!.text).toContain('still has its claim from before the loss');
});

it('gives a login shell no word that sudo -i would change', () => {
  const prefixOf = (value: string) =>
    commandsOf([omnikv`put key ${value}`], audiencesOf('/kv').login!)[0]!.split(' omnikv put')[0];
  expect(prefixOf(`ada's "db"`)).toBe('sudo -iu omnikv');
  for (const value of ['$HOME', 'a\nb', ''])
    expect(prefixOf(value)).toBe('sudo -u omnikv env -C /kv');
});
