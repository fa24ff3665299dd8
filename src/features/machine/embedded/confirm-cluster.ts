/**
 * Keeps a restarted node away from its peers until it knows that they belong to its cluster (F12).
 *
 * All clusters of one machine can have the same id in their handshakes, so a node on the directory
 * of another shard would otherwise mix the two logs. Only the founders' directory ids differ.
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import type { Configuration } from '../../../core/base/membership.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import type { Connector } from '../../../core/client/dispatch/connector.ts';
import { askStatus, type MachineStatus } from './node-contact.ts';
import { idsOf } from './node-directory.ts';
import type { EmbeddedSettings } from './settings.ts';
import type { Startup } from './startup.ts';
import { whileTellingStatus } from './status-server.ts';

/** Once a peer has confirmed the cluster, a peer that hangs delays the start by this much. */
const SILENT_PEER_MS = 1_000;

export interface Restart {
  readonly connector: Connector;
  readonly status: () => MachineStatus;
  /** The nodes to ask, which grow while the node replays its log. Throws if the node has stopped. */
  readonly findPeers: () => readonly number[];
  /** A node that is the only member needs no confirmation. */
  readonly isAlone: boolean;
}

export async function confirmCluster(
  settings: EmbeddedSettings,
  { connector, status, findPeers, isAlone }: Restart,
  startup: Startup,
): Promise<void> {
  if (isAlone && findPeers().length === 0) return;
  const answers = new Map<number, MachineStatus | OmnikvError>();
  const asked = new Set<number>();
  const ending = new AbortController();
  const ask = async (peer: number): Promise<void> => {
    asked.add(peer);
    answers.set(peer, await askStatus(connector, peer, AbortSignal.any([ending.signal])));
    asked.delete(peer);
  };
  const starting = (): MachineStatus => ({ ...status(), isStarting: true });
  await whileTellingStatus(settings, { status: starting, startup }, async () => {
    for (let confirmedAtMs = Infinity; ;) {
      const peers = findPeers();
      const { isConfirmed, suspect } = examinePeers(settings, status(), answers, peers.length);
      rejectIfRemoved(settings.pid, status(), answers);
      const nowMs = nodeClock.nowMs();
      if (isConfirmed || isAlone) confirmedAtMs = Math.min(confirmedAtMs, nowMs);
      const waitMs = peers.every((peer) => answers.has(peer)) ? 0 : SILENT_PEER_MS;
      if (suspect === undefined && nowMs >= confirmedAtMs + waitMs) return;
      for (const peer of peers) if (!asked.has(peer)) void ask(peer);
      await startup.pause(
        suspect === undefined
          ? `node ${settings.pid} needs another node of its cluster${failuresIn(answers)}`
          : `the directories of nodes ${settings.pid} and ${suspect} belong to different clusters`,
      );
    }
  }).finally(() => ending.abort());
}

/**
 * Throws if this node is the stray one. `suspect` is a node of another cluster that could connect
 * to this one, and is starting too. The node that is in the minority then gives up.
 */
export function examinePeers(
  { directory, machineName }: Pick<EmbeddedSettings, 'directory' | 'machineName'>,
  own: MachineStatus,
  answers: ReadonlyMap<number, MachineStatus | OmnikvError>,
  peerCount: number,
): { readonly isConfirmed: boolean; readonly suspect: number | undefined } {
  const admitted = [...answers].flatMap(([pid, answer]) => {
    return answer instanceof OmnikvError || answer.founders === undefined ? [] : { pid, ...answer };
  });
  const strangers = admitted.filter((peer) => !isSameCluster(own, peer));
  // The handshake already keeps a restored cluster apart from every other one.
  const suspects = strangers.filter(({ origin }) => (origin ?? own.origin) === undefined);
  if (2 * strangers.length <= peerCount + 1 && suspects.every(({ isStarting }) => isStarting))
    return { isConfirmed: admitted.length > strangers.length, suspect: suspects[0]?.pid };
  const others = strangers.map(({ pid }) => `node ${pid}`).join(' and ');
  const message = `${directory} belongs to another cluster of machine ${machineName} than ${others}`;
  throw new OmnikvError('OMNIKV_WRONG_CLUSTER', message, {
    suggestions: [
      'Check that dir and peers belong to the same cluster, on this node and on the others.',
      'If the others were restored, this directory is obsolete. Join them with a new id and an empty dir.',
    ],
  });
}

function isSameCluster(own: MachineStatus, { founders = {} }: MachineStatus): boolean {
  return idsOf(founders).some((pid) => founders[pid] === own.founders?.[pid]);
}

/**
 * The members do not dial a node that was removed while it was down, so only their status can tell
 * it. A member that has entered its configuration holds the whole log up to the change, so the
 * others no longer need the removed node (F15).
 */
function rejectIfRemoved(
  pid: number,
  own: MachineStatus,
  answers: ReadonlyMap<number, MachineStatus | OmnikvError>,
): void {
  for (const [peer, answer] of answers) {
    if (answer instanceof OmnikvError || !isSameCluster(own, answer)) continue;
    const configuration = answer.configuration ?? answer.leads;
    if (configuration?.members.includes(peer) === true && hasRemoved(configuration, pid))
      throw removedError(pid, configuration);
  }
}

export function hasRemoved({ members, lastPid }: Configuration, pid: number): boolean {
  return pid <= lastPid && !members.includes(pid);
}

export function removedError(pid: number, { members }: Configuration): OmnikvError {
  const message = `node ${pid} is no longer a member; the members are ${members.join(', ')}`;
  return new OmnikvError('OMNIKV_NODE_REMOVED', message, {
    suggestions: [
      'Close this node once reconfigure() has resolved, and use one of the members.',
      'If it has not resolved, start this node again while the members run, so that they learn of the change.',
    ],
  });
}

function failuresIn(answers: ReadonlyMap<number, MachineStatus | OmnikvError>): string {
  const failures = [...answers.values()].filter((answer) => answer instanceof OmnikvError);
  return failures.map(({ message }) => `; ${message}`).join('');
}
