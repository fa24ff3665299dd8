/**
 * Function libraries are stored beside the settings, so no flush reaches them and every snapshot has
 * them. Each owner has two hashes: one has the code of each library, and the other has `SHA1 LIBRARY`
 * for each function's name in lower case, so that a call reads no code.
 */

import { bytesOfText, type ByteString } from '../../../base/codec/byte-string.ts';
import { prefixesOf, type AccessState, type Grant } from '../model/access.ts';
import { SETTINGS_DATABASE } from '../model/format-constants.ts';
import { keyOfPrefixes } from '../model/prefixes.ts';
import type { RedisData } from './redis-data.ts';

/** The owner of the libraries of all unrestricted clients. */
export const SHARED = '';
export const CODE_PREFIX = 'libraries ';
export const INDEX_PREFIX = 'functions ';
/** In the notes of a replacement, this set has the owners whose libraries are exchanged. */
export const OWNERS_NOTE = 'owners';

export interface OwnedLibrary {
  readonly owner: ByteString;
  readonly code: ByteString;
}

export interface Restrictions {
  /** Undefined for a client with the rights of its gateway's credential. */
  readonly userName?: string | undefined;
  readonly db?: number | undefined;
  readonly isFlushDenied?: boolean | undefined;
}

/** The name of a restricted owner begins with this, and ends with its prefixes. */
export function headOfOwner({ userName = '', db, isFlushDenied }: Restrictions): ByteString {
  return `${userName} ${db ?? '*'} ${isFlushDenied === true ? 'no-flush' : '*'} `;
}

/**
 * Drops the private libraries of a name that is revoked, or its next holder would run them (G62).
 * Credentials with the same prefixes share their libraries, which stay until the last one is revoked.
 */
export function dropLibrariesOf(name: string, before: AccessState, redis: RedisData): void {
  const isUser = before.users?.some((user) => user.name === name) === true;
  const grant = before.grants.find((each) => each.name === name);
  const others = before.grants.filter((each) => each !== grant).map(ownerOfGrant);
  const isRevoked = (owner: ByteString): boolean =>
    grant === undefined
      ? isUser && owner.startsWith(`${name} `)
      : owner === ownerOfGrant(grant) && !others.includes(owner);
  for (const key of redis.database(SETTINGS_DATABASE).page(0, Infinity).items) {
    if (isLibraryKey(key) && isRevoked(key.slice(key.indexOf(' ') + 1)))
      redis.writable(SETTINGS_DATABASE).remove(key);
  }
}

function ownerOfGrant(grant: Grant): ByteString {
  return headOfOwner({}) + keyOfPrefixes(prefixesOf(grant).map(bytesOfText));
}

export function isLibraryKey(key: ByteString): boolean {
  return key.startsWith(CODE_PREFIX) || key.startsWith(INDEX_PREFIX);
}
