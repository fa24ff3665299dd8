/**
 * `members.json` records which server wrote the data, and under which membership (M12).
 *
 * Editing a configuration must never change the membership: servers that disagree about it could
 * form two disjoint quorums. The file is durable before the first promise, so a directory without
 * it is either unused or comes from an older version. The file holds the initial membership only;
 * later changes are recorded in the log.
 */

import * as z from 'zod/mini';

import { parseJson } from '../../../base/json.js';
import { OmnikvError } from '../../../base/errors.js';
import {
  differenceOf,
  membershipOf,
  type Membership,
  type MembershipDifference,
} from '../../../base/membership.js';
import type { FileSystem } from '../../platform/ports/index.js';
import {
  createDataDirectory,
  MEMBERSHIP_FILE,
  replaceFile,
  type CreateDataDirectoryOptions,
} from './data-directory.js';
import type { StorageIdentity } from '../format/persistent-storage-config.js';
import { corruptData, withIo } from '../format/storage-errors.js';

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
}

const COUNT = z.int().check(z.gte(1));
const FILE = z.object({
  configurationId: COUNT,
  pid: COUNT,
  peers: z.array(COUNT),
  readQuorumSize: z.optional(COUNT),
  writeQuorumSize: z.optional(COUNT),
  isJoining: z.catch(z.optional(z.literal(true)), undefined),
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
  #unwritten: Holder | undefined;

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
    this.#unwritten = holder;
    if (!isUsed && stored?.isJoining !== true) return;
    const refusal = stored === undefined ? undefined : membershipRefusal(stored, holder);
    if (refusal !== undefined) throw refusal;
    if (stored?.readQuorumSize === undefined) this.write();
    else this.#unwritten = undefined;
  }

  /** Writes the file and returns true if `hold` left that to do. Call this before every log write. */
  write(): boolean {
    const holder = this.#unwritten;
    if (holder === undefined) return false;
    replaceFile(this.#fileSystem, `${this.#dataPath}/${MEMBERSHIP_FILE}`, encode(holder));
    this.#unwritten = undefined;
    return true;
  }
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
  createDataDirectory({ ...options, membership: encode({ pid, membership, isJoining: true }) });
}

function encode({ pid, membership, isJoining }: Holder): Uint8Array {
  const { configurationId, members, readQuorumSize, writeQuorumSize } = membership;
  const peers = members.filter((member) => member !== pid);
  const stored: StoredMembership = {
    configurationId,
    pid,
    peers,
    readQuorumSize,
    writeQuorumSize,
    ...(isJoining ? { isJoining } : {}),
  };
  return new TextEncoder().encode(`${JSON.stringify(stored)}\n`);
}

/**
 * Copies the membership file that older versions kept next to the data directory, unless the
 * directory already has one. The original stays, so that a downgrade still finds it.
 */
export function adoptMembershipFile(
  fileSystem: FileSystem,
  { from, dataPath }: { readonly from: string; readonly dataPath: string },
): void {
  if (readMembershipFile(fileSystem, dataPath) !== undefined) return;
  withIo(from, 'reading', () => {
    if (fileSystem.status(from) === undefined) return;
    replaceFile(fileSystem, `${dataPath}/${MEMBERSHIP_FILE}`, fileSystem.readFile(from));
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
