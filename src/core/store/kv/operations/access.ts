/**
 * The `access` operation changes who may connect to the cluster. Times are Unix times from the
 * clock of the node that created the change, so applying it needs no clock.
 */

import {
  list,
  oneOf,
  optional,
  pid,
  record,
  uint,
  type Field,
} from '../../../base/codec/fields.ts';
import {
  addressField,
  checkAddress,
  checkName,
  checkOffer,
  hasSeveralPrefixes,
  invitationIdField,
  checkUser,
  saltField,
  sha256Field,
  userField,
  type UserOffer,
  nameField,
  offerField,
  type Offer,
} from '../model/access.ts';
import { hashField } from '../model/authority.ts';
import {
  LARGE_DATA_LEVEL,
  MAX_LISTED_NODES,
  NETWORK_LEVEL,
  OPERATOR_LEVEL,
  RECOVERY_LEVEL,
  REDIS_LEVEL,
} from '../model/format-constants.ts';
import { refuse, type Violation } from '../model/validate.ts';
import { decoded, type Declaration, type Encoding } from '../model/declaration.ts';
import { authorityStepField, checkKeyId, checkStep, type AuthorityStep } from './authority.ts';

interface Redeem {
  readonly id: string;
  readonly keyHash: string;
  readonly nowMs: number;
  /** The address of a new node; undefined for a client. */
  readonly address: string | undefined;
  /** A new node gets an id above this one, which the proposer knows to be in use. */
  readonly abovePid: number;
}

export type AccessChange =
  | {
      readonly kind: 'invite';
      readonly id: string;
      readonly offer: Offer;
      readonly nowMs: number;
      readonly expiresAtMs: number;
    }
  | ({ readonly kind: 'redeem' } & Redeem)
  /** Once the cluster has rotated, a redemption names the authority that derived the invitation's key. */
  | ({ readonly kind: 'redeemUnder'; readonly authorityId: string } & Redeem)
  | { readonly kind: 'authority'; readonly step: AuthorityStep }
  /** Creates a Redis user. See `StoredUser`. */
  | {
      readonly kind: 'password';
      readonly user: UserOffer;
      readonly passwordHash: string;
      readonly nowMs: number;
    }
  /** Creates a Redis user whose password a person has chosen. See `StoredUser`. */
  | {
      readonly kind: 'chosenPassword';
      readonly user: UserOffer;
      readonly passwordHash: string;
      readonly salt: string;
      readonly nowMs: number;
    }
  /** Gives a Redis user a second password with the same rights. Only a chosen one has a salt. */
  | {
      readonly kind: 'secondPassword';
      readonly name: string;
      readonly passwordHash: string;
      readonly salt: string | undefined;
      readonly nowMs: number;
    }
  /** Ends one of a user's two passwords. */
  | { readonly kind: 'revokePassword'; readonly name: string; readonly which: 'old' | 'new' }
  /** Ends the credential and the invitations of a client, or a Redis user. */
  | { readonly kind: 'revoke'; readonly name: string }
  /** Ends an invitation. A node that has redeemed it, and is not a member yet, is not admitted. */
  | { readonly kind: 'withdraw'; readonly id: string }
  | { readonly kind: 'address'; readonly pid: number; readonly address: string }
  /** Records the members when the cluster begins to use the network. Stop signs update them. */
  | { readonly kind: 'roster'; readonly members: readonly number[] }
  /** Gives out the id of a node that `member add` creates. The id is above `abovePid`. */
  | { readonly kind: 'reserve'; readonly abovePid: number }
  /** Shuts out a former member, or a joining node that can no longer become a member (N18). */
  | { readonly kind: 'remove'; readonly pid: number };

export interface Access {
  readonly kind: 'access';
  readonly change: AccessChange;
}

export type AccessReply = 'accessChanged' | 'accessDenied' | 'redeemed' | 'reserved';

type ChangeKind = AccessChange['kind'];
type FieldsOf<Kind extends ChangeKind> = Omit<Extract<AccessChange, { kind: Kind }>, 'kind'>;

const changeKind = oneOf<ChangeKind>(
  {
    invite: 1,
    redeem: 2,
    revoke: 3,
    withdraw: 4,
    address: 5,
    roster: 6,
    remove: 7,
    reserve: 8,
    password: 9,
    chosenPassword: 10,
    secondPassword: 11,
    revokePassword: 12,
    authority: 20,
    redeemUnder: 21,
  },
  'access change',
);

const REDEEM_FIELDS = {
  id: invitationIdField,
  keyHash: sha256Field,
  nowMs: uint,
  address: optional(addressField),
  abovePid: pid,
};

