/**
 * `members.json` records which server wrote the data, and under which membership (M12). For a server
 * of the log library, it may also record the cluster's name (Z16) and the identity of its log (Z20).
 *
 * Editing a configuration must never change the membership: servers that disagree about it could
 * form two disjoint quorums. The file is durable before the first promise, so a directory without
 * it is either unused or comes from an older version. The file holds the initial membership only;
 * later changes are recorded in the log.
 */

import * as z from 'zod/mini';

import { parseJson } from '../../../base/json.ts';
import { OmnikvError } from '../../../base/errors.ts';
import {
  differenceOf,
  membershipOf,
  type Membership,
  type MembershipDifference,
} from '../../../base/membership.ts';
import { isOutOfSpace } from '../../../base/system-error.ts';
import type { FileSystem } from '../../../base/platform/ports/index.ts';
import {
  createNodeDirectory,
  MEMBERSHIP_FILE,
  replaceDataFile,
  type CreateDataDirectoryOptions,
} from './data-directory.ts';
import type { StorageIdentity } from '../format/persistent-storage-config.ts';
import { corruptData, dataMissing, withIo } from '../format/storage-errors.ts';

export interface StoredMembership {
  readonly pid: number;
  readonly configurationId: number;
  readonly peers: readonly number[];
  /** The quorum sizes are absent in files that older versions wrote. */
  readonly readQuorumSize?: number;
  readonly writeQuorumSize?: number;
  /**
   * True if the server joined a running cluster. It then began as a non-voting learner, and `peers`
   * are the servers that it contacts first (M7).
   */
  readonly isJoining?: boolean;
  /** Absent until a server with a name has used the data. Releases up to 0.9.0 ignore this field. */
  readonly clusterName?: string | undefined;
  /** Absent in a cluster that 0.10.0 or an earlier release has founded. Those ignore this field. */
  readonly logId?: string | undefined;
}

const COUNT = z.int().check(z.gte(1));
const FILE = z.object({
  configurationId: COUNT,
  pid: COUNT,
  peers: z.array(COUNT),
  readQuorumSize: z.optional(COUNT),
  writeQuorumSize: z.optional(COUNT),
  isJoining: z.catch(z.optional(z.literal(true)), undefined),
  clusterName: z.optional(z.string()),
  logId: z.optional(z.string().check(z.regex(/^[0-9a-f]{32}$/))),
});

/** The server that is about to use the data. */
export interface Holder {
  readonly pid: number;
  readonly membership: Membership;
  readonly isJoining: boolean;
}

/** Checks that a data directory is always used with its initial membership. */
export class MembershipFile {
  readonly #fileSystem: FileSystem;
  readonly #dataPath: string;
  #unwritten: StoredMembership | undefined;

  constructor(fileSystem: FileSystem, dataPath: string) {
    this.#fileSystem = fileSystem;
    this.#dataPath = dataPath;
  }

