/** Builds the quoted command lines from which the renderings of actions are composed. */

import { COMMAND_PLACES } from './command-places.ts';
import { commandLine, shellQuote } from '../text/escape.ts';
import type { Audience, SupervisedAudience } from './audience.ts';

/** A command that can be pasted, or a step in words. */
export interface Line {
  readonly text: string;
  /** Where or how the line runs, if not once and in the reader's shell: "on db2". */
  readonly place?: string | undefined;
  /** The name of the host that `place` means, if it is known. */
  readonly host?: string | undefined;
  /** Set if the line is not for a shell. */
  readonly isProse?: boolean;
  /** The command with which a line of prose ends. */
  readonly command?: string;
  /** Set if the line runs as a client's user and in its directory. */
  readonly isForClient?: boolean;
  /** Set if the line uses sudo, which a node's own account may not. */
  readonly needsSudo?: boolean;
}

/** The pod in which commands use the volume of a node that does not run. */
const RESCUE_POD = 'rescue';

const { anyHost, nodeHost, oneHost } = COMMAND_PLACES;
const NEEDS_DIRECTORY = [...nodeHost, ...oneHost, 'init', 'join', 'restore'];
const CLIENT_COMMANDS = ['authority renew', 'backup', 'undo'];
/** These ask a question or read from the terminal. */
const INTERACTIVE = [
  'authority replace',
  'authority switch',
  'member abandon',
  'rescue',
  'upgrade finish',
  'undo',
  'shell',
  'top',
];

export function prose(text: string): Line {
  return { text, isProse: true };
}

function isOneOf(names: readonly string[], [first, second]: readonly string[]): boolean {
  return names.some((name) => name === first || name === `${first} ${second}`);
}

/** The flags with which Docker and kubectl pass a terminal or standard input on to the command. */
function inputFlags(words: readonly string[]): readonly string[] {
  const asks =
    isOneOf(INTERACTIVE, words) || (words[0] === 'import' && words.includes('--replace'));
  if (words.includes('-') || words.includes('--stdin') || words.join() === 'import') return ['-i'];
  // Docker rejects -t in a script, which has no terminal.
  return asks && !words.includes('--yes') ? ['-it'] : [];
}

/** Returns the command with the flag that names the reader's cluster, if it acts on a cluster. */
function omnikvLine(words: readonly string[], { cluster }: Audience): string {
  const flags = words.includes('--') ? words.slice(0, words.indexOf('--')) : words;
  const isNamed = flags.some((word) => /^--(?:dir|url)(?:=|$)/.test(word));
  const isUsed = isOneOf(NEEDS_DIRECTORY, words)
    ? cluster?.[0] === '--dir'
    : isOneOf(anyHost, words);
  return commandLine(['omnikv', ...(isUsed && !isNamed ? (cluster ?? []) : []), ...words]);
}

/** A command as the reader's own account runs it. A URL reaches no process or file of a node. */
export function inShell(words: readonly string[], audience: Audience): Line {
  const isRemote = audience.cluster?.[0] === '--url' && isOneOf([...nodeHost, ...oneHost], words);
  const text = omnikvLine(words, audience);
  return isRemote ? { text, place: "on a node's host" } : { text };
}

export function asOwner(words: readonly string[], audience: SupervisedAudience): Line {
  const { user, home } = audience;
  if (user === undefined) return inShell(words, audience);
  const known = home === undefined ? audience : withoutFlag(audience);
  const line = omnikvLine(words, known);
  // The login shell of `sudo -i` would expand a dollar sign, and lose a newline or an empty word.
  const fitsLogin = !/[$\n]/.test(line) && !words.includes('');
  const sudo =
    home === undefined
      ? ['sudo', '-u', user]
      : ['sudo', ...(fitsLogin ? ['-iu', user] : ['-u', user, 'env', '-C', home])];
  return { text: `${commandLine(sudo)} ${line}`, needsSudo: true };
}

export function containerOf({ containerId }: SupervisedAudience): string {
  return containerId ?? 'CONTAINER';
}

