/**
 * The steps that `why` prints for hosts that do not answer. No host can tell a lost host from a
 * partition, so the steps always begin with that warning. This module is pure.
 */

import { advice, elsewhere, omnikv, type HostAddress } from '../../../core/base/advice/index.ts';
import { nodeList } from '../../../core/admin/diagnosis/describe-diagnosis.ts';
import type { ClusterExplanation } from '../why/explain-cluster.ts';
import { hostAt, type RecoveryStep } from '../../backup/cli/recovery-steps.ts';

interface Host extends HostAddress {
  readonly pid: number;
  readonly name: string;
  readonly isHere: boolean;
}

const PAGE = 'docs/operate/emergency.md';

type Explanation = Pick<
  ClusterExplanation,
  'stuck' | 'members' | 'damaged' | 'deadNodes' | 'newestPid'
>;

/** Comes before all other steps, some of which empty the directories of missing nodes. */
export function stepsForDamagedNodes({ stuck, damaged = [] }: Explanation): RecoveryStep[] {
  if (damaged.length === 0) return [];
  const found = `The data of ${nodeList(damaged)} is damaged.`;
  const text =
    stuck.kind === 'stuck'
      ? `${found} A damaged node replaces itself as soon as a quorum of the other members runs. Until then its files may hold the last copy of a write, so copy them elsewhere before you delete any.`
      : `${found} A damaged node replaces itself, and its /readyz says what it still waits for.`;
  return [{ text }];
}

export function stepsForLostHosts({
  stuck,
  members = [],
  damaged = [],
  deadNodes = [],
  newestPid,
}: Explanation): readonly RecoveryStep[] {
  const silent = members.filter(({ pid, state, isRemote }) => {
    return (
      isRemote === true &&
      state === 'unreachable' &&
      !members.some(({ reaches }) => reaches.includes(pid))
    );
  });
  const lost = hostsOf(silent);
  if (lost.length === 0 || stuck.kind === 'willMove') return [];
  if (stuck.kind === 'moves') {
    const gone = lost.filter(({ pid }) => !damaged.includes(pid));
    return gone.length === 0 ? [] : replaceSteps(gone);
  }
  const isDamagedHere = (pid: number): boolean =>
    deadNodes.some((node) => node.pid === pid && node.failure?.code === 'OMNIKV_CORRUPT_DATA');
  const left = members.filter((member) => {
    return member.hasData && !silent.includes(member) && !isDamagedHere(member.pid);
  });
  if (left.length >= stuck.needed) return [];
  const warning = `${namesOf(lost)} may only be cut off from this host, and may still be serving. If enough hosts return, nothing is lost. Otherwise stop them for good first, or two clusters could accept writes.`;
  const mayServe = lost.some(({ pid }) => !damaged.includes(pid));
  // Only `rescue` reads the log of a stopped node, which may be the newest one.
  const candidates = left.filter(({ pid, state }) => {
    return newestPid === undefined || pid === newestPid || state === 'down';
  });
  return [...(mayServe ? [{ text: warning }] : []), rescueStep(hostsOf(candidates))];
}

function hostsOf(members: NonNullable<ClusterExplanation['members']>): Host[] {
  return members.flatMap(({ pid, address = '', isRemote, zone }) => {
    const name = `${address} (node ${pid})`;
    return hostAt(address, zone).map((host) => ({ ...host, pid, name, isHere: isRemote !== true }));
  });
}

function namesOf(hosts: readonly Host[]): string {
  return hosts.map(({ name }) => name).join(' and ');
}

function replaceSteps(lost: readonly Host[]): RecoveryStep[] {
  return [
    {
      text: `${namesOf(lost)} may only be cut off, and may still be running. A node that returns catches up by itself. Otherwise stop it for good, and replace it, which loses no acknowledged write.`,
    },
    ...lost.map(({ pid, name, host, addressFlags }): RecoveryStep => ({
      text: `The next steps replace ${name} with a host of the same address.`,
      actions: [{ kind: 'joinHost', host, addressFlags, replaces: pid }],
    })),
    {
      text: advice`After a theft, the host still has the cluster's key, so follow "A stolen host" in ${PAGE}. Replacing that key needs no stop: ${omnikv`authority replace --save DIR`}`,
    },
  ];
}

function rescueStep(left: readonly Host[]): RecoveryStep {
  const text = `A rescue goes on with the newest of the survivors and the archive. It says what is lost, and asks. After an intrusion, follow ${PAGE} instead.`;
  if (left.some(({ isHere }) => isHere)) return { text, actions: [omnikv`rescue`] };
  const [survivor] = left;
  if (survivor !== undefined) return { text, actions: [{ kind: 'rescueOn', host: survivor.host }] };
  return {
    text: advice`If no host still has its data, follow "A lost cluster" in ${PAGE}. Otherwise, on such a host: ${elsewhere(omnikv`rescue`)}`,
  };
}
