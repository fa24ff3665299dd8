/**
 * How each action is done by each audience. The table is exhaustive in both directions, so the
 * compiler reports a new action or a new audience that lacks a rendering.
 */

import { commandLine } from '../text/escape.js';
import type {
  Action,
  CommandAction,
  JoinHostAction,
  MakePrivateAction,
  NodeAction,
  ProcessAction,
  RestoreHereAction,
} from './actions.js';
import type { Audience, SupervisedAudience } from './audience.js';
import {
  asOwner,
  containerOf,
  copyPod,
  inContainer,
  inPod,
  inShell,
  kubectl,
  podOf,
  statefulSetOf,
  type Line,
} from './command-lines.js';

type Kind = Action['kind'];
type Reader = Audience['supervisor'];
type Rendered = string | Line | readonly (string | Line)[];

type Rendering<K extends Kind, R extends Reader> = (
  action: Action & { readonly kind: K },
  audience: Audience & { readonly supervisor: R },
) => Rendered;
type Row<K extends Kind> = { readonly [R in Reader]: Rendering<K, R> };

const RAISE_HEAP = '--max-old-space-size=MEGABYTES';
const READ_ONLY = 'That file system is read-only: mount it writable, or use another directory.';
const ONE_AT_A_TIME = 'on one host after another';

/** Completes a row in which the remaining audiences share one rendering. */
function everyone<Done>(render: (action: Done, audience: Audience) => Rendered) {
  const supervised = { other: render, systemd: render, container: render, kubernetes: render };
  return { shell: render, program: render, test: render, ...supervised };
}

