import { expect, it } from 'vitest';

import { MAX_CLIENT_INFLIGHT_REQUESTS } from '../../../src/core/base/limits.ts';
import type { ServerReplyBody } from '../../../src/core/store/wire/client-messages.ts';
import type { Connector } from '../../../src/core/client/index.ts';
import { movedItems } from '../../support/moved-items.ts';
import { FakeCluster } from './fake-cluster.ts';

it('a burst of reads that exceeds the capacity of the connection takes linear work', async () => {
  const cluster = new FakeCluster([1]);
  // The fake cluster's own queue is quadratic, so only the first read reaches it.
  let firstBody: ServerReplyBody | undefined;
  const connector: Connector = (pid, handlers) => {
    const connection = cluster.connector(pid, {
      ...handlers,
      replied: (reply) => {
        firstBody = reply.body;
        handlers.replied(reply);
      },
    });
    return {
      ...connection,
      send: (request) => {
        if (firstBody === undefined) return connection.send(request);
        queueMicrotask(() => handlers.replied({ id: request.id, body: firstBody! }));
        return true;
      },
    };
  };
  const client = cluster.connect({ connector });
  await cluster.time.until(client.get('key'));
  const count = 2 * MAX_CLIENT_INFLIGHT_REQUESTS;
  const moved = await movedItems(async () => {
    await Promise.all(Array.from({ length: count }, () => client.get('key')));
  });
  expect(moved).toBeLessThan(30 * count);
  client.close();
});
