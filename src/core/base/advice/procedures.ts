/** The renderings that involve another host: letting it join, running a command there, and copying from it. */

import { commandLine, printableLine } from '../text/escape.ts';
import {
  omnikv,
  type Action,
  type CopyArchiveAction,
  type JoinAgainAction,
  type JoinHostAction,
  type RescueOnAction,
  type StartArchiverAction,
  type UndoAction,
} from './actions.ts';
import type { Audience } from './audience.ts';
import {
  command,
  containerOf,
  emptyPods,
  kubectl,
  onAnotherHost,
  prose,
  scale,
  statefulSetOf,
  systemctl,
  withoutFlag,
  type Line,
} from './command-lines.ts';
import { flow } from './flow.ts';

/** A string is a command for the reader's shell. An action is rendered for the same audience. */
export type Step = string | Line | Action;

/** `linesOf` renders the start, whose audience is the other host. */
export function joinHost(
  { host, addressFlags, replaces }: JoinHostAction,
  audience: Audience,
  linesOf: (action: Action, audience: Audience) => readonly Line[],
): readonly Step[] {
  const there = { place: `on ${host}`, host };
  if ('hasMembers' in audience && audience.hasMembers) {
    if (audience.supervisor === 'kubernetes') return emptyPods([podOf(host)], audience, '--force');
    if (audience.supervisor === 'systemd') {
      // A single node admits the others together, so this start must not wait for the next one.
      const start = systemctl(audience, 'enable', '--now', '--no-block');
      return [{ ...start, host, place: `on ${host}, with an empty cluster directory` }];
    }
    const text = 'start the node with its usual command line and an empty directory';
    return [{ ...prose(text), ...there }];
  }
  const replace = replaces === undefined ? [] : ['--replace', String(replaces)];
  const join = ['join', 'INVITATION', '--force', ...addressFlags];
  const isBoxed = audience.supervisor === 'container' || audience.supervisor === 'kubernetes';
  const other = isBoxed
    ? { ...audience, name: podOf(host), containerId: undefined, hasExited: true }
    : withoutFlag(audience);
  const lines = [
    isBoxed ? command(join, other) : onAnotherHost(join, audience),
    ...linesOf({ kind: 'startNewNode' }, other),
  ];
  return [
    command(['invite', 'node', ...replace], audience),
    ...(audience.supervisor === 'kubernetes'
      ? lines
      : lines.map((line) => ({ ...line, ...there }))),
  ];
}

function podOf(host: string): string {
  return host.split('.')[0]!;
}

/**
 * Kubernetes cannot confirm that the pods of lost machines have stopped, so only a forced deletion
 * frees their claims. The StatefulSet then creates both again.
 */
export function joinAgain(
  { hosts, areGone }: JoinAgainAction,
  audience: Audience,
): readonly Step[] {
  if (audience.supervisor !== 'kubernetes' || !audience.hasMembers)
    return hosts.map((host) => ({ kind: 'joinHost', ...host }));
  const pods = hosts.map(({ host }) => podOf(host)).sort();
  if (areGone !== true) return emptyPods(pods, audience, '--force');
  const count = 1 + Math.max(...pods.map((pod) => Number(/\d+$/.exec(pod)?.[0] ?? 0)));
  return [
    // The chart has an odd number of pods, of which the last may not have been a member.
    scale(audience, count % 2 === 0 ? count + 1 : count),
    // A node's pod may not read the claims, and a command that deletes them could hit new members.
    prose(
      'if another node still has its claim from before the loss, delete that claim and then its pod, or it cannot join',
    ),
  ];
}

/** Lets clients that have a directory redeem new invitations. A gateway keeps its port and password. */
export function rejoinClients({ supervisor }: Audience): readonly Line[] {
  const join = 'omnikv join INVITATION --force';
  const [place, isForClient] = ['on the host of a gateway', true];
  const other = { text: join, place: 'on the host of any other client', isForClient };
  if (supervisor === 'kubernetes') {
    const text =
      "replace client.pem in each client's Secret, as in docs/operate/kubernetes.md, and restart its pods";
    return [prose(text)];
  }
  if (supervisor !== 'systemd') return [{ text: `${join} --redis`, place, isForClient }, other];
  const forUnit = [
    `sudo -u omnikv ${join} --redis --no-start --dir /var/lib/omnikv-redis`,
    'sudo systemctl restart omnikv-redis',
  ];
  return [...forUnit.map((text) => ({ text, place, needsSudo: true })), other];
}

