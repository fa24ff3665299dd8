/**
 * Fits advice to a node that runs under `omnikv run`. This module is pure.
 *
 * Advice is written for nodes that `omnikv start` spawns. Under a supervisor, `omnikv start` or
 * `omnikv member replace` would create a process that the supervisor does not know, and a pod that
 * keeps failing has no shell in which to type them.
 */

import { SUPERVISORS, type Supervision } from './advice/index.js';
import type { ErrorId } from './errors.js';
import { READ_ONLY_ADVICE } from './system-error.js';

export { SUPERVISORS, type Supervision };

/** The Redis gateway that `omnikv run --redis` keeps beside its node, as the node sees it. */
export interface GatewayCompanion {
  /** The base name of the gateway's files. */
  readonly name: string;
  readonly restartCount: number;
  /** Passes SIGHUP on. */
  reload(): void;
  /** Resolves when the gateway has exited. */
  stop(): Promise<void>;
}

/** How each thing is done under one supervisor. */
interface Ways {
  readonly start: string;
  readonly stop: string;
  readonly restart: string;
  readonly upgrade: string;
  /** Sets a V8 flag, which only the process's own environment can do. */
  setFlag(flag: string): string;
  /** Gives a node with `--members` an empty directory. */
  readonly empty: string;
  readonly raiseLimits?: string;
  readonly makeWritable?: string;
}

/** Another namespace may have pods and claims of the same names, so commands name the pod's own. */
export function kubectlFor({ namespace }: Supervision): string {
  return namespace === undefined ? 'kubectl' : `kubectl -n ${namespace}`;
}

function waysOf(supervision: Supervision): Ways {
  const { supervisor, name, hasMembers } = supervision;
  switch (supervisor) {
    case 'systemd':
      return {
        start: `sudo systemctl start ${name}`,
        stop: `sudo systemctl stop ${name}`,
        restart: `sudo systemctl restart ${name}`,
        upgrade: `omnikv restart --check && sudo systemctl restart ${name} (on one host after another)`,
        setFlag: (flag) => `NODE_OPTIONS=${flag} in /etc/default/omnikv`,
        empty: `move everything out of its cluster directory, and run sudo systemctl restart ${name}`,
        raiseLimits: `Raise LimitNOFILE or LimitFSIZE with sudo systemctl edit ${name}, and start the unit again.`,
        makeWritable: `The unit can write only to its own directory: add ReadWritePaths= with sudo systemctl edit ${name}.`,
      };
    case 'kubernetes': {
      const [kubectl, release] = [kubectlFor(supervision), name.replace(/-\d+$/, '')];
      const namespace = supervision.namespace ?? 'NAMESPACE';
      return {
        start: `${kubectl} delete pod ${name}`,
        stop: `${kubectl} scale statefulset ${release} --replicas=0`,
        restart: `${kubectl} delete pod ${name}`,
        upgrade: `helm upgrade -n ${namespace} ${release} deploy/helm --reset-then-reuse-values --set image=IMAGE (without Helm, apply the new image, and run deploy/update-pods.sh ${namespace} ${release})`,
        setFlag: (flag) =>
          `NODE_OPTIONS=${flag} under env in the chart's values or in the StatefulSet`,
        empty: `run ${kubectl} delete pvc data-${name} --wait=false, and then ${kubectl} delete pod ${name}`,
        raiseLimits: `Raise the limit in the container runtime of the pod's machine, and run ${kubectl} delete pod ${name}.`,
        makeWritable: 'Only the volumes of the pod are writable: use a path in one of them.',
      };
    }
    case 'container':
      return {
        start: 'docker start CONTAINER',
        stop: 'docker stop CONTAINER',
        restart: 'docker restart CONTAINER',
        upgrade: 'docker compose up --detach --wait SERVICE (for one node after another)',
        setFlag: (flag) => `NODE_OPTIONS=${flag} in the environment of the containers`,
        empty: 'remove its container and its volume, and create them again',
        raiseLimits:
          'Create the container again with --ulimit nofile=65536, or with ulimits in the Compose file.',
        makeWritable: 'Only the volumes of the container are writable: use a path in one of them.',
      };
    case 'other': {
      const start = hasMembers ? 'omnikv run --members LIST' : 'omnikv run';
      return {
        start,
        stop: 'omnikv stop',
        restart: `omnikv stop && ${start}`,
        upgrade: `omnikv stop && ${start} (on one host after another)`,
        setFlag: (flag) => `NODE_OPTIONS=${flag} in the environment of omnikv run`,
        empty: 'move everything out of its cluster directory, and start it again',
      };
    }
  }
}

