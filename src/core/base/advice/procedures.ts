/** The renderings that take several steps: letting a host join, and restoring a cluster. */

import { commandLine } from '../text/escape.js';
import type { Action, JoinHostAction, RestoreAction } from './actions.js';
import type { Audience, SupervisedAudience } from './audience.js';
import {
  asOwner,
  command,
  copyPod,
  emptyPod,
  inContainer,
  inPod,
  inShell,
  kubectl,
  onAnotherHost,
  prose,
  RESCUE_POD,
  scale,
  statefulSetOf,
  waitForPod,
  withoutFlag,
  type Line,
} from './command-lines.js';

/** A string is a command for the reader's shell. An action is rendered for the same audience. */
export type Step = string | Line | Action;

/** The reader's directory with the files that a restore needs. */
export const SAVED = 'saved';
/** The file in that directory that sets a bucket's variables. */
export const VARIABLES_FILE = 'bucket.env';

/** A pod or a container gets its copy of the saved files here. */
const SAVED_IN_TMP = `/tmp/${SAVED}`;
const PACK = `tar -ch ${SAVED}`;
const UNPACK = ['tar', '-C', '/tmp', '-x'];

/** `linesOf` renders the start, whose audience is the other host. */
export function joinHost(
  { host, addressFlags, replaces }: JoinHostAction,
  audience: Audience,
  linesOf: (action: Action, audience: Audience) => readonly Line[],
): readonly Step[] {
  const there = { place: `on ${host}`, host };
  if ('hasMembers' in audience && audience.hasMembers) {
    if (audience.supervisor === 'kubernetes') return emptyPod(podOf(host), audience, '--force');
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

/** Returns the restore's words and set-up for a copy of the saved files in `directory`. */
function restoreFrom({ words, needsVariables }: RestoreAction, directory: string) {
  const paths = words.map((word) =>
    typeof word === 'string' ? word : `${directory}/${word.saved}`,
  );
  const setUp = needsVariables ? [commandLine(['.', `${directory}/${VARIABLES_FILE}`])] : [];
  return { words: ['restore', ...paths], setUp };
}

function usesSavedFiles({ words, needsVariables }: RestoreAction): boolean {
  return needsVariables || words.some((word) => typeof word !== 'string');
}

/** Puts the restore between the stop and the start of the node, and then lets the others join. */
function around({ survivor, otherHosts }: RestoreAction, ...restore: readonly Step[]): Step[] {
  return [
    ...(survivor === 'thisHost' ? [{ kind: 'stop', pids: [] } as const] : []),
    ...restore,
    survivor === 'thisHost' ? { kind: 'start', pids: [] } : { kind: 'startNewNode' },
    ...otherHosts.map((host) => ({ kind: 'joinHost', ...host }) as const),
  ];
}

export function restoreInShell(action: RestoreAction, audience: Audience): readonly Step[] {
  const { words, setUp } = restoreFrom(action, SAVED);
  return around(action, inShell(words, audience, setUp));
}

/** The unit's user cannot read the administrator's files, so it gets a copy for the restore. */
export function restoreAsOwner(action: RestoreAction, audience: SupervisedAudience) {
  const { user, cluster, home } = audience;
  if (user === undefined || cluster === undefined) return restoreInShell(action, audience);
  const copy = `${cluster[1]}/restoring`;
  const { words, setUp } = restoreFrom(action, home === undefined ? copy : 'restoring');
  const restore = asOwner(words, audience, setUp);
  if (!usesSavedFiles(action)) return around(action, restore);
  const sudo = (...commands: readonly (readonly string[])[]): Line => ({
    text: commands.map((each) => commandLine(['sudo', ...each])).join(' && '),
    needsSudo: true,
  });
  return [
    sudo(['cp', '-rLT', SAVED, copy], ['chown', '-R', user, copy]),
    ...around(action, restore, sudo(['rm', '-r', copy])),
  ];
}

export function restoreInContainer(action: RestoreAction, audience: SupervisedAudience) {
  const stopped = { ...audience, hasExited: true };
  const { words, setUp } = restoreFrom(action, SAVED_IN_TMP);
  if (!usesSavedFiles(action)) return around(action, inContainer(words, stopped));
  const { text } = inContainer(words, stopped, [commandLine(UNPACK), ...setUp]);
  return around(action, `${PACK} | ${text}`);
}

/**
 * Kubernetes cannot confirm that the pods of lost machines have stopped, so their claims are freed
 * only by a forced deletion.
 */
export function restoreInPod(action: RestoreAction, audience: SupervisedAudience): readonly Step[] {
  const others = action.otherHosts.map(({ host }) => podOf(host)).sort();
  const deletePods = (pods: readonly string[]) =>
    kubectl(audience, 'delete', 'pod', ...pods, '--force', '--ignore-not-found');
  const deleteClaims = (pods: readonly string[]) =>
    kubectl(audience, 'delete', 'pvc', ...pods.map((pod) => `data-${pod}`));
  if (action.survivor === 'thisHost') {
    // The restore runs in a copy of the pod, which keeps the volume mounted.
    const isGone = waitForPod(audience, audience.name, 'delete');
    return [
      copyPod(audience),
      scale(audience, 0),
      deletePods(others),
      `${isGone} && ${waitForPod(audience, RESCUE_POD, 'condition=Ready')}`,
      ...restoreThroughExec(action, { ...audience, name: RESCUE_POD }),
      kubectl(audience, 'delete', 'pod', RESCUE_POD),
      deleteClaims(others),
      scale(audience, others.length + 1),
    ];
  }
  // A single pod without data waits for the others, so it founds no cluster before the restore.
  const first = `${statefulSetOf(audience)}-0`;
  const isRunning = waitForPod(audience, first, 'jsonpath={.status.phase}=Running', '5m');
  return [
    scale(audience, 0),
    deletePods([first, ...others]),
    deleteClaims([first, ...others]),
    scale(audience, 1),
    `${waitForPod(audience, first, 'create')} && ${isRunning}`,
    ...restoreThroughExec(action, { ...audience, name: first }),
    kubectl(audience, 'exec', first, '--', 'rm', '-rf', SAVED_IN_TMP),
    scale(audience, others.length + 1),
  ];
}

function restoreThroughExec(action: RestoreAction, pod: SupervisedAudience): readonly Step[] {
  const { words, setUp } = restoreFrom(action, SAVED_IN_TMP);
  const restore = inPod(words, { ...pod, hasExited: false }, setUp);
  if (!usesSavedFiles(action)) return [restore];
  return [`${PACK} | ${kubectl(pod, 'exec', '-i', pod.name, '--', ...UNPACK)}`, restore];
}
