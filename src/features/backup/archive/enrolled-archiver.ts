/**
 * What an archiver with the nodes' token needs beside `withCredential`, which enrols it (N61).
 *
 * The archiver keeps its lease while it enrols again. A second writer of the same archive takes the
 * credential away, because it has the same name, but it then finds the lease held and exits.
 */

import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { archiverName } from '../../hosts/founding/index.ts';
import { isLockout } from '../../hosts/renewal/error-kinds.ts';
import { placeOf } from './archive-id.ts';

export function archiverNameOf(location: string): string {
  return archiverName(placeOf(location));
}

/** As `onClusterError`, this turns a lockout into an outage, which the archiver waits out. */
export function outageIfLockedOut(error: unknown): never {
  if (!isLockout(error)) throw error;
  throw new OmnikvError('OMNIKV_UNREACHABLE', `${reasonOf(error)}; the archiver will enrol again`);
}
