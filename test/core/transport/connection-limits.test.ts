/** How many connections a node accepts, depending on `ulimit -n` (R9). */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import {
  MAX_CLIENT_CONNECTIONS,
  MAX_PENDING_HANDSHAKES,
  MIN_OPEN_FILES,
  RESERVED_FILES,
} from '../../../src/core/base/limits.ts';
import { connectionLimits } from '../../../src/core/transport/connection-limits.ts';

describe('the limits of connections', () => {
  it("R9: reserve descriptors for the node's own files, and give clients most of the rest", async () => {
    const limits = fc.integer({ min: MIN_OPEN_FILES, max: 100_000 });
    await fc.assert(
      fc.property(limits, fc.integer({ min: 0, max: 8 }), (limit, peerCount) => {
        const { connections, handshakes, clients } = connectionLimits(limit, peerCount);
        expect(connections + RESERVED_FILES + 2 * peerCount).toBeLessThanOrEqual(limit);
        expect(clients + handshakes).toBeLessThanOrEqual(connections);
        expect(handshakes).toBeGreaterThan(0);
        expect(clients).toBeGreaterThanOrEqual(Math.min(MAX_CLIENT_CONNECTIONS, limit / 2));
      }),
    );
  });

  it('are at their maximum if the open-file limit is high enough', () => {
    const most = { handshakes: MAX_PENDING_HANDSHAKES, clients: MAX_CLIENT_CONNECTIONS };
    expect(connectionLimits(Number.POSITIVE_INFINITY, 2)).toMatchObject(most);
    expect(connectionLimits(4_096, 8)).toMatchObject(most);
  });
});
