/**
 * Checks the length of a Unix socket path before every listen and connect (N2). Linux allows 107
 * bytes, and Node silently truncates a longer path, so two nodes could end up sharing one socket.
 */

import { OmnikvError } from '../../base/errors.js';
import { MAX_SOCKET_PATH_BYTES } from '../../base/limits.js';

/** Throws `OMNIKV_PATH_TOO_LONG` if the path exceeds the limit. */
export function checkSocketPath(path: string): void {
  const sizeBytes = Buffer.byteLength(path);
  if (sizeBytes <= MAX_SOCKET_PATH_BYTES) return;
  throw new OmnikvError(
    'OMNIKV_PATH_TOO_LONG',
    `The socket path ${path} has ${sizeBytes} bytes; ${MAX_SOCKET_PATH_BYTES} are allowed.`,
  );
}
