/**
 * How each action is done by each audience. The table is exhaustive in both directions, so the
 * compiler reports a new action or a new audience that lacks a rendering.
 */

import { commandLine } from '../text/escape.ts';
import {
  advice,
  elsewhere,
  launch,
  omnikv,
  partsOf,
  replaceNodes,
  startNodes,
  type Action,
  type Advice,
  type CommandAction,
  type IgnoreSuccessorAction,
  type JoinHostAction,
  type LaunchAction,
  type MakePrivateAction,
  type NodeAction,
  type ProcessAction,
  type RestoreArchiveAction,
  type StopAsRootAction,
} from './actions.ts';
import type { Audience, SupervisedAudience } from './audience.ts';
import {
  asOwner,
  command,
  containerOf,
  emptyPods,
  hasMembers,
  inShell,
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
import {
  copyArchive,
  joinAgain,
  joinHost,
  rejoinClients,
  rescueOn,
  startArchiver,
  undo,
  type Step,
} from './procedures.ts';
import { retry } from './retry.ts';

type Kind = Action['kind'];
type Reader = Audience['supervisor'];
type Rendered = Step | readonly Step[];

type Rendering<K extends Kind, R extends Reader> = (
  action: Action & { readonly kind: K },
  audience: Audience & { readonly supervisor: R },
) => Rendered;
type Row<K extends Kind> = { readonly [R in Reader]: Rendering<K, R> };

const RAISE_HEAP = '--max-old-space-size=MEGABYTES';
const READ_ONLY = 'That file system is read-only: mount it writable, or use another directory.';
const ONE_AT_A_TIME = 'on one host after another';
/** Only the supervisor knows the flags of this command. */
const USUAL_RUN = "the node's usual omnikv run command";
const PROGRAM_AGAIN = prose("the node's program again");

/** Completes a row in which the remaining audiences share one rendering. */
function everyone<Done>(render: (action: Done, audience: Audience) => Rendered) {
  const supervised = { other: render, systemd: render, container: render, kubernetes: render };
  return { shell: render, program: render, test: render, ...supervised };
}

const RENDERINGS: { readonly [K in Kind]: Row<K> } = {
  command: everyone(({ words, isElsewhere }: CommandAction, audience) =>
    isElsewhere ? onAnotherHost(words, audience) : command(words, audience),
  ),
  retry: everyone(retry),
  start: startRow(),
  recover: startRow(),
  startNewNode: {
    ...everyone((): Action => ({ kind: 'start', pids: [] })),
    systemd: (_, audience) => systemctl(audience, 'enable', '--now'),
  },
  keepBackup: {
    ...everyone(() => launch(omnikv`start --backup PLACE`)),
    kubernetes: () => prose("archive.url in the chart's values"),
  },
  startArchiver: {
    ...everyone(startArchiver),
    // Kubernetes replaces no pod of a StatefulSet while it cannot confirm that the old one has stopped.
    kubernetes: (_, audience) => {
      const pod = `${statefulSetOf(audience)}-backup-0`;
      return {
        text: kubectl(audience, 'delete', 'pod', pod, '--force'),
        place: "if its machine is lost and stays off; otherwise see that pod's log",
      };
    },
  },
  stop: {
    shell: inOwnShell,
    program: () => prose('await node.close()'),
    test: ({ pids }) => prose(`await cluster.crash('${pids.join(',') || 'all'}')`),
    other: (action, audience) => onHostOf(action, audience, command(['stop'], audience)),
    systemd: (action, audience) => onHostOf(action, audience, systemctl(audience, 'stop')),
    container: (action, audience) => docker('stop', action, audience),
    kubernetes: (_, audience) => ({
      text: scale(audience, 0),
      place: 'for all nodes, because a StatefulSet cannot stop just one',
    }),
  },
  // A supervisor cannot stop what `omnikv start` has started.
  stopUnsupervised: everyone((_: Action, audience) => command(['stop'], audience)),
  stopAsRoot: {
    ...everyone(({ directory }: StopAsRootAction) => ({
      text: commandLine(['sudo', 'omnikv', 'stop', '--dir', directory]),
      needsSudo: true,
    })),
    systemd: (_, audience) => systemctl(audience, 'stop'),
  },
  launch: {
    ...everyone(({ words }: LaunchAction, audience) => inShell(words, audience)),
    other: (action) => argumentsIn(action, "the node's omnikv run command"),
    systemd: (action) => argumentsIn(action, 'RUN_FLAGS of /etc/default/omnikv'),
    container: (action) => argumentsIn(action, 'the command of the container'),
    kubernetes: (action) => argumentsIn(action, 'the args of the StatefulSet'),
  },
  restart: {
    shell: inOwnShell,
    program: () => PROGRAM_AGAIN,
    test: ({ pids }) =>
      prose(`await cluster.crash('${pids.join(',') || 'all'}'); await cluster.recover()`),
    other: (action, audience) => stopAndRun(audience, hostOf(action, audience)),
    systemd: (action, audience) => onHostOf(action, audience, systemctl(audience, 'restart')),
    container: (action, audience) => docker('restart', action, audience),
    kubernetes: deletePod,
  },
  upgrade: {
    shell: (_, audience) => inShell(['restart', '--rolling'], audience),
    test: (_, audience) => inShell(['restart', '--rolling'], audience),
    program: () => ({ ...prose('your program again'), place: 'for one node after another' }),
    other: (_, audience) => stopAndRun(withoutFlag(audience), ONE_AT_A_TIME),
    systemd: (_, audience) => ({
      text: `${asOwner(['restart', '--check'], audience).text} && ${systemctl(audience, 'restart').text}`,
      place: ONE_AT_A_TIME,
      needsSudo: true,
    }),
    container: () => ({
      text: 'docker compose up --detach --wait SERVICE',
      place: 'for one node after another',
    }),
    kubernetes: (_, audience) => {
      const release = `${audience.namespace ?? 'NAMESPACE'} ${statefulSetOf(audience)}`;
      const helm = `helm upgrade -n ${release} deploy/helm --reset-then-reuse-values --set image=IMAGE`;
      const script = { text: `deploy/update-pods.sh ${release}` };
      return [
        { text: helm },
        ...flow(['or without Helm, apply the new image, and run ', [script]]),
      ];
    },
  },
  showLogs: {
    ...everyone(({ pids }: NodeAction, audience) =>
      command(['logs', ...nodeWords(pids)], audience),
    ),
    test: () => prose("the node's log in cluster.dir"),
    container: (action, audience) => docker('logs', action, audience),
    kubernetes: (action, audience) => forPod(action, audience, 'logs'),
  },
  verifyFiles: everyone(({ pids }: NodeAction, audience) =>
    command(['verify', '--files', ...nodeWords(pids)], audience),
  ),
  replaceNode: {
    shell: memberReplace,
    test: memberReplace,
    program: () => prose('node.reconfigure() with a new node in its place'),
    other: replaceSupervised,
    systemd: replaceSupervised,
    container: replaceSupervised,
    kubernetes: replaceSupervised,
  },
  replaceLostData: {
    ...everyone(({ pids }: NodeAction, audience) =>
      layOut(
        advice`If a majority of the others runs, replace the node: ${replaceNodes(...pids)}. Otherwise the cluster needs ${elsewhere(omnikv`rescue`)}`,
        audience,
      ),
    ),
    program: () =>
      prose(
        'If a majority of the others runs, start a node with a new id and an empty directory, and swap it in with reconfigure().',
      ),
  },
  rejoin: {
    ...everyone((_: Action, audience) => rejoin(audience)),
    program: () =>
      prose('start a node with a new id and an empty directory, and add it with reconfigure()'),
  },
  rejoinClients: everyone((_: Action, audience) => rejoinClients(audience)),
  ignoreSuccessor: {
    ...everyone(({ clusterId }: IgnoreSuccessorAction) =>
      prose(
        `add ${commandLine(['--ignore-successor', clusterId])} to the flags of its run command`,
      ),
    ),
    shell: ({ clusterId }, audience) =>
      layOut(advice`run ${launch(omnikv`start --ignore-successor ${clusterId}`)}`, audience),
  },
  raiseHeap: {
    shell: () => prose(`OMNIKV_NODE_OPTIONS=${RAISE_HEAP}`),
    test: () => prose(`OMNIKV_NODE_OPTIONS=${RAISE_HEAP}`),
    program: () => heapOptionIn('in the environment of the program'),
    other: () => heapOptionIn('in the environment of omnikv run'),
    systemd: () => heapOptionIn('in /etc/default/omnikv'),
    container: () => heapOptionIn('in the environment of the containers'),
    kubernetes: () => heapOptionIn("under env in the chart's values or in the StatefulSet"),
  },
  raiseLimits: {
    ...everyone(() =>
      prose('In the shell that starts the nodes, first run ulimit -n 4096; ulimit -f unlimited'),
    ),
    systemd: (_, audience) =>
      flow([
        'Raise LimitNOFILE or LimitFSIZE with ',
        [systemctl(audience, 'edit')],
        ', and start the unit again.',
      ]),
    container: () =>
      prose(
        'Create the container again with --ulimit nofile=65536, or with ulimits in the Compose file.',
      ),
    kubernetes: (_, audience) =>
      layOut(
        advice`Raise the limit in the container runtime of the pod's machine, and run ${startNodes()}`,
        audience,
      ),
  },
  makeWritable: {
    ...everyone(() => prose(READ_ONLY)),
    systemd: (_, audience) =>
      flow([
        `${READ_ONLY} The unit can write only to its own directory: add ReadWritePaths= with `,
        [systemctl(audience, 'edit')],
      ]),
    container: () => onlyVolumesAreWritable('container'),
    kubernetes: () => onlyVolumesAreWritable('pod'),
  },
  makePrivate: everyone(({ path }: MakePrivateAction) =>
    commandLine(['chmod', '700', path.startsWith('-') ? `./${path}` : path]),
  ),
  freeNodePort: {
    ...everyone((_: Action, audience) =>
      prose(
        hasMembers(audience)
          ? 'Stop the other program, or change the port in --members.'
          : "Stop the other program, or change listen in the node's configuration file.",
      ),
    ),
    program: () => prose("Stop the other program, or change the node's address."),
  },
  useLocalDisk: {
    ...everyone(() =>
      prose(
        'Move the cluster to a local disk. If no other machine opens it, set allow_network_disk = true under [storage] in config/nodeN.toml.',
      ),
    ),
    kubernetes: () =>
      prose('Give the claims a storage class with block volumes, instead of NFS or SMB.'),
  },
  joinHost: everyone((action: JoinHostAction, audience) => joinHost(action, audience, linesOf)),
  joinAgain: everyone(joinAgain),
  undo: everyone(undo),
  rescueOn: everyone(rescueOn),
  copyArchive: everyone(copyArchive),
  restoreArchive: {
    ...everyone(restoreCommand),
    container: (action, audience) =>
      command(restoreCommand(action).words, { ...audience, hasExited: true }),
    kubernetes: () => prose('follow "A lost cluster" in docs/operate/kubernetes.md'),
  },
};

/** Returns the lines of an action, in the order in which they are run. */
export function linesOf(action: Action, audience: Audience): readonly Line[] {
  // The compiler cannot relate the two indexes to the types of the two arguments.
  const render = RENDERINGS[action.kind][audience.supervisor] as Rendering<Kind, Reader>;
  return [render(action, audience)].flat().flatMap((step) => {
    if (typeof step === 'string') return { text: step };
    return 'kind' in step ? linesOf(step, audience) : step;
  });
}

/** Returns the lines of any advice. A command ends its line, and what follows begins the next one. */
export function layOut(item: Advice, audience: Audience): readonly Line[] {
  return flow(
    partsOf(item).map((part) => (typeof part === 'string' ? part : linesOf(part, audience))),
  );
}

function restoreCommand({ location }: RestoreArchiveAction): CommandAction {
  return omnikv`restore ${location} --force --keep-users`;
}

function nodeWords(pids: readonly number[]): readonly string[] {
  return pids.length === 0 ? [] : [pids.join(',')];
}

function argumentsIn({ words }: LaunchAction, place: string): Line {
  return prose(`${commandLine(words.slice(1))} in ${place}`);
}

function heapOptionIn(place: string): Line {
  return prose(`NODE_OPTIONS=${RAISE_HEAP} ${place}`);
}

function onlyVolumesAreWritable(owner: string): Line {
  return prose(
    `${READ_ONLY} Only the volumes of the ${owner} are writable: use a path in one of them.`,
  );
}

function inOwnShell({ kind, pids, directory }: ProcessAction, audience: Audience): Line {
  const cluster = directory === undefined ? audience.cluster : (['--dir', directory] as const);
  return inShell([kind, ...nodeWords(pids)], { ...audience, cluster });
}

function startRow(): Row<'start' | 'recover'> {
  return {
    shell: inOwnShell,
    program: () => PROGRAM_AGAIN,
    test: ({ pids }) =>
      prose(`await cluster.recover(${pids.length === 0 ? '' : `'${pids.join(',')}'`})`),
    other: (action, audience) => onHostOf(action, audience, prose(USUAL_RUN)),
    systemd: (action, audience) => onHostOf(action, audience, systemctl(audience, 'start')),
    container: (action, audience) => docker('start', action, audience),
    kubernetes: deletePod,
  };
}

/** A supervisor knows only its own node, so a line for any other node must say where it runs. */
function otherNodes({ pids }: ProcessAction | NodeAction, { pid }: SupervisedAudience) {
  if (pid === undefined || pids.every((each) => each === pid)) return undefined;
  return pids.length === 1 ? `node ${pids[0]}` : `each of nodes ${pids.join(', ')}`;
}

function hostOf(action: ProcessAction | NodeAction, audience: SupervisedAudience) {
  const others = otherNodes(action, audience);
  return others && `on the host of ${others}`;
}

function onHostOf(action: ProcessAction | NodeAction, audience: SupervisedAudience, line: Line) {
  return { ...line, place: hostOf(action, audience) };
}

function stopAndRun(audience: SupervisedAudience, place: string | undefined): readonly Line[] {
  return [{ ...command(['stop'], audience), place }, prose(`and then ${USUAL_RUN}`)];
}

function docker(verb: string, action: ProcessAction | NodeAction, audience: SupervisedAudience) {
  const container = otherNodes(action, audience) ? 'CONTAINER' : containerOf(audience);
  return onHostOf(action, audience, { text: commandLine(['docker', verb, container]) });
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

function memberReplace({ pids }: NodeAction, audience: Audience): Line {
  return inShell(['member', 'replace', pids.join(',') || 'NODE'], audience);
}

/** The steps that give the reader's own node an empty directory, with which `--members` lets it join. */
function emptyOwnNode(audience: SupervisedAudience): Rendered {
  switch (audience.supervisor) {
    case 'other':
      return prose('move everything out of its cluster directory, and start it again');
    case 'systemd':
      return flow([
        'move everything out of its cluster directory, and run ',
        [systemctl(audience, 'restart')],
      ]);
    case 'container':
      return prose('remove its container and its volume, and create them again');
    case 'kubernetes':
      return flow(['run ', emptyPods([audience.name], audience).map((text) => ({ text }))]);
  }
}

/** `omnikv member replace` would create a process that the supervisor does not know. */
function replaceSupervised(action: NodeAction, audience: SupervisedAudience): Rendered {
  const others = otherNodes(action, audience);
  if (audience.hasMembers)
    return others ? prose(`start ${others} with an empty directory`) : emptyOwnNode(audience);
  const pid = action.pids.length > 1 ? 'NODE' : (action.pids[0] ?? audience.pid ?? 'NODE');
  const invite = elsewhere(omnikv`invite node --replace ${pid}`);
  const place = hostOf(action, audience) ?? 'here';
  return layOut(
    advice`on another member, run ${invite}, then run the printed join command with --force ${place}, and ${startNodes(...action.pids)}`,
    audience,
  );
}

function rejoin(audience: Audience): Rendered {
  if (hasMembers(audience)) return emptyOwnNode(audience);
  return layOut(
    advice`run this on a member: ${elsewhere(omnikv`invite node`)}, and then the printed join command with --force here`,
    audience,
  );
}
