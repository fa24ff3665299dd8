/**
 * What the log knows about the cluster's certificate authority, and about its rotation. The state
 * holds certificates and hashes, and never a private key (N20).
 *
 *     phase      nodes and gateways present   clients may present   nodes may present
 *     both       current                      current or next       current or next
 *     switched   next                         next                  current or next
 *     finished   current, the former next     current               current
 */

import {
  bool,
  list,
  oneOf,
  optional,
  pid,
  record,
  text,
  uint,
} from '../../../base/codec/fields.ts';
import {
  MAX_AUTHORITY_CERTIFICATE_BYTES,
  MAX_GRANTS,
  MAX_LISTED_NODES,
  MAX_RETIRED_AUTHORITIES,
} from './format-constants.ts';

export interface PublicAuthority {
  /** The SHA-256 of the public key, in hex. */
  readonly id: string;
  /** The common name, which the certificates of this authority give as their issuer. */
  readonly name: string;
  /** In PEM. */
  readonly certificate: string;
}

export interface Phase {
  /** The index of the entry that began the phase. */
  readonly idx: number;
  readonly name: 'both' | 'switched' | 'finished';
  readonly current: PublicAuthority;
  /** Undefined once the rotation is finished. */
  readonly next: PublicAuthority | undefined;
}

/** The progress of one client's credential towards the next authority. */
export interface Renewal {
  readonly serial: number;
  /** The SHA-256 of the only public key for which the credential may be renewed, in hex. */
  readonly keyHash: string;
  /**
   * `issued` lasts until the client has presented its new certificate. `lapsed` means that a client
   * has presented the old one after that.
   */
  readonly status: 'issued' | 'renewed' | 'lapsed';
  /** The index of the entry that set the status. */
  readonly idx: number;
}

/** The nodes that can have a key: those listed when it was created, and all with later ids. */
export interface KeyHolders {
  readonly pids: readonly number[];
  readonly abovePid: number;
}

export interface Rotation {
  /** Unix time. */
  readonly startedAtMs: number;
  /** Whether all listed nodes have ever had the next authority. Until then it signs nothing. */
  readonly isReady: boolean;
  readonly renewals: readonly Renewal[];
  readonly nextKeyHolders: KeyHolders;
}

export interface AuthorityState {
  /** Undefined until the first rotation of this cluster begins. */
  readonly phase: Phase | undefined;
  /** The listed nodes whose files and connections are in this phase. */
  readonly confirmed: readonly number[];
  /** Undefined unless the phase is `both` or `switched`. */
  readonly rotation: Rotation | undefined;
  readonly keyHolders: KeyHolders;
  /** The ids of the authorities that a rotation has ended, oldest first. A restore keeps them. */
  readonly retired: readonly string[];
  /** The id of the authority that `restore --keep-authority` gave this cluster. */
  readonly inheritedId: string | undefined;
  /**
   * The next authority of a rotation that `restore --keep-clients` has dropped. Its certificates
   * allow only a renewal, and only until this cluster switches to another authority (N50).
   */
  readonly droppedNext?: PublicAuthority | undefined;
}

export const NEVER_ROTATED: AuthorityState = {
  phase: undefined,
  confirmed: [],
  rotation: undefined,
  keyHolders: { pids: [], abovePid: 0 },
  retired: [],
  inheritedId: undefined,
};

/** The authority that signs the certificates of nodes, gateways and invited clients. */
export function presentedIn({ name, current, next }: Phase): PublicAuthority {
  return name === 'switched' ? next! : current;
}

export function trustedIn({ current, next }: Phase): readonly PublicAuthority[] {
  return next === undefined ? [current] : [current, next];
}

export function renewalOf(rotation: Rotation | undefined, serial: number): Renewal | undefined {
  return rotation?.renewals.find((renewal) => renewal.serial === serial);
}

export const MAX_AUTHORITY_NAME_BYTES = 64;

export const hashField = text(64, 'hash');

export const publicAuthorityField = record<PublicAuthority>({
  id: hashField,
  name: text(MAX_AUTHORITY_NAME_BYTES, 'name of an authority'),
  certificate: text(MAX_AUTHORITY_CERTIFICATE_BYTES, 'certificate'),
});

const pids = list(pid, MAX_LISTED_NODES);
const keyHolders = record<KeyHolders>({ pids, abovePid: pid });

export const authorityStateField = record<AuthorityState>({
  phase: optional(
    record<Phase>({
      idx: uint,
      name: oneOf({ both: 1, switched: 2, finished: 3 }, 'phase'),
      current: publicAuthorityField,
      next: optional(publicAuthorityField),
    }),
  ),
  confirmed: pids,
  rotation: optional(
    record<Rotation>({
      startedAtMs: uint,
      isReady: bool,
      renewals: list(
        record<Renewal>({
          serial: uint,
          keyHash: hashField,
          status: oneOf({ issued: 1, renewed: 2, lapsed: 3 }, 'status of a renewal'),
          idx: uint,
        }),
        MAX_GRANTS,
      ),
      nextKeyHolders: keyHolders,
    }),
  ),
  keyHolders,
  retired: list(hashField, MAX_RETIRED_AUTHORITIES),
  inheritedId: optional(hashField),
  droppedNext: optional(publicAuthorityField),
});
