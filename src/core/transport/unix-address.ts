/**
 * Checks the length of a Unix socket path before every listen and connect (N2). Node silently
 * truncates a path that exceeds the system's limit, so two nodes could end up sharing one socket.
 */

import { OmnikvError } from '../base/errors.ts';
import { maxSocketPathBytes } from '../base/platform/system.ts';

/** Throws `OMNIKV_PATH_TOO_LONG` if the path exceeds the limit. */
export function checkSocketPath(path: string): void {
  const sizeBytes = Buffer.byteLength(path);
  if (sizeBytes <= maxSocketPathBytes()) return;
  throw new OmnikvError(
    'OMNIKV_PATH_TOO_LONG',
    `The socket path ${path} has ${sizeBytes} bytes; ${maxSocketPathBytes()} are allowed.`,
  );
}