const RENDERINGS: { readonly [K in Kind]: Row<K> } = {
  command: everyone(({ words, isElsewhere }: CommandAction, audience) =>
    isElsewhere ? onAnotherHost(words, audience) : command(words, audience),
  ),
  start: startRow(),
  recover: startRow(),
  stop: {
    shell: inOwnShell,
    program: () => 'await node.close()',
    test: ({ pids }) => `await cluster.crash('${pids.join(',') || 'all'}')`,
    other: (action, audience) => onHostOf(action, audience, command(['stop'], audience).text),
    systemd: (action, audience) => onHostOf(action, audience, systemctl('stop', audience)),
    container: (action, audience) => docker('stop', action, audience),
    kubernetes: (_, audience) => ({
      text: scale(audience, 0),
      place: 'for all nodes, because a StatefulSet cannot stop just one',
    }),
  },
  restart: {
    shell: inOwnShell,
    program: () => "the node's program again",
    test: ({ pids }) =>
      `await cluster.crash('${pids.join(',') || 'all'}'); await cluster.recover()`,
    other: (action, audience) => onHostOf(action, audience, stopAndRun(audience)),
    systemd: (action, audience) => onHostOf(action, audience, systemctl('restart', audience)),
    container: (action, audience) => docker('restart', action, audience),
    kubernetes: deletePod,
  },
  upgrade: {
    shell: (_, audience) => inShell(['restart', '--rolling'], audience),
    test: (_, audience) => inShell(['restart', '--rolling'], audience),
    program: () => ({ text: 'your program again', place: 'for one node after another' }),
    other: (_, audience) => ({ text: stopAndRun(withoutFlag(audience)), place: ONE_AT_A_TIME }),
    systemd: (_, audience) => ({
      text: `${asOwner(['restart', '--check'], audience).text} && ${systemctl('restart', audience)}`,
      place: ONE_AT_A_TIME,
    }),
    container: () => ({
      text: 'docker compose up --detach --wait SERVICE',
      place: 'for one node after another',
    }),
    kubernetes: (_, audience) => {
      const release = `${audience.namespace ?? 'NAMESPACE'} ${statefulSetOf(audience)}`;
      return {
        text: `helm upgrade -n ${release} deploy/helm --reset-then-reuse-values --set image=IMAGE`,
        place: `with Helm; without it, apply the new image, and run deploy/update-pods.sh ${release}`,
      };
    },
  },
  showLogs: {
    ...everyone(({ pids }: NodeAction, audience) =>
      command(['logs', ...nodeWords(pids)], audience),
    ),
    test: () => "the node's log in cluster.dir",
    container: (action, audience) => docker('logs', action, audience),
    kubernetes: (action, audience) => forPod(action, audience, 'logs'),
  },
  verifyFiles: everyone(({ pids }: NodeAction, audience) =>
    command(['verify', '--files', ...nodeWords(pids)], audience),
  ),
  replaceNode: {
    shell: memberReplace,
    test: memberReplace,
    program: () => 'node.reconfigure() with a new node in its place',
    other: replaceSupervised,
    systemd: replaceSupervised,
    container: replaceSupervised,
    kubernetes: replaceSupervised,
  },
  replaceLostData: {
    ...everyone(
      ({ pids }: NodeAction, audience) =>
        `If a majority of the others runs, replace the node: ${inline({ kind: 'replaceNode', pids }, audience)}. Otherwise the cluster needs omnikv restore.`,
    ),
    program: () =>
      'If a majority of the others runs, start a node with a new id and an empty directory, and swap it in with reconfigure().',
  },
  rejoin: {
    ...everyone((_: Action, audience) => joinAgain(audience)),
    program: () =>
      'start a node with a new id and an empty directory, and add it with reconfigure()',
  },
  ignoreSuccessor: {
    ...everyone(
      ({ clusterId }: { readonly clusterId: string }) =>
        `add ${commandLine(['--ignore-successor', clusterId])} to the flags of its run command`,
    ),
    shell: ({ clusterId }) =>
      `run ${commandLine(['omnikv', 'start', '--ignore-successor', clusterId])}`,
  },
  raiseHeap: {
    shell: () => `OMNIKV_NODE_OPTIONS=${RAISE_HEAP}`,
    test: () => `OMNIKV_NODE_OPTIONS=${RAISE_HEAP}`,
    program: () => `NODE_OPTIONS=${RAISE_HEAP} in the environment of the program`,
    other: () => `NODE_OPTIONS=${RAISE_HEAP} in the environment of omnikv run`,
    systemd: () => `NODE_OPTIONS=${RAISE_HEAP} in /etc/default/omnikv`,
    container: () => `NODE_OPTIONS=${RAISE_HEAP} in the environment of the containers`,
    kubernetes: () =>
      `NODE_OPTIONS=${RAISE_HEAP} under env in the chart's values or in the StatefulSet`,
  },
  raiseLimits: {
    ...everyone(
      () => 'ulimit -n 4096; ulimit -f unlimited; then start the nodes from the same shell.',
    ),
    systemd: (_, audience) =>
      `Raise LimitNOFILE or LimitFSIZE with ${systemctl('edit', audience)}, and start the unit again.`,
    container: () =>
      'Create the container again with --ulimit nofile=65536, or with ulimits in the Compose file.',
    kubernetes: (_, audience) =>
      `Raise the limit in the container runtime of the pod's machine, and run ${kubectl(audience, 'delete', 'pod', audience.name)}.`,
  },
  makeWritable: {
    ...everyone(() => READ_ONLY),
    systemd: (_, audience) =>
      `${READ_ONLY} The unit can write only to its own directory: add ReadWritePaths= with ${systemctl('edit', audience)}.`,
    container: () =>
      `${READ_ONLY} Only the volumes of the container are writable: use a path in one of them.`,
    kubernetes: () =>
      `${READ_ONLY} Only the volumes of the pod are writable: use a path in one of them.`,
  },
  makePrivate: everyone(({ path }: MakePrivateAction) => commandLine(['chmod', '700', path])),
  freeNodePort: {
    ...everyone((_: Action, audience) =>
      hasMembers(audience)
        ? 'Stop the other program, or change the port in --members.'
        : "Stop the other program, or change listen in the node's configuration file.",
    ),
    program: () => "Stop the other program, or change the node's address.",
  },
  useLocalDisk: {
    ...everyone(
      () =>
        'Move the cluster to a local disk. If no other machine opens it, set allow_network_disk = true under [storage] in config/nodeN.toml.',
    ),
    kubernetes: () => 'Give the claims a storage class with block volumes, instead of NFS or SMB.',
  },
  joinHost: {
    ...everyone(joinHost),
    kubernetes: (action, audience) =>
      audience.hasMembers
        ? emptyPod(podOf(action.host), audience, '--force')
        : joinHost(action, audience),
  },
  restoreHere: {
    ...everyone(restoreHere),
    kubernetes: restoreInPod,
  },
};

