/**
 * Redeems an invitation, and creates the directory of a new node or of a client from the response.
 *
 * The private key is stored before it is used, and the marker file `config/cluster.toml` is written
 * last. A call that is interrupted before then can therefore be repeated with the same invitation.
 * Nothing that the directory held is moved before the cluster has accepted the invitation, and
 * no node's data is deleted.
 */

import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

import { advice, again } from '../../../core/base/advice/index.ts';
import {
  createKey,
  createKeyFile,
  parseInvitation,
  publicKeyOf,
  type Welcome,
} from '../certificates/index.ts';
import { encodeAddressesFile } from '../../../core/config/addresses-file.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import type { NetworkConfig } from '../../../core/config/network-config.ts';
import type { NodeConfig } from '../../../core/config/node-config.ts';
import { placementOf, type Placement } from '../../../core/config/placement.ts';
import {
  renderClusterFile,
  renderNodeFile,
  renderGuestFile,
} from '../../../core/config/templates.ts';
import { formatEndpoint, type TcpEndpoint } from '../../../core/base/endpoint.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import type { Offer } from '../../../core/store/kv/model/access.ts';
import { DEFAULT_JOIN_TIMEOUT_MS } from '../../../core/base/limits.ts';
import { membershipOf } from '../../../core/base/membership.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { nodeRandom } from '../../../core/base/platform/node/node-random.ts';
import { socketSurroundings } from '../../../core/base/platform/surroundings.ts';
import { requireSystem } from '../../../core/base/platform/system.ts';
import { withCliLock } from '../../../core/cluster/directory/cli-lock.ts';
import {
  ensureDirectory,
  listIfThere,
  reading,
  removeIfEmpty,
  removeIfThere,
  writeFileAtomically,
  writing,
} from '../../../core/cluster/directory/cluster-files.ts';
import {
  renewIdentity,
  requireSeparate,
} from '../../../core/cluster/directory/cluster-identity.ts';
import type {
  Cluster,
  ClusterEnvironment,
  ClusterFeature,
  Place,
} from '../../../core/cluster/directory/cluster-handle.ts';
import { writeIgnoreFiles } from '../../../core/cluster/directory/ignore-files.ts';
import { planDisks, reserveDisks, takeDisk } from '../../../core/cluster/directory/node-disks.ts';
import {
  clusterNames,
  listEntries,
  nodeNames,
  requireNames,
  type Entry,
} from '../../../core/cluster/directory/own-files.ts';
import { requireKeyNames } from './host-files.ts';
import { prepareSocketDirectory } from '../../../core/cluster/directory/socket-directory.ts';
import {
  findRemains,
  replaceExisting,
  requireNoneRunning,
  requireReplaceable,
} from '../../../core/cluster/init-cluster.ts';
import { findFailure } from '../../../core/cluster/processes/node-failure.ts';
import { forgetNode } from '../../../core/cluster/processes/node-process.ts';
import { callWithPsk } from '../port/psk-call.ts';
import type { OnStep } from '../../../core/admin/nodes/managed-cluster.ts';
import { placeAt } from '../../../core/cluster/directory/find-cluster.ts';
import { redeemInvitation } from './redeem-invitation.ts';

export interface JoinOptions {
  readonly directory: string;
  readonly features: readonly ClusterFeature[];
  /** As `omnikv invite` printed it. */
  readonly invitation: string;
  /** The addresses of a new node; undefined for a client. */
  readonly network?: NetworkConfig | undefined;
  /** The zone and priority of a new node. */
  readonly placement?: Placement | undefined;
  /**
   * Moves the stopped nodes of this directory aside. That happens anyway if they were removed from
   * their cluster, or if an interrupted call created them.
   */
  readonly replacesExisting?: boolean | undefined;
  /** How long to retry while the cluster cannot be reached or has no leader. */
  readonly timeoutMs?: number | undefined;
  readonly onStep?: OnStep | undefined;
  /** The settings of the directory's earlier node, which a new node keeps. */
  readonly like?: NodeConfig | undefined;
  /** Called with the directory locked, before a new node moves anything. It may throw to stop. */
  readonly beforeMove?: ((welcome: Welcome) => void) | undefined;
}

