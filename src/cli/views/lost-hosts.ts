/**
 * The steps that `why` prints for hosts that do not answer. No host can tell a lost host from a
 * partition, so the steps always begin with that warning. This module is pure.
 */

import { join } from 'node:path';

import {
  advice,
  elsewhere,
  omnikv,
  SAVED,
  VARIABLES_FILE,
  type RestoreAction,
} from '../../core/base/advice/index.js';
import { formatEndpoint, readTcpEndpoint, type TcpEndpoint } from '../../core/base/endpoint.js';
import type { ArchiveLocation, ReportedArchive } from '../../core/logic/wire/node-status.js';
import { nodeList } from '../../core/management/admin/diagnosis/describe-diagnosis.js';
import type { ClusterExplanation } from '../../core/management/admin/index.js';
import type { RecoveryStep } from './recovery-steps.js';

export interface KnownArchive {
  /** Undefined if no archiver has reported it, which those of older releases do not. */
  readonly location: ArchiveLocation | undefined;
  /** Whether a restore on this host can open the location as it is. */
  readonly isAccessible: boolean;
  /** The locations of the cluster's other archives. */
  readonly others?: readonly ArchiveLocation[];
}

/** What is known about the host on which `why` runs. */
export interface Surroundings {
  /** The cluster directory, if a node is on this host. */
  readonly directory: string | undefined;
  /** Where a node with this address listens. */
  readonly listenOf: (pid: number, address: TcpEndpoint) => TcpEndpoint;
  /** Set if the cluster has an archive. */
  readonly archive?: KnownArchive | undefined;
}

interface Host {
  readonly pid: number;
  readonly name: string;
  readonly host: string;
  readonly isHere: boolean;
  readonly addressFlags: readonly string[];
}

const PAGE = 'docs/operate/emergency.md';

/** The names of the files that the reader saves for a restore. */
const ARCHIVE_COPY = 'archive';
const KEY_FILE = 'backup.key';

/** The ages of two archives that both follow the log differ by less than this. */
const SAME_AGE_MS = 15_000;

/** Chooses the archive with the latest writes, and among equals one that this host can open. */
export function chooseArchive(
  reports: readonly Pick<ReportedArchive, 'id' | 'ageMs' | 'location'>[],
  isAccessible: (location: ArchiveLocation) => boolean,
): KnownArchive {
  const sorted = reports
    .map((report) => ({ ...report, ageMs: report.ageMs ?? Number.MAX_VALUE }))
    .sort((a, b) => a.ageMs - b.ageMs)
    .filter(({ id }, at, all) => all.findIndex((other) => other.id === id) === at);
  const newest = sorted.filter(({ ageMs }) => ageMs - sorted[0]!.ageMs < SAME_AGE_MS);
  const located = newest.flatMap(({ location }) => location ?? []);
  const accessible = located.find((each) => isAccessible(each));
  const location = accessible ?? located.at(0);
  const others = sorted.flatMap((each) => each.location ?? []).filter((each) => each !== location);
  return { location, isAccessible: accessible !== undefined, others };
}

type Explanation = Pick<ClusterExplanation, 'stuck' | 'members' | 'damaged' | 'deadNodes'>;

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

export function stepsForLostHosts(
  { stuck, members = [], damaged = [], deadNodes = [] }: Explanation,
  here: Surroundings,
): readonly RecoveryStep[] {
  const silent = members.filter(({ pid, state, isRemote }) => {
    return (
      isRemote === true &&
      state === 'unreachable' &&
      !members.some(({ reaches }) => reaches.includes(pid))
    );
  });
  const lost = hostsOf(silent, here);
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
  const restore = restoreSteps(hostsOf(left, here), hostsOf(members, here), here);
  return mayServe ? [{ text: warning }, ...restore] : restore;
}

function hostsOf(members: NonNullable<ClusterExplanation['members']>, here: Surroundings): Host[] {
  return members.flatMap(({ pid, address = '', isRemote }) => {
    const endpoint = readTcpEndpoint(address);
    if (typeof endpoint === 'string') return [];
    const isHere = isRemote !== true;
    const listen = formatEndpoint(here.listenOf(pid, endpoint));
    const addressFlags = ['--listen', listen, '--advertise', address];
    return {
      pid,
      name: `${address} (node ${pid})`,
      host: endpoint.host,
      isHere,
      addressFlags,
    };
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
      text: advice`After a theft, the host still has the cluster's key. ${omnikv`authority rotate`} begins to replace that key, and needs no stop. Follow "A stolen host" in ${PAGE}.`,
    },
  ];
}