/** A command that acts on the processes of nodes, and not on the Redis gateway or another directory. */
const PROCESS_COMMAND =
  /(?<![\w/-])omnikv (start|recover|stop|restart)\b(?! redis| without| --dir| --foreground| --check| --ignore-successor| &&)( --rolling)?(?: (?:\d+(?:[, ]\d+)*|NODE)\b)?/g;
export const NODE_PORT_ADVICE =
  "Stop the other program, or change listen in the node's configuration file.";
/** How a spawned node gets a larger heap. */
export const HEAP_SETTING = 'OMNIKV_NODE_OPTIONS=--max-old-space-size=MEGABYTES';
const V8_FLAG = /OMNIKV_NODE_OPTIONS=(--[\w=-]+)(?: omnikv start)?/g;

/** Replaces the commands and variables in a text that do not work under the supervisor. */
export function fitText(text: string, supervision: Supervision | undefined): string {
  if (supervision === undefined) return text;
  const ways = waysOf(supervision);
  return text
    .replaceAll(V8_FLAG, (_, flag: string) => ways.setFlag(flag))
    .replaceAll(PROCESS_COMMAND, (_, verb: string, rolling: string | undefined) => {
      if (verb === 'restart') return rolling === undefined ? ways.restart : ways.upgrade;
      return verb === 'stop' ? ways.stop : ways.start;
    });
}

/** The errors whose message, which a node writes, contains advice and no text of a user. */
export function hasAdviceInMessage(code: ErrorId): boolean {
  return code === 'OMNIKV_DISK_FULL' || code === 'OMNIKV_UPGRADE_PENDING';
}

/** In the advice for these errors, `omnikv member replace` is the remedy for lost data. */
const DATA_ERRORS: readonly ErrorId[] = [
  'OMNIKV_CORRUPT_DATA',
  'OMNIKV_DATA_MISSING',
  'OMNIKV_DEGRADED',
  'OMNIKV_INVALID_CONFIG',
  'OMNIKV_NO_QUORUM',
];
const REPLACE_SENTENCE =
  /(?:^|(?<=\. ))[^.]*(?:omnikv member replace|Replace this node)[^.]*(?:\. ?|$)/g;

/** Replaces the advice that takes other steps under the supervisor. `fitText` does the rest. */
export function fitSuggestions(
  { code, suggestions }: { readonly code: ErrorId; readonly suggestions: readonly string[] },
  supervision: Supervision | undefined,
): readonly string[] {
  if (supervision === undefined) return suggestions;
  const { supervisor, hasMembers } = supervision;
  const { empty, raiseLimits, makeWritable } = waysOf(supervision);
  if (
    DATA_ERRORS.includes(code) &&
    suggestions.some((text) => text.search(REPLACE_SENTENCE) >= 0)
  ) {
    const others = suggestions.map((text) => text.replaceAll(REPLACE_SENTENCE, '').trim());
    return [...others.filter((text) => text !== ''), replacement(supervision)];
  }
  if (code === 'OMNIKV_STATES_DIFFER') {
    // The node that differs need not be the one on this host.
    const how = hasMembers
      ? 'start it with an empty directory'
      : 'use omnikv invite node --replace';
    return suggestions.map((text) => text.replaceAll(REPLACE_SENTENCE, `To replace it, ${how}.`));
  }
  if (code === 'OMNIKV_IDENTITY_MISMATCH') return [...suggestions, replacement(supervision)];
  if (code === 'OMNIKV_NO_CREDENTIALS') return ['Restore the file.', replacement(supervision)];
  if (code === 'OMNIKV_PROCESS_LIMIT' && raiseLimits !== undefined) return [raiseLimits];
  if (code === 'OMNIKV_NODE_REMOVED' && hasMembers) {
    return [`Take the node out of --members, and stop it. To let it join again instead, ${empty}.`];
  }
  if (code === 'OMNIKV_NETWORK_DISK' && supervisor === 'kubernetes') {
    return ['Give the claims a storage class with block volumes, instead of NFS or SMB.'];
  }
  return suggestions.map((text) => {
    if (text === READ_ONLY_ADVICE) return `${text} ${makeWritable ?? ''}`.trim();
    return text === NODE_PORT_ADVICE && hasMembers
      ? 'Stop the other program, or change the port in --members.'
      : text;
  });
}

function replacement(supervision: Supervision): string {
  const { empty, start } = waysOf(supervision);
  const steps = supervision.hasMembers
    ? empty
    : `run omnikv invite node --replace ${supervision.pid ?? 'NODE'} on another member, the printed omnikv join with --force here, and ${start}`;
  return `If a majority of the others runs, replace the node: ${steps}. Otherwise use omnikv restore.`;
}