export interface JoinReport {
  readonly directory: string;
  readonly clusterId: string;
  readonly offer: Offer;
  /** The id of the new node; undefined for a client. */
  readonly pid: number | undefined;
  /** The addresses of the members and, for a client, those in the invitation. */
  readonly seeds: readonly string[];
  /** The file with the key and the certificate. */
  readonly credentialsFile: string;
  /** Where the directory's earlier files are now; undefined if it had none. */
  readonly movedTo: string | undefined;
}

const PENDING_KEY = /^join-[0-9a-f]{16}\.key$/;

/**
 * Throws `OMNIKV_USAGE`, `OMNIKV_INVITATION_REJECTED`, `OMNIKV_UNREACHABLE`,
 * `OMNIKV_CLUSTER_EXISTS`, `OMNIKV_CLUSTER_RUNNING` or `OMNIKV_IO`.
 */
export async function joinCluster(
  options: JoinOptions,
  callNode = callWithPsk,
): Promise<JoinReport> {
  const token = parseInvitation(options.invitation);
  const environment: ClusterEnvironment = socketSurroundings();
  requireSystem(environment.platform);
  const place = placeAt(options.directory, options.features);
  const before: Cluster = { ...place, clusterId: '', pids: [], environment };
  await requireUsable(before, options);
  const { welcome, privateKey } = await redeemWithStoredKey(place, options, callNode);
  const report = await install(before, welcome, { ...options, privateKey, given: token.seeds });
  // A key that outlived the node's data could ask for the same id again (M16).
  for (const path of pendingKeys(place.layout)) removeIfThere(fileSystem, path);
  return report;
}

/** Changes no file of a node. A later call with the same invitation gets the same id (M16). */
export async function redeemWithStoredKey(
  place: Place,
  options: Pick<JoinOptions, 'invitation' | 'network' | 'onStep' | 'timeoutMs'>,
  callNode = callWithPsk,
): Promise<{ readonly welcome: Welcome; readonly privateKey: string }> {
  const { network, onStep, timeoutMs = DEFAULT_JOIN_TIMEOUT_MS } = options;
  const token = parseInvitation(options.invitation);
  const keyFile = join(dirname(place.layout.authorityFile), `join-${token.id}.key`);
  // An existing key is that of an earlier call, whose outcome is unknown.
  let mayBeAccepted = existsSync(keyFile);
  createKeyFile(keyFile, createKey().privateKey);
  const privateKey = reading(keyFile, () => readFileSync(keyFile, 'utf8'));
  const request = {
    publicKey: publicKeyOf(privateKey),
    address: network && formatEndpoint(network.advertise),
  };
  const attempts = { timeoutMs, callNode, onStep, onDoubt: () => (mayBeAccepted = true) };
  const welcome = await redeemInvitation(token, request, attempts).catch((error: unknown) => {
    // Once the cluster has accepted the key, no other key can redeem the invitation.
    if (!mayBeAccepted) {
      removeIfThere(fileSystem, keyFile);
      removeIfEmpty(dirname(keyFile));
    } else writeIgnoreFiles(place);
    throw error;
  });
  return { welcome, privateKey };
}

/**
 * Joins again with the invitation of a node that never became a member, because a node with a
 * higher id entered first (M5). Returns undefined if the directory holds no such node. It also does
 * so if the directory holds several nodes, or if the cluster rejects the invitation.
 */
export async function rejoinIfPassedOver(cluster: Cluster): Promise<JoinReport | undefined> {
  const { layout, features } = cluster;
  const [pid, ...others] = cluster.pids;
  if (pid === undefined || others.length > 0 || !(await wasRemoved(cluster, pid))) return undefined;
  const path = layout.invitationFile(pid);
  if (!existsSync(path)) return undefined;
  const { loadNodeConfig } = await import('../../../core/config/node-config.ts');
  const config = loadNodeConfig({ ...cluster, pid });
  const { network } = config;
  const placement = placementOf(config);
  const invitation = reading(path, () => readFileSync(path, 'utf8'));
  try {
    return await joinCluster({
      directory: layout.directory,
      features,
      invitation,
      network,
      placement,
    });
  } catch (error) {
    // The invitation stays used if the node was a member.
    if (errorIdOf(error) === 'OMNIKV_INVITATION_REJECTED') return undefined;
    throw error;
  }
}