function restoreSteps(
  left: readonly Host[],
  all: readonly Host[],
  here: Surroundings,
): RecoveryStep[] {
  const survivor = left.find(({ isHere }) => isHere);
  const { directory } = here;
  if (survivor === undefined || directory === undefined) {
    const place = left.length > 0 ? namesOf(left) : 'a host that still has its data';
    return [
      {
        text: advice`On ${place}, ${elsewhere(omnikv`why`)} prints the commands that restore the cluster. If no such host is left, restore a backup as in ${PAGE}.`,
      },
    ];
  }
  const others = left.filter(({ isHere }) => !isHere);
  const replaced = all.filter(({ pid }) => pid !== survivor.pid);
  const action = restoreOfSurvivor({
    directory,
    addressFlags: survivor.addressFlags,
    archive: here.archive,
    copiedPids: others.map(({ pid }) => pid),
    otherHosts: replaced.map(({ host, addressFlags }) => ({ host, addressFlags })),
  });
  const files = [
    ...others.map(({ pid, name }) => ({
      text: `Stop ${name}, which may have later writes, and copy its data/ to ${SAVED}/${copyOf(pid)}.`,
    })),
    ...(here.archive === undefined ? [] : [archiveStep(here.archive)]),
  ];
  const needsFiles = action.needsVariables || action.words.some((word) => typeof word !== 'string');
  const create = `Create a private directory named ${SAVED} where you will type the commands below.`;
  return [
    {
      text: 'A restore loses the acknowledged writes that only the lost hosts had, and can apply writes that were never acknowledged. After a theft, omit --keep-clients, the other --keep- flags and --replace-cluster, or the thief can enter the new cluster.',
    },
    ...(needsFiles ? [{ text: create }] : []),
    ...files,
    {
      text: "Run these one at a time, and stop if one fails. The restore moves this node's old data and settings aside.",
      actions: [action],
    },
    {
      text: advice`Gateways beside applications and the archiver follow by themselves. Other clients with certificates need ${elsewhere(omnikv`authority renew`)} and a restart. See ${PAGE}.`,
    },
  ];
}

export interface Survivor {
  /** The cluster directory, or `.` if the restore runs in it. */
  readonly directory: string;
  readonly addressFlags: readonly string[];
  readonly archive?: KnownArchive | undefined;
  /** The other surviving nodes, whose data the reader has saved. */
  readonly copiedPids: readonly number[];
  readonly otherHosts: RestoreAction['otherHosts'];
}

/** The emergency page shows this action too. */
export function restoreOfSurvivor(survivor: Survivor): RestoreAction {
  const { directory, addressFlags, archive, copiedPids, otherHosts } = survivor;
  const location = archive?.location;
  const source = location && archive.isAccessible ? location.path : { saved: ARCHIVE_COPY };
  const words = [
    ...(archive === undefined ? [] : [source]),
    ...(location?.isEncrypted === true ? ['--key-file', { saved: KEY_FILE }] : []),
    ...['--from', join(directory, 'data')],
    ...copiedPids.flatMap((pid) => ['--from', { saved: copyOf(pid) }]),
    ...(directory === '.' ? [] : ['--dir', directory]),
    ...['--force', '--nodes', '1', ...addressFlags],
    ...['--keep-users', '--keep-authority', join(directory, 'tls')],
    ...['--replace-cluster', '--keep-clients'],
  ];
  const needsVariables = isBucket(location);
  return { kind: 'restore', survivor: 'thisHost', words, needsVariables, otherHosts };
}

function copyOf(pid: number): string {
  return `data-of-node${pid}`;
}

function isBucket(location: ArchiveLocation | undefined): boolean {
  return location?.path.startsWith('s3://') === true;
}

/** Says which files make the archive readable here. */
function archiveStep({ location, isAccessible, others = [] }: KnownArchive): RecoveryStep {
  const copy = `${SAVED}/${ARCHIVE_COPY}`;
  const sentences = [
    `The archive${location ? ` ${location.path}` : ''} may have later writes than this host, and the restore takes the newer of the two.`,
    location === undefined &&
      `No archiver has reported its location, so copy it to ${copy}. If it is in a bucket or encrypted, restore as in ${PAGE} instead.`,
    location && !isAccessible && `Copy it from the host ${location.host} to ${copy}.`,
    isBucket(location) &&
      `Write the bucket's AWS_ variables to ${SAVED}/${VARIABLES_FILE}, as NAME='VALUE' lines. The file can be empty if the node's own role may read the bucket.`,
    location?.isEncrypted === true && `Copy its key file to ${SAVED}/${KEY_FILE}.`,
    others.length > 0 &&
      `If that archive is lost, use ${others.map(({ path }) => path).join(' or ')} instead.`,
    'Omit the archive only if it is lost too.',
  ];
  return { text: sentences.filter(Boolean).join(' ') };
}
