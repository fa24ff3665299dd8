/**
 * Tells `omnikv dev` that a native client has used the cluster. A counter would not do, because
 * `--chaos` kills the nodes. The node therefore removes a file before it serves the request.
 */

import { existsSync, unlinkSync } from 'node:fs';

import { beginsUnlisted } from '../../redis/engine/batch/batch.ts';
import type { ClientRequestBody } from '../../../core/store/wire/client-messages.ts';
import { isRedisRequest, reachOfRequest } from '../../../core/store/wire/requests.ts';

/** Returns a listener for all requests, or undefined if there is no file to remove. */
export function watchFirstUse(unusedFile: string): ((body: ClientRequestBody) => void) | undefined {
  if (!existsSync(unusedFile)) return undefined;
  let isUsed = false;
  return (body) => {
    if (isUsed || !usesData(body)) return;
    isUsed = true;
    try {
      unlinkSync(unusedFile);
    } catch {
      // Another node has removed the file.
    }
  };
}

/** An idle gateway and the faults send requests too, but none of these. */
function usesData(body: ClientRequestBody): boolean {
  // Commands such as `queues` and `get --db` read Redis keys without a gateway, in unlisted units.
  if (body.kind === 'redisRead') return beginsUnlisted(body.batch);
  return !isRedisRequest(body) && reachOfRequest(body).names.length > 0;
}
