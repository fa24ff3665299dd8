/**
 * A zone is a label for the nodes that can fail together, such as a data centre. No quorum depends
 * on it, so a wrong label can only make a wrong report.
 */

import { MAX_ZONE_LENGTH } from './limits.js';

export const ALLOWED_ZONE = `a name of at most ${MAX_ZONE_LENGTH} letters, digits, ".", "_" and "-" that starts with a letter or digit`;

/** Accepts every value of a Kubernetes label, and nothing that a shell or a terminal interprets. */
export function isZoneName(value: unknown): value is string {
  if (typeof value !== 'string' || value.length > MAX_ZONE_LENGTH) return false;
  return /^[A-Za-z0-9][\w.-]*$/.test(value);
}