/** A container ends with its node. A second one, of the same image, can then use its volume. */
function inContainer(words: readonly string[], audience: SupervisedAudience): Line {
  const container = shellQuote(containerOf(audience));
  const line = omnikvLine(words, audience);
  const input = inputFlags(words);
  if (!audience.hasExited) return { text: ['docker exec', ...input, container, line].join(' ') };
  const image = `"$(docker inspect --format '{{.Image}}' ${container})"`;
  // `env` replaces the image's entry point, so that the line can name its own program.
  const flags = ['--rm', ...input, '--volumes-from', container, '--entrypoint env', image];
  return { text: `docker run ${flags.join(' ')} ${line}` };
}

/** Another namespace may have pods and claims of the same names, so commands name the pod's own. */
export function kubectl({ namespace }: SupervisedAudience, ...words: readonly string[]): string {
  const scope = namespace === undefined ? [] : ['-n', namespace];
  return commandLine(['kubectl', ...scope, ...words]);
}

/**
 * Creates the rescue pod with the node's volume. Without the profile, it would keep the probes. It
 * only sleeps, because Kubernetes would run any other command again each time that it has ended.
 */
function copyPod(audience: SupervisedAudience): string {
  const copy = [`--copy-to=${RESCUE_POD}`, '--same-node', '--profile=restricted'];
  const sleep = ['--container=omnikv', '--', 'sleep', 'infinity'];
  return kubectl(audience, 'debug', audience.name, ...copy, ...sleep);
}

export function waitForPod(
  audience: SupervisedAudience,
  pod: string,
  condition: string,
  timeout = '2m',
): string {
  return kubectl(audience, 'wait', `--for=${condition}`, `pod/${pod}`, `--timeout=${timeout}`);
}

function inPod(words: readonly string[], audience: SupervisedAudience): Line {
  const pod = audience.hasExited ? RESCUE_POD : audience.name;
  const exec = kubectl(audience, 'exec', ...inputFlags(words), pod, '--');
  const text = `${exec} ${omnikvLine(words, audience)}`;
  if (!audience.hasExited) return { text };
  const ready = waitForPod(audience, pod, 'condition=Ready');
  const cleanUp = kubectl(audience, 'delete', 'pod', pod);
  // If the copy fails, a pod of that name may hold an unfinished restore, which must stay.
  return { text: `${copyPod(audience)} && { ${ready} && ${text}; ${cleanUp}; }` };
}

/** A command that runs where the node does, and as its user. */
export function command(words: readonly string[], audience: Audience): Line {
  switch (audience.supervisor) {
    case 'shell':
    case 'program':
    case 'test':
    case 'other':
      return inShell(words, audience);
    case 'systemd':
      return asOwner(words, audience);
    case 'container':
      return inContainer(words, audience);
    case 'kubernetes':
      return inPod(words, audience);
  }
}

/**
 * Nothing is known about the other host, except that another node's unit has the same user and
 * directory. The host of a client or an archiver has neither.
 */
export function onAnotherHost(words: readonly string[], audience: Audience): Line {
  const isForClient =
    isOneOf(CLIENT_COMMANDS, words) || (words[0] === 'join' && !words.includes('--listen'));
  const isSameUnit =
    audience.supervisor === 'systemd' && audience.user !== undefined && !isForClient;
  return isSameUnit ? asOwner(words, audience) : { text: commandLine(['omnikv', ...words]) };
}

export function withoutFlag<Known extends Audience>(audience: Known): Known {
  return { ...audience, cluster: undefined };
}

export function hasMembers(audience: Audience): audience is SupervisedAudience {
  return 'hasMembers' in audience && audience.hasMembers;
}

export function systemctl({ name }: SupervisedAudience, ...words: readonly string[]): Line {
  return { text: commandLine(['sudo', 'systemctl', ...words, name]), needsSudo: true };
}

/** A StatefulSet's pods are named after it, with a number. */
export function statefulSetOf({ name }: SupervisedAudience): string {
  return name.replace(/-\d+$/, '');
}

export function scale(audience: SupervisedAudience, count: number): string {
  return kubectl(audience, 'scale', 'statefulset', statefulSetOf(audience), `--replicas=${count}`);
}

export function emptyPods(
  pods: readonly string[],
  audience: SupervisedAudience,
  ...flags: readonly string[]
) {
  return [
    kubectl(audience, 'delete', 'pvc', ...pods.map((pod) => `data-${pod}`), '--wait=false'),
    kubectl(audience, 'delete', 'pod', ...pods, ...flags),
  ];
}
