/**
 * The replicated access state: the nodes with their addresses, the clients' credentials, the
 * invitations, and the Redis users. The state is small and immutable; a change creates a new one.
 *
 * It holds no secret. The key of an invitation is derived from the cluster's CA key, which is in
 * neither the log nor a snapshot (N20). Of a user's password it has only a hash.
 */

import { bytesOfHex, hexOf } from '../../../base/bytes.ts';
import { bytesOfText, textOfBytes } from '../../../base/codec/byte-string.ts';
import { DecodeFailure } from '../../../base/codec/decode-failure.ts';
import {
  list,
  oneOf,
  optional,
  pid,
  record,
  text,
  uint,
  uintUpTo,
  type Field,
  type Fields,
} from '../../../base/codec/fields.ts';
import { utf8SizeBytes } from '../../../base/codec/utf8.ts';
import { authorityStateField, type AuthorityState } from './authority.ts';
import {
  MAX_ADDRESS_BYTES,
  MAX_GRANT_PREFIX_BYTES,
  MAX_GRANT_PREFIXES,
  MAX_GRANTS,
  MAX_INVITATIONS,
  MAX_LISTED_NODES,
  MAX_USERS,
  OPERATOR_LEVEL,
  RECOVERY_LEVEL,
  REDIS_DATABASES,
  REDIS_LEVEL,
  LARGE_DATA_LEVEL,
} from './format-constants.ts';
import { joinPrefixes, splitPrefixes, withoutOverlaps, type Prefixes } from './prefixes.ts';
import type { Role } from './rights.ts';
import { usage, type Violation } from './validate.ts';

/** The names that a client may use. `limitedTo` creates this, and `prefixesOf` reads it. */
export interface PrefixLimit {
  /** The first prefix, which is all that the formats below level 7 hold. Empty for no restriction. */
  readonly prefix: string;
  /** All prefixes, if there are several. They need feature level 7 (N58). */
  readonly prefixes?: Prefixes | undefined;
}

export interface ClientOffer extends PrefixLimit {
  readonly role: Role;
  readonly name: string;
}

export interface NodeOffer {
  readonly role: 'node';
  /** The member that leaves when the new node enters. */
  readonly replaces: number | undefined;
}

/** What the holder of an invitation becomes. */
export type Offer = ClientOffer | NodeOffer;

/** The rights of one client certificate. */
export interface Grant extends ClientOffer {
  /** The log index of the redemption, which is the last part of the certificate's serial number. */
  readonly serial: number;
  /** Unix time. */
  readonly sinceMs: number;
}

/** What a Redis client that gives a name and a password may do. */
export interface UserOffer extends ClientOffer {
  readonly role: Exclude<Role, 'admin'>;
  /** The only database that the user may use, or undefined for all. */
  readonly db: number | undefined;
  /** Denies a writer the commands that empty a database. */
  readonly isFlushDenied?: boolean;
}

export interface User extends UserOffer {
  /** The log index of the user's creation. A later user of the same name has another. */
  readonly serial: number;
  /** Unix time. */
  readonly sinceMs: number;
}

export interface StoredUser extends User {
  /**
   * In hex. For a random password this is its SHA-256. For a chosen one it is the scrypt of that
   * SHA-256 with `salt`.
   */
  readonly passwordHash: string;
  /** In hex. Only a chosen password has one. */
  readonly salt?: string | undefined;
}

export interface Redemption {
  /** The SHA-256 of the public key that redeemed the invitation, in hex. */
  readonly keyHash: string;
  readonly serial: number;
  /** The id of the new node, or 0 for a client. */
  readonly pid: number;
}

export interface Invitation {
  /** 16 random hex digits. The id is public, and does not suffice to redeem the invitation. */
  readonly id: string;
  readonly offer: Offer;
  /** Unix time. */
  readonly expiresAtMs: number;
  readonly redemption: Redemption | undefined;
}

export interface RosterNode {
  readonly pid: number;
  /** The `HOST:PORT` that other hosts dial; undefined if the node has not announced one. */
  readonly address: string | undefined;
  /**
   * A joining node is `invited` if it redeemed an invitation, and `reserved` if `member add`
   * created it. A former member stays `member` until it is removed from the list.
   */
  readonly standing: 'invited' | 'reserved' | 'member';
}

