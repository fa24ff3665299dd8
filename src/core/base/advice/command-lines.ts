/** Builds the quoted command lines from which the renderings of actions are composed. */

import { COMMAND_PLACES } from './command-places.js';
import { commandLine } from '../text/escape.js';
import type { Audience, SupervisedAudience } from './audience.js';

/** A command that can be pasted, or a step in words. */
export interface Line {
  readonly text: string;
  /** Where or how the line runs, if not once and in the reader's shell: "on db2". */
  readonly place?: string | undefined;
  /** Set if a step of a procedure has no command, and is described instead. */
  readonly isProse?: boolean;
}

const { anyHost, nodeHost, oneHost } = COMMAND_PLACES;
const NEEDS_DIRECTORY = [...nodeHost, ...oneHost, 'init', 'join', 'restore'];
/** These ask a question or read from the terminal. */
const INTERACTIVE = [
  'authority switch',
  'member abandon',
  'upgrade finish',
  'undo',
  'shell',
  'top',
];

function isOneOf(names: readonly string[], [first, second]: readonly string[]): boolean {
  return names.some((name) => name === first || name === `${first} ${second}`);
}

/** The flags with which Docker and kubectl pass a terminal or standard input on to the command. */
function inputFlags(words: readonly string[]): readonly string[] {
  if (isOneOf(INTERACTIVE, words)) return ['-it'];
  const readsInput = words.includes('-') || words.includes('--stdin') || words.join() === 'import';
  return readsInput ? ['-i'] : [];
}

/** Returns the command with the flag that names the reader's cluster, if it acts on a cluster. */
export function omnikvWords(words: readonly string[], { cluster }: Audience): readonly string[] {
  const flags = words.includes('--') ? words.slice(0, words.indexOf('--')) : words;
  const isNamed = flags.some((word) => /^--(?:dir|url)(?:=|$)/.test(word));
  const isUsed = isOneOf(NEEDS_DIRECTORY, words)
    ? cluster?.[0] === '--dir'
    : isOneOf(anyHost, words);
  return ['omnikv', ...(isUsed && !isNamed ? (cluster ?? []) : []), ...words];
}

/** A command as the reader's own account runs it. A URL reaches no process or file of a node. */
export function inShell(words: readonly string[], audience: Audience): Line {
  const isRemote = audience.cluster?.[0] === '--url' && isOneOf([...nodeHost, ...oneHost], words);
  const text = commandLine(omnikvWords(words, audience));
  return isRemote ? { text, place: "on a node's host" } : { text };
}

export function asOwner(words: readonly string[], audience: SupervisedAudience): Line {
  const { text, place } = inShell(words, audience);
  const { user } = audience;
  if (user === undefined) return { text, place };
  return { text: `${commandLine(['sudo', '-u', user])} ${text}`, place };
}

export function containerOf({ containerId }: SupervisedAudience): string {
  return containerId ?? 'CONTAINER';
}

/** A container ends with its node. A second one, of the image `omnikv`, can then use its volume. */
export function inContainer(words: readonly string[], audience: SupervisedAudience): Line {
  const terminal = inputFlags(words);
  const docker = audience.hasExited
    ? ['docker', 'run', '--rm', ...terminal, '--volumes-from', containerOf(audience)]
    : ['docker', 'exec', ...terminal, containerOf(audience)];
  return { text: `${commandLine(docker)} ${commandLine(omnikvWords(words, audience))}` };
}

/** Another namespace may have pods and claims of the same names, so commands name the pod's own. */
export function kubectl({ namespace }: SupervisedAudience, ...words: readonly string[]): string {
  const scope = namespace === undefined ? [] : ['-n', namespace];
  return commandLine(['kubectl', ...scope, ...words]);
}

/** Creates the pod `rescue` with the node's volume. Without the profile, it would keep the probes. */
export function copyPod(audience: SupervisedAudience, ...flags: readonly string[]): string {
  const copy = ['--copy-to=rescue', '--same-node', '--profile=restricted', '--container=omnikv'];
  return kubectl(audience, 'debug', audience.name, ...flags, ...copy, '--');
}

export function inPod(words: readonly string[], audience: SupervisedAudience): Line {
  const command = commandLine(omnikvWords(words, audience));
  if (audience.hasExited) {
    const cleanUp = kubectl(audience, 'delete', 'pod', 'rescue');
    return { text: `${copyPod(audience, '-it')} ${command}; ${cleanUp}` };
  }
  const terminal = inputFlags(words);
  return { text: `${kubectl(audience, 'exec', ...terminal, audience.name, '--')} ${command}` };
}

/** A StatefulSet's pods are named after it, with a number. */
export function statefulSetOf({ name }: SupervisedAudience): string {
  return name.replace(/-\d+$/, '');
}

export function podOf(host: string): string {
  return host.split('.')[0]!;
}
