/** Prepares the copy of a new authority that the operator keeps away from the nodes. */

import { existsSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';

import { advice, again } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import {
  AuthorityDirectory,
  holdsOtherAuthority,
  isOwnAuthority,
  keyIdOf,
  prepareAuthorityCopy,
  type Authority,
} from '../certificates/index.ts';
import type { Phase, PublicAuthority } from '../../../core/store/kv/model/authority.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';

/** An earlier copy is never overwritten, because a rescue needs it until the rotation has finished. */
export function requireFreeForCopy(
  directory: string,
  phase: Phase | undefined,
  { layout }: Cluster,
): void {
  const own = dirname(layout.authorityFile);
  const isOwn = [directory, own].every(existsSync) && realpathSync(directory) === realpathSync(own);
  if (isOwn || holdsOtherAuthority(directory, phase?.next?.id)) {
    const isDone = phase?.name === 'finished' && !holdsOtherAuthority(directory, phase.current.id);
    const content = isDone ? 'the authority of the last, finished rotation' : 'a ca.pem or ca.key';
    throw new OmnikvError('OMNIKV_USAGE', `nothing was changed: ${directory} holds ${content}`, {
      suggestions: [advice`To rotate, name a new directory: ${again({ save: 'DIR' })}`],
    });
  }
  prepareAuthorityCopy(directory);
}

/** Adds the key that the nodes of this directory have fetched for an authority of the open rotation. */
export function readOwnAuthority(
  { layout, clusterId, fileSystem }: Cluster,
  { certificate, id }: PublicAuthority,
): Authority {
  const own = new AuthorityDirectory({ layout, clusterId, fileSystem, keyIdOf, isOwnAuthority });
  const privateKey = own.keyOf(id);
  if (privateKey !== undefined) return { certificate, privateKey };
  throw new OmnikvError('OMNIKV_NO_CREDENTIALS', `${own.path} lacks the new authority's key`, {
    suggestions: ['Continue with the same command on the host of a running member.'],
  });
}