export interface Roster {
  /** The highest node id that was given out; 0 until the leader has recorded the members (M15). */
  readonly lastPid: number;
  /**
   * The members and the joining nodes, in order of id. A former member stays listed until the
   * leader removes it. Any other id up to `lastPid` is removed.
   */
  readonly nodes: readonly RosterNode[];
}

/** The part of the state that the request `accessState` returns, as it did before users existed. */
export interface CertificateAccess extends Roster {
  /** In order of serial. */
  readonly grants: readonly Grant[];
  /** In order of creation. A used one stays for a while, so that a retry gets the same answer. */
  readonly invitations: readonly Invitation[];
}

export interface AccessState extends CertificateAccess {
  /** In order of serial, with one record for each password (N33). There are none below feature level 4. */
  readonly users?: readonly StoredUser[] | undefined;
  /** Undefined below feature level 7, and until a rotation or a restore has something to record. */
  readonly authority?: AuthorityState | undefined;
}

/** Why a change had no effect, with the number that encodes each reason. */
const DENIALS = {
  unknownInvitation: 1,
  expired: 2,
  used: 3,
  nameTaken: 4,
  unknownName: 5,
  unknownNode: 6,
  tooManyInvitations: 7,
  tooManyGrants: 8,
  tooManyNodes: 9,
  needsAddress: 10,
  needsNoAddress: 11,
  /** The leader has not recorded the members yet, so it is not known which ids are free. */
  noRoster: 12,
  tooManyUsers: 13,
  unknownUser: 14,
  hasTwoPasswords: 15,
  hasOnePassword: 16,
  phaseChanged: 20,
  nodesBehind: 21,
  clientsBehind: 22,
  otherKey: 23,
  otherAuthority: 24,
} as const;

export type Denial = keyof typeof DENIALS;

/** The initial state, which lasts until an `access` operation changes it. */
export const NO_ACCESS: AccessState = { lastPid: 0, nodes: [], grants: [], invitations: [] };

export const INVITATION_ID_BYTES = 8;
export const SALT_BYTES = 16;
const SHA256_BYTES = 32;
export const MAX_NAME_BYTES = 63;
const NAME = /^[a-z0-9][a-z0-9._-]{0,62}$/;
const ADDRESS = /^[!-~]+$/;

/** Whether the node has left the cluster, or was invited and can no longer enter it (N18). */
export function isRemoved({ lastPid, nodes }: Roster, node: number): boolean {
  return node <= lastPid && !nodes.some((each) => each.pid === node);
}

/** The invitation that gave the node its id, while the state still has it. */
export function invitationOf(state: AccessState, node: number): Invitation | undefined {
  return state.invitations.find(({ redemption }) => redemption?.pid === node);
}

export function limitedTo(prefixes: Prefixes): PrefixLimit {
  const prefix = prefixes[0]!;
  return prefixes.length > 1 ? { prefix, prefixes } : { prefix };
}

export function prefixesOf({ prefix, prefixes }: PrefixLimit): Prefixes {
  return prefixes ?? [prefix];
}

export function hasSeveralPrefixes(holder: Offer): boolean {
  return holder.role !== 'node' && holder.prefixes !== undefined;
}

/** The feature level that a state with these users needs. */
export function levelOfUsers(users: readonly StoredUser[]): number {
  if (users.some(hasSeveralPrefixes)) return OPERATOR_LEVEL;
  const hasSecondPassword = new Set(users.map(({ name }) => name)).size < users.length;
  if (hasSecondPassword || users.some((user) => user.isFlushDenied)) return RECOVERY_LEVEL;
  return users.every(({ salt }) => salt === undefined) ? REDIS_LEVEL : LARGE_DATA_LEVEL;
}

export function checkName(name: string): Violation | undefined {
  if (NAME.test(name)) return undefined;
  return usage(
    `a name has 1 to ${MAX_NAME_BYTES} lowercase letters, digits, ".", "_" and "-", and starts with a letter or a digit`,
  );
}

