/**
 * Checks the authority that a restore or a rescue is to keep. A stale copy of `tls/` would
 * otherwise give a retired key its power back, without a word (N45).
 */

import type { Advice } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { describeAuthority, firstNameOf, type Authority } from '../../hosts/certificates/index.ts';
import type { Grant } from '../../../core/store/kv/model/access.ts';
import {
  NEVER_ROTATED,
  trustedIn,
  type AuthorityState,
  type PublicAuthority,
} from '../../../core/store/kv/model/authority.ts';
import { MAX_RETIRED_AUTHORITIES } from '../../../core/store/kv/model/format-constants.ts';
import type { StateSource } from './state-source.ts';

export interface KeptAuthorityOptions {
  readonly source: Pick<StateSource, 'parts'>;
  /** The certificate authority of the new cluster. Default: a new one. */
  readonly authority?: Authority | undefined;
  /** How the caller's user gets a new authority, if not as in `restore`. */
  readonly withoutAuthority?: Advice | undefined;
  /** From the latest state of the source's cluster, if that is later than the source. */
  readonly latestAuthority?: AuthorityState | undefined;
  /**
   * The credentials of the new cluster. Default: none. They must come from the latest state that is
   * known, so that no revoked one returns (D49).
   */
  readonly grants?: readonly Grant[] | undefined;
}

export interface KeptAuthority {
  /** What the new cluster knows about authorities, if anything. */
  readonly state: AuthorityState | undefined;
  /** `other` and `unknown` mean that the authority was not the source's, or may not have been. */
  readonly match: 'same' | 'other' | 'unknown' | undefined;
}

/** Throws `OMNIKV_NO_CREDENTIALS` if a rotation has retired the authority. */
export function checkKeptAuthority(options: KeptAuthorityOptions): KeptAuthority {
  const [head] = options.source.parts();
  const { clusterId = '', access } = head?.kind === 'head' ? head : {};
  const known = options.latestAuthority ?? access?.authority ?? NEVER_ROTATED;
  const all = new Set([...(access?.authority?.retired ?? []), ...known.retired]);
  const retired = [...all].slice(-MAX_RETIRED_AUTHORITIES);
  if (options.authority === undefined) {
    const state = retired.length === 0 ? undefined : { ...NEVER_ROTATED, retired };
    return { state, match: undefined };
  }
  const { id, name } = describeAuthority(options.authority.certificate);
  if (all.has(id)) {
    const message = `the saved tls/ has the authority "${name}", which a rotation has retired; former hosts may have its key`;
    throw new OmnikvError('OMNIKV_NO_CREDENTIALS', message, {
      suggestions: [
        'Use the copy of tls/ from the last rotation, with which the clients keep working.',
        options.withoutAuthority ?? 'Omit --keep-authority to get a new authority.',
      ],
    });
  }
  const droppedNext = options.grants && droppedNextOf(known, id);
  const state = { ...NEVER_ROTATED, retired, inheritedId: id, ...(droppedNext && { droppedNext }) };
  const ids = known.phase ? trustedIn(known.phase).map((each) => each.id) : [known.inheritedId];
  if (ids[0] !== undefined) return { state, match: ids.includes(id) ? 'same' : 'other' };
  return { state, match: name === firstNameOf(clusterId) ? 'same' : 'unknown' };
}

/**
 * Whether nothing connects the authority with the source's cluster. A backup from before a rotation
 * does not know the later authority, whose name still begins with the cluster's.
 */
export function isForeignAuthority(options: KeptAuthorityOptions): boolean {
  const { match } = checkKeptAuthority(options);
  if (options.authority === undefined || match === 'same') return false;
  const [head] = options.source.parts();
  const { name } = describeAuthority(options.authority.certificate);
  return head?.kind !== 'head' || !name.startsWith(`${firstNameOf(head.clusterId)} `);
}

/**
 * The other authority from which clients may have certificates. If the next authority is kept, the
 * previous one does not count: the switch has already rejected its clients, and the rotation may
 * have finished after the source (N50).
 */
function droppedNextOf(known: AuthorityState, keptId: string): PublicAuthority | undefined {
  if ((known.phase?.current.id ?? known.inheritedId) !== keptId) return undefined;
  return known.rotation?.isReady === true ? known.phase?.next : known.droppedNext;
}
