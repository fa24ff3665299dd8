import type { ErrorId } from '../../../core/base/error-ids.ts';
import { errorIdOf } from '../../../core/base/errors.ts';

/** After these errors, another node may issue a certificate, or the same one a little later. */
const TRANSIENT: ReadonlySet<ErrorId> = new Set([
  'OMNIKV_UNREACHABLE',
  'OMNIKV_NOT_LEADER',
  'OMNIKV_NO_QUORUM',
  'OMNIKV_OVERLOADED',
  'OMNIKV_SHUTTING_DOWN',
  'OMNIKV_TIMEOUT',
  'OMNIKV_UNKNOWN_OUTCOME',
]);

export function isTransient(code: ErrorId): boolean {
  return TRANSIENT.has(code);
}

const LOCKOUTS: ReadonlySet<ErrorId | undefined> = new Set([
  'OMNIKV_CERTIFICATE',
  'OMNIKV_NOT_ALLOWED',
  'OMNIKV_NO_CREDENTIALS',
  'OMNIKV_WRONG_CLUSTER',
] as const);

/** Whether the nodes that answer do not accept the client's credential, or the client cannot read it. */
export function isLockout(error: unknown): boolean {
  return LOCKOUTS.has(errorIdOf(error));
}
