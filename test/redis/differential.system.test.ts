import { describe, expect, test } from 'vitest';

import { ReplyWriter } from '../../src/core/redis/resp/reply-writer.js';
import { sweep } from '../support/sweep.js';
import { compareWithRedis, hasRedis7, parseReplies, type Exchange } from './differential.js';
import { SimulatedCluster } from './simulated-gateway.js';

describe.skipIf(!hasRedis7())('random commands', () => {
  test.each([2, 3] as const)(
    'get the same replies from omnikv and from Redis in RESP%i',
    async (protocol) => {
      const seed = `differential ${protocol}`;
      const cluster = new SimulatedCluster(seed);
      const connection = cluster.startGateway().connect();
      const omnikv: Exchange = async (commands) => {
        let bytes = '';
        const writer = new ReplyWriter((output) => (bytes += output));
        writer.protocol = protocol;
        for (const reply of await cluster.until(connection.send(...commands))) writer.write(reply!);
        writer.flush();
        return parseReplies(bytes)[0];
      };
      const commandCount = sweep({ part: 3_000, ci: 5_000, whole: 20_000 });
      expect(await compareWithRedis(omnikv, { seed, commandCount, protocol })).toEqual([]);
    },
  );
});