/**
 * The node does not know how long the archive keeps its past, and a default could delete some of it.
 * Nor does it know whether the archiver's host still exists, so the first line does not need that host.
 */
export function startArchiver(
  { location }: StartArchiverAction,
  audience: Audience,
): readonly Line[] {
  if (location === undefined) return [command(omnikv`backup ARCHIVE --follow`.words, audience)];
  const { path, host, isEncrypted } = location;
  const secrets = [
    ...(isEncrypted ? ['--backup-key-file', 'FILE'] : []),
    ...(path.startsWith('s3://') ? ['--backup-credentials-file', 'FILE'] : []),
  ];
  const managed = omnikv`start backup --backup ${path} --backup-keep DURATION ${secrets}`;
  const key = isEncrypted ? ['--key-file', 'FILE'] : [];
  const own = omnikv`backup ${path} --follow --keep DURATION ${key}`;
  return flow([
    [{ ...command(managed.words, audience), place: 'on the host of any node' }],
    `or, if it ran by itself and ${printableLine(host)} still exists, there with the flags that it had: `,
    [onAnotherHost(own.words, audience)],
  ]);
}

/** The chart's archiver has its key in a known file, and can write only to /tmp. */
export function undo({ path, isEncrypted, isDryRun, host }: UndoAction, audience: Audience): Line {
  const wordsOf = (keyFile: string, ...saving: readonly string[]) => {
    const key = isEncrypted ? ['--key-file', keyFile] : [];
    return omnikv`undo ${path} ${key} ${isDryRun ? ['--dry-run'] : saving}`.words;
  };
  if (audience.supervisor === 'kubernetes' && host === `${statefulSetOf(audience)}-backup-0`) {
    const archiver = { ...withoutFlag(audience), name: host, hasExited: false };
    return command(wordsOf('/etc/omnikv/backup.key', '--save', '/tmp'), archiver);
  }
  const words = wordsOf('FILE');
  return host === undefined
    ? command(words, audience)
    : { ...onAnotherHost(words, audience), place: `on ${host}`, host };
}

export function rescueOn({ host, words = [] }: RescueOnAction, audience: Audience): Line {
  const rescue = ['rescue', ...words];
  if (audience.supervisor === 'kubernetes')
    return command(rescue, { ...audience, name: podOf(host), hasExited: false });
  const line =
    audience.supervisor === 'container'
      ? command(rescue, { ...audience, containerId: undefined, hasExited: false })
      : onAnotherHost(rescue, audience);
  return { ...line, place: `on ${host}`, host };
}

/** The files are piped, so that the copy belongs to the node's user. They stay encrypted. */
export function copyArchive({ host, path, copy }: CopyArchiveAction, audience: Audience): Line {
  const pack = ['tar', '-C', path, '-c', '.'];
  const unpack = ['sh', '-c', 'mkdir -p "$0" && tar -C "$0" -x', copy];
  if (audience.supervisor === 'kubernetes') {
    const from = kubectl(audience, 'exec', podOf(host), '--', ...pack);
    return { text: `${from} | ${kubectl(audience, 'exec', '-i', audience.name, '--', ...unpack)}` };
  }
  const user = 'user' in audience ? audience.user : undefined;
  const sudo = user === undefined ? [] : ['sudo', '-u', user];
  const prefix =
    audience.supervisor === 'container' ? ['docker', 'exec', '-i', containerOf(audience)] : sudo;
  const from = commandLine(['ssh', '--', host, commandLine([...sudo, ...pack])]);
  return {
    text: `${from} | ${commandLine([...prefix, ...unpack])}`,
    needsSudo: user !== undefined,
  };
}
