/** The errors for access changes that had no effect. */

import { OmnikvError, type ErrorId } from '../../../base/errors.ts';
import type { Denial } from './access.ts';
import { MAX_GRANTS, MAX_INVITATIONS, MAX_ROSTER_NODES, MAX_USERS } from './format-constants.ts';

const ERRORS: Record<Denial, readonly [ErrorId, string]> = {
  unknownInvitation: [
    'OMNIKV_INVITATION_REJECTED',
    'the invitation was revoked, or was used or expired long ago',
  ],
  expired: ['OMNIKV_INVITATION_REJECTED', 'the invitation has expired'],
  used: ['OMNIKV_INVITATION_REJECTED', 'the invitation was already used'],
  nameTaken: ['OMNIKV_ACCESS_UNCHANGED', 'a credential with this name already exists'],
  unknownName: ['OMNIKV_ACCESS_UNCHANGED', 'no credential or invitation has this name'],
  unknownNode: ['OMNIKV_UNKNOWN_NODE', 'the cluster has no such node'],
  tooManyInvitations: ['OMNIKV_ACCESS_UNCHANGED', `${MAX_INVITATIONS} invitations are open`],
  tooManyGrants: ['OMNIKV_ACCESS_UNCHANGED', `the cluster has ${MAX_GRANTS} credentials`],
  tooManyUsers: ['OMNIKV_ACCESS_UNCHANGED', `the cluster has ${MAX_USERS} Redis users`],
  unknownUser: ['OMNIKV_ACCESS_UNCHANGED', 'no Redis user has this name'],
  hasTwoPasswords: [
    'OMNIKV_ACCESS_UNCHANGED',
    'the user already has two passwords; access revoke with --password ends one',
  ],
  hasOnePassword: ['OMNIKV_ACCESS_UNCHANGED', 'the user has only one password, which stays valid'],
  tooManyNodes: ['OMNIKV_ACCESS_UNCHANGED', `the cluster has ${MAX_ROSTER_NODES} nodes`],
  needsAddress: ['OMNIKV_USAGE', 'the invitation is for a node, so join needs --listen HOST:PORT'],
  needsNoAddress: ['OMNIKV_USAGE', 'the invitation is for a client, so join takes no --listen'],
  phaseChanged: ['OMNIKV_ROTATION_PENDING', 'the rotation of the authority is in another phase'],
  nodesBehind: ['OMNIKV_ROTATION_PENDING', 'not every node has the new authority yet'],
  clientsBehind: ['OMNIKV_ROTATION_PENDING', 'not every credential is renewed'],
  otherKey: [
    'OMNIKV_NOT_ALLOWED',
    'this credential was renewed for another key, so the old authority may be in the wrong hands',
  ],
  otherAuthority: [
    'OMNIKV_INVITATION_REJECTED',
    'the invitation is from an authority that the cluster no longer presents',
  ],
  noRoster: ['OMNIKV_NOT_LEADER', 'the leader has not recorded the members yet'],
};

export function denialError(denial: Denial): OmnikvError {
  return new OmnikvError(...ERRORS[denial]);
}