export function checkOffer(offer: Offer): Violation | undefined {
  if (offer.role === 'node') return undefined;
  if (offer.role === 'admin' && offer.prefix !== '') {
    return usage('an admin cannot have a prefix, because it could invite a client without one');
  }
  return checkPrefixes(offer) ?? checkName(offer.name);
}

function checkPrefixes(limit: PrefixLimit): Violation | undefined {
  const prefixes = prefixesOf(limit);
  if (prefixes.length > MAX_GRANT_PREFIXES) {
    return usage(`a credential or user has at most ${MAX_GRANT_PREFIXES} prefixes`);
  }
  const sizeBytes = prefixes.reduce((sum, each) => sum + (utf8SizeBytes(each) ?? Infinity), 0);
  if (sizeBytes > MAX_GRANT_PREFIX_BYTES) {
    const subject =
      prefixes.length > 1 ? 'all prefixes of a credential are' : 'the prefix of a credential is';
    return usage(`${subject} at most ${MAX_GRANT_PREFIX_BYTES} bytes of UTF-8`);
  }
  if (limit.prefixes === undefined) return undefined;
  const isList = prefixes.length > 1 && prefixes[0] === limit.prefix;
  if (isList && withoutOverlaps(prefixes).length === prefixes.length) return undefined;
  return usage('a list of prefixes has at least two, and none of them begins with another');
}

export function checkUser(user: UserOffer): Violation | undefined {
  const { db = 0 } = user;
  if (Number.isInteger(db) && db >= 0 && db < REDIS_DATABASES) return checkOffer(user);
  return usage(`a database has a number from 0 to ${REDIS_DATABASES - 1}`);
}

export function checkAddress(address: string): Violation | undefined {
  if (address.length <= MAX_ADDRESS_BYTES && ADDRESS.test(address)) return undefined;
  return usage(`an address is 1 to ${MAX_ADDRESS_BYTES} printable ASCII characters`);
}

/** A field whose decoder rejects what `check` rejects. */
function checked<T>(field: Field<T>, check: (value: T) => Violation | undefined): Field<T> {
  return {
    write: (writer, value) => field.write(writer, value),
    read: (reader) => {
      const value = field.read(reader);
      const violation = check(value);
      if (violation !== undefined) throw new DecodeFailure(violation.message);
      return value;
    },
  };
}

function hex(sizeBytes: number): Field<string> {
  return {
    write: (writer, value) => writer.fixedBytes(bytesOfHex(value)),
    read: (reader) => hexOf(reader.fixedBytes(sizeBytes)),
  };
}

export const invitationIdField = hex(INVITATION_ID_BYTES);
export const denialField = oneOf<Denial>(DENIALS, 'denial');
export const sha256Field = hex(SHA256_BYTES);
export const saltField = hex(SALT_BYTES);
export const nameField = checked(text(MAX_NAME_BYTES, 'name'), checkName);
export const addressField = checked(text(MAX_ADDRESS_BYTES, 'address'), checkAddress);

const CLIENT_ROLE_CODES = { reader: 1, writer: 2, admin: 3 };
const offerRole = oneOf<Offer['role']>({ ...CLIENT_ROLE_CODES, node: 4 }, 'role');
const prefixesField = checked<PrefixLimit>(
  {
    write: (writer, limit) => writer.byteString(joinPrefixes(prefixesOf(limit).map(bytesOfText))),
    read: (reader) => {
      const maxBytes = MAX_GRANT_PREFIX_BYTES + MAX_GRANT_PREFIXES - 1;
      const texts = splitPrefixes(reader.byteString(maxBytes, 'prefix length')).map(textOfBytes);
      if (texts.every((each) => each !== undefined)) return limitedTo(texts);
      throw new DecodeFailure('prefix is not UTF-8');
    },
  },
  checkPrefixes,
);
const optionalPid = optional(pid);

export const offerField = checked<Offer>(
  {
    write: (writer, offer) => {
      offerRole.write(writer, offer.role);
      if (offer.role === 'node') optionalPid.write(writer, offer.replaces);
      else {
        nameField.write(writer, offer.name);
        prefixesField.write(writer, offer);
      }
    },
    read: (reader) => {
      const role = offerRole.read(reader);
      if (role === 'node') return { role, replaces: optionalPid.read(reader) };
      return { role, name: nameField.read(reader), ...prefixesField.read(reader) };
    },
  },
  checkOffer,
);

