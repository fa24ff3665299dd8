/** Tells which clients a restored cluster still admits, and what the others must do. */

import { advice, elsewhere, omnikv } from '../../../core/base/advice/index.ts';
import { SUCCESSOR_WAIT_MS } from '../../../core/base/limits.ts';
import type { AccessState, Grant, User } from '../../../core/store/kv/model/access.ts';
import type { RestoreReport } from '../snapshots/index.ts';
import type { JsonObject, Output } from '../../../cli/terminal/output.ts';

export interface RestoredAccess {
  /** The Redis users of the latest state that is known of the old cluster. */
  readonly users: readonly User[];
  /** The credentials of that state. */
  readonly grants: readonly Grant[];
  readonly keepsUsers: boolean;
  readonly keepsClients: boolean;
  readonly keepsAuthority: boolean;
  readonly authorityMatch?: RestoreReport['authorityMatch'];
  readonly droppedNext?: RestoreReport['droppedNext'];
}

/** Prints the notes, and returns the fields for the command's JSON result. */
export function renderRestoredAccess(
  output: Output,
  access: RestoredAccess,
  old: AccessState,
): JsonObject {
  const { users, keepsUsers, keepsAuthority, authorityMatch } = access;
  const names = [...new Set(users.map(({ name }) => name))];
  if (keepsUsers) output.note(`Redis users kept: ${names.join(', ') || 'there were none'}`);
  else if (names.length > 0) {
    output.warn(
      `Redis users dropped: ${names.join(', ')}; --keep-users keeps them, which is unsafe after a theft`,
    );
  }
  if (keepsUsers && names.length > 0) {
    output.note(
      'a backup has no configuration files: the gateway needs the old config/redis.toml, or the old flags',
    );
  }
  const clients = access.grants.map(({ name }) => name);
  if (access.keepsClients) noteKeptClients(output, clients, access.droppedNext);
  else if (clients.length > 0) {
    output.note(
      advice`old credentials no longer work: invite each client again. A Redis gateway keeps its port and password if you run this on its host: ${elsewhere(omnikv`join INVITATION --force --redis`)}`,
    );
  }
  if (names.length > 0 && old.lastPid > 0 && !keepsAuthority) {
    output.note(
      'the authority is new, so Redis clients with TLS need the new tls/ca.pem; --keep-authority avoids that, but is unsafe after a theft',
    );
  }
  if (authorityMatch === 'other' || authorityMatch === 'unknown') {
    const doubt = authorityMatch === 'other' ? 'is not' : 'may not be';
    output.warn(
      `the kept authority ${doubt} the one that the old cluster used last; if its key is in the wrong hands, restore again without --keep-authority`,
    );
  }
  return {
    keptUsers: keepsUsers ? names : [],
    droppedUsers: keepsUsers ? [] : names,
    keptAuthority: keepsAuthority,
    keptClients: access.keepsClients ? clients : [],
    droppedClients: access.keepsClients ? [] : clients,
  };
}

function noteKeptClients(
  output: Output,
  names: readonly string[],
  droppedNext: string | undefined,
): void {
  output.note(`clients kept: ${names.join(', ') || 'there were none'}`);
  if (names.length === 0) return;
  output.note(
    advice`gateways and archivers follow by themselves once the old cluster has had no quorum for ${SUCCESSOR_WAIT_MS / 1_000} s; other clients need a restart after ${elsewhere(omnikv`authority renew`)}`,
  );
  output.warn(
    advice`a credential that was revoked after the source's last entry works again; revoke it again with ${omnikv`access revoke NAME`}`,
  );
  if (droppedNext === undefined) return;
  output.warn(
    advice`the rotation to "${droppedNext}" was not finished, and its clients can follow too; begin again with ${omnikv`authority replace --save DIR`}`,
  );
}