/** Checks the directory before the invitation is used up. */
async function requireUsable(cluster: Cluster, options: JoinOptions): Promise<void> {
  const { layout } = cluster;
  requireSeparate(cluster);
  requireFreeNames(cluster, options);
  const hasMarker = existsSync(layout.clusterFile);
  const isInterrupted = !hasMarker && pendingKeys(layout).length > 0;
  const inTheWay = options.network === undefined ? otherCredential(cluster) : [];
  const remains = [...findRemains(cluster), ...inTheWay.map(({ name }) => name)];
  if (remains.length === 0) return;
  await requireNoneRunning(cluster);
  if (options.network !== undefined) requireReplaceable(cluster);
  if (options.replacesExisting === true || isInterrupted) return;
  const pids = hasMarker ? layout.pids() : [];
  const areRemoved = await Promise.all(pids.map((pid) => wasRemoved(cluster, pid)));
  if (pids.length > 0 && areRemoved.every(Boolean)) return;
  const message = hasMarker
    ? `${layout.directory} already belongs to a cluster`
    : `${layout.directory} holds ${remains.join(', ')}, left by an earlier cluster`;
  throw new OmnikvError('OMNIKV_CLUSTER_EXISTS', message, {
    suggestions: [
      'name another directory with --dir',
      advice`to move the files aside: ${again({ force: true })}`,
    ],
  });
}

/** The cluster assigns the node's id only when it accepts the invitation, so `install` checks those names. */
function requireFreeNames(cluster: Cluster, { network }: JoinOptions): void {
  const { clusterFile, clientCredentialsFile, knownMembersFile } = cluster.layout;
  if (network === undefined) {
    requireNames(cluster, [clusterFile, clientCredentialsFile, knownMembersFile]);
    return;
  }
  requireNames(cluster, clusterNames(cluster));
  requireKeyNames(cluster);
}

/** A credential of omnikv in `tls/client.pem`, which this directory's marker does not account for. */
function otherCredential(cluster: Cluster): readonly Entry[] {
  return listEntries(cluster, ['tls']).filter(
    ({ path, owner }) => path === cluster.layout.clientCredentialsFile && owner === 'shared',
  );
}

async function wasRemoved(cluster: Cluster, pid: number): Promise<boolean> {
  return (await findFailure(cluster, pid))?.code === 'OMNIKV_NODE_REMOVED';
}