  /**
   * Throws `OMNIKV_CONFIG_CHANGED` if the data was written by another server or under another
   * membership. Unused data, which holds no promise yet, accepts any membership unless it belongs
   * to a joining server, so that a mistake in the first configuration can be corrected. Data
   * without `members.json` also accepts any membership.
   */
  hold(holder: Holder, { isUsed }: { readonly isUsed: boolean }): void {
    const stored = readMembershipFile(this.#fileSystem, this.#dataPath);
    this.#unwritten = recordOf(holder);
    if (!isUsed && stored?.isJoining !== true) return;
    const refusal = stored === undefined ? undefined : membershipRefusal(stored, holder);
    if (refusal !== undefined) throw refusal;
    if (stored?.readQuorumSize === undefined) this.write();
    else this.#unwritten = undefined;
  }

  /**
   * Throws `OMNIKV_CONFIG_CHANGED` if the data was written under another name. Data that is unused or
   * has no name adopts this one. Call this after `hold`, so that a rejected server names nothing.
   */
  holdName(clusterName: string, { isUsed }: { readonly isUsed: boolean }): void {
    if (this.#unwritten !== undefined) {
      this.#unwritten = { ...this.#unwritten, clusterName };
      return;
    }
    const stored = readMembershipFile(this.#fileSystem, this.#dataPath);
    if (stored === undefined || stored.clusterName === clusterName) return;
    if (isUsed && stored.clusterName !== undefined)
      throw otherClusterError(this.#dataPath, stored.clusterName, clusterName);
    try {
      this.#replace({ ...stored, clusterName });
    } catch (error) {
      // The log has preallocated space, so the server can run on a full disk. Its next start tries again.
      if (!isUsed || !isOutOfSpace((error as Error).cause)) throw error;
    }
  }

  get logId(): string | undefined {
    return (this.#unwritten ?? readMembershipFile(this.#fileSystem, this.#dataPath))?.logId;
  }

  /** Leaves the identity for `write`. Call this after `hold`. */
  setLogId(logId: string): void {
    const stored = this.#unwritten ?? readMembershipFile(this.#fileSystem, this.#dataPath);
    if (stored === undefined) throw dataMissing(this.#dataPath, `${MEMBERSHIP_FILE} is missing`);
    this.#unwritten = { ...stored, logId };
  }

  /** Writes the file and returns true if an earlier call left that to do. Call this before every log write. */
  write(): boolean {
    if (this.#unwritten === undefined) return false;
    this.#replace(this.#unwritten);
    this.#unwritten = undefined;
    return true;
  }

  #replace(stored: StoredMembership): void {
    replaceDataFile(this.#fileSystem, `${this.#dataPath}/${MEMBERSHIP_FILE}`, encode(stored));
  }
}

function otherClusterError(dataPath: string, storedName: string, givenName: string): OmnikvError {
  const [stored, given] = [JSON.stringify(storedName), JSON.stringify(givenName)];
  const message = `${dataPath} belongs to the cluster ${stored}, but this server has the clusterName ${given}`;
  return new OmnikvError('OMNIKV_CONFIG_CHANGED', message, {
    suggestions: [
      "Check the server's path and clusterName. Another cluster's directory could replace the data of all servers.",
      `If ${stored} was mistyped at this server's first start, correct clusterName in ${dataPath}/${MEMBERSHIP_FILE}.`,
      `To rename the cluster, stop all its servers, and change clusterName in the ${MEMBERSHIP_FILE} of each.`,
    ],
  });
}

/** Returns undefined if the file does not exist. Throws `OMNIKV_CORRUPT_DATA` if it is invalid. */
export function readMembershipFile(
  fileSystem: FileSystem,
  dataPath: string,
): StoredMembership | undefined {
  const path = `${dataPath}/${MEMBERSHIP_FILE}`;
  if (withIo(path, 'looking at', () => fileSystem.status(path)) === undefined) return undefined;
  const stored = parse(withIo(path, 'reading', () => fileSystem.readFile(path)));
  if (stored === undefined) throw corruptData(path, 0, 'the membership file is not valid');
  return stored;
}

/**
 * Creates the data directory of a server that joins a running cluster. `members.json` is part of
 * the atomic creation, so the directory can never be mistaken for that of an initial member.
 */
export function createJoiningDirectory(
  options: CreateDataDirectoryOptions & { readonly identity: StorageIdentity },
  membership: Membership,
): void {
  const { pid } = options.identity;
  const stored = recordOf({ pid, membership, isJoining: true });
  createNodeDirectory({ ...options, membership: encode(stored) });
}

function recordOf({ pid, membership, isJoining }: Holder): StoredMembership {
  const { configurationId, members, readQuorumSize, writeQuorumSize } = membership;
  const peers = members.filter((member) => member !== pid);
  return {
    configurationId,
    pid,
    peers,
    readQuorumSize,
    writeQuorumSize,
    ...(isJoining ? { isJoining } : {}),
  };
}

function encode(stored: StoredMembership): Uint8Array {
  return new TextEncoder().encode(`${JSON.stringify(stored)}\n`);
}

/**
 * Copies the membership file that older versions kept next to the data directory, unless the
 * directory already has one. `test/compat/releases/35b0596/cluster` has such files.
 */
export function adoptMembershipFile(
  fileSystem: FileSystem,
  { from, dataPath }: { readonly from: string; readonly dataPath: string },
): void {
  if (readMembershipFile(fileSystem, dataPath) !== undefined) return;
  withIo(from, 'reading', () => {
    if (fileSystem.status(from) === undefined) return;
    replaceDataFile(fileSystem, `${dataPath}/${MEMBERSHIP_FILE}`, fileSystem.readFile(from));
  });
}

/** Returns the error that says why this server must not use the data, or undefined if it may. */
export function membershipRefusal(
  stored: StoredMembership,
  { pid, membership, isJoining }: Holder,
): OmnikvError | undefined {
  if (stored.pid !== pid) {
    const message = `the data was written by node ${stored.pid}, the configuration says ${pid}`;
    return new OmnikvError('OMNIKV_CONFIG_CHANGED', message, {
      suggestions: [`Restore pid = ${stored.pid}.`],
    });
  }
  if (stored.isJoining === true && !isJoining) {
    const message = `the data of node ${pid} belongs to a server that joined a running cluster`;
    return new OmnikvError('OMNIKV_CONFIG_CHANGED', message, {
      suggestions: ['Pass isJoining: true, as when the server first joined.'],
    });
  }
  // If an older version did not store the quorum sizes, assume the configured ones.
  const {
    readQuorumSize = membership.readQuorumSize,
    writeQuorumSize = membership.writeQuorumSize,
  } = stored;
  const written = membershipOf({ ...stored, flexibleQuorum: { readQuorumSize, writeQuorumSize } });
  const difference = differenceOf(written, membership);
  if (difference === undefined) return undefined;
  const { key, ours, theirs } = difference;
  return new OmnikvError(
    'OMNIKV_CONFIG_CHANGED',
    `the data of node ${pid} was written with ${key} ${ours}, the configuration says ${theirs}`,
    { suggestions: [`Restore this line: ${lineOf(key, pid, written)}`] },
  );
}

function lineOf(key: MembershipDifference['key'], pid: number, written: Membership): string {
  switch (key) {
    case 'configuration_id':
      return `configuration_id = ${written.configurationId}`;
    case 'members':
      return `peers = [${written.members.filter((member) => member !== pid).join(', ')}]`;
    case 'flexible_quorum': {
      const { readQuorumSize, writeQuorumSize } = written;
      return `flexible_quorum = { read_quorum_size = ${readQuorumSize}, write_quorum_size = ${writeQuorumSize} }`;
    }
  }
}

function parse(bytes: Uint8Array): StoredMembership | undefined {
  const file = FILE.safeParse(parseJson(bytes)).data;
  const hasBothSizesOrNone = typeof file?.readQuorumSize === typeof file?.writeQuorumSize;
  return hasBothSizesOrNone ? file : undefined;
}