export const ROSTER_FIELDS: Fields<Roster> = {
  lastPid: pid,
  nodes: list(
    record<RosterNode>({
      pid,
      address: optional(addressField),
      standing: oneOf({ invited: 1, reserved: 2, member: 3 }, 'standing'),
    }),
    MAX_LISTED_NODES,
  ),
};

const grantHead = record<Pick<Grant, 'serial' | 'role' | 'name'>>({
  serial: uint,
  role: oneOf<Role>(CLIENT_ROLE_CODES, 'role'),
  name: nameField,
});

const grantField: Field<Grant> = {
  write: (writer, grant) => {
    grantHead.write(writer, grant);
    prefixesField.write(writer, grant);
    writer.uint(grant.sinceMs);
  },
  read: (reader) => {
    return { ...grantHead.read(reader), ...prefixesField.read(reader), sinceMs: reader.uint() };
  },
};

export const certificateAccessField = record<CertificateAccess>({
  ...ROSTER_FIELDS,
  grants: list(grantField, MAX_GRANTS),
  invitations: list(
    record<Invitation>({
      id: invitationIdField,
      offer: offerField,
      expiresAtMs: uint,
      redemption: optional(record<Redemption>({ keyHash: sha256Field, serial: uint, pid })),
    }),
    MAX_INVITATIONS,
  ),
});

const userRole = oneOf({ reader: 1, writer: 2, writerWithoutFlush: 3 }, 'role');
const optionalDatabase = optional(uintUpTo(REDIS_DATABASES - 1, 'database'));

/** Encodes an offer and further fields. `isFlushDenied` is a role, so other users keep their bytes. */
export function userField<More extends object>(fields: Fields<More>): Field<UserOffer & More> {
  const more = record(fields);
  return {
    write: (writer, user) => {
      const isLimited = user.role === 'writer' && user.isFlushDenied === true;
      userRole.write(writer, isLimited ? 'writerWithoutFlush' : user.role);
      nameField.write(writer, user.name);
      prefixesField.write(writer, user);
      optionalDatabase.write(writer, user.db);
      more.write(writer, user);
    },
    read: (reader) => {
      const role = userRole.read(reader);
      const rest = {
        name: nameField.read(reader),
        ...prefixesField.read(reader),
        db: optionalDatabase.read(reader),
        ...more.read(reader),
      };
      if (role === 'writerWithoutFlush') return { role: 'writer', isFlushDenied: true, ...rest };
      return { role, ...rest };
    },
  };
}

const USER_FIELDS = { serial: uint, sinceMs: uint };

export const usersField = list<User>(userField(USER_FIELDS), MAX_USERS);

const storedUsersField = list<StoredUser>(
  userField({ ...USER_FIELDS, passwordHash: sha256Field }),
  MAX_USERS,
);

const optionalSalt = optional(saltField);

/**
 * The users are omitted if there are none, so that such a state has the bytes and the digest that it
 * has in older versions. So are their salts and the authority. This field must therefore be the
 * last of its input.
 */
export const accessStateField: Field<AccessState> = {
  write: (writer, state) => {
    const { users = [], authority } = state;
    certificateAccessField.write(writer, state);
    if (users.length > 0 || authority !== undefined) storedUsersField.write(writer, users);
    if (authority === undefined && users.every(({ salt }) => salt === undefined)) return;
    for (const { salt } of users) optionalSalt.write(writer, salt);
    if (authority !== undefined) authorityStateField.write(writer, authority);
  },
  read: (reader) => {
    const state = certificateAccessField.read(reader);
    if (reader.remainingBytes === 0) return state;
    const users = storedUsersField.read(reader);
    if (reader.remainingBytes === 0) return { ...state, users };
    const withSalt = (user: StoredUser): StoredUser => {
      const salt = optionalSalt.read(reader);
      return salt === undefined ? user : { ...user, salt };
    };
    const salted = users.length === 0 ? state : { ...state, users: users.map(withSalt) };
    if (reader.remainingBytes === 0) return salted;
    return { ...salted, authority: authorityStateField.read(reader) };
  },
};
