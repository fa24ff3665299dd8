/** What the user of a command may do. Scripts compute their keys, so each access is checked (G12). */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import {
  ALL_NAMES,
  commonPrefixes,
  covers,
  coversAll,
  type Prefixes,
} from '../../../../core/store/kv/model/prefixes.ts';
import { DiscardError } from './errors.ts';

export interface Rights {
  readonly mayWrite: boolean;
  /** Keys and channels must begin with one of these byte strings. */
  readonly prefixes: Prefixes;
  /** The only database that the user may use, or undefined for all. */
  readonly db: number | undefined;
  /** Only a credential can have the role admin. A Redis user never has it. */
  readonly isAdmin?: boolean;
  readonly isFlushDenied?: boolean | undefined;
  /** Undefined for a client with the rights of its gateway. */
  readonly userName?: string | undefined;
  /** The role and the name of the credential. Undefined for a user, and on a node's host. */
  readonly credential?: string | undefined;
}

export const ALL_RIGHTS: Rights = {
  mayWrite: true,
  prefixes: ALL_NAMES,
  db: undefined,
  isAdmin: true,
};

/** Returns what both allow, or undefined if they have no key in common. */
export function commonRights(a: Rights, b: Rights): Rights | undefined {
  const prefixes = commonPrefixes(a.prefixes, b.prefixes);
  const db = a.db ?? b.db;
  if (prefixes === undefined || (b.db ?? db) !== db) return undefined;
  return {
    mayWrite: a.mayWrite && b.mayWrite,
    prefixes,
    db,
    isFlushDenied: a.isFlushDenied === true || b.isFlushDenied,
    userName: a.userName ?? b.userName,
  };
}

export function mayUseDatabase({ db }: Rights, index: number): boolean {
  return db === undefined || db === index;
}

export function mayUse(rights: Rights, db: number, key: ByteString): boolean {
  return mayUseDatabase(rights, db) && covers(rights.prefixes, key);
}

export function checkName({ prefixes }: Rights, name: ByteString): void {
  if (covers(prefixes, name)) return;
  throw noPermission(`may use only keys and channels that start with "${prefixes.join('" or "')}"`);
}

export function checkDatabase({ db }: Rights, index: number): void {
  if (db !== undefined && db !== index) throw noPermission(`may use only database ${db}`);
}

export function checkWriter({ mayWrite }: Rights): void {
  if (!mayWrite) throw noPermission('has the role reader, and this command needs the role writer');
}

export function checkAdmin({ isAdmin }: Rights): void {
  if (isAdmin !== true) throw new DiscardError('NOPERM this needs the role admin');
}

export function checkFlush({ isFlushDenied }: Rights): void {
  if (isFlushDenied === true)
    throw noPermission('has --no-flush, and may not empty or swap a database');
}

export function isRestricted({ prefixes, db, isFlushDenied }: Rights): boolean {
  return !coversAll(prefixes) || db !== undefined || isFlushDenied === true;
}

function noPermission(reason: ByteString): DiscardError {
  return new DiscardError(`NOPERM this user ${reason}`);
}
