/**
 * A process that keeps many client handles open on one node, each with its own connection.
 *
 * The arguments are the cluster id, pid, socket path and number of clients. The process sends
 * `asked` with the outcomes of the pings by error id, and holds its connections until it is told to
 * exit.
 */

import { openHandle } from '../../src/core/client/index.ts';
import { Handle } from '../../bench/omnikv/handle.ts';
import { unixEndpoint } from '../../src/core/base/endpoint.ts';

const [clusterId, pid, path, count] = process.argv.slice(2);
const DEADLINE_MS = 8_000;
const AT_ONCE = 50;
const MAX_ATTEMPTS = 20;

const nodes = new Map([[Number(pid), () => unixEndpoint(path)]]);
const clients = [];
const ends = [];

/** A handshake may time out on a busy machine, so the client gives up only if the node is full. */
async function occupy(client) {
  for (let attempt = 1; ; attempt++) {
    try {
      await client.ping(Number(pid), { deadlineMs: DEADLINE_MS });
      return 'served';
    } catch (error) {
      const code = error.code ?? error.name;
      if (code === 'OMNIKV_TOO_MANY_CLIENTS' || attempt === MAX_ATTEMPTS) return code;
    }
  }
}

async function ask() {
  while (clients.length < Number(count)) {
    const client = new Handle(openHandle({ clusterId, nodes }).sender);
    clients.push(client);
    ends.push(await occupy(client));
  }
}

// With more at once, this process would be too busy to read its responses in time.
await Promise.all(Array.from({ length: AT_ONCE }, ask));
process.on('message', () => {
  for (const client of clients) client.close();
  process.exit(0);
});
process.on('disconnect', () => process.exit(0));
process.send({ kind: 'asked', ends });
