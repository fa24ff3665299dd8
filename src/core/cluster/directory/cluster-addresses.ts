/**
 * Builds the address book of a cluster from what this host has stored: the seeds, the credentials,
 * and the members that were last seen. All clients of one `ClusterLocation` share a book.
 *
 * A node's host has the members from its nodes. A guest directory (a cluster directory without nodes)
 * keeps them in `run/members.json`, so that it still finds the cluster after its seed addresses have left.
 */

import { AddressBook, type MemberList } from '../../client/dispatch/address-book.ts';
import type { ClusterLayout } from '../../config/cluster-layout.ts';
import { formatEndpoint } from '../../base/endpoint.ts';
import { OmnikvError } from '../../base/errors.ts';
import type { Credentials } from '../../transport/credentials.ts';
import { nodeFileSystem as fileSystem } from '../../base/platform/node/node-file-system.ts';
import { isRemote, loadCredentials } from './find-cluster.ts';
import type { Cluster, ClusterLocation, RemoteCluster, ClusterFeature } from './cluster-handle.ts';
import { readAddressesFile } from '../../config/addresses-file.ts';
import { MAX_PID } from '../../base/limits.ts';
import { otherOwnerOf } from '../../base/platform/node/ownership.ts';
import type { MemberAddress } from '../../store/wire/client-messages.ts';
import { ensureDirectory, writeFileAtomically } from './cluster-files.ts';

/** The keys are parts that the copies of a `ClusterLocation` share. */
const books = new WeakMap<object, AddressBook>();

export function addressBookOf(location: ClusterLocation): AddressBook {
  const key = isRemote(location) ? location.seeds : location.layout;
  const book = books.get(key) ?? (isRemote(location) ? guestBook(location) : hostBook(location));
  books.set(key, book);
  return book;
}

function guestBook(cluster: RemoteCluster): AddressBook {
  const { clusterId, seeds, credentialsPath, layout } = cluster;
  const read = credentialsReader(cluster.features);
  return new AddressBook({
    seeds,
    known: layout && readKnownMembers(layout, clusterId),
    isNetworked: () => true,
    credentials: () => read(credentialsPath),
    onChange: layout && ((list: MemberList) => writeKnownMembers(layout, clusterId, list)),
  });
}

/** A command on a node's host presents that node's certificate, which has admin rights. */
function hostBook(cluster: Cluster): AddressBook {
  const { layout } = cluster;
  const read = credentialsReader(cluster.features);
  const holders = () => cluster.pids.filter((pid) => hasCredentials(layout, pid));
  // The certificate of a removed node is rejected, so prefer one of a member.
  const isListed = (pid: number) => book.members.some((member) => member.pid === pid);
  const preferred = (): number | undefined => holders().find(isListed) ?? holders().at(-1);
  const book: AddressBook = new AddressBook({
    local: layout.endpoints(),
    seeds: [],
    known: holders().length === 0 ? undefined : readStoredMembers(cluster),
    isNetworked: () => holders().length > 0,
    credentials: () => {
      const pid = preferred();
      if (pid !== undefined) return read(layout.nodeCredentialsFile(pid), layout.authorityFile);
      const message = `no node in ${layout.directory} has a certificate to reach other hosts with`;
      throw new OmnikvError('OMNIKV_NO_CREDENTIALS', message);
    },
    // A stopped node does not learn of its removal, so the stored members may still list it.
    spareCredentials: () => {
      const others = holders().filter((pid) => pid !== preferred());
      return others.flatMap((pid) => credentialsIfValid(cluster, pid) ?? []);
    },
  });
  return book;
}

function credentialsIfValid({ layout, features }: Cluster, pid: number): Credentials | undefined {
  try {
    return loadCredentials(features, layout.nodeCredentialsFile(pid), layout.authorityFile);
  } catch (error) {
    if (error instanceof OmnikvError) return undefined;
    throw error;
  }
}

function hasCredentials(layout: ClusterLayout, pid: number): boolean {
  return fileVersionOf(layout.nodeCredentialsFile(pid)) !== undefined;
}

/** Returns a `loadCredentials` that parses again only after the file was replaced or changed. */
function credentialsReader(features: readonly ClusterFeature[]) {
  let last: { readonly fileVersion: string; readonly credentials: Credentials } | undefined;
  return (path: string, authorityPath?: string): Credentials => {
    const fileVersion = `${fileVersionOf(path)} ${authorityPath && fileVersionOf(authorityPath)}`;
    if (last?.fileVersion !== fileVersion)
      last = { fileVersion, credentials: loadCredentials(features, path, authorityPath) };
    return last.credentials;
  };
}

/** Undefined if the file is missing or inaccessible. */
export function fileVersionOf(path: string): string | undefined {
  try {
    const status = fileSystem.status(path);
    return status && `${status.identity} ${status.changedAt}`;
  } catch {
    return undefined;
  }
}

/** The addresses of the members as they were last seen, or else the seeds. */
export function knownAddresses(cluster: RemoteCluster): readonly string[] {
  const addresses = addressBookOf(cluster).members.flatMap(({ address }) => address ?? []);
  return addresses.length > 0 ? addresses : cluster.seeds.map(formatEndpoint);
}

/** Returns the most recent list that a node in this directory has stored. */
function readStoredMembers({ layout, pids }: Cluster): MemberList | undefined {
  const rosters = pids.flatMap(
    (pid) => readAddressesFile(fileSystem, layout.addressesFile(pid)) ?? [],
  );
  const [newest] = rosters.sort((a, b) => b.idx - a.idx);
  if (newest === undefined) return undefined;
  const members = newest.nodes.map(({ pid, address, standing }) => {
    return { pid, address, isJoining: standing !== 'member' };
  });
  return { idx: newest.idx, members };
}

/** Returns undefined if the file is missing, invalid or of another cluster: the seeds remain. */
function readKnownMembers(layout: ClusterLayout, clusterId: string): MemberList | undefined {
  try {
    const text = new TextDecoder().decode(fileSystem.readFile(layout.knownMembersFile));
    const { idx, members, ...rest } = JSON.parse(text) as Record<string, unknown>;
    const isValid = rest.clusterId === clusterId && Number.isSafeInteger(idx);
    if (!isValid || !Array.isArray(members) || !members.every(isMember)) return undefined;
    return { idx: idx as number, members };
  } catch {
    return undefined;
  }
}

/** Does nothing in a directory that is read-only, such as a mounted secret, or another user's. */
function writeKnownMembers(layout: ClusterLayout, clusterId: string, list: MemberList): void {
  const bytes = new TextEncoder().encode(`${JSON.stringify({ clusterId, ...list })}\n`);
  try {
    const isGone = fileSystem.status(layout.clusterFile) === undefined;
    if (isGone || otherOwnerOf(layout, []) !== undefined) return;
    ensureDirectory(fileSystem, layout.runDirectory);
    writeFileAtomically(fileSystem, layout.knownMembersFile, bytes);
  } catch {
    // The file is only a cache, and the caller has the list in memory.
  }
}

function isMember(value: unknown): value is MemberAddress {
  const { pid, address, isJoining } = value as Record<keyof MemberAddress, unknown>;
  const isPid = typeof pid === 'number' && Number.isInteger(pid) && pid >= 1 && pid <= MAX_PID;
  const isAddress = address === undefined || typeof address === 'string';
  return isPid && isAddress && typeof isJoining === 'boolean';
}
