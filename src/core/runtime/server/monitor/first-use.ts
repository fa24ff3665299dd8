/**
 * Tells `omnikv dev` that a native client has used the cluster. A counter would not do, because
 * `--chaos` kills the nodes. The node therefore removes a file before it serves the request.
 */

import { existsSync, unlinkSync } from 'node:fs';

import type { ClientRequestBody } from '../../../logic/wire/client-messages.js';
import { isRedisRequest, reachOfRequest } from '../../../logic/wire/requests.js';

/** Returns a listener for all requests, or undefined if there is no file to remove. */
export function watchFirstUse(unusedFile: string): ((body: ClientRequestBody) => void) | undefined {
  if (!existsSync(unusedFile)) return undefined;
  let isUsed = false;
  return (body) => {
    // An idle gateway and the faults send requests too, but no native ones that name a key.
    if (isUsed || isRedisRequest(body) || reachOfRequest(body).names.length === 0) return;
    isUsed = true;
    try {
      unlinkSync(unusedFile);
    } catch {
      // Another node has removed the file.
    }
  };
}