async function install(
  before: Cluster,
  welcome: Welcome,
  options: JoinOptions & { readonly privateKey: string; readonly given: readonly TcpEndpoint[] },
): Promise<JoinReport> {
  const { layout } = before;
  const { directory } = layout;
  const { clusterId, offer, node, roster } = welcome;
  const members = roster.nodes.filter(({ standing }) => standing === 'member');
  const addresses = members.flatMap(({ address }) => address ?? []);
  // An address in the invitation may be a forwarded port, and a client's only way to the cluster.
  const given = node === undefined ? options.given.map(formatEndpoint) : [];
  const seeds = [...given.filter((address) => !addresses.includes(address)), ...addresses];
  const credentials = options.privateKey + welcome.certificate;
  const report = { directory, clusterId, offer, pid: node?.pid, seeds };
  if (node !== undefined) requireNames(before, nodeNames(layout, node.pid));
  writeIgnoreFiles(before);
  if (node === undefined) {
    const movedTo = await replaceExisting(before, otherCredential(before));
    const pem = credentials + welcome.authorityCertificate;
    writeGuestDirectory(layout, report, pem);
    return { ...report, credentialsFile: layout.clientCredentialsFile, movedTo };
  }
  const { pid, authorityKey, timing } = node;
  const peers = members.map((member) => member.pid);
  const cluster: Cluster = { ...before, clusterId, pids: [pid] };
  return await withCliLock(before, { anyUser: true }, async () => {
    // Another join may have finished in this directory meanwhile.
    await requireUsable(before, options);
    options.beforeMove?.(welcome);
    const movedTo = await reserveDisks(before, planDisks(before, [pid]), () =>
      replaceExisting(before),
    );
    for (const path of [layout.configDirectory, layout.dataDirectory, layout.logDirectory]) {
      ensureDirectory(fileSystem, path);
    }
    await prepareSocketDirectory(cluster, { isAnyNodeRunning: false });
    for (const path of [layout.linksFile, layout.destroyedFile]) removeIfThere(fileSystem, path);
    forgetNode(cluster, pid);
    takeDisk(cluster, pid);
    await createData(cluster, pid, peers);
    createKeyFile(layout.nodeCredentialsFile(pid), credentials);
    createKeyFile(layout.invitationFile(pid), options.invitation);
    writeFileAtomically(fileSystem, layout.addressesFile(pid), encodeAddressesFile(roster));
    // The certificate comes first, because it is what marks the key as omnikv's.
    createKeyFile(layout.authorityFile, welcome.authorityCertificate);
    createKeyFile(layout.authorityKeyFile, authorityKey);
    const { network, placement, like } = options;
    const pids = [...peers, pid];
    writeText(
      layout.nodeConfigFile(pid),
      renderNodeFile({ ...cluster, pid, pids, network, timing, placement, like, http: like?.http }),
    );
    writeText(layout.clusterFile, renderClusterFile({ fileSystem, clusterId, seeds }));
    renewIdentity(cluster, { directories: [] });
    fileSystem.syncDirectory(directory);
    return { ...report, credentialsFile: layout.nodeCredentialsFile(pid), movedTo };
  });
}

async function createData(cluster: Cluster, pid: number, peers: readonly number[]): Promise<void> {
  const { createJoiningDirectory } = await import('../../../core/log/storage/index.ts');
  const path = cluster.layout.nodeDataDirectory(pid);
  const identity = { clusterId: cluster.clusterId, pid };
  const membership = membershipOf({ configurationId: 1, pid, peers });
  writing(path, () => {
    createJoiningDirectory({ fileSystem, random: nodeRandom, path, identity }, membership);
  });
}

function writeText(path: string, text: string): void {
  writeFileAtomically(fileSystem, path, text);
}

/** The keys of calls that have not finished. */
export function pendingKeys({ authorityFile }: ClusterLayout): readonly string[] {
  const directory = dirname(authorityFile);
  const paths = listIfThere(fileSystem, directory).map((name) => join(directory, name));
  return paths.filter((path) => PENDING_KEY.test(basename(path)));
}

/**
 * Writes a guest directory, which has no nodes, and holds what a client on another host needs.
 * `config/cluster.toml` is written last, so an interrupted call can be repeated.
 */
function writeGuestDirectory(
  layout: ClusterLayout,
  { clusterId, seeds }: Pick<JoinReport, 'clusterId' | 'seeds'>,
  credentials: string,
): void {
  requireNoClusterIn(layout);
  const files = [
    [layout.clientCredentialsFile, credentials],
    [layout.clusterFile, renderGuestFile({ fileSystem, clusterId, seeds })],
  ] as const;
  removeIfThere(fileSystem, layout.knownMembersFile);
  for (const [path, text] of files) {
    ensureDirectory(fileSystem, dirname(path));
    writeFileAtomically(fileSystem, path, text);
  }
}

function requireNoClusterIn({ directory, clusterFile }: ClusterLayout): void {
  if (reading(clusterFile, () => fileSystem.status(clusterFile)) === undefined) return;
  throw new OmnikvError('OMNIKV_CLUSTER_EXISTS', `${directory} already belongs to a cluster`, {
    suggestions: ['name another directory with --dir'],
  });
}