/** Returns the lines of an action, in the order in which they are run. */
export function linesOf(action: Action, audience: Audience): readonly Line[] {
  // The compiler cannot relate the two indexes to the types of the two arguments.
  const render = RENDERINGS[action.kind][audience.supervisor] as Rendering<Kind, Reader>;
  return [render(action, audience)]
    .flat()
    .map((text) => (typeof text === 'string' ? { text } : text));
}

/** Renders an action as part of a sentence. */
export function inline(action: Action, audience: Audience): string {
  return linesOf(action, audience)
    .map(({ text, place }) => (place === undefined ? text : `${text} (${place})`))
    .join(', and then ');
}

function command(words: readonly string[], audience: Audience): Line {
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

/** Nothing is known about the other host, except that the same unit has the same user and directory. */
function onAnotherHost(words: readonly string[], audience: Audience): Line {
  const isSameUnit = audience.supervisor === 'systemd' && audience.user !== undefined;
  return isSameUnit ? asOwner(words, audience) : { text: commandLine(['omnikv', ...words]) };
}

function withoutFlag<Known extends Audience>(audience: Known): Known {
  return { ...audience, cluster: undefined };
}

function hasMembers(audience: Audience): audience is SupervisedAudience {
  return 'hasMembers' in audience && audience.hasMembers;
}

function nodeWords(pids: readonly number[]): readonly string[] {
  return pids.length === 0 ? [] : [pids.join(',')];
}

function inOwnShell({ kind, pids }: ProcessAction, audience: Audience): Line {
  return inShell([kind, ...nodeWords(pids)], audience);
}

function startRow(): Row<'start' | 'recover'> {
  return {
    shell: inOwnShell,
    program: () => "the node's program again",
    test: ({ pids }) => `await cluster.recover(${pids.length === 0 ? '' : `'${pids.join(',')}'`})`,
    other: (action, audience) => onHostOf(action, audience, runLine(audience)),
    systemd: (action, audience) => onHostOf(action, audience, systemctl('start', audience)),
    container: (action, audience) => docker('start', action, audience),
    kubernetes: deletePod,
  };
}

/** A supervisor knows only its own node, so a line for any other node must say where it runs. */
function otherNodes({ pids }: ProcessAction | NodeAction, { pid }: SupervisedAudience) {
  if (pid === undefined || pids.every((each) => each === pid)) return undefined;
  return pids.length === 1 ? `node ${pids[0]}` : `each of nodes ${pids.join(', ')}`;
}

function onHostOf(action: ProcessAction | NodeAction, audience: SupervisedAudience, text: string) {
  const others = otherNodes(action, audience);
  return { text, place: others && `on the host of ${others}` };
}

function runLine(audience: SupervisedAudience): string {
  return inShell(['run', ...(audience.hasMembers ? ['--members', 'LIST'] : [])], audience).text;
}

function stopAndRun(audience: SupervisedAudience): string {
  return `${inShell(['stop'], audience).text} && ${runLine(audience)}`;
}

function systemctl(verb: string, { name }: SupervisedAudience): string {
  return `sudo systemctl ${verb} ${commandLine([name])}`;
}

function docker(verb: string, action: ProcessAction | NodeAction, audience: SupervisedAudience) {
  const container = otherNodes(action, audience) ? 'CONTAINER' : containerOf(audience);
  return onHostOf(action, audience, commandLine(['docker', verb, container]));
}

function forPod(
  action: ProcessAction | NodeAction,
  audience: SupervisedAudience,
  ...words: readonly string[]
): Line {
  const others = otherNodes(action, audience);
  const text = kubectl(audience, ...words, others ? 'POD' : audience.name);
  return { text, place: others && `for the pod of ${others}` };
}

function deletePod(action: ProcessAction, audience: SupervisedAudience): Line {
  return forPod(action, audience, 'delete', 'pod');
}

function scale(audience: SupervisedAudience, count: number): string {
  return kubectl(audience, 'scale', 'statefulset', statefulSetOf(audience), `--replicas=${count}`);
}

function emptyPod(pod: string, audience: SupervisedAudience, ...flags: readonly string[]) {
  return [
    kubectl(audience, 'delete', 'pvc', `data-${pod}`, '--wait=false'),
    kubectl(audience, 'delete', 'pod', pod, ...flags),
  ];
}

function memberReplace({ pids }: NodeAction, audience: Audience): Line {
  return inShell(['member', 'replace', pids.join(',') || 'NODE'], audience);
}

/** The steps that give the reader's own node an empty directory, with which `--members` lets it join. */
function emptyOwnNode(audience: SupervisedAudience): string {
  switch (audience.supervisor) {
    case 'other':
      return 'move everything out of its cluster directory, and start it again';
    case 'systemd':
      return `move everything out of its cluster directory, and run ${systemctl('restart', audience)}`;
    case 'container':
      return 'remove its container and its volume, and create them again';
    case 'kubernetes':
      return `run ${emptyPod(audience.name, audience).join(', and then ')}`;
  }
}

/** `omnikv member replace` would create a process that the supervisor does not know. */
function replaceSupervised(action: NodeAction, audience: SupervisedAudience): string {
  const others = otherNodes(action, audience);
  if (audience.hasMembers)
    return others ? `start ${others} with an empty directory` : emptyOwnNode(audience);
  const pid = action.pids.length > 1 ? 'NODE' : (action.pids[0] ?? audience.pid ?? 'NODE');
  const invite = onAnotherHost(['invite', 'node', '--replace', String(pid)], audience).text;
  const start = inline({ kind: 'start', pids: action.pids }, audience);
  return `run ${invite} on another member, the printed omnikv join with --force ${others ? `on the host of ${others}` : 'here'}, and ${start}`;
}

function joinAgain(audience: Audience): string {
  if (hasMembers(audience)) return emptyOwnNode(audience);
  const invite = onAnotherHost(['invite', 'node'], audience).text;
  return `run ${invite} on a member, and the printed omnikv join with --force here`;
}

function joinHost({ host, addressFlags, replaces }: JoinHostAction, audience: Audience): Rendered {
  const place = `on ${host}`;
  if (hasMembers(audience))
    return {
      text: 'start the node with its usual command line and an empty directory',
      place,
      isProse: true,
    };
  const replace = replaces === undefined ? [] : ['--replace', String(replaces)];
  const there = { ...withoutFlag(audience), containerId: undefined };
  return [
    command(['invite', 'node', ...replace], audience),
    { ...onAnotherHost(['join', 'INVITATION', '--force', ...addressFlags], audience), place },
    { text: inline({ kind: 'start', pids: [] }, there), place },
  ];
}

function restoreHere({ words, otherHosts }: RestoreHereAction, audience: Audience): Rendered {
  const stopped = 'hasMembers' in audience ? { ...audience, hasExited: true } : audience;
  return [
    ...linesOf({ kind: 'stop', pids: [] }, audience),
    command(['restore', ...words], stopped),
    ...linesOf({ kind: 'start', pids: [] }, audience),
    ...otherHosts.flatMap((host) => linesOf({ kind: 'joinHost', ...host }, audience)),
  ];
}

/**
 * The restore runs in a copy of the pod, which keeps the volume mounted. Kubernetes cannot confirm
 * that the pods of lost machines have stopped, so their claims are freed only by a forced deletion.
 */
function restoreInPod({ words, otherHosts }: RestoreHereAction, audience: SupervisedAudience) {
  const pods = otherHosts.map(({ host }) => podOf(host));
  const wait = (condition: string, pod: string): string =>
    kubectl(audience, 'wait', `--for=${condition}`, `pod/${pod}`, '--timeout=2m');
  return [
    `${copyPod(audience)} sleep infinity`,
    scale(audience, 0),
    kubectl(audience, 'delete', 'pod', ...pods, '--force', '--ignore-not-found'),
    `${wait('delete', audience.name)} && ${wait('condition=Ready', 'rescue')}`,
    inPod(['restore', ...words], { ...audience, name: 'rescue', hasExited: false }),
    kubectl(audience, 'delete', 'pod', 'rescue'),
    kubectl(audience, 'delete', 'pvc', ...pods.map((pod) => `data-${pod}`)),
    scale(audience, pods.length + 1),
  ];
}
