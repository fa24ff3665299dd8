/** Keeps two servers from writing to one storage object, whose state each of them caches. */

import { OmnikvError } from '../../base/errors.ts';
import type { Pid } from '../omnipaxos/model/ballot.ts';
import type { OmniPaxos } from '../omnipaxos/omnipaxos.ts';

interface Owner {
  readonly pid: Pid;
  readonly server: Pick<OmniPaxos<unknown>, 'haltWith'>;
}

const OWNERS = new WeakMap<object, Owner>();

export function checkOwner(storage: object, pid: Pid): void {
  const ownerPid = OWNERS.get(storage)?.pid ?? pid;
  if (ownerPid !== pid)
    throw sharedStorage(`this storage belongs to server ${ownerPid}, not to server ${pid}`);
}

/** A second server with the same pid counts as a restart, so the first one stops. */
export function takeOver(storage: object, owner: Owner): void {
  const earlier = OWNERS.get(storage);
  OWNERS.set(storage, owner);
  try {
    earlier?.server.haltWith(
      sharedStorage(`server ${owner.pid} has stopped, because another was built on its storage`),
    );
  } catch {
    // The error is meant for the next input of the earlier server.
  }
}

function sharedStorage(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_CONFIG_CHANGED', message, {
    suggestions: ['Create a storage for each server. After a restart, use only the new server.'],
  });
}