const FIELDS: { readonly [Kind in ChangeKind]: Field<FieldsOf<Kind>> } = {
  invite: record({ id: invitationIdField, offer: offerField, nowMs: uint, expiresAtMs: uint }),
  redeem: record(REDEEM_FIELDS),
  redeemUnder: record({ ...REDEEM_FIELDS, authorityId: hashField }),
  authority: record({ step: authorityStepField }),
  password: record({ user: userField({}), passwordHash: sha256Field, nowMs: uint }),
  chosenPassword: record({
    user: userField({}),
    passwordHash: sha256Field,
    salt: saltField,
    nowMs: uint,
  }),
  secondPassword: record({
    name: nameField,
    passwordHash: sha256Field,
    salt: optional(saltField),
    nowMs: uint,
  }),
  revokePassword: record({ name: nameField, which: oneOf({ old: 1, new: 2 }, 'password') }),
  revoke: record({ name: nameField }),
  withdraw: record({ id: invitationIdField }),
  address: record({ pid, address: addressField }),
  roster: record({ members: list(pid, MAX_LISTED_NODES) }),
  remove: record({ pid }),
  reserve: record({ abovePid: pid }),
};

const ofCertificates: Encoding<Access> = {
  code: 40,
  level: NETWORK_LEVEL,
  write: (writer, { change }) => {
    refuse(checkChange(change));
    changeKind.write(writer, change.kind);
    (FIELDS[change.kind] as Field<object>).write(writer, change);
  },
  read: (reader) => {
    const kind = changeKind.read(reader);
    const change = { kind, ...FIELDS[kind].read(reader) } as AccessChange;
    return decoded({ kind: 'access', change }, checkChange(change));
  },
};

const ofUsers: Encoding<Access> = { ...ofCertificates, code: 41, level: REDIS_LEVEL };
const ofChosenPasswords: Encoding<Access> = {
  ...ofCertificates,
  code: 42,
  level: LARGE_DATA_LEVEL,
};
const ofRecoveryLevel: Encoding<Access> = { ...ofCertificates, code: 52, level: RECOVERY_LEVEL };
const ofAuthority: Encoding<Access> = { ...ofCertificates, code: 56, level: OPERATOR_LEVEL };
const ofPrefixes: Encoding<Access> = { ...ofCertificates, code: 58, level: OPERATOR_LEVEL };

export const access: Declaration<Access> = {
  encodings: [ofCertificates, ofUsers, ofChosenPasswords, ofRecoveryLevel, ofPrefixes, ofAuthority],
  encodingOf: ({ change }) => {
    const { kind } = change;
    if (kind === 'invite' && hasSeveralPrefixes(change.offer)) return ofPrefixes;
    if ('user' in change && hasSeveralPrefixes(change.user)) return ofPrefixes;
    if (kind === 'authority' || kind === 'redeemUnder') return ofAuthority;
    if ('user' in change && change.user.isFlushDenied === true) return ofRecoveryLevel;
    if (kind === 'secondPassword' || kind === 'revokePassword') return ofRecoveryLevel;
    if (kind === 'chosenPassword') return ofChosenPasswords;
    return kind === 'password' ? ofUsers : ofCertificates;
  },
  role: 'admin',
  keysOf: () => [],
  check: ({ change }) => checkChange(change),
  // The state has a small fixed bound, and a full disk must not prevent a revocation.
  mayGrow: () => false,
  ttlCount: () => 0,
};

function checkChange(change: AccessChange): Violation | undefined {
  switch (change.kind) {
    case 'invite':
      return checkInvitationId(change.id) ?? checkOffer(change.offer);
    case 'redeem': {
      const { id, address } = change;
      return checkInvitationId(id) ?? (address === undefined ? undefined : checkAddress(address));
    }
    case 'redeemUnder':
      return checkKeyId(change.authorityId) ?? checkChange({ ...change, kind: 'redeem' });
    case 'authority':
      return checkStep(change.step);
    case 'password':
      return checkUser(change.user) ?? checkHash(change.passwordHash);
    case 'chosenPassword':
      return checkUser(change.user) ?? checkHash(change.passwordHash) ?? checkSalt(change.salt);
    case 'secondPassword':
      return checkName(change.name) ?? checkHash(change.passwordHash) ?? checkSalt(change.salt);
    case 'revokePassword':
    case 'revoke':
      return checkName(change.name);
    case 'withdraw':
      return checkInvitationId(change.id);
    case 'address':
      return checkAddress(change.address);
    case 'roster':
    case 'remove':
    case 'reserve':
      return undefined;
  }
}

function checkHash(hash: string): Violation | undefined {
  if (/^[0-9a-f]{64}$/.test(hash)) return undefined;
  return { code: 'OMNIKV_USAGE', message: 'the hash of a password is 64 hex digits' };
}

function checkSalt(salt: string | undefined): Violation | undefined {
  if (salt === undefined || /^[0-9a-f]{32}$/.test(salt)) return undefined;
  return { code: 'OMNIKV_USAGE', message: 'the salt of a password is 32 hex digits' };
}

export function checkInvitationId(id: string): Violation | undefined {
  if (/^[0-9a-f]{16}$/.test(id)) return undefined;
  return { code: 'OMNIKV_USAGE', message: 'the id of an invitation is 16 hex digits' };
}
