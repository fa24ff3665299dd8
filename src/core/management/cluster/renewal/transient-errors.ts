import type { ErrorId } from '../../../base/error-ids.js';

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
